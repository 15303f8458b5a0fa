import { EventLines } from '../../../src/cli-kit/task/event-lines';
import { Output } from '../../../src/cli-kit/output';
import type { Decision } from '../../../src/core/event-log/decision';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import { EventFormatter } from '../../../src/format/event';

const planned = (decisions: readonly Decision[]): LoggedTaskEvent =>
  ({
    type: 'planned',
    number: 1,
    time: 0,
    plan: { steps: [{ id: 'research-1', agent: 'research', instruction: '' }] },
    policies: {},
    by: 'planner',
    term: 7,
    decisions: { value: decisions },
  }) as unknown as LoggedTaskEvent;

/** Returns the line for an event of the step `a`. */
const line = (event: object, every: boolean): string | undefined =>
  new EventFormatter(every).of({
    number: 1,
    time: 0,
    step: 'a',
    ...event,
  } as LoggedTaskEvent);

const words = (decisions: readonly Decision[]): string | undefined =>
  new EventFormatter(false).of(planned(decisions));

test("the line of a plan has the planner's estimate of the duration", () => {
  expect(
    words([
      { type: 'documentsDivided', rationale: '20000 documents for 8 researchers' },
      { type: 'timeExpected', rationale: 'about 25 s on one worker, 20000 not indexed yet' },
    ]),
  ).toBe('1 step: 1 research (term 7); about 25 s on one worker, 20000 not indexed yet');
});

test('the line of a plan names its author, the agent that it replaced, and the reason', () => {
  const rationale = 'embedded-planner instead of planner: the model answered 404';
  expect(words([{ type: 'fellBack', rationale }])).toBe(`1 step: 1 research (term 7); ${rationale}`);
});

test('the line of a plan has no duration if the planner gives none', () => {
  expect(words([{ type: 'documentsDivided', rationale: '12 documents for 3 researchers' }])).toBe(
    '1 step: 1 research (term 7)',
  );
});

describe('events that are reported elsewhere are left out unless all events are requested', () => {
  test('such as the budget, which the end of the task shows', () => {
    const short = { account: 'cadre', limit: 'calls', allowed: 1, used: 1, reserved: 0, asked: 1 };
    const failure = { type: 'BudgetReached', message: 'allows 1 call: used 1 call', short };
    const failed = { type: 'stepFailed', failure };
    expect(line(failed, false)).toContain('failed: it would exceed its budget');
    expect(line(failed, true)).toContain('failed: allows 1 call: used 1 call');
  });

  test('such as a step that no other agent can run', () => {
    const nobody = { type: 'notAssigned', reason: 'no other agent has a skill of alone', term: 1 };
    expect(line(nobody, false)).toBeUndefined();
    expect(line(nobody, true)).toBe('notAssigned not reassigned: no other agent has a skill of alone');
  });
});

describe('the cost of calls', () => {
  const usage = [
    {
      model: 'p/m',
      tokens: 1234,
      microUsd: 12_300,
      calls: 3,
      inputTokens: 1000,
      cachedTokens: 0,
      outputTokens: 234,
      unseen: 0,
    },
  ];
  const failure = { type: 'Error', message: 'no', usage };
  test('is shown after the event that ends a step', () => {
    const completed = { type: 'stepCompleted', output: { value: 1 }, usage };
    expect(line(completed, false)).toBe('done (3 calls, 1,234 tokens, $0.0123)');
    expect(line(completed, true)).toBe('stepCompleted done (3 calls, 1,234 tokens, $0.0123)');
    expect(line({ type: 'stepFailed', failure }, false)).toContain('failed: no');
    expect(line({ type: 'stepFailed', failure }, false)).toContain('(3 calls, 1,234 tokens, $0.0123)');
  });

  test('is not shown if a later event repeats it', () => {
    expect(line({ type: 'stepRetried', attempts: 1, failure }, true)).not.toContain('tokens');
    const lost = { type: 'TimedOut', message: 'Timed out: HEARTBEAT' };
    expect(line({ type: 'stepRetried', attempts: 1, failure: lost }, true)).toContain('worker was killed');
    expect(line({ type: 'taskFailed', failure }, true)).not.toContain('tokens');
  });
});

describe('a call that may have been paid twice is shown at the end of its work:', () => {
  const rationale = 'Call 1 (p/m) was begun once and its end was not recorded; it was made again';
  const repeated = [{ type: 'callRepeated', rationale }];
  const decisions = { value: repeated };
  const failure = { type: 'Error', message: 'no', repeated };

  test.each<[string, object]>([
    ['a vote', { type: 'ballotCast', voter: 1, agent: 'one', choice: 'yes', decisions }],
    ['an invalid vote', { type: 'ballotSpoiled', voter: 1, agent: 'one', failure }],
    ['a step that failed', { type: 'stepFailed', failure }],
    ['an undoing', { type: 'compensated', agent: 'one', decisions }],
    ['an undoing that failed', { type: 'compensationFailed', agent: 'one', failure }],
    ['the choice of another agent', { type: 'assigned', agent: 'two', reason: 'able', term: 1, decisions }],
  ])('%s', (_what, event) => {
    for (const every of [false, true]) {
      const lines = new EventFormatter(every);
      expect(lines.of({ number: 1, time: 0, step: 'a', ...event } as LoggedTaskEvent)).toContain(
        `; ${rationale}`,
      );
    }
  });

  test('but not if the task ends with the failure of the step', () => {
    const lines = new EventFormatter(true);
    const ended = { number: 2, time: 0, type: 'taskFailed', failure } as unknown as LoggedTaskEvent;
    expect(lines.of(ended)).not.toContain(rationale);
  });
});

test('after 10 s without an event, a line shows the running steps, and then every 30 s', () => {
  jest.useFakeTimers({ now: 1_000_000 });
  try {
    const output = new Output(false);
    const written = jest.spyOn(output, 'line').mockImplementation(() => undefined);
    const lines = new EventLines(output, false);
    const pending = ['plan', 'a', 'b', 'c'].map((step) => ({
      step,
      agent: 'planner',
      kind: 'started' as const,
      attempt: 1,
      since: 1_000_000,
    }));
    const seconds = Array.from({ length: 60 }, (_, index) => index + 1).filter(() => {
      jest.advanceTimersByTime(1000);
      const { length } = written.mock.calls;
      lines.writeRunning(pending);
      return written.mock.calls.length > length;
    });
    expect(seconds).toEqual([10, 40]);
    expect(written.mock.calls[0]?.[0]).toContain(
      'running: plan (for 10.0 s), a (for 10.0 s), b (for 10.0 s) and 1 more',
    );
  } finally {
    jest.useRealTimers();
  }
});
