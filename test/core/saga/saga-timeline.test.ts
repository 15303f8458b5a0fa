// Unit tests of the timeline of a saga, from the events of its log.
import { type TimelineEntry, sagaTimeline } from '../../../src/core/saga/saga-timeline';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { foldTask } from '../../../src/core/event-log/fold';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import { step } from '../../support/agents';

const failure = { type: 'Error', message: 'no' };

/** Returns a log with one event every 100 ms, starting at 1000. */
function logOf(...events: (TaskEvent & { actor?: string })[]): LoggedTaskEvent[] {
  return events.map((event, index) => ({
    number: index + 1,
    time: 1000 + index * 100,
    actor: 'task',
    eventId: index + 1,
    runId: 'run',
    ...event,
  }));
}

const begun: TaskEvent[] = [
  { type: 'taskStarted', root: 'trip/run', goal: 'a trip' },
  {
    type: 'planned',
    plan: {
      steps: [
        { ...step('train', 'booker'), kind: 'compensable' },
        { ...step('pay', 'payer'), kind: 'pivot' },
        step('last', 'booker'),
      ],
    },
    policies: {},
    by: 'caller',
    term: 0,
  },
];
const scheduled = (id: string, agent: string): TaskEvent => ({
  type: 'stepScheduled',
  step: id,
  agent,
  term: 0,
});
const started = (id: string, actor: string, attempt: number): TaskEvent & { actor: string } => ({
  type: 'stepStarted',
  step: id,
  attempt,
  worker: 'w',
  actor,
});
const completed = (id: string): TaskEvent => ({ type: 'stepCompleted', step: id, output: { value: 1 } });
const undoing = (id: string, agent: string): TaskEvent => ({
  type: 'compensationScheduled',
  step: id,
  agent,
  outcome: 'completed',
});
const undoAttempt = (id: string, agent: string, attempt: number): TaskEvent => ({
  type: 'compensationStarted',
  step: id,
  agent,
  attempt,
  worker: 'w',
});

const up = (...events: (TaskEvent & { actor?: string })[]): readonly TimelineEntry[] =>
  sagaTimeline(logOf(...begun, ...events)).up;
const down = (...events: TaskEvent[]): readonly TimelineEntry[] =>
  sagaTimeline(logOf(...begun, ...events)).down;

test('a completed step has its kind, attempts, times and key', () => {
  expect(up(scheduled('train', 'booker'), started('train', 'booker', 3), completed('train'))).toEqual([
    {
      direction: 'up',
      step: 'train',
      agent: 'booker',
      kind: 'compensable',
      state: 'completed',
      attempts: 3,
      startedAt: 1200,
      endedAt: 1400,
      key: 'trip/run/train/act',
    },
  ]);
});

test('steps that have not started are not in the timeline, except those that ask for approval', () => {
  expect(up()).toEqual([]);
  const asks: TaskEvent = { type: 'approvalRequested', step: 'pay', hash: 'h' };
  expect(up(asks)).toMatchObject([{ step: 'pay', kind: 'pivot', state: 'awaitingApproval', attempts: 0 }]);
  const yes: TaskEvent = { type: 'approvalAnswered', step: 'pay', answer: 'yes', hash: 'h', note: '' };
  expect(up(asks, yes)).toMatchObject([{ state: 'waiting' }]);
  // The wait for a person does not count as running time.
  expect(up(asks, yes, scheduled('pay', 'payer'))).toMatchObject([{ state: 'running', startedAt: 1400 }]);
});

test('attempts before and after a wait are added up, without interrupted ones', () => {
  const events = [
    scheduled('train', 'booker'),
    started('train', 'booker', 2),
    { type: 'stepHandedBack', step: 'train', actor: 'booker' } as const,
    scheduled('train', 'booker'),
    started('train', 'booker', 1),
    { type: 'stepParked', step: 'train', failure } as const,
  ];
  expect(up(...events)).toMatchObject([
    { state: 'parked', attempts: 2, failure, startedAt: 1200, endedAt: 1700 },
  ]);
  const retried = [
    ...events,
    { type: 'stepResolved', step: 'train', how: 'retry', note: '' } as const,
    scheduled('train', 'booker'),
    started('train', 'booker', 1),
    completed('train'),
  ];
  const [rung] = up(...retried);
  expect(rung).toMatchObject({ state: 'completed', attempts: 3, startedAt: 1200 });
  expect(rung).not.toHaveProperty('failure');
});

test.each([
  ['skip', 'skipped'],
  ['fail', 'failed'],
  ['retry', 'waiting'],
] as const)('a waiting step for which a person chooses %s is %s', (how, state) => {
  const events: TaskEvent[] = [
    scheduled('train', 'booker'),
    { type: 'stepParked', step: 'train', failure },
    { type: 'stepResolved', step: 'train', how, note: 'so be it' },
  ];
  expect(up(...events)).toMatchObject([{ state, note: 'so be it' }]);
});

test('a step that two agents tried has an entry for each', () => {
  const policy = {
    startToClose: 1,
    heartbeatTimeout: 1,
    local: false,
    retry: { maximumAttempts: 1, initialInterval: 1, backoffCoefficient: 1, maximumInterval: 1 },
  };
  const rungs = up(
    scheduled('last', 'booker'),
    { type: 'stepFailed', step: 'last', failure },
    { type: 'assigned', step: 'last', agent: 'other', policy, by: 'leader', reason: '', term: 1 },
    scheduled('last', 'other'),
    completed('last'),
  );
  expect(rungs).toMatchObject([
    { agent: 'booker', state: 'failed', failure, key: 'trip/run/last/act' },
    { agent: 'other', state: 'completed', key: 'trip/run/last/act' },
  ]);
});

test('compensations are in the order of the undone steps, with the data of the step', () => {
  expect(
    down(
      undoing('last', 'booker'),
      undoAttempt('last', 'booker', 2),
      { type: 'compensated', step: 'last', agent: 'booker' },
      undoing('train', 'booker'),
      undoAttempt('train', 'booker', 10),
      { type: 'compensationFailed', step: 'train', agent: 'booker', failure },
    ),
  ).toMatchObject([
    {
      direction: 'down',
      step: 'last',
      state: 'undone',
      attempts: 2,
      outcome: 'completed',
      startedAt: 1200,
      endedAt: 1400,
      key: 'trip/run/last/undo',
    },
    { step: 'train', state: 'failed', attempts: 10, failure, key: 'trip/run/train/undo' },
  ]);
});

test('a compensation that is retried or handed back stays one entry', () => {
  const failed: TaskEvent[] = [
    undoing('train', 'booker'),
    undoAttempt('train', 'booker', 10),
    { type: 'compensationFailed', step: 'train', agent: 'booker', failure },
  ];
  const again: TaskEvent[] = [
    { type: 'compensationResolved', step: 'train', how: 'retry', note: '' },
    undoing('train', 'booker'),
    undoAttempt('train', 'booker', 1),
    // The compensation was handed back, which adds no event to the log.
    undoing('train', 'booker'),
    undoAttempt('train', 'booker', 1),
    { type: 'compensated', step: 'train', agent: 'booker' },
  ];
  const rungs = down(...failed, ...again);
  expect(rungs).toMatchObject([{ state: 'undone', attempts: 11 }]);
  expect(rungs[0]).not.toHaveProperty('failure');
  expect(
    down(...failed, { type: 'compensationResolved', step: 'train', how: 'skip', note: 'paid by hand' }),
  ).toMatchObject([{ state: 'skipped', note: 'paid by hand' }]);
});

test('a resume includes the entries of the terminated execution, without their times', () => {
  const snapshot = foldTask([
    ...begun,
    scheduled('train', 'booker'),
    completed('train'),
    scheduled('pay', 'payer'),
  ]);
  const origin = { kind: 'terminated', workflowId: 'trip', runId: 'run', at: 1 } as const;
  const ladder = sagaTimeline(logOf({ type: 'taskResumed', origin, snapshot }, undoing('train', 'booker')));
  expect(ladder.up).toEqual([
    expect.objectContaining({ step: 'train', state: 'completed', attempts: 0, key: 'trip/run/train/act' }),
    expect.objectContaining({ step: 'pay', state: 'parked' }),
  ]);
  expect(ladder.up[0]).not.toHaveProperty('startedAt');
  expect(ladder.down).toMatchObject([{ step: 'train', state: 'running' }]);
});

test('the next run repeats no entries', () => {
  const events: TaskEvent[] = [
    ...begun,
    scheduled('train', 'booker'),
    { type: 'stepParked', step: 'train', failure },
    { type: 'stepResolved', step: 'train', how: 'skip', note: 'by hand' },
  ];
  const snapshot = foldTask(events);
  const origin = { kind: 'continuedAsNew', workflowId: 'trip', runId: 'run' } as const;
  const ladder = sagaTimeline(
    logOf(
      ...events,
      { type: 'continuedAsNew' },
      { type: 'taskResumed', origin, snapshot },
      scheduled('last', 'booker'),
    ),
  );
  expect(ladder.up).toMatchObject([
    { step: 'train', state: 'skipped', note: 'by hand', startedAt: 1200, endedAt: 1300 },
    { step: 'last', state: 'running' },
  ]);
  expect(sagaTimeline(logOf({ type: 'taskResumed', origin, snapshot })).up).toMatchObject([
    { step: 'train', state: 'skipped', note: 'by hand' },
  ]);
});
