// Tests charges and refusals of budgets on a real server, because the time-skipping server handles updates
// differently.
import { randomUUID } from 'node:crypto';
import { Client } from '@temporalio/client';
import { NativeConnection } from '@temporalio/worker';
import type { AgentContext } from '../../../src/activities/agent-context';
import { TemporalBudgets } from '../../../src/client/budget/budgets';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { type Spent, newAccount } from '../../../src/core/budget/account';
import { type Budget, agentAccount, taskAccount } from '../../../src/core/budget/budget';
import { budgetId } from '../../../src/core/naming/names';
import type { AgentStep } from '../../../src/core/task/plan';
import type { ModelUsage } from '../../../src/core/budget/usage';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { Gates } from '../../support/gates';
import { longTest } from '../../support/long-test';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { logOf } from '../../support/team-processes';
import { Budgets } from '../../../src/activities/budget/budgets';
import { WorkflowBusy } from '../../../src/core/task/tickets';

const MODEL = 'scripted/model';
/** Tokens that a call reserves. */
const ASKED = 100;

/** Usage as the provider counts it. */
const paid = { calls: 0, tokens: 0, inFlight: 0, mostAtOnce: 0 };
/** For each task: the number of runs and calls of its agents that wait at a gate. */
const atGates = new Map<string, { runs: number; calls: number }>();

function atGatesOf(task: string): { runs: number; calls: number } {
  const count = atGates.get(task) ?? { runs: 0, calls: 0 };
  atGates.set(task, count);
  return count;
}

function usage(tokens: number): ModelUsage {
  return {
    model: MODEL,
    tokens,
    microUsd: tokens * 10,
    calls: 1,
    inputTokens: tokens,
    cachedTokens: 0,
    outputTokens: 0,
    unseen: 0,
  };
}

/** Makes a call that costs `tokens`, after other work has had a chance to run. */
function call({ calls }: AgentContext, number: number, tokens: number): Promise<unknown> {
  return calls.run({
    kind: 'model',
    name: MODEL,
    request: { number },
    reserves: { tokens: ASKED, microUsd: ASKED * 10, calls: 1 },
    async run() {
      paid.inFlight += 1;
      paid.mostAtOnce = Math.max(paid.mostAtOnce, paid.tokens + paid.inFlight * ASKED);
      await new Promise((resolve) => setImmediate(resolve));
      paid.inFlight -= 1;
      paid.calls += 1;
      paid.tokens += tokens;
      return { number, tokens };
    },
    usageOf: () => usage(tokens),
  });
}

interface CallsInput {
  readonly calls: number;
  readonly tokens: number;
  /** Gate that must open before the second call starts. */
  readonly gate?: string;
}

async function makeCalls(input: unknown, context: AgentContext): Promise<number> {
  const { calls, tokens, gate = '' } = input as CallsInput;
  for (let number = 1; number <= calls; number += 1) {
    if (number === 2) await gates.get(gate);
    await call(context, number, tokens);
  }
  return calls;
}

/** Promises that calls await before they end. */
const gates = new Map<string, Promise<void>>();

/** Makes one call, which reserves much and costs little. */
async function waitsAtGate(input: unknown, { calls, task }: AgentContext): Promise<string> {
  const { gate, asks } = input as { gate?: string; asks: number };
  atGatesOf(task).runs += 1;
  return calls.run({
    kind: 'model',
    name: MODEL,
    request: { asks },
    reserves: { tokens: asks, microUsd: 0, calls: 1 },
    async run() {
      atGatesOf(task).calls += 1;
      await gates.get(gate ?? '');
      return 'said';
    },
    usageOf: () => usage(10),
  });
}

/** Child tasks of the agent `parent`. */
const children: TaskHandle[] = [];

let cadre: ServerCadre;
let second: CadreWorker;
let running: Promise<void>;
let connection: NativeConnection;
/** Task with a step that waits 30 s for its budget while other tests run. */
let held: Promise<TaskHandle>;
beforeAll(async () => {
  const agents = [
    agent('caller', makeCalls, { policy: { retry: { maximumAttempts: 1 } } }),
    agent('patient', waitsAtGate, { policy: { retry: { maximumAttempts: 1 } } }),
    // A quarter of its time limit is too short for a wait.
    agent('hasty', waitsAtGate, { policy: { startToClose: 3000, retry: { maximumAttempts: 1 } } }),
    agent('frugal', makeCalls, { budget: { calls: 2 }, policy: { retry: { maximumAttempts: 1 } } }),
    agent('jostled', makeCalls, {
      budget: { calls: 2 },
      policy: { startToClose: 12_000, retry: { maximumAttempts: 1 } },
    }),
    agent('overtaken', makeCalls, { budget: { calls: 2 }, policy: { retry: { maximumAttempts: 1 } } }),
    agent('lingering', (input, context) =>
      makeCalls(input, context).catch(async (error: unknown) => {
        await gates.get('lingering');
        throw error;
      }),
    ),
    agent('careful', makeCalls, { compensate: () => undefined }),
    agent(
      'parent',
      async (input, { parent }) => {
        const { budget, calls } = input as { budget?: Budget; calls: number };
        const plan = { steps: [step('one', { calls, tokens: 50 })] };
        const child = await cadre.client.start({
          goal: 'a child',
          plan,
          parent,
          ...(budget === undefined ? {} : { budget }),
        });
        children.push(child);
        return child.result();
      },
      { policy: { retry: { maximumAttempts: 1 } } },
    ),
    agent('planner', async (_input, context) => {
      await call(context, 1, 60);
      return { steps: [step('one', { calls: 1, tokens: 10 })] };
    }),
    agent('slow', (_input, { signal }) => {
      return new Promise((_resolve, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason as Error));
      });
    }),
  ];
  cadre = await startServerCadre(agents);
  // A second worker, so that accounts get messages from two.
  connection = await NativeConnection.connect({ address: cadre.server.address });
  second = await CadreWorker.create({
    connection,
    agents,
    artifacts: cadre.client.artifacts,
    roles: ['agents'],
    shutdownGrace: 1000,
  });
  running = second.run();
  held = holdStep();
  // The last test awaits this task.
  held.catch(() => undefined);
});
afterAll(async () => {
  second.shutdown();
  await running;
  await connection.close();
  await cadre.close();
});
beforeEach(() => {
  Object.assign(paid, { calls: 0, tokens: 0, inFlight: 0, mostAtOnce: 0 });
});

function step(id: string, input: unknown, name = 'caller'): AgentStep {
  return { id, agent: name, instruction: `do ${id}`, input };
}

function start(budget: Budget | undefined, ...steps: AgentStep[]): Promise<TaskHandle> {
  const plan = { steps };
  return cadre.client.start({ goal: 'a goal', plan, ...(budget === undefined ? {} : { budget }) });
}

async function failureOf(task: TaskHandle): Promise<{ type?: string; details?: unknown; message?: string }> {
  return task.result().then(
    () => ({}),
    (error: Error & { type?: string; details?: unknown }) => error,
  );
}

async function accountOf(task: TaskHandle) {
  return cadre.client.budgets.read(taskAccount((await task.describe()).state.root));
}

/** Returns the account when it has no reservations left. */
async function settledAccount(task: TaskHandle) {
  await until(async () => (await accountOf(task)).state.reserved.tokens === 0);
  return (await accountOf(task)).state;
}

test.each([agentAccount('posted'), taskAccount('posted')])(
  'the account %s counts a posted cost once, and ignores other signals',
  async (account) => {
    const { temporal, artifacts } = cadre.client;
    const accounts = new TemporalBudgets(temporal, 'cadre', artifacts);
    const amount = { tokens: ASKED, microUsd: 0, calls: 1, steps: 0 };
    const sender = { worker: 'stopping', limits: { calls: 5 }, revision: 0 };
    await accounts.exchange(account, {
      ...sender,
      turn: 1,
      operations: [{ do: 'reserve', id: 'a', amount }],
    });
    await accounts.post(account, { ...sender, turn: 2, operations: [{ do: 'reserve', id: 'b', amount }] });
    const cost = { do: 'settle', id: 'a', amount: { ...amount, tokens: 7 } } as const;
    for (const turn of [Number.NaN, 3, 4])
      await accounts.post(account, { ...sender, turn, operations: [cost] });
    const expected = { used: cost.amount, reserved: { calls: 0 } };
    expect(await temporal.workflow.getHandle(budgetId('cadre', account)).query('account')).toMatchObject(
      expected,
    );
    expect(await accounts.state(account)).toMatchObject(expected);
  },
);

test('thirty senders at once each get their own answer, and exactly the budget is granted', async () => {
  const accounts = new TemporalBudgets(new Client({ connection }), 'cadre', cadre.client.artifacts);
  const payer = { name: 'crowded', budget: { calls: 20 } };
  const reserve = async (root: string): Promise<unknown> => {
    const budgets = new Budgets((account, message) => accounts.exchange(account, message), undefined);
    const envelope = { root, step: 'one', kind: 'act', term: 1, version: 1 } as const;
    const charge = budgets.openCharge(payer, envelope, new AbortController().signal);
    return charge?.reserve('call', { tokens: 1, microUsd: 0, calls: 1 }).then(
      () => 'granted',
      (error: { type?: string }) => error.type,
    );
  };
  const answers = await Promise.all(Array.from({ length: 30 }, (_, index) => reserve(`task-${index}`)));
  expect(answers.filter((answer) => answer === 'granted')).toHaveLength(20);
  expect(answers.filter((answer) => answer === 'BudgetReached')).toHaveLength(10);
  expect(await accounts.state(agentAccount('crowded'))).toMatchObject({ reserved: { calls: 20 } });
});

longTest('the rejection of a message reaches only its sender', async () => {
  const accounts = new TemporalBudgets(cadre.client.temporal, 'cadre', cadre.client.artifacts);
  const turns = [-1, -1, -1, -1, 1, 1];
  const by = Date.now() + 60_000;
  const send = (turn: number) =>
    accounts.exchange(
      agentAccount('picky'),
      { worker: randomUUID(), turn, limits: {}, revision: 0, operations: [] },
      by,
    );
  const outcomes = await Promise.allSettled(turns.map(send));
  expect(outcomes).toMatchObject(
    turns.map((turn) => (turn < 0 ? { reason: { type: 'InputInvalid' } } : { value: { short: {} } })),
  );
});

longTest(
  'a step waits for a busy account, and uses up no attempt',
  async () => {
    // oxlint-disable-next-line typescript/unbound-method -- The spy calls it with its own `this`.
    const { exchange } = TemporalBudgets.prototype;
    const busy = jest.spyOn(TemporalBudgets.prototype, 'exchange').mockImplementation(function (
      this: TemporalBudgets,
      account,
      message,
    ) {
      return account === agentAccount('jostled')
        ? Promise.reject(new WorkflowBusy(account))
        : exchange.call(this, account, message);
    });
    const task = await start(undefined, step('one', { calls: 1, tokens: 7 }, 'jostled'));
    try {
      await until(async () => (await task.describe()).state.steps['one']?.kind === 'refused');
    } finally {
      busy.mockRestore();
    }
    await task.result();
    expect(await logOf(task)).toContainEqual(
      expect.objectContaining({ type: 'stepRefused', breaker: 'busy budget agent.jostled' }),
    );
    expect(paid.calls).toBe(1);
    const stateOf = async () => (await cadre.client.budgets.read(agentAccount('jostled'))).state;
    await until(async () => (await stateOf()).reserved.calls === 0);
    expect((await stateOf()).used).toMatchObject({ calls: 1, tokens: 7 });
  },
  120_000,
);

longTest(
  'a step waits for an account that is late while workers run workflows, and uses up no attempt',
  async () => {
    // oxlint-disable-next-line typescript/unbound-method -- The spy calls it with its own `this`.
    const { exchange } = TemporalBudgets.prototype;
    const backlog = new Gates();
    const late = jest.spyOn(TemporalBudgets.prototype, 'exchange').mockImplementation(async function (
      this: TemporalBudgets,
      account,
      message,
    ) {
      if (account === agentAccount('overtaken')) await backlog.pass(account);
      return exchange.call(this, account, message);
    });
    const task = await start(undefined, step('one', { calls: 1, tokens: 7 }, 'overtaken'));
    const isWaiting = async () => (await task.describe()).state.steps['one']?.kind === 'refused';
    try {
      await Promise.race([until(isWaiting, 90_000), task.result()]);
      // The recorded state counts the wait towards its limit.
      expect((await task.describe()).state.steps['one']).toMatchObject({ held: expect.any(Number) });
    } finally {
      backlog.openAll();
      late.mockRestore();
    }
    await task.result();
    expect(paid.calls).toBe(1);
    const stateOf = async () => (await cadre.client.budgets.read(agentAccount('overtaken'))).state;
    await until(async () => (await stateOf()).reserved.calls === 0);
    expect((await stateOf()).used).toMatchObject({ calls: 1, tokens: 7 });
  },
  120_000,
);

test('fifty concurrent agents never exceed the budget, not even by a token', async () => {
  const tokens = 20_030;
  const steps = Array.from({ length: 50 }, (_, index) => step(`s${index}`, { calls: 20, tokens: 70 }));
  const task = await start({ tokens }, ...steps);
  const { type, details } = await failureOf(task);
  expect(type).toBe('BudgetReached');
  expect(details).toMatchObject({ limit: 'tokens', allowed: tokens, asked: ASKED });
  expect(paid.mostAtOnce).toBeLessThanOrEqual(tokens);
  // The reservation of a step that was cancelled before its call started has been released.
  const { used } = await settledAccount(task);
  expect(used).toEqual({ tokens: paid.tokens, microUsd: paid.tokens * 10, calls: paid.calls, steps: 0 });
  // Calls were rejected only if they would not have fitted.
  expect(paid.mostAtOnce).toBeGreaterThan(tokens - 50 * ASKED);
}, 120_000);

async function refusalsOf(task: TaskHandle): Promise<unknown[]> {
  const refusals = [];
  for await (const event of task.events()) if (event.type === 'stepRefused') refusals.push(event);
  return refusals;
}

longTest('a call that would fit alone waits within its attempt for other calls', async () => {
  let open = (): void => undefined;
  gates.set('waits', new Promise((resolve) => (open = resolve)));
  const steps = [80, 90].map((asks, index) => step(`s${index}`, { gate: 'waits', asks }, 'patient'));
  const task = await start({ tokens: 100 }, ...steps);
  // Either of the two can be first.
  await until(() => atGatesOf(task.id).runs === 2 && atGatesOf(task.id).calls === 1);
  setTimeout(open, 500);
  expect(await task.result()).toEqual({ s0: 'said', s1: 'said' });
  expect((await settledAccount(task)).used).toMatchObject({ tokens: 20, calls: 2 });
  expect(await accountOf(task)).toMatchObject({ refused: 0 });
  expect(await refusalsOf(task)).toEqual([]);
  expect(atGatesOf(task.id).runs).toBe(2);
});

test('a task continues with a higher budget from where it was, and repeats no paid call', async () => {
  const task = await start({ tokens: 250, calls: 10 }, step('first', { calls: 1, tokens: 100 }), {
    ...step('second', { calls: 4, tokens: 50 }),
    needs: ['first'],
  });
  expect(await failureOf(task)).toMatchObject({ type: 'BudgetReached' });
  expect(paid.calls).toBe(3);
  await expect(task.resume({ budget: { tokens: 200 } })).rejects.toMatchObject({ type: 'InputInvalid' });
  const resumed = await task.resume({ budget: { tokens: 1000 } });
  expect(resumed.id).toBe(`${task.id}.resume`);
  expect(await resumed.result()).toEqual({ second: 4 });
  expect(paid.calls).toBe(5);
  expect((await settledAccount(resumed)).used).toMatchObject({ tokens: 300, calls: 5 });
  const { state } = await resumed.describe();
  expect(state.budget?.given).toEqual({ tokens: 1000, calls: 10 });
  expect((await task.describe()).resumedAs).toBe(resumed.id);
  await expect(task.resume({ budget: { tokens: 2000 } })).rejects.toMatchObject({ type: 'NothingToResume' });
});

test('a task whose steps were undone cannot be continued', async () => {
  const task = await start({ calls: 1 }, step('one', { calls: 2, tokens: 1 }, 'careful'));
  expect(await failureOf(task)).toMatchObject({ type: 'BudgetReached' });
  await expect(task.resume({ budget: { calls: 5 } })).rejects.toMatchObject({
    type: 'NothingToResume',
    message: expect.stringContaining('fork'),
  });
});

longTest(
  'if two people continue a task at the same time, the higher budget applies, and both are informed',
  async () => {
    const both = Array.from({ length: 4 }, async (_none, index) => {
      const gate = `resumed ${index}`;
      const task = await start({ calls: 1 }, step('one', { calls: 4, tokens: 1, gate }));
      expect(await failureOf(task)).toMatchObject({ type: 'BudgetReached' });
      // The task must not use up the smaller budget before it learns of the larger one.
      let open = (): void => undefined;
      gates.set(gate, new Promise((resolve) => (open = resolve)));
      const [less, more] = await Promise.allSettled([
        task.resume({ budget: { calls: 3 } }),
        task.resume({ budget: { calls: 9 } }),
      ]);
      open();
      if (less.status === 'rejected') {
        expect(less.reason).toMatchObject({
          type: 'InputInvalid',
          message: expect.stringMatching(
            /^Expected `budget\.calls` (to be )?at least 9, the current limit of \S+\.resume/,
          ) as string,
        });
      }
      if (more.status === 'rejected') throw more.reason as Error;
      expect(await more.value.result()).toEqual({ one: 4 });
      expect((await accountOf(task)).state.limits).toEqual({ calls: 9 });
    });
    await Promise.all(both);
  },
);

test('the budget of a running task can be raised, but not lowered', async () => {
  const task = await start({ calls: 5, tokens: 100 }, step('one', {}, 'slow'));
  await until(async () => (await task.pending()).some(({ kind }) => kind === 'started'));
  await expect(task.resume({ budget: { wallTime: '1h' } })).rejects.toMatchObject({ type: 'InputInvalid' });
  expect((await task.resume({ budget: { calls: 7 } })).id).toBe(task.id);
  expect((await accountOf(task)).state).toMatchObject({ limits: { calls: 7, tokens: 100 }, revision: 1 });
  await expect(task.resume({ budget: { calls: 6 } })).rejects.toMatchObject({
    type: 'InputInvalid',
    message: expect.stringContaining(`at least 7, the current limit of ${task.id}`) as string,
  });
  await task.resume({ budget: { tokens: 200 } });
  expect((await accountOf(task)).state).toMatchObject({ limits: { calls: 7, tokens: 200 }, revision: 2 });
  await until(async () => (await accountOf(task)).task?.running === true);
  await task.cancel();
  await failureOf(task);
});

longTest('a task whose budget is raised between a refusal and its failure is resumed', async () => {
  let open = (): void => undefined;
  gates.set('lingering', new Promise((resolve) => (open = resolve)));
  const task = await start({ calls: 1 }, step('one', { calls: 3, tokens: 1 }, 'lingering'));
  await until(async () => (await accountOf(task)).state.refused > 0);
  const resuming = task.resume({ budget: { calls: 5 } });
  await until(async () => (await accountOf(task)).state.limits.calls === 5);
  open();
  expect(await (await resuming).result()).toEqual({ one: 3 });
  expect(paid.calls).toBe(3);
});

test('the usage of a child is also charged to its parent, whose limit applies', async () => {
  const task = await start(
    { tokens: 250, depth: 1 },
    step('one', { calls: 9, budget: { tokens: 5000 } }, 'parent'),
  );
  await failureOf(task);
  const child = children.at(-1) as TaskHandle;
  const { state } = await task.describe();
  const account = taskAccount(state.root);
  expect(await failureOf(child)).toMatchObject({
    type: 'BudgetReached',
    details: { account, limit: 'tokens' },
  });
  expect((await settledAccount(task)).used).toMatchObject({ tokens: 200, calls: 4 });
  // Calls that the parent's account rejected were released in the child's own account.
  expect((await settledAccount(child)).used).toMatchObject({ tokens: 200, calls: 4 });
});

test('a task at the maximum depth can start no children', async () => {
  const before = children.length;
  const task = await start({ depth: 0 }, step('one', { calls: 1 }, 'parent'));
  expect(await failureOf(task)).toMatchObject({ type: 'BudgetReached', details: { limit: 'depth' } });
  expect(children).toHaveLength(before);
});

test('a reservation for an ended task counts as never settled', async () => {
  const task = await start({ tokens: 100 }, step('one', { calls: 1, tokens: 10 }));
  await task.result();
  const { account } = await accountOf(task);
  await new TemporalBudgets(cadre.client.temporal, cadre.client.cadre, cadre.client.artifacts).exchange(
    account,
    {
      worker: randomUUID(),
      turn: 1,
      limits: { tokens: 100 },
      revision: 0,
      operations: [{ do: 'reserve', id: 'lost', amount: { tokens: 60, microUsd: 0, calls: 1, steps: 0 } }],
    },
  );
  await until(async () => (await accountOf(task)).task?.running === false);
  const { task: whose, rows } = await accountOf(task);
  expect(whose).toEqual({ id: task.id, running: false });
  expect(rows[0]).toEqual({ unit: 'tokens', allowed: 100, used: 10, reserved: 0, unseen: 60 });
});

test('each step is counted once', async () => {
  const calls = { calls: 1, tokens: 1 };
  const task = await start({ steps: 1 }, step('one', calls), { ...step('two', calls), needs: ['one'] });
  expect(await failureOf(task)).toMatchObject({
    type: 'BudgetReached',
    details: { limit: 'steps', allowed: 1, failed: { step: 'two' } },
  });
  expect(paid.calls).toBe(1);
  const counted = { unit: 'steps', allowed: 1, used: 1, reserved: 0, unseen: 0 };
  expect((await accountOf(task)).rows).toContainEqual(counted);
  const resumed = await task.resume({ budget: { steps: 2 } });
  expect(await resumed.result()).toEqual({ two: 1 });
});

test('a task that reaches its time budget reports that, and continues with a higher one', async () => {
  const task = await start({ wallTime: 1500 }, step('one', {}, 'slow'));
  expect(await failureOf(task)).toMatchObject({ type: 'BudgetReached', details: { limit: 'wallTime' } });
  const resumed = await task.resume({ budget: { wallTime: 1000 } });
  expect(await failureOf(resumed)).toMatchObject({ type: 'BudgetReached', details: { limit: 'wallTime' } });
});

test("the budget of the task also applies to the leader's planning", async () => {
  const task = await cadre.client.start({ goal: 'to be planned', budget: { tokens: 50 } });
  expect(await failureOf(task)).toMatchObject({ type: 'BudgetReached' });
  expect(paid.calls).toBe(0);
  const resumed = await task.resume({ budget: { tokens: 500 } });
  expect(await resumed.result()).toEqual({ one: 1 });
  expect((await settledAccount(resumed)).used).toMatchObject({ tokens: 70, calls: 2 });
});

test('an agent cannot exceed its daily budget over all tasks', async () => {
  const one = await start(undefined, step('one', { calls: 1, tokens: 10 }, 'frugal'));
  await one.result();
  const two = await start({ tokens: 500 }, step('one', { calls: 2, tokens: 10 }, 'frugal'));
  expect(await failureOf(two)).toMatchObject({
    type: 'BudgetReached',
    details: { account: agentAccount('frugal'), limit: 'calls', allowed: 2 },
  });
  // The task's reservation for a call that its agent could not make has been released.
  expect((await settledAccount(two)).used).toMatchObject({ tokens: 10, calls: 1 });
  // The server lists a new account after a moment.
  await until(async () => {
    const listed = (await cadre.client.budgets.list()).map(({ account }) => account);
    return listed.length > 1 && listed.includes(agentAccount('frugal'));
  });
});

test('a task without a budget asks no account', async () => {
  const task = await start(undefined, step('one', { calls: 2, tokens: 10 }));
  await task.result();
  const account = await accountOf(task);
  expect(account).toMatchObject({ running: false, rows: [] });
  const envelopes = (await cadre.client.temporal.workflow.getHandle(task.id).fetchHistory()).events ?? [];
  const inputs = envelopes.flatMap(
    ({ activityTaskScheduledEventAttributes: scheduled }) => scheduled?.input?.payloads ?? [],
  );
  expect(inputs.length).toBeGreaterThan(0);
  for (const { data } of inputs) expect(Buffer.from(data ?? []).toString()).not.toContain('"budget"');
});

longTest(
  'an account keeps its state in a new run, apart from senders that are long gone',
  async () => {
    const account = 'task.00000000000000aa';
    const { temporal, artifacts } = cadre.client;
    const budgets = new TemporalBudgets(temporal, 'cadre', artifacts);
    const workers = {
      gone: { turn: 1, at: Date.now() - 6 * 60_000 },
      recent: { turn: 1, at: Date.now() - 60_000 },
    };
    const handle = await temporal.workflow.start('budget', {
      workflowId: budgetId('cadre', account),
      taskQueue: 'cadre',
      args: [{ snapshot: { ...newAccount(account), workers } }],
    });
    const amount: Spent = { tokens: 1, microUsd: 0, calls: 1, steps: 0 };
    const tell = (turn: number) =>
      budgets.exchange(
        account,
        {
          worker: 'busy',
          turn,
          limits: { calls: 150 },
          revision: 0,
          operations: [{ do: 'reserve', id: String(turn), amount }],
        },
        Date.now() + 60_000,
      );
    for (let turn = 1; turn <= 150; turn += 1) expect(await tell(turn)).toEqual({ short: {} });
    expect((await tell(151)).short).toMatchObject({ 0: { limit: 'calls', reserved: 150 } });
    expect((await handle.describe()).runId).not.toBe(handle.firstExecutionRunId);
    expect(Object.keys((await budgets.state(account)).workers)).toEqual(['recent', 'busy']);
  },
  120_000,
);

async function holdStep(): Promise<TaskHandle> {
  let open = (): void => undefined;
  gates.set('held', new Promise((resolve) => (open = resolve)));
  let begin = (): void => undefined;
  gates.set('before', new Promise((resolve) => (begin = resolve)));
  const task = await start(
    { tokens: 100 },
    step('first', { gate: 'held', asks: 80 }, 'patient'),
    step('before', { gate: 'before', asks: 10 }, 'patient'),
    { ...step('held', { asks: 70 }, 'hasty'), needs: ['before'] },
  );
  await until(() => atGatesOf(task.id).calls === 2);
  begin();
  await until(async () => (await task.describe()).state.steps['held']?.kind === 'refused');
  open();
  return task;
}

longTest(
  'a step that cannot wait in its attempt waits without a worker, uses up no attempt, and runs again',
  async () => {
    const task = await held;
    expect(await task.result()).toEqual({ first: 'said', held: 'said' });
    expect(await refusalsOf(task)).toMatchObject([
      { why: 'setAside', retryAfter: 30_000, held: 30_000, attemptsUsed: 0 },
    ]);
    expect(atGatesOf(task.id).runs).toBe(4);
  },
);
