// Custom workflows use the class Saga in unusual ways on a real server, with many steps, handlers, runs and
// limits.
import { randomUUID } from 'node:crypto';
import { WorkflowFailedError } from '@temporalio/client';
import type { TestWorkflowEnvironment } from '@temporalio/testing';
import { CadreClient } from '../../../../src/assembly/cadre-client';
import type { TestCadre } from '../../../../src/testing';
import { until } from '../../../support/cli';
import type { DevServer } from '../../../support/dev-server';
import { type Started, close, endOf, open, start, stateOf, times, toldOf } from './stage';

let server: DevServer;
let environment: TestWorkflowEnvironment;
let cadre: TestCadre;

/** These workflows start with a delay of 20 s, and have a time limit of 19 s. */
const DELAYED = [
  ['waits', 'withTimeLimit', { startDelay: 20_000 }],
  ['is declared and waits', 'saga', { startDelay: 20_000 }],
  ['is of a cron', 'saga', { cronSchedule: '@every 20s' }],
] as const;
/** Delayed workflows by name. Other tests run while they wait. */
const delayed = new Map<string, Started>();

beforeAll(async () => {
  ({ server, environment, cadre } = await open());
  const input = { name: 'later', timeLimit: 19_000, steps: [{ id: 'a', agent: 'napping' }] };
  for (const [what, type, options] of DELAYED) delayed.set(what, await start(type, input, options));
});

afterAll(close);

test.concurrent.each([
  ['while another runs', 'failsUnheard', 'c'],
  ['while another step is awaited first', 'awaitedLater', 'hotel'],
])('a step that fails %s before the code awaits it fails the workflow', async (_what, type, gate) => {
  const handle = await start(type);
  await until(() => handle.gates.has(gate));
  await until(
    async () => (await stateOf(handle)).steps[type === 'failsUnheard' ? 'b' : 'flight']?.kind === 'failed',
  );
  handle.gates.get(gate)?.();
  expect(await endOf(handle)).toMatchObject({ status: 'FAILED', type: 'StepFailed' });
});

test.concurrent('a concurrent step that fails before the code awaits it fails the workflow', async () => {
  expect(await endOf(await start('floatingParallel'))).toMatchObject({
    status: 'FAILED',
    type: 'StepFailed',
  });
});

test.concurrent('a workflow that treats all errors as failures can continue as new', async () => {
  const handle = await start('takesAnyError', {});
  expect(await endOf(handle)).toEqual({
    status: 'COMPLETED',
    result: 'in the second run',
  });
  expect(handle.world).toEqual(['do a']);
});

test.concurrent('a workflow that treats all errors as failures is undone if an update handler throws one', async () => {
  const handle = await start('failedByUpdate');
  await until(async () => (await stateOf(handle)).steps['a']?.kind === 'completed');
  await handle.executeUpdate('change').catch(() => undefined);
  expect(await endOf(handle)).toMatchObject({ status: 'FAILED', type: 'RangeError' });
  expect(handle.world).toEqual(['do a', 'undo a completed']);
});

test.concurrent('a step that the code cancels because another one completed does not fail the workflow', async () => {
  const handle = await start('hedged');
  expect(await endOf(handle)).toEqual({ status: 'COMPLETED', result: 'did quick' });
  expect(handle.world).not.toContain('undo quick completed');
});

test.concurrent('a failure that a handler catches after the end does not fail the workflow', async () => {
  const handle = await start('caughtInHandler');
  await handle.signal('more');
  await until(() => handle.gates.has('optional'));
  await until(async () => (await toldOf(handle)).steps['a']?.kind === 'completed');
  handle.gates.get('optional')?.();
  expect(await endOf(handle)).toEqual({ status: 'COMPLETED', result: 'done' });
});

test.concurrent.each([false, true])(
  'a handler runs to its end after the main code has ended; with a pause: %s',
  async (pause) => {
    const handle = await start('goesOnInHandler', { pause });
    await handle.signal('more');
    await until(() => handle.gates.has('x'));
    await until(async () => (await toldOf(handle)).steps['a']?.kind === 'completed');
    handle.gates.get('x')?.();
    expect(await endOf(handle)).toMatchObject({ status: 'COMPLETED' });
    expect(handle.world).toContain('do y');
  },
);

test.concurrent('a time limit also ends the step of a handler', async () => {
  const handle = await start('overInHandler');
  await handle.signal('more');
  expect(await endOf(handle)).toMatchObject({ type: 'TimeLimitReached' });
  expect(handle.world).toEqual(expect.arrayContaining(['do x', 'undo x unknown']));
});

test.concurrent('a cancel also ends work that only a handler does', async () => {
  const handle = await start('cancelledInHandler');
  await handle.signal('more');
  await until(() => handle.world.includes('do x'));
  await handle.cancel();
  expect(await endOf(handle)).toMatchObject({ status: 'CANCELLED' });
});

test.concurrent('a cancelled scope gives the same state in the workflow and in the log', async () => {
  const handle = await start('impatient');
  const end = await endOf(handle);
  expect([end, (await stateOf(handle)).phase.kind]).toEqual([end, (await toldOf(handle)).phase.kind]);
});

test.concurrent('a compensation that was given up and waits for a person is skipped when the saga completes', async () => {
  const handle = await start('stubborn', {});
  await until(async () => (await stateOf(handle)).phase.kind === 'needsAttention');
  await handle.cancel();
  await cadre.client.task(handle.workflowId).resolve('odd', 'skip', 'it is fine');
  expect(await endOf(handle)).toEqual({ status: 'COMPLETED', result: 'done' });
  expect(handle.world).toEqual(['do a', 'do odd']);
  expect(await stateOf(handle)).toEqual(await toldOf(handle));
});

test.concurrent('a compensation that was given up is repeated with the others after a terminate, and then the lock is free', async () => {
  const lock = `key-${randomUUID()}`;
  const handle = await start('stubborn', { lock });
  await until(async () => (await stateOf(handle)).phase.kind === 'needsAttention');
  await handle.terminate();
  handle.person.mended = true;
  const resumed = await cadre.client.resumeSaga(handle.workflowId);
  await expect(resumed.result()).rejects.toMatchObject({ type: 'TerminatedBefore' });
  expect(handle.world).toEqual(['do a', 'do odd', 'undo odd', 'undo a completed']);
  await until(async () => (await cadre.client.lockHolder(lock)) === undefined);
});

test.concurrent('a saga does not continue as new during its compensations', async () => {
  const handle = await start('leavesAmidUndoing', {});
  await until(() => handle.gates.has('a'));
  await handle.signal('stop');
  await until(async () =>
    ((await handle.fetchHistory()).events ?? []).some(
      ({ workflowExecutionSignaledEventAttributes: one }) => one,
    ),
  );
  handle.gates.get('a')?.();
  expect(await endOf(handle)).toMatchObject({ status: 'FAILED' });
});

test.concurrent("a run of Temporal's own retry that is interrupted twice is resumed twice, with its lock", async () => {
  const lock = `key-${randomUUID()}`;
  const handle = await start(
    'secondAttempt',
    { lock },
    { retry: { maximumAttempts: 3, initialInterval: 100 } },
  );
  await until(() => handle.world.includes('do long'));
  await environment.client.workflow.getHandle(handle.workflowId).terminate();
  const first = await cadre.client.resumeSaga(handle.workflowId);
  await environment.client.workflow.getHandle(first.id).terminate();
  const second = await cadre.client.resumeSaga(handle.workflowId);
  expect(second.id).toBe(`${handle.workflowId}.resume.resume`);
  expect(await cadre.client.lockHolder(lock)).toBeDefined();
  await expect(second.result()).rejects.toMatchObject({ type: 'TerminatedBefore' });
  expect(handle.world).toEqual([
    'do a',
    'undo a completed',
    'do a',
    'do long',
    'undo long unknown',
    'undo a completed',
  ]);
  await until(async () => (await cadre.client.lockHolder(lock)) === undefined);
});

test.concurrent.each([3, 6])('%s large outputs do not prevent a resume', async (count) => {
  const handle = await start('manyLarge', count);
  await until(() => handle.world.includes('do long'));
  await handle.terminate();
  const client = await CadreClient.connect({ cadre: cadre.client.cadre, address: server.address });
  try {
    const resumed = await client.resumeSaga(handle.workflowId);
    await until(() => times(handle, 'undo') === count + 1);
    expect(resumed.id).toBe(`${handle.workflowId}.resume`);
  } finally {
    await client.close();
  }
});

test.concurrent('if a step fails, a concurrent step that is not awaited yet is cancelled, and both are undone', async () => {
  const handle = await start('begunBoth');
  expect(await endOf(handle)).toMatchObject({
    status: 'FAILED',
    type: 'StepFailed',
    message: expect.stringContaining('flight') as string,
  });
  expect(times(handle, 'undo hotel unknown')).toBe(times(handle, 'do hotel'));
});

test.concurrent('a failed or cancelled step is also undone if the code continues', async () => {
  const handle = await start('catching');
  await until(() => handle.world.includes('do long'));
  await handle.cancel();
  expect(await endOf(handle)).toEqual({ status: 'COMPLETED', result: 'done' });
  expect(handle.world).toEqual(['do a', 'do long', 'undo long unknown']);
});

test.concurrent('a step that fails before it starts is not undone, whatever its name', async () => {
  const handle = await start('namedConstructor');
  expect(await endOf(handle)).toMatchObject({ status: 'FAILED' });
  expect(handle.world).toEqual(['do first', 'undo first unknown']);
});

test.concurrent('a workflow that reaches its time limit during a step reports that', async () => {
  expect(await endOf(await start('inStep', { timeLimit: 1000 }))).toMatchObject({
    type: 'TimeLimitReached',
  });
});

test.concurrent('a workflow that fails during a step is not reported as cancelled', async () => {
  const handle = await start('failsBeside');
  await until(() => handle.gates.has('running') && handle.world.includes('do a'));
  await until(async () => (await stateOf(handle)).steps['a']?.kind === 'completed');
  expect(await stateOf(handle)).toEqual(await toldOf(handle));
  handle.gates.get('running')?.();
  expect(await endOf(handle)).toMatchObject({ type: 'OwnFailure' });
  expect(handle.world.slice(-2).sort()).toEqual(['undo a completed', expect.stringMatching(/^undo running/)]);
});

test.concurrent('a workflow that throws an error during a step is undone if its options treat the error as a failure', async () => {
  const handle = await start('plainError');
  expect(await endOf(handle)).toMatchObject({ status: 'FAILED', type: 'RangeError' });
  expect(handle.world).toEqual(['do a', 'undo a completed']);
});

test.concurrent('a workflow whose signal handler fails during a step is undone', async () => {
  const handle = await start('failedBySignal');
  await until(() => handle.world.includes('do a'));
  await handle.signal('more');
  expect(await endOf(handle)).toMatchObject({ status: 'FAILED', message: 'the handler fails' });
  expect(handle.world).toEqual(['do a', 'undo a completed']);
});

test.concurrent('if the code fails, the running step of a handler is awaited, and no other starts', async () => {
  const handle = await start('bySignal', { fails: true });
  await handle.signal('more');
  await until(() => handle.gates.has('x'));
  await handle.signal('stop');
  await until(async () =>
    ((await handle.fetchHistory()).events ?? []).some(
      (event) => event.activityTaskCancelRequestedEventAttributes,
    ),
  );
  expect(times(handle, 'undo')).toBe(0);
  handle.gates.get('x')?.();
  expect(await endOf(handle)).toMatchObject({ type: 'OwnFailure' });
  // The two steps start at the same time.
  expect(handle.world.slice(0, 2).sort()).toEqual(['do a', 'do x']);
  expect(handle.world[2]).toBe('did x');
  expect(handle.world.slice(3).sort()).toEqual(['undo a completed', expect.stringMatching(/^undo x/)]);
});

test.concurrent('if the code completes, the running step of a handler is awaited, and so is the next', async () => {
  const handle = await start('bySignal', { fails: false });
  await handle.signal('more');
  await until(() => handle.gates.has('x'));
  await handle.signal('stop');
  handle.gates.get('x')?.();
  await until(() => handle.gates.has('y'));
  handle.gates.get('y')?.();
  expect(await endOf(handle)).toEqual({ status: 'COMPLETED', result: 'done' });
  expect(handle.world.at(-1)).toBe('did y');
});

test.concurrent('cancelling one scope does not affect later steps', async () => {
  expect(await endOf(await start('cancelledScope'))).toEqual({ status: 'COMPLETED', result: 'did b' });
});

test.concurrent('a saga that was created in a scope is not cancelled with it', async () => {
  const handle = await start('madeInScope');
  await until(() => handle.world.includes('do a'));
  expect((await toldOf(handle)).phase.kind).toBe('running');
  await handle.terminate();
});

test.concurrent.each([
  ['next to a pivot', 'besidePivot', { pivotFirst: true }],
  ['a pivot next to another', 'besidePivot', { pivotFirst: false }],
  ['with an id like those of activities', 'impossible', { id: '1', bigint: false }],
  ['with an input that is not JSON', 'impossible', { id: 'b', bigint: true }],
  ['with too large inputs', 'largeInputs', 20],
])('a step that cannot be %s is rejected, and the rest is undone', async (_what, type, input) => {
  const handle = await start(type, input);
  const end = await endOf(handle);
  expect(end).toMatchObject({ status: 'FAILED', type: expect.stringMatching(/^(Input|Plan)Invalid$/) });
  expect(times(handle, 'undo')).toBe(times(handle, 'do '));
  expect(handle.world).not.toContain('do charge');
});

test.concurrent("an error in the function that makes a compensation's input waits for a fix of the code", async () => {
  const handle = await start('inputOfThrows');
  const failed = async (): Promise<string[]> =>
    ((await handle.fetchHistory()).events ?? []).flatMap(
      ({ workflowTaskFailedEventAttributes: attributes }) => attributes?.failure?.message ?? [],
    );
  await until(async () => (await failed()).length > 0);
  expect(await failed()).toEqual([
    'Cannot compute the input of the compensation of step "a": a mistake in the code',
  ]);
  expect((await stateOf(handle)).compensations).toBeUndefined();
  // The workflow task is retried until the code is fixed.
  expect((await handle.describe()).status.name).toBe('RUNNING');
  await handle.terminate();
});

test.concurrent.each([
  ['are undone, five at once', {}, 'undo'],
  ['are undone by another agent', { undoneBy: 'undoer' }, 'undoer of'],
  ['are undone by the next run', { goOn: true }, 'undo'],
])('large outputs %s', async (_what, more, undone) => {
  const handle = await start('largeOutputs', { ids: ['a', 'b', 'c', 'd', 'e'], ...more });
  expect(await endOf(handle)).toMatchObject({ message: 'after all steps' });
  expect(times(handle, undone)).toBe(5);
});

test.concurrent.each([false, true])(
  'large outputs reach the code and the compensations; in a later run: %s',
  async (goOn) => {
    const handle = await start('toldOutputs', { goOn });
    expect(await endOf(handle)).toMatchObject({
      message: 'it was 1000000 long',
    });
    expect(handle.world).toEqual(['do a', 'undoer of a by {"length":1000000}']);
  },
);

test.concurrent('a saga does not continue as new while a step runs', async () => {
  const handle = await start('continuing', {});
  await until(() => handle.gates.has('running'));
  // The history shows the end of a step before the workflow has seen it, so ask the workflow.
  await until(async () => (await toldOf(handle)).steps['a']?.kind === 'completed');
  handle.gates.get('running')?.();
  expect(await endOf(handle)).toMatchObject({
    message: 'Steps are still running (running): await them before continueAsNew',
  });
  expect(times(handle, 'undo')).toBe(2);
});

test.concurrent('a saga does not continue as new with an old snapshot', async () => {
  const handle = await start('staleSnapshot', {});
  expect(await endOf(handle)).toMatchObject({ type: 'InputInvalid' });
  expect(handle.world).toEqual(['do a', 'undo a completed']);
});

test.concurrent('a saga that continues as new keeps its inputs', async () => {
  const handle = await start('manyInputs', { goOn: true });
  expect(await endOf(handle)).toMatchObject({
    message: 'in the second run',
  });
  expect(times(handle, 'undo')).toBe(10);
});

test.concurrent("a run that Temporal's retry policy starts again repeats its steps", async () => {
  const handle = await start('failing', null, { retry: { maximumAttempts: 2, initialInterval: 100 } });
  await expect(handle.result()).rejects.toBeInstanceOf(WorkflowFailedError);
  expect(handle.world).toEqual(['do a', 'undo a completed', 'do a', 'undo a completed']);
});

test.concurrent('a run that a cron schedule starts again has its effects again', async () => {
  const steps = [{ id: 'a', agent: 'counting' }];
  const handle = await start('saga', { name: 'each second', steps }, { cronSchedule: '@every 1s' });
  await until(() => handle.world.length >= 3);
  await environment.client.workflow.getHandle(handle.workflowId).terminate();
  expect(new Set(handle.world)).toEqual(new Set(['effect a']));
});

test.concurrent.each([
  ['after its pivot', 'slowAfterPivot', null],
  ['after its pivot, of which a step was cancelled before', 'givenUp', { kind: 'cancelled' }],
  ['after its pivot, of which a step failed before', 'givenUp', { kind: 'failed' }],
])('a saga that was terminated %s is completed', async (_what, type, input) => {
  const handle = await start(type, input);
  await until(() => handle.world.includes('do ship'));
  await handle.terminate();
  const resumed = await cadre.client.resumeSaga(handle.workflowId);
  await until(() => times(handle, 'do ship') === 2);
  expect((await resumed.describe()).state.steps).toMatchObject({
    charge: { kind: 'completed' },
    ship: { kind: 'scheduled' },
  });
  await environment.client.workflow.getHandle(resumed.id).terminate();
});

test.concurrent('a saga that was terminated before its pivot is undone, however large its inputs', async () => {
  const handle = await start('manyInputs', { goOn: false });
  await until(() => handle.world.includes('do long'));
  await handle.terminate();
  const resumed = await cadre.client.resumeSaga(handle.workflowId);
  await expect(resumed.result()).rejects.toMatchObject({ type: 'TerminatedBefore' });
  expect(times(handle, 'undo')).toBe(11);
});

test.concurrent.each(['cancelled', 'failed'] as const)(
  'a terminated saga continues without a step that was %s, and completes',
  async (kind) => {
    const steps = [
      { id: 'x', agent: 'worker', instruction: '' },
      { id: 'charge', agent: 'worker', instruction: '', kind: 'pivot', needs: ['x'] },
    ];
    const snapshot = {
      version: 1,
      root: 'by-hand/run',
      goal: '',
      phase: { kind: 'running' },
      term: 0,
      plan: { steps },
      policies: {},
      steps: {
        x: kind === 'failed' ? { kind, failure: { type: 'Broken', message: 'it is broken' } } : { kind },
        charge: { kind: 'completed', output: { value: null } },
      },
    };
    const origin = { kind: 'terminated', workflowId: 'by-hand', runId: 'run', at: 0 };
    const handle = await start('saga', { snapshot, origin, overrides: {} });
    await endOf(handle);
    const { runId, raw } = await handle.describe();
    expect(raw.workflowExecutionInfo?.firstRunId).toBe(runId);
  },
);

test.concurrent('an agent can be named like a member of Object', async () => {
  const steps = [
    { id: 'a', agent: 'constructor' },
    { id: 'b', agent: 'broken' },
  ];
  const handle = await start('saga', { name: 'named', steps });
  expect(await endOf(handle)).toMatchObject({
    message: 'Step "b" (broken) failed: it is broken',
  });
  expect(handle.world).toEqual(['do a', 'undo a completed']);
});

test.concurrent('times can be fractions of a millisecond', async () => {
  const policy = { startToClose: 20_000.123456789, retry: { initialInterval: 1.5 } };
  const approval = { answerWithin: 1000.123456789, validFor: 1000.5 };
  const steps = [
    { id: 'a', agent: 'worker', policy },
    { id: 'b', agent: 'worker', approval },
  ];
  const handle = await start('saga', { name: 'parts', steps, timeLimit: 30_000.123456 });
  expect(await endOf(handle)).toMatchObject({
    message: expect.stringContaining('Nobody answered in time') as string,
  });
  expect(handle.world).toEqual(['do a', 'undo a completed']);
});

test.concurrent('a step can be repeated after its lock was held', async () => {
  const holder = await start('saga', { name: 'holds', lock: 'key', steps: [{ id: 'x', agent: 'gated' }] });
  await until(() => holder.gates.has('x'));
  const handle = await start('locksAgain', { lock: 'key' });
  await until(async () => (await stateOf(handle)).phase.kind === 'planning');
  holder.gates.get('x')?.();
  await holder.result();
  expect(await endOf(handle)).toEqual({ status: 'COMPLETED', result: 'did a' });
});

// These tests run one after the other, because they keep the worker busy.
test('steps that never started use no space in the state', async () => {
  expect(await endOf(await start('cancelledAtOnce'))).toEqual({ status: 'COMPLETED', result: 'did b' });
});

test('large inputs of compensations are sent', async () => {
  expect(await endOf(await start('largeUndoing'))).toMatchObject({ message: 'after all steps' });
});

test('long failure messages are kept in the next run', async () => {
  const handle = await start('wordyFailures', { goOn: true });
  expect(await endOf(handle)).toMatchObject({
    message: 'in the second run',
  });
  expect(times(handle, 'undo a')).toBe(1);
});

test('long failure messages do not prevent a resume', async () => {
  const handle = await start('wordyFailures', { goOn: false });
  await until(() => handle.world.includes('do long'), 60_000);
  await handle.terminate();
  const resumed = await cadre.client.resumeSaga(handle.workflowId);
  await expect(resumed.result()).rejects.toMatchObject({ type: 'TerminatedBefore' });
  expect(times(handle, 'undo a')).toBe(1);
});

// This test runs alone, because its sweep also resumes tasks that other tests terminate.
test('a run after a reset has the completed steps, and no sweep undoes them', async () => {
  const steps = [
    { id: 'quick', agent: 'worker' },
    { id: 'long', agent: 'slow' },
  ];
  const handle = await start('saga', { name: 'reset', steps });
  await until(() => handle.world.includes('do long'));
  const { events = [] } = await handle.fetchHistory();
  const done = events?.filter(({ workflowTaskCompletedEventAttributes: one }) => one).at(-1)?.eventId;
  const { workflowId } = handle;
  await environment.client.workflowService.resetWorkflowExecution({
    namespace: server.namespace,
    workflowExecution: { workflowId },
    workflowTaskFinishEventId: done ?? null,
    reason: 'test',
    requestId: randomUUID(),
  });
  const ended = `WorkflowId = "${workflowId}" AND ExecutionStatus = "Terminated"`;
  await until(async () => (await environment.client.workflow.count(ended)).count > 0);
  const { executions } = await cadre.client.sweepSagas();
  expect(executions.find(({ id }) => id === workflowId)).toMatchObject({ kind: 'nothingToResume' });
  const latest = environment.client.workflow.getHandle(workflowId);
  await until(() => times(handle, 'do long') === 2);
  await latest.cancel();
  await expect(latest.result()).rejects.toBeInstanceOf(WorkflowFailedError);
  expect(handle.world.filter((one) => one.startsWith('undo'))).toEqual([
    'undo long unknown',
    'undo quick completed',
  ]);
});

test.each(DELAYED)('a time limit starts when %s can start', async (what) => {
  const handle = delayed.get(what) as Started;
  await until(() => handle.world.length >= 2);
  expect(handle.world.slice(0, 2)).toEqual(['do a', 'did a']);
  await environment.client.workflow
    .getHandle(handle.workflowId)
    .terminate()
    .catch(() => undefined);
});

// These tests run alone, because a busy worker would use up their time limit.
describe('with a time limit of Temporal', () => {
  /** Temporal's time limit for an execution in ms. A fifth of it is reserved for compensations. */
  const TIMEOUT = 20_000;
  const LIMITED = [
    ['a declared saga', 'saga', { workflowExecutionTimeout: TIMEOUT }],
    ['a saga in workflow code', 'slow', { workflowExecutionTimeout: TIMEOUT }],
    ['a run of a saga', 'saga', { workflowRunTimeout: TIMEOUT }],
  ] as const;
  /** Workflows by name. */
  const limited = new Map<string, Started>();

  beforeAll(async () => {
    const steps = [
      { id: 'a', agent: 'worker' },
      { id: 'b', agent: 'slow', policy: { startToClose: 60_000 } },
    ];
    for (const [what, type, timeout] of LIMITED)
      limited.set(what, await start(type, { name: 'takes too long', steps }, timeout));
  });

  test.each(LIMITED)('%s is undone before the limit', async (what) => {
    const handle = limited.get(what) as Started;
    await expect(handle.result()).rejects.toMatchObject({ cause: { type: 'TimeLimitReached' } });
    expect(handle.world).toEqual(['do a', 'do b', 'undo b unknown', 'undo a completed']);
    const { status, startTime, closeTime } = await handle.describe();
    expect(status.name).toBe('FAILED');
    expect(Number(closeTime) - Number(startTime)).toBeLessThan(TIMEOUT);
    expect((await stateOf(handle)).phase).toMatchObject({
      kind: 'compensated',
      failure: { type: 'TimeLimitReached' },
    });
  });
});
