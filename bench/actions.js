/**
 * Counts the actions that Temporal Cloud would bill, with the `action` metric of a development server:
 *
 *     temporal server start-dev --metrics-port 9090
 *     node bench/actions.js http://127.0.0.1:9090/metrics
 */
const { setTimeout: delay } = require('node:timers/promises');
const { NativeConnection } = require('@temporalio/worker');
const { z } = require('zod');
const { defineAgent, defineTask, defineTeam, modelAgent } = require('../dist');
const { CadreClient, connect, resolveConnection } = require('../dist/client');
const { ScriptedModel } = require('../dist/testing');
const { CadreWorker, openArtifacts } = require('../dist/workers');
const { parseBilledActions } = require('./billed-actions');

const budget = { tokens: 1e9 };
const common = { description: 'Answers', input: z.object({}), output: z.object({ ok: z.boolean() }) };
const tools = { look: { description: 'Looks', input: z.object({}), effect: 'read', run: () => 'seen' } };

/** Returns the number of actions so far, by type. */
async function actions() {
  // The server publishes its metrics once per second, and budgets are settled after a task's end.
  await delay(3000);
  return parseBilledActions(await (await fetch(process.argv[2])).text());
}

async function main() {
  let latency = 5000;
  const model = await ScriptedModel.start((request) =>
    request.tools.length > 0 && request.turn < 4
      ? { kind: 'answer', latency, toolCalls: [{ name: 'look', input: {} }] }
      : { kind: 'answer', latency, output: { ok: true } },
  );
  Object.assign(process.env, {
    CADRE_MODEL: 'openai/gpt-6-luna',
    OPENAI_BASE_URL: model.url,
    OPENAI_API_KEY: 'any',
  });
  const asking = { ...common, instructions: 'Answer.' };
  const agents = [
    defineAgent({ ...common, name: 'instant', act: () => ({ ok: true }) }),
    modelAgent({ ...asking, name: 'once' }),
    modelAgent({ ...asking, name: 'loop', tools }),
    modelAgent({ ...asking, name: 'limited', tools, budget }),
  ];
  const tasks = agents.map((agent) =>
    defineTask({
      name: agent.name,
      description: 'Runs the agent',
      input: z.object({}),
      run: async (input, { call }) =>
        call(agent, agent.name === 'instant' ? await call(agent, await call(agent, input)) : input),
    }),
  );
  const artifacts = openArtifacts();
  const client = new CadreClient(await connect(resolveConnection()), { artifacts });
  const connection = await NativeConnection.connect(resolveConnection());
  const support = modelAgent({ name: 'support', description: 'Helps', instructions: 'Help.' });
  const team = defineTeam({ agents: [...agents, support], tasks });
  const worker = await CadreWorker.create({ ...team, connection, artifacts });
  const run = async (task, options) => (await client.start(task, {}, options)).result();
  const batch = async (options) => {
    latency = 0;
    const rows = Array.from({ length: 200 }, () => ({}));
    for await (const row of await client.batch({ task: 'once', rows, id: `rows-${Date.now()}`, ...options }))
      if (row.kind !== 'completed') throw new Error(row.failure.message);
  };
  const chat = async (limits) => {
    const turn = await client.thread(`chat-${Date.now()}`, { agent: 'support', ...limits }).send('Hello');
    for await (const part of turn.parts()) if (part.type === 'error') throw new Error('The turn failed');
    await turn.result();
  };
  const cases = {
    'three instant steps': () => run('instant'),
    'one model call of 5 s': () => run('once'),
    'four such calls': () => run('loop'),
    'four such calls, two budgets, first task of the day': () => run('limited', { budget }),
    'four such calls, two budgets': () => run('limited', { budget }),
    'chat turn': () => chat({}),
    'chat turn, one budget': () => chat({ budget }),
    'batch of 200 rows': () => batch({}),
    'batch of 200 rows, one budget': () => batch({ budget }),
    'list of budgets': () => client.budgets.list(),
  };
  await worker.runUntil(async () => {
    let before = await actions();
    for (const [name, work] of Object.entries(cases)) {
      await work();
      const after = await actions();
      const added = Object.entries(after)
        .map(([type, count]) => [type, count - (before[type] ?? 0)])
        .filter(([, count]) => count > 0);
      console.log(`${name}: ${added.reduce((sum, [, count]) => sum + count, 0)}`);
      for (const [type, count] of added) console.log(`  ${count} ${type}`);
      before = after;
    }
  });
  await Promise.all([connection.close(), client.temporal.connection.close(), model.close()]);
}

void main();
