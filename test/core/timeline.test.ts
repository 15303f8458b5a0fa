import type { TaskEvent } from '../../src/core/event-log/event';
import type { Step } from '../../src/core/task/plan';
import { type TimelineCall, buildTimeline } from '../../src/core/timeline/build-timeline';
import { flatSpans } from '../../src/core/timeline/span';
import { totalOf } from '../../src/core/budget/usage';
import { spanName, spanOutcome } from '../../src/format/timeline';
import { step } from '../support/agents';
import { ONE_CALL } from '../support/usage';

type Timed = readonly [time: number, event: TaskEvent];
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
