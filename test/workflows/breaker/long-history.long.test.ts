// Steps of sagas wait for breakers until the histories are so long that the sagas continue as new, on a real
// server.
import type { AgentContext } from '../../../src/activities/agent-context';
import { readFacts } from '../../../src/client/event-log/history-reader';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { SagaInput } from '../../../src/core/saga/saga-input';
import type { TaskEventType } from '../../../src/core/event-log/event';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import type { TaskState } from '../../../src/core/event-log/state';
import { agent } from '../../support/agents';
import { rounds } from '../../support/size';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

class Provider {
  down = true;
  readonly attempts: { attempt: number; checkpoint: unknown }[] = [];

  readonly act = (_input: unknown, { attempt, lastCheckpoint, checkpoint }: AgentContext): string => {
    this.attempts.push({ attempt, checkpoint: lastCheckpoint });
    checkpoint({ reached: this.attempts.length });
    if (this.down) throw Object.assign(new Error('overloaded'), { status: 529 });
    return 'answered';
  };
}

const HOUR = 60 * 60 * 1000;
const opensAtOnce = (key: string, cooldown: number) => ({
  breaker: { key, window: { calls: 4 }, minimumCalls: 1, cooldown, cooldownMax: Math.max(cooldown, 2000) },
  retry: { initialInterval: 20, maximumAttempts: 3 },
});
const doing = (id: string, name: string, more: object = {}): object => ({
  id,
  agent: name,
  instruction: `do ${id}`,
  ...more,
});

async function ofType<Type extends TaskEventType>(
  of: TaskHandle,
  type: Type,
): Promise<(LoggedTaskEvent & { type: Type })[]> {
  const found: (LoggedTaskEvent & { type: Type })[] = [];
  for await (const event of of.events()) {
    if (event.type === type) found.push(event as LoggedTaskEvent & { type: Type });
  }
  return found;
}

/** Resolves when the log of a running task has an event that `is` accepts. */
async function seen(of: TaskHandle, is: (event: LoggedTaskEvent) => boolean): Promise<void> {
  for await (const event of of.events({ follow: true })) if (is(event)) return;
  throw new Error(`${of.id} ended before: ${is.toString()}`);
}

const continuedAsNew = ({ type }: LoggedTaskEvent): boolean => type === 'continuedAsNew';

let long: ServerCadre;
const all: Provider[] = Array.from({ length: rounds(5, 20) }, () => new Provider());
const stalled = new Provider();
const slow = new Provider();
beforeAll(async () => {
  long = await startServerCadre(
    [
      ...all.map(({ act }, index) => agent(`of-${index}`, act, { policy: opensAtOnce(`of-${index}`, 600) })),
      agent('stalled', stalled.act, { policy: opensAtOnce('stalled', HOUR) }),
      agent('slowly', slow.act, { policy: opensAtOnce('slowly', 1500) }),
      agent('does', () => 'done'),
    ],
    { settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: 100 }] },
  );
});
afterAll(() => long.close());

const LAST = 24;
/** Steps with more events than a run may have. */
const chain = (): object[] =>
  Array.from({ length: LAST + 1 }, (_, index) =>
    doing(`c${index}`, 'does', { needs: index === 0 ? [] : [`c${index - 1}`] }),
  );
const start = (steps: readonly object[]): Promise<TaskHandle> =>
  long.client.startSaga({ name: 'long', steps: steps as SagaInput['steps'] });

test.concurrent('a saga keeps attempts and checkpoints over its runs', async () => {
  const waiting = await start([
    ...all.map((_, index) => doing(`w${index}`, `of-${index}`, { needs: [] })),
    ...chain(),
  ]);
  await seen(waiting, continuedAsNew);
  for (const one of all) one.down = false;
  await waiting.result();
  for (const { attempts } of all) {
    expect(attempts.map(({ attempt }) => attempt)).toEqual([1, ...attempts.slice(1).map(() => 2)]);
    expect(attempts.map(({ checkpoint }) => checkpoint)).toEqual([
      undefined,
      ...attempts.slice(1).map((_, index) => ({ reached: index + 1 })),
    ]);
  }
  const { state } = await long.client.temporal.workflow
    .getHandle(waiting.id)
    .query<{ state: TaskState }>('state');
  expect((await waiting.describe()).state).toEqual(state);
});

test.concurrent('a saga continues with other steps while one waits', async () => {
  const waiting = await start([doing('w', 'stalled', { needs: [] }), ...chain()]);
  await seen(waiting, (event) => event.type === 'stepCompleted' && event.step === `c${LAST}`);
  expect(await ofType(waiting, 'continuedAsNew')).not.toEqual([]);
  await waiting.cancel();
  await waiting.result().catch(() => undefined);
});

test.concurrent('a saga starts one timer per refusal', async () => {
  const waiting = await start([doing('w', 'slowly', { needs: [] }), ...chain()]);
  await seen(waiting, continuedAsNew);
  slow.down = false;
  await waiting.result();
  const timers: string[] = [];
  for await (const fact of readFacts(long.client.temporal, waiting.id)) {
    if (fact.kind === 'timerStarted') timers.push(fact.summary);
  }
  expect(new Set(timers)).toEqual(new Set(['w: breaker slowly']));
  // A run that also waited for a refusal of the previous run would have one more timer.
  expect(timers.length).toBeLessThanOrEqual((await ofType(waiting, 'stepRefused')).length);
});
