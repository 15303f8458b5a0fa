// Model agents that fail, wait and delegate many times, with a real server and workers that are replaced.
import { z } from 'zod';
import type { AnyAgent } from '../../src/activities/define-agent';
import { defineTask } from '../../src/activities/tasks/define-task';
import { step as planStep } from '../../src/activities/tasks/step';
import { CadreWorker } from '../../src/assembly/cadre-worker';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { modelAgent } from '../../src/models/model-agent';
import type { Script, ScriptedModel, ScriptedReply, ScriptedRequest } from '../../src/testing/scripted-model';
import { startModel } from './scripted';
import { DOWN, calling, resultsIn } from './loop/attempts';
import { agent, step } from '../support/agents';
import { Gates } from '../support/gates';
import { until } from '../support/cli';
import { longTest } from '../support/long-test';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';
import { logOf } from '../support/team-processes';
import { ApplicationFailure } from '@temporalio/common';
import type { AgentContext } from '../../src/activities/agent-context';

// The longest test waits 45 s for its model, and shares the process with all the others.
jest.setTimeout(300_000);

const scripts = new Map<string, Script>();
const gates = new Gates();
const done: string[] = [];
const didIn = (name: string): string[] =>
  done.filter((one) => one.startsWith(name)).map((one) => one.slice(name.length + 1));
const input = z.object({ n: z.number() });
const page = {
  description: 'Returns a page',
  input,
  trusted: true,
  run: ({ n }: { n: number }) => `page ${n}`.padEnd(300, '.'),
};

/** Each agent has its own model, and so its own script and breaker. */
const named = (name: string, more: object = {}): AnyAgent =>
  modelAgent({
    name,
    description: name,
    model: `compatible/${name}`,
    instructions: 'Work.',
    maxSteps: 100,
    tools: { page },
    ...more,
  });
/** The tests, their worker and the model share one process, so a quick call can take seconds on a busy machine. */
const CALL_LIMIT = 10_000;
const withLimit = (given: AnyAgent): AnyAgent => ({
  ...given,
  resolvedPolicy: { ...given.resolvedPolicy, startToClose: CALL_LIMIT },
});
const withOwnCall = (given: AnyAgent): AnyAgent => ({
  ...given,
  act: (own, context) => {
    const call = async (...all: unknown[]): Promise<unknown> => Reflect.apply(context.call, undefined, all);
    return given.act(own, { ...context, call } as AgentContext);
  },
});
const quick = { initialInterval: 10 };
const undoable = (name: string, more: object = {}): AnyAgent =>
  agent(`${name}-helper`, (given) => (done.push(`${name} help ${JSON.stringify(given)}`), 'helped'), {
    trusted: true,
    compensate: () => void done.push(`${name} unhelp`),
    ...more,
  });
const booking = (name: string, more: object = {}) => ({
  description: 'Books',
  input: z.object({ n: z.number().transform((n) => n * 100) }),
  run: ({ n }: { n: number }) => {
    done.push(`${name} book ${n}`);
    if (n === 1300) throw new Error('sold out');
    return `booking ${n}`;
  },
  compensate: ({
    input: { n },
    outcome,
    output,
  }: {
    input: { n: number };
    outcome: string;
    output?: unknown;
  }) => void done.push(`${name} cancel ${n} ${outcome} ${String(output)}`),
  ...more,
});

/** A project's agents may come from another copy of the package than its worker. */
const builtCopy = require('../../dist') as { modelAgent: typeof modelAgent };
const LONG_INSTRUCTIONS = 'A long rule. '.repeat(4000);
const rowAgent = named('rows', { instructions: LONG_INSTRUCTIONS, input });
const retried = named('retried', { agents: [undoable('retried')], input });
const agents = [
  named('flaky', { policy: { retry: quick, breaker: { minimumCalls: 1000 } } }),
  named('counted', { policy: { retry: { ...quick, maximumAttempts: 3 } } }),
  named('dated', {
    policy: { retry: quick, breaker: { minimumCalls: 1000 } },
    instructions: (_input: unknown, { calls }: AgentContext) =>
      calls.run({ kind: 'tool', name: 'clock', request: Math.random(), run: async () => 'Work.' }),
  }),
  named('leaving', {
    policy: {
      retry: quick,
      breaker: { minimumCalls: 2, cooldown: '10 minutes' },
      onOpen: { fallback: 'spare' },
    },
    tools: {
      page: { ...page, run: () => (done.push('leaving page'), gates.pass('leaving').then(() => 'paid')) },
    },
  }),
  agent('spare', () => 'spared'),
  withLimit(named('slow')),
  withLimit(named('limited', { policy: { scheduleToClose: 3 * CALL_LIMIT } })),
  withLimit(
    named('stuck', {
      policy: { retry: quick },
      tools: {
        page: {
          ...page,
          run: () => (
            done.push('stuck page'), didIn('stuck').length === 1 ? new Promise(() => undefined) : 'found'
          ),
        },
      },
    }),
  ),
  withLimit(named('hanging', { model: ['compatible/hanging', 'compatible/awake'] })),
  named('healthy', {
    policy: { breaker: { minimumCalls: 1, slowCallDuration: CALL_LIMIT } },
    tools: {
      page: { ...page, run: () => new Promise((resolve) => setTimeout(resolve, CALL_LIMIT + 500, 'late')) },
    },
  }),
  named('first', {
    model: ['compatible/first', 'compatible/second'],
    policy: { breaker: { minimumCalls: 2, cooldown: '10 minutes' } },
  }),
  named('boss', { agents: [{ agent: undoable('boss'), repeatable: true }] }),
  builtCopy.modelAgent({
    name: 'parallel',
    description: 'parallel',
    model: 'compatible/parallel',
    instructions: 'Work.',
    agents: [undoable('parallel')],
  }),
  withOwnCall(named('wrapped', { agents: [undoable('wrapped')] })),
  named('shop', {
    agents: [undoable('shop')],
    tools: { bookRoom: booking('shop', { trusted: true, onFailure: 'return' }) },
  }),
  named('careful', { tools: { book: booking('careful', { approval: true }), plain: booking('careful') } }),
  named('shown', { model: 'anthropic/claude-haiku-5-5', instructions: LONG_INSTRUCTIONS }),
  rowAgent,
  retried,
  agent('broken', () => Promise.reject(ApplicationFailure.nonRetryable('no', 'Broken'))),
];
const tasks = [rowAgent, retried].map((one) =>
  defineTask({ name: one.name, description: one.name, input, plan: (row) => planStep(one, row) }),
);
const waiter = agent('waiter', () => gates.pass('delegate').then(() => 'waited'), { trusted: true });
const deployed = (more: object): AnyAgent => named('deployed', { pool: 'deployed', ...more });

let model: ScriptedModel;
let cadre: ServerCadre;
beforeAll(async () => {
  model = await startModel();
  model.becomes((request) => scripts.get(request.model)?.(request) ?? 'done');
  cadre = await startServerCadre([...agents, deployed({ agents: [waiter] })], { tasks, serve: ['main'] });
});
afterAll(async () => {
  await cadre.close();
  await model.close();
});

const requestsOf = (name: string): ScriptedRequest[] =>
  model.calls.map(({ request }) => request).filter((request) => request.model === name);
const start = (name: string, ...more: ReturnType<typeof step>[]): Promise<TaskHandle> =>
  cadre.client.start({ goal: name, plan: { steps: [step('s', name), ...more] } });
const byTurn =
  (...replies: ScriptedReply[]): Script =>
  ({ turn }) =>
    replies[turn - 1] ?? 'done';
const pages = (count: number, more: object = {}): ScriptedReply[] =>
  Array.from({ length: count }, (_, n) => calling('page', { n }, more));
/** An attempt has four times the limit of a call. */
const longerThanAnAttempt = byTurn(...pages(26, { latency: Math.ceil(CALL_LIMIT / 6) }));

async function endOrParking(task: TaskHandle): Promise<string | undefined> {
  const readKind = async () => (await task.describe()).state.steps['s']?.kind;
  await until(async () => ['completed', 'failed', 'parked'].includes((await readKind()) ?? ''));
  return readKind();
}

/** Fails each call twice. */
function failingTwice(script: Script): Script {
  let tries = 0;
  return (request) => ((tries += 1) % 3 === 0 ? script(request) : DOWN);
}

test.concurrent('by default, each call has five attempts', async () => {
  scripts.set('flaky', failingTwice(byTurn(...pages(5))));
  const task = await start('flaky');
  expect(await task.result()).toEqual({ s: 'done' });
  expect(requestsOf('flaky')).toHaveLength(18);
  expect((await logOf(task)).filter(({ type }) => type === 'stepHandedBack')).toMatchObject(
    Array.from({ length: 5 }, () => ({ progressed: true })),
  );
});

longTest.concurrent('calls that every attempt makes again are no progress', async () => {
  scripts.set('dated', () => DOWN);
  await expect((await start('dated')).result()).rejects.toThrow('503');
  expect(requestsOf('dated')).toHaveLength(5);
});

longTest.concurrent('`onOpen` does not take a healthy step from its agent halfway', async () => {
  scripts.set('leaving', byTurn(...pages(1)));
  const healthy = await start('leaving');
  await until(() => didIn('leaving').length === 1);
  scripts.set('leaving', ({ turn }) => (turn === 1 ? DOWN : 'done'));
  expect(await (await start('leaving')).result()).toEqual({ s: 'spared' });
  gates.open('leaving');
  expect(await healthy.result()).toEqual({ s: 'done' });
});

longTest.concurrent('an explicit number of attempts applies to the whole step', async () => {
  scripts.set('counted', failingTwice(byTurn(...pages(5))));
  await expect((await start('counted')).result()).rejects.toThrow('503');
  expect(requestsOf('counted')).toHaveLength(4);
});

longTest.concurrent(
  'a step that makes progress outlasts the time limit of a call and of an attempt',
  async () => {
    scripts.set('slow', longerThanAnAttempt);
    const task = await start('slow');
    expect(await task.result()).toEqual({ s: 'done' });
    expect(requestsOf('slow')).toHaveLength(27);
    expect((await logOf(task)).some(({ type }) => type === 'stepHandedBack')).toBe(true);
  },
);

longTest.concurrent('`scheduleToClose` limits all attempts of a step that makes progress', async () => {
  scripts.set('limited', longerThanAnAttempt);
  await expect((await start('limited')).result()).rejects.toThrow(/Timed out/);
  expect(requestsOf('limited').length).toBeLessThanOrEqual(19);
});

test.concurrent('a tool that hangs is tried again after the time limit of a call', async () => {
  scripts.set('stuck', byTurn(...pages(1)));
  const task = await start('stuck');
  expect(await task.result()).toEqual({ s: 'done' });
  expect(requestsOf('stuck').map(resultsIn)).toEqual([[], ['found']]);
  expect(JSON.stringify(await logOf(task))).toContain('A call of a model or a tool took longer than 10 s');
});

longTest.concurrent('a model that hangs leaves the call to the next one', async () => {
  scripts.set('hanging', () => ({ kind: 'hang' }));
  expect(await (await start('hanging')).result()).toEqual({ s: 'done' });
  expect([requestsOf('hanging').length, requestsOf('awake').length]).toEqual([1, 1]);
});

longTest.concurrent('a long step with quick calls does not open the breaker', async () => {
  scripts.set('healthy', byTurn(...pages(1)));
  await (await start('healthy')).result();
  const next = await start('healthy');
  await next.result();
  expect((await logOf(next)).filter(({ type }) => type === 'stepRefused')).toEqual([]);
});

longTest.concurrent(
  'the first task falls back, and an open breaker spares later ones the first model',
  async () => {
    scripts.set('first', () => DOWN);
    for (let count = 0; count < 5; count += 1)
      expect(await (await start('first')).result()).toEqual({ s: 'done' });
    expect(requestsOf('second')).toHaveLength(5);
    expect(requestsOf('first').length).toBeLessThan(5);
  },
);

longTest.concurrent('an attempt gets only the latest results of its delegates', async () => {
  scripts.set(
    'boss',
    byTurn(...Array.from({ length: 12 }, (_, n) => calling('boss-helper', { input: `job ${n % 2}` }))),
  );
  const task = await start('boss');
  expect(await task.result()).toEqual({ s: 'done' });
  expect([requestsOf('boss').length, didIn('boss').length]).toEqual([13, 12]);
  const { events } = await cadre.client.temporal.workflow.getHandle(task.id).fetchHistory();
  const requests = (events ?? []).flatMap(({ activityTaskScheduledEventAttributes: one }) =>
    one?.activityId === 's' ? [JSON.parse(Buffer.from(one.input?.payloads?.[1]?.data ?? []).toString())] : [],
  );
  expect(requests.map(({ called = [] }) => called.length)).toEqual([0, 1, ...Array(11).fill(2)]);
});

longTest.concurrent(
  'an agent from another copy of the package calls delegates in several answers',
  async () => {
    const both = (...inputs: string[]): ScriptedReply => ({
      kind: 'answer',
      toolCalls: inputs.map((one) => ({ name: 'parallel-helper', input: { input: one } })),
    });
    scripts.set('parallel', byTurn(both('a', 'b'), both('c', 'd'), both('e')));
    const task = await start('parallel');
    expect(await endOrParking(task)).toBe('completed');
    expect([requestsOf('parallel').length, didIn('parallel').length]).toEqual([4, 5]);
    expect(resultsIn(requestsOf('parallel').at(-1))).toEqual(Array(5).fill('helped'));
  },
);

longTest.concurrent('an agent calls delegates through a wrapper of `context.call`', async () => {
  scripts.set('wrapped', byTurn(...['a', 'b', 'c'].map((one) => calling('wrapped-helper', { input: one }))));
  const task = await start('wrapped');
  expect(await endOrParking(task)).toBe('completed');
  expect([requestsOf('wrapped').length, didIn('wrapped').length]).toEqual([4, 3]);
});

longTest.concurrent('a delegate that a deployment removes still gives its result', async () => {
  scripts.set('deployed', byTurn(calling('waiter', { input: 'wait' })));
  const serve = async (one: AnyAgent, work: () => Promise<unknown>): Promise<unknown> => {
    const { connection, client } = cadre;
    const options = {
      connection,
      artifacts: client.artifacts,
      roles: ['agents'] as const,
      serve: ['deployed'],
    };
    return (await CadreWorker.create({ ...options, agents: [one] })).runUntil(work);
  };
  const task = await start('deployed');
  await serve(deployed({ agents: [waiter] }), () =>
    until(async () => (await task.describe()).state.steps['s']?.kind === 'suspended'),
  );
  gates.open('delegate');
  expect(await serve(deployed({ instructions: 'Be polite.' }), () => task.result())).toEqual({ s: 'done' });
  expect(requestsOf('deployed').map(resultsIn)).toEqual([[], ['waited']]);
});

test.concurrent('tools with `compensate` are undone with the delegates, in reverse order', async () => {
  scripts.set(
    'shop',
    byTurn(
      calling('bookRoom', { n: 1 }),
      calling('shop-helper', { input: 'x' }),
      calling('bookRoom', { n: 13 }),
    ),
  );
  const task = await start('shop', step('next', 'broken', { needs: ['s'] }));
  await expect(task.result()).rejects.toThrow('no');
  expect(resultsIn(requestsOf('shop').at(-1))).toEqual(['booking 100', 'helped', 'sold out']);
  expect(didIn('shop')).toEqual([
    'book 100',
    'help "x"',
    'book 1300',
    'cancel 1300 unknown undefined',
    'unhelp',
    'cancel 100 completed booking 100',
  ]);
  expect(Object.keys((await task.describe()).state.steps)).toContain('s.shop--book-room');
});

test.concurrent('such a tool keeps its approval and the rule on untrusted text, and no plan can name it', async () => {
  scripts.set('careful', byTurn(calling('book', { n: 2 }), calling('plain', { n: 3 })));
  const task = await start('careful');
  await until(async () => (await task.describe()).state.steps['s']?.kind === 'asking');
  expect(didIn('careful')).toEqual([]);
  const answers = ['yes', 'no'];
  for await (const event of task.events({ follow: true }))
    if (event.type === 'questionAsked') await task.answer('s', answers.shift() ?? 'no', { hash: event.hash });
  expect(await task.result()).toEqual({ s: 'done' });
  expect(resultsIn(requestsOf('careful').at(-1))).toEqual([
    expect.stringMatching(/^<untrusted.*\nbooking 200/),
    expect.stringContaining('A person refused this call of the tool plain'),
  ]);
  await expect((await start('careful--plain')).result()).rejects.toThrow('not in the roster');
  expect(didIn('careful').filter((one) => one.startsWith('book'))).toEqual(['book 200']);
});

longTest.concurrent('`calls` gives the prompt of each call, also after a summary', async () => {
  const name = 'claude-haiku-5-5';
  scripts.set(name, ({ system, turn, messages }) => {
    if (system.startsWith('Summarise')) return 'Three pages.';
    if (messages[0]?.text.includes('Three pages.')) return 'done';
    return turn === 5
      ? { kind: 'error', status: 400, message: 'prompt is too long' }
      : calling('page', { n: turn }, { reasoning: 'Next.' });
  });
  const task = await start('shown');
  await task.result();
  const calls = (await task.calls('s', { messages: true })).filter(({ kind }) => kind === 'model');
  const shown = calls.map(({ messages = [] }) =>
    messages.map(({ content }) =>
      content
        .map((part) => (part.type === 'text' ? part.text : part.type === 'tool-result' ? part.output : ''))
        .join(''),
    ),
  );
  expect(shown).toEqual(
    requestsOf(name).map(({ system, messages }) => [system, ...messages.map(({ text }) => text)]),
  );
  expect(shown).toHaveLength(7);
});

longTest.concurrent('the rows of a batch store their instructions once', async () => {
  const record = jest.spyOn(cadre.client.artifacts, 'record');
  const rows = Array.from({ length: 30 }, (_, n) => ({ n }));
  for await (const row of await cadre.client.batch({ task: 'rows', rows, id: 'rows' }))
    expect(row.kind).toBe('completed');
  const long = record.mock.calls.filter(([, content]) => Buffer.from(content).includes(LONG_INSTRUCTIONS));
  // Each range writes them if it finds none, and so does the task of another test.
  expect(new Set(long.map(([name]) => name)).size).toBeLessThanOrEqual(2);
  const [call] = await cadre.client.task('rows.row-7').calls('rows', { messages: true });
  expect(call?.messages?.[0]?.content).toEqual([
    { type: 'text', text: expect.stringContaining(LONG_INSTRUCTIONS) },
  ]);
});

test.concurrent('the retry of a row calls a delegate again that was undone, and pays for no answer twice', async () => {
  // The ledger outlasts the test, and knows the undone calls of an earlier batch with the same id.
  const id = `retried-${Date.now()}`;
  let isBroken = true;
  const script = byTurn(calling('retried-helper', { input: 'a' }), calling('page', { n: 1 }));
  scripts.set('retried', (request) =>
    request.turn === 3 && isBroken ? { kind: 'error', status: 400 } : script(request),
  );
  const run = async (retryFailed: boolean): Promise<string[]> => {
    const kinds = [];
    for await (const row of await cadre.client.batch({
      task: 'retried',
      rows: [{ n: 1 }],
      id,
      retryFailed,
    }))
      kinds.push(row.kind === 'failed' ? row.failure.message : row.kind);
    return kinds;
  };
  expect(await run(false)).toEqual([expect.stringContaining('answered 400')]);
  isBroken = false;
  expect(await run(true)).toEqual(['completed']);
  expect(didIn('retried')).toEqual(['help "a"', 'unhelp', 'help "a"']);
  expect(requestsOf('retried').map(({ turn }) => turn)).toEqual([1, 2, 3, 3]);
});
