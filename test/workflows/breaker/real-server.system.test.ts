// Tests the shared breaker on a real server, and steps whose calls it refuses.
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { ApplicationFailure } from '@temporalio/common';
import type { AgentContext } from '../../../src/activities/agent-context';
import { type BreakerStatus, TemporalBreakers } from '../../../src/client/breaker/breakers';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import type { TaskEventType } from '../../../src/core/event-log/event';
import { agent } from '../../support/agents';
import { breakerOrUndefined, waitForAnswers } from '../../support/breaker-answers';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { BREAKER_DEFAULTS } from '../../../src/core/breaker/settings';
import { breakerId } from '../../../src/core/naming/names';

/** Provider of the agents that share a breaker. */
class Provider {
  down = false;
  hangs = false;
  /** Error for the next call, once. */
  next: (() => Error) | undefined;
  readonly attempts: { step: string; attempt: number; checkpoint: unknown }[] = [];
  /** Steps whose effect at this provider was undone. */
  readonly undone: string[] = [];

  readonly act = async (_input: unknown, context: AgentContext): Promise<string> => {
    const { step, attempt, lastCheckpoint } = context;
    this.attempts.push({ step, attempt, checkpoint: lastCheckpoint });
    context.checkpoint({ reached: this.attempts.length });
    const answer = this.next;
    this.next = undefined;
    if (answer !== undefined) throw answer();
    if (this.hangs) await once(context.signal, 'abort');
    if (this.down) throw Object.assign(new Error('overloaded'), { status: 529 });
    return 'answered';
  };
}

const status = (code: number, headers: Record<string, string> = {}): Error =>
  Object.assign(new Error(`HTTP ${code}`), { status: code, headers });

const providers = new Map<string, Provider>();
const provider = (key: string): Provider => {
  const known = providers.get(key) ?? new Provider();
  providers.set(key, known);
  return known;
};

/** Opens at the first failure, so that a test needs few calls. */
const breakerOf = (key: string) => ({
  breaker: { key, window: { calls: 4 }, minimumCalls: 1, cooldown: 600, cooldownMax: 2000 },
  retry: { initialInterval: 50, maximumAttempts: 2 },
});

/** Stays open for the whole test, even on a busy machine. */
const lasting = (key: string) => ({
  ...breakerOf(key),
  breaker: { ...breakerOf(key).breaker, cooldown: 600_000, cooldownMax: 600_000 },
});

let cadre: ServerCadre;
/** Number of calls of the agent `free`. */
let freeCalls = 0;
beforeAll(async () => {
  const guarded = (name: string, key = name, more: object = {}) =>
    agent(name, provider(key).act, { policy: { ...breakerOf(key), ...more } });
  cadre = await startServerCadre([
    guarded('waits'),
    guarded('named'),
    guarded('tripped'),
    guarded('slowed'),
    guarded('slowed-too', 'slowed'),
    guarded('refused'),
    // Agent that makes no checkpoint.
    agent(
      'crowd',
      (_input, context) => provider('crowd').act(_input, { ...context, checkpoint: () => undefined }),
      {
        policy: {
          breaker: { ...breakerOf('crowd').breaker, cooldown: 2000, cooldownMax: 2000 },
          retry: { maximumAttempts: 1 },
        },
      },
    ),
    agent('patient', provider('patient').act, { policy: { breaker: lasting('patient').breaker } }),
    guarded('hanging', 'hanging', {
      breaker: { ...breakerOf('hanging').breaker, cooldownMax: 600, maxProbeTime: 1000 },
    }),
    guarded('local', 'local', { local: true }),
    guarded('strict', 'strict', { ...lasting('strict'), onOpen: 'fail' }),
    guarded('first', 'first', { ...lasting('first'), onOpen: { fallback: 'second' } }),
    guarded('second', 'second', { ...lasting('second'), onOpen: { fallback: 'third' } }),
    agent('third', () => 'from memory'),
    agent('free', () => void (freeCalls += 1)),
    agent('deputy', () => 'from the deputy', { skills: ['write'] }),
    agent('writer', provider('writer').act, {
      skills: ['write'],
      policy: { ...lasting('writer'), onOpen: 'fail' },
    }),
    ...['payer', 'payer-too'].map((name) =>
      agent(name, provider(name).act, {
        policy: lasting(name),
        compensate: (_undo, { step }) => void provider(name).undone.push(step),
      }),
    ),
    agent('broken', () => {
      throw ApplicationFailure.nonRetryable('no', 'Broken');
    }),
    agent('voter', provider('voter').act, { policy: lasting('voter') }),
    // Votes only after the refusal, because a majority ends the vote.
    agent('yes', async (_input, { task }) => {
      await until(async () => (await ofType(cadre.client.task(task), 'ballotRefused')).length > 0);
      return { choice: 'yes' };
    }),
  ]);
});
afterAll(() => cadre.close());

function start(name: string, more: object = {}): Promise<TaskHandle> {
  const steps = [{ id: 'one', agent: name, instruction: 'ask', ...more }];
  return cadre.client.startSaga({ name: `ask ${name}`, steps });
}

const breaker = (key: string): Promise<BreakerStatus | undefined> => breakerOrUndefined(cadre.client, key);

/** Opens the breaker of `key` with another task, so that the next task finds it open. */
async function open(name: string, key = name): Promise<void> {
  provider(key).down = true;
  const task = await start(name);
  await until(async () => ((await breaker(key))?.opened ?? 0) > 0);
  await task.cancel();
  await task.result().catch(() => undefined);
  provider(key).attempts.length = 0;
  provider(key).undone.length = 0;
}

async function log(task: TaskHandle): Promise<LoggedTaskEvent[]> {
  const events: LoggedTaskEvent[] = [];
  for await (const event of task.events()) events.push(event);
  return events;
}

async function ofType<Type extends TaskEventType>(
  task: TaskHandle,
  type: Type,
): Promise<(LoggedTaskEvent & { type: Type })[]> {
  const events = await log(task);
  return events.filter((event): event is LoggedTaskEvent & { type: Type } => event.type === type);
}

/** Resolves to the first event of one of `types` in the log of a running task. */
async function seen(task: TaskHandle, ...types: readonly TaskEventType[]): Promise<LoggedTaskEvent> {
  for await (const event of task.events({ follow: true })) if (types.includes(event.type)) return event;
  throw new Error(`${task.id} ended without ${types.join(', ')}`);
}

/** Starts tasks of `name`, one after the other, until one has the event `wanted`. Returns that task. */
async function startUntil(name: string, wanted: 'stepRefused' | 'taskCompleted'): Promise<TaskHandle> {
  for (;;) {
    const task = await start(name);
    if ((await seen(task, 'stepRefused', 'taskCompleted')).type === wanted) return task;
    // The worker exchanges reports with the shared breaker only every few seconds.
    await delay(200);
  }
}

async function timersOf({ id }: TaskHandle): Promise<string[]> {
  const { events } = await cadre.client.temporal.workflow.getHandle(id).fetchHistory();
  return (events ?? [])
    .filter(({ timerStartedEventAttributes: timer }) => timer)
    .map(({ userMetadata }) => Buffer.from(userMetadata?.summary?.data ?? []).toString());
}

test.concurrent('a step waits while its agent is down, and keeps its attempts and its checkpoint', async () => {
  waitForAnswers(TemporalBreakers, 'waits');
  const { attempts } = provider('waits');
  provider('waits').down = true;
  const task = await start('waits');
  await until(async () => ((await breaker('waits'))?.opened ?? 0) > 0);
  // This takes longer than two cooldowns. The probes fail, and the policy allows only two attempts.
  await until(() => attempts.length >= 3);
  provider('waits').down = false;
  expect(await task.result()).toEqual({ one: 'answered' });
  const refusals = await ofType(task, 'stepRefused');
  expect(refusals.length).toBeGreaterThan(1);
  expect(refusals[0]).toMatchObject({ breaker: 'waits', agent: 'waits', attemptsUsed: 1 });
  // The first attempt counted, but no probe did.
  expect(attempts.map(({ attempt }) => attempt)).toEqual([1, ...attempts.slice(1).map(() => 2)]);
  expect(attempts.map(({ checkpoint }) => checkpoint)).toEqual([
    undefined,
    ...attempts.slice(1).map((_, index) => ({ reached: index + 1 })),
  ]);
  // The worker reports the call after the end of the step.
  await until(async () => (await breaker('waits'))?.kind === 'closed');
});

test.concurrent('a hanging probe does not use up an attempt, either', async () => {
  const hanging = provider('hanging');
  await open('hanging');
  hanging.down = false;
  hanging.hangs = true;
  const task = await start('hanging');
  // More than the attempts of the policy.
  await until(() => hanging.attempts.length >= 3);
  hanging.hangs = false;
  expect(await task.result()).toEqual({ one: 'answered' });
  expect(new Set(hanging.attempts.map(({ attempt }) => attempt))).toEqual(new Set([1]));
});

test.concurrent('the wait is a timer with the names of the step and the breaker', async () => {
  await open('named');
  const task = await start('named');
  await until(async () => (await timersOf(task)).length > 0);
  expect(new Set(await timersOf(task))).toEqual(new Set(['"one: breaker named"']));
  provider('named').down = false;
  await task.result();
});

test.concurrent('a call waits as long as its provider asks, uses up no attempt, and pauses others with the same key', async () => {
  const slowed = provider('slowed');
  slowed.next = () => status(429, { 'retry-after': '10' });
  const task = await start('slowed');
  await seen(task, 'stepRefused');
  const other = await start('slowed-too');
  await Promise.all([task.result(), other.result()]);
  const [mine] = await ofType(task, 'stepRefused');
  const [others] = await ofType(other, 'stepRefused');
  expect(mine).toMatchObject({ why: 'paced', attemptsUsed: 0 });
  expect(mine?.retryAfter).toBeGreaterThanOrEqual(10_000);
  expect(mine?.retryAfter).toBeLessThanOrEqual(11_000);
  expect(others).toMatchObject({ why: 'paced', agent: 'slowed-too' });
  const [, ...again] = slowed.attempts;
  expect(again.map(({ attempt }) => attempt)).toEqual([1, 1]);
});

test.concurrent('a final error is tried once, and does not count', async () => {
  provider('refused').next = () => status(401);
  await expect((await start('refused')).result()).rejects.toMatchObject({ type: 'StepFailed' });
  expect(provider('refused').attempts).toHaveLength(1);
  expect(await cadre.client.breakers.read('refused')).toMatchObject({ kind: 'closed', opened: 0 });
});

test.concurrent('a local agent has a breaker, too', async () => {
  provider('local').down = true;
  const task = await start('local');
  await seen(task, 'stepRefused');
  provider('local').down = false;
  expect(await task.result()).toEqual({ one: 'answered' });
});

test.concurrent('with `fail`, the step fails as BreakerOpen, and nothing is undone for it', async () => {
  await open('strict');
  const task = await start('strict');
  await expect(task.result()).rejects.toMatchObject({
    type: 'StepFailed',
    details: { failed: { failure: { type: 'BreakerOpen' } } },
  });
  expect(provider('strict').attempts).toEqual([]);
});

test.concurrent('with `fail`, the leader gives the step to an agent whose breaker is closed', async () => {
  await open('writer');
  const task = await cadre.client.start({
    goal: 'write',
    plan: { steps: [{ id: 'one', agent: 'writer', instruction: 'write' }] },
  });
  expect(await task.result()).toEqual({ one: 'from the deputy' });
});

test.concurrent('fallbacks can have fallbacks, each with its own breaker', async () => {
  await open('first');
  const task = await start('first');
  provider('second').down = false;
  expect(await task.result()).toEqual({ one: 'answered' });
  expect(await ofType(task, 'stepFellBack')).toMatchObject([
    { from: 'first', agent: 'second', breaker: 'first' },
  ]);
  await open('second');
  await open('first');
  const other = await start('first');
  expect(await other.result()).toEqual({ one: 'from memory' });
  expect(await ofType(other, 'stepFellBack')).toMatchObject([{ agent: 'second' }, { agent: 'third' }]);
});

test.concurrent('a waiting step that never started is not undone when the saga is cancelled', async () => {
  await open('payer');
  const task = await start('payer');
  await seen(task, 'stepRefused');
  await task.cancel();
  await expect(task.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(provider('payer').undone).toEqual([]);
  expect(provider('payer').attempts).toEqual([]);
});

test.concurrent('a step that waits after an attempt is undone with an unknown outcome when the saga is cancelled', async () => {
  provider('payer-too').down = true;
  const task = await start('payer-too');
  await until(async () => (await ofType(task, 'stepRefused')).some(({ began }) => began));
  await task.cancel();
  await expect(task.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(provider('payer-too').undone).toEqual(['one']);
  expect(await ofType(task, 'compensationScheduled')).toMatchObject([{ outcome: 'unknown' }]);
});

test.concurrent('a ballot waits, too, and the vote continues without it', async () => {
  await open('voter');
  const task = await cadre.client.start({
    goal: 'vote',
    plan: {
      steps: [
        {
          id: 'one',
          instruction: 'yes or no?',
          vote: { agents: ['yes', 'yes', 'voter'], quorum: 'majority', choices: ['yes', 'no'] },
        },
      ],
    },
  });
  expect(await task.result()).toMatchObject({ one: { choice: 'yes' } });
  expect(await ofType(task, 'ballotRefused')).toMatchObject([{ agent: 'voter', voter: 3, breaker: 'voter' }]);
});

test.concurrent('a breaker that was tripped by hand refuses a worker whose calls succeed', async () => {
  expect(await (await start('tripped')).result()).toEqual({ one: 'answered' });
  const tripped = await cadre.client.breakers.operate('tripped', 'isolate', { note: 'maintenance' });
  expect(tripped).toMatchObject({ kind: 'isolated', why: 'by hand: maintenance' });
  const task = await startUntil('tripped', 'stepRefused');
  expect((await ofType(task, 'stepRefused'))[0]).toMatchObject({ why: 'isolated' });
  // The list asks every breaker, and fails if one of them does not answer in time.
  await until(async () => {
    const all = await cadre.client.breakers.list().catch(() => []);
    return all.some(({ key, kind }) => key === 'tripped' && kind === 'isolated');
  });
  await expect(cadre.client.breakers.operate('tripped', 'trip')).rejects.toMatchObject({
    type: 'InputInvalid',
  });
  expect(await cadre.client.breakers.operate('tripped', 'release')).toMatchObject({ kind: 'closed' });
  expect(await task.result()).toEqual({ one: 'answered' });
});

// Runs alone, because it keeps the worker busy.
test('waiting steps do not keep others from starting, whatever their number', async () => {
  await open('crowd');
  // More steps than may be in flight at once.
  const waiting = Array.from({ length: 105 }, (_, index) => ({
    id: `w${index}`,
    agent: 'crowd',
    needs: [],
  }));
  const others = Array.from({ length: 10 }, (_, index) => ({ id: `o${index}`, agent: 'free', needs: [] }));
  const task = await cadre.client.startSaga({ name: 'a crowd', steps: [...waiting, ...others] });
  await until(() => freeCalls === others.length);
  expect((await ofType(task, 'stepCompleted')).every(({ step }) => step.startsWith('o'))).toBe(true);
  provider('crowd').down = false;
  expect(Object.keys(await task.result())).toHaveLength(waiting.length + others.length);
  expect(new Set(provider('crowd').attempts.map(({ attempt }) => attempt))).toEqual(new Set([1]));
});

test.concurrent('a new task starts after a reset by hand, however long the breaker would have stayed open', async () => {
  await open('patient');
  provider('patient').down = false;
  expect(await cadre.client.breakers.operate('patient', 'reset')).toMatchObject({ kind: 'closed' });
  const task = await startUntil('patient', 'taskCompleted');
  expect(await task.result()).toEqual({ one: 'answered' });
});

test('a breaker that continues as new grants no running probe again', async () => {
  const { temporal } = cadre.client;
  const settings = { ...BREAKER_DEFAULTS, cooldown: 100, maxProbeTime: 600_000 };
  await new TemporalBreakers(temporal, 'cadre').operate('probed', 'trip', { settings });
  const handle = temporal.workflow.getHandle(breakerId('cadre', 'probed'));
  const report = { settings, calls: [], probes: [], refused: 0, wanted: 100 };
  const ask = async () =>
    (await handle.executeUpdate<{ permits: string[] }, [unknown]>('report', { args: [report] })).permits;
  await until(async () => (await ask()).length > 0);
  const { runId } = await handle.describe();
  while ((await handle.describe()).runId === runId) expect(await ask()).toEqual([]);
  expect(await ask()).toEqual([]);
});
