import type { ReturnReason, TaskEvent } from '../../src/core/event-log/event';
import type { LeaderWork } from '../../src/core/naming/names';
import type { Step } from '../../src/core/task/plan';
import { type TimelineCall, buildTimeline } from '../../src/core/timeline/build-timeline';
import { flatSpans } from '../../src/core/timeline/span';
import { totalOf } from '../../src/core/budget/usage';
import { spanName, spanOutcome } from '../../src/format/timeline';
import { step } from '../support/agents';
import { ONE_CALL } from '../support/usage';

type Timed = readonly [time: number, event: TaskEvent & { readonly cause?: number }];
const failure = { type: 'Error', message: 'sold out' };
const output = { value: null };

/** Returns one line per span: name, start, duration, number of model calls and outcome. */
function lines(
  timed: readonly Timed[],
  calls: readonly TimelineCall[] = [],
  steps: Step[] = [step('a', 'x')],
  policies = {},
): string[] {
  const start: Timed[] = [
    [0, { type: 'taskStarted', root: 'r', goal: 'g' }],
    [0, { type: 'planned', plan: { steps }, policies, by: 'caller', term: 0 }],
  ];
  const events = [...start, ...timed].map(([time, event], index) => ({
    ...event,
    time,
    number: index + 1,
    actor: 'task',
    eventId: 0,
    runId: '',
  }));
  return flatSpans(buildTimeline(events, calls)).map(({ span, depth }) => {
    const paid = span.usage ? ` ${totalOf(span.usage).calls}×` : '';
    const times = `${span.startedAt ?? '?'}+${span.duration ?? '?'}`;
    return `${' '.repeat(depth)}${spanName(span)} ${times}${paid} ${spanOutcome(span)}`.trimEnd();
  });
}

const scheduled = (time: number, agent = 'x'): Timed => [
  time,
  { type: 'stepScheduled', step: 'a', agent, term: 0 },
];
const started = (time: number, attempt = 1): Timed => [
  time,
  { type: 'stepStarted', step: 'a', attempt, worker: 'w' },
];
const OLD_CALL = {
  step: 'a',
  agent: 'x',
  kind: 'model',
  name: 'm',
  result: 'text',
  usage: ONE_CALL,
} as const;
const call = (startedAt: number, attempt: number, agent = 'x'): TimelineCall => ({
  ...OLD_CALL,
  agent,
  startedAt,
  attempt,
  duration: 5,
});

test('calls are nested in their attempts, even if the clock of the worker is behind', () => {
  const events: Timed[] = [
    scheduled(10),
    [100, { type: 'stepRetried', step: 'a', attempts: 2, failure, source: 'a.ts:3' }],
    started(100, 3),
    [150, { type: 'stepCompleted', step: 'a', output, usage: [{ ...ONE_CALL, calls: 2 }] }],
    [160, { type: 'taskCompleted' }],
  ];
  expect(lines(events, [call(20, 1), call(90, 3)])).toEqual([
    'task 0+160 2×',
    ' a (x) 10+140 2×',
    '  attempts 1–2 (x) 10+90 1× failed at a.ts:3: sold out',
    '   model m 20+5 1×',
    '  attempt 3 (x) 100+50 1×',
    '   model m 90+5 1×',
  ]);
});

test('a running step, or a row, shows the retries that its calls reveal', () => {
  const { result: _result, usage: _usage, duration: _duration, ...begun } = call(0, 1);
  const calls = [{ ...begun, startedAt: 20 }, call(50, 2), { ...begun, startedAt: 60, attempt: 2 }];
  expect(lines([scheduled(10)], calls)).toEqual([
    'task 0+? 1× running',
    ' a (x) 10+? 1× running',
    '  attempt 1 (x) 10+40 failed',
    '   model m 20+? no result',
    '  attempt 2 (x) 50+? 1× running',
    '   model m 50+5 1×',
    '   model m 60+? running',
  ]);
});

test.each([
  ['start again at 1', ['maximumAttempts'], 1],
  ['continue under a limit of the user', [], 2],
])('calls after a crash keep their order if the numbers of attempts %s', (_how, perCall, next) => {
  const events: Timed[] = [
    scheduled(10),
    [100, { type: 'stepRetried', step: 'a', attempts: 1, failure }],
    started(100, 2),
    [120, { type: 'stepHandedBack', step: 'a', progressed: true }],
    scheduled(130),
    started(130),
    [160, { type: 'stepCompleted', step: 'a', output }],
  ];
  // The clock of the last worker is behind.
  const calls = [call(20, 1), call(105, 2), call(128, next), call(140, next)];
  expect(lines(events, calls, undefined, { x: { perCall } }).slice(2)).toEqual([
    '  attempt 1 (x) 10+90 1× failed: sold out',
    '   model m 20+5 1×',
    '  attempt 2 (x) 100+20 1× unfinished',
    '   model m 105+5 1×',
    '  attempt 2, continued (x) 130+30 2×',
    '   model m 128+5 1×',
    '   model m 140+5 1×',
  ]);
});

test('the calls of a row keep their order if the numbers of attempts start again', () => {
  const calls = [call(20, 1), call(50, 2), call(60, 1), call(70, 2)];
  expect(lines([scheduled(10)], calls).slice(2)).toEqual([
    '  attempt 1 (x) 10+40 1× failed',
    '   model m 20+5 1×',
    '  attempt 2 (x) 50+20 2× failed',
    '   model m 50+5 1×',
    '   model m 60+5 1×',
    '  attempt 3 (x) 70+? 1× running',
    '   model m 70+5 1×',
  ]);
});

test('calls of earlier versions have no times, and a termination ends all spans', () => {
  expect(lines([scheduled(10), [30, { type: 'taskTerminated', how: 'terminated' }]], [OLD_CALL])).toEqual([
    'task 0+30 1× cancelled',
    ' a (x) 10+20 1× unfinished',
    '  model m ?+? 1×',
  ]);
});

test('waits for a person and for a worker, and the undo of a step, have their own spans', () => {
  const entry = { step: 'a', agent: 'x' };
  const events: Timed[] = [
    [5, { type: 'approvalRequested', step: 'a', hash: 'h' }],
    [50, { type: 'approvalAnswered', step: 'a', hash: 'h', answer: 'yes', note: '' }],
    scheduled(50),
    started(2050),
    [2060, { type: 'stepParked', step: 'a', failure }],
    [3000, { type: 'stepResolved', step: 'a', how: 'fail', note: '' }],
    [3000, { type: 'compensationScheduled', ...entry, outcome: 'unknown' }],
    [3010, { type: 'compensated', ...entry, usage: [ONE_CALL] }],
    [3020, { type: 'taskFailed', failure }],
  ];
  expect(lines(events)).toEqual([
    'task 0+3020 1× failed',
    ' a (x) 5+2995 failed: sold out',
    '  wait for an approval 5+45',
    '  wait for a worker 50+2000',
    '  wait for a decision 2060+940',
    ' undo a (x) 3000+10 1×',
  ]);
});

test('a step that another agent takes over keeps the calls of both', () => {
  const events: Timed[] = [
    scheduled(10),
    started(10),
    [30, { type: 'stepFailed', step: 'a', failure: { ...failure, usage: [ONE_CALL] } }],
    [30, { type: 'assignRequested', step: 'a', term: 0 }],
    [
      40,
      {
        type: 'assigned',
        step: 'a',
        agent: 'y',
        policy: {} as never,
        by: 'l',
        reason: '',
        term: 0,
        usage: [ONE_CALL],
      },
    ],
    scheduled(40, 'y'),
    started(40),
    [60, { type: 'stepCompleted', step: 'a', output, usage: [ONE_CALL] }],
  ];
  expect(lines(events, [call(15, 1), call(45, 1, 'y')]).slice(1)).toEqual([
    ' a (y) 10+50 3× y replaced x',
    '  attempt 1 (x) 10+20 1× failed: sold out',
    '   model m 15+5 1×',
    '  look for another agent 30+10 1×',
    '  attempt 1 (y) 40+20 1×',
    '   model m 45+5 1×',
  ]);
});

test('ballots are nested in their vote', () => {
  const ballot = (voter: number) => ({ step: 'a', voter, agent: 'x' });
  const events: Timed[] = [
    [10, { type: 'ballotRequested', ...ballot(1), term: 0 }],
    [10, { type: 'ballotRequested', ...ballot(2), term: 0 }],
    [20, { type: 'ballotSpoiled', ...ballot(1), failure: { ...failure, usage: [ONE_CALL] } }],
    [30, { type: 'ballotWithdrawn', ...ballot(2) }],
  ];
  const vote = { id: 'a', instruction: 'i', vote: { agents: ['x', 'x'] } } as unknown as Step;
  expect(lines(events, [], [vote]).slice(1)).toEqual([
    ' a 10+? 1× running',
    '  ballot 1 (x) 10+10 1× failed: sold out',
    '  ballot 2 (x) 10+20 cancelled',
  ]);
});

describe('a decision that the leader returns', () => {
  /** Number of the first event that a test passes to `lines`. */
  const FIRST = 3;
  const outcome = { choice: 1, by: 'leader', term: 8, tally: [], voters: 2 } as const;
  const notAssigned = (id: string): TaskEvent => ({ type: 'notAssigned', step: id, reason: '', term: 8 });
  const returned = (work: LeaderWork, why: ReturnReason, cause = FIRST): Timed[1] => ({
    type: 'leaderWorkReturned',
    work,
    why,
    cause,
  });
  const repeat = (why: ReturnReason, term = 8): string[] =>
    lines([
      [10, { type: 'aggregateRequested', term: 0 }],
      [40, returned('aggregate', why)],
      [40, { type: 'aggregateRequested', term: 0 }],
      [45, { type: 'aggregated', by: 'aggregator', term }],
    ]).slice(1);

  test.each<[LeaderWork, string, TaskEvent, TaskEvent]>([
    [
      'plan',
      'plan',
      { type: 'planRequested', term: 7 },
      { type: 'planned', plan: { steps: [step('a', 'x')] }, policies: {}, by: 'planner', term: 8 },
    ],
    ['assign', 'look for another agent', { type: 'assignRequested', step: 'a', term: 7 }, notAssigned('a')],
    [
      'arbitrate',
      'decide the vote',
      { type: 'arbitrationRequested', step: 'a', why: 'tie', term: 7 },
      { type: 'voteDecided', step: 'a', outcome },
    ],
    [
      'aggregate',
      'collect the result',
      { type: 'aggregateRequested', term: 7 },
      { type: 'aggregated', by: 'aggregator', term: 8 },
    ],
  ])('has a span for the lost leader and one for its successor: %s', (work, name, requested, decided) => {
    const events: Timed[] = [
      [10, requested],
      [40, returned(work, 'heartbeatLost')],
      [40, requested],
      [45, decided],
    ];
    expect(
      lines(events)
        .slice(-2)
        .map((line) => line.trim()),
    ).toEqual([
      `${name} 10+30 failed: the leader was lost`,
      `${name} 40+5 decided by the next leader, in term 8`,
    ]);
  });

  test('shows a replaced leader, and no term without an election', () => {
    expect(repeat('staleTerm')[0]).toBe(' collect the result 10+30 failed: the leader was replaced');
    expect(repeat('heartbeatLost', 0)[1]).toBe(' collect the result 40+5 decided by the next leader');
  });

  test.each(['refused', 'handedBack'] as const)('keeps one span if it was %s', (why) => {
    expect(repeat(why)).toEqual([' collect the result 10+35']);
  });

  test('shows the loss only in the step and the decision that it belongs to', () => {
    const requested = (id: string): TaskEvent => ({ type: 'assignRequested', step: id, term: 7 });
    const events: Timed[] = [
      [10, requested('a')],
      [10, requested('b')],
      [20, returned('assign', 'refused')],
      [30, requested('a')],
      [35, requested('b')],
      [40, returned('assign', 'heartbeatLost', FIRST + 3)],
      [40, requested('a')],
      [45, notAssigned('b')],
      [45, notAssigned('a')],
      [50, requested('a')],
      [55, notAssigned('a')],
    ];
    expect(lines(events, [], [step('a', 'x'), step('b', 'x')]).slice(1)).toEqual([
      ' a (x) 10+? running',
      '  look for another agent 10+30 failed: the leader was lost',
      '  look for another agent 40+5 decided by the next leader, in term 8',
      '  look for another agent 50+5',
      ' b (x) 10+? running',
      '  look for another agent 10+35',
    ]);
  });
});
