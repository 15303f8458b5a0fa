/** A shop that uses most features. Each task takes a `name` for its values, and the `size` of its work. */
const { appendFile } = require('node:fs/promises');
const { join } = require('node:path');
const { z } = require('zod');
const { defineAgent, defineTask, defineTeam, folder, modelAgent } = require('../../dist');
const { lookUp, makeText } = require('../chat/work');

const input = z.object({ name: z.string(), size: z.number().default(1) });
const order = z.object({ order: z.string() });
const listNames = ({ name, size }) => Array.from({ length: size }, (_, index) => `${name}-${index}`);

const codeAgent = (name, options) =>
  defineAgent({ name, description: name, input, output: z.unknown(), ...options });
const task = (name, run) => defineTask({ name, description: name, input, run });

function scriptedAgent(name, options) {
  const model = 'openai/gpt-6-luna';
  return modelAgent({ name, description: name, model, instructions: 'Help.', maxSteps: 200, ...options });
}

const support = scriptedAgent('support', {
  tools: {
    find: { description: 'Finds an order', input: order, effect: 'read', trusted: true, run: lookUp },
  },
});
const clerk = scriptedAgent('clerk', {
  tools: {
    pay: { description: 'Refunds an order', input: order, trusted: true, run: () => 'Paid', compensate() {} },
  },
});
const reader = scriptedAgent('reader', {
  mcp: {
    wiki: {
      command: process.execPath,
      args: [join(__dirname, 'mcp-server.js')],
      tools: { read: { effect: 'read' } },
    },
  },
});

const closer = scriptedAgent('closer', {
  tools: {
    close: {
      description: 'Closes an order',
      input: order,
      trusted: true,
      approval: (given) => given.order.endsWith('-last'),
      run: () => 'Closed',
    },
  },
});
const research = defineTask({
  name: 'research',
  description: 'Researches an order',
  input: order,
  run: (given) => makeText(given.order, 60),
});
const manager = scriptedAgent('manager', {
  agents: [{ agent: research, background: true, allowWritesAfterUntrusted: true }],
});
const repository = z.object({ name: z.string(), repo: folder() });
const coder = scriptedAgent('coder', {
  input: repository,
  prompt: ({ name }) => `${name}: call bash 1 times`,
  workspace: ({ repo }) => repo,
});

const booker = codeAgent('booker', { act: ({ name }) => makeText(name, 60), compensate() {} });
const learner = codeAgent('learner', {
  act(work, { knowledge }) {
    for (const name of listNames(work)) knowledge.lastWriteMap('findings').set(name, makeText(name, 10));
    return null;
  },
});
const recaller = codeAgent('recaller', {
  effect: 'read',
  act: async ({ name }, { knowledge }) => (await knowledge.lastWriteMap('findings').get(name)) ?? null,
});
const poster = codeAgent('poster', {
  effect: 'read',
  async act(work, { board }) {
    for (const name of listNames(work)) await board.post(makeText(name, 10));
    return (await board.read()).length;
  },
});

const askFor = (agent, tool) => (work, context) =>
  context.call(agent, `${work.name}: call ${tool} ${work.size} times`);
const runAgent = (agent) => (work, context) => context.call(agent, work);

const shop = {
  agents: [support, clerk, reader, booker, learner, recaller, poster],
  tasks: [
    task('refund', askFor(clerk, 'pay')),
    task('find', askFor(support, 'find')),
    task('read', askFor(reader, 'wiki_read')),
    task('learn', runAgent(learner)),
    task('recall', runAgent(recaller)),
    task('post', runAgent(poster)),
    task('book', async (work, { call }) => {
      for (const name of listNames(work)) await call(booker, { name });
      return work.size;
    }),
    task('race', (work, { call }) => Promise.race(listNames(work).map((name) => call(booker, { name })))),
    task('approve', async (work, { call }) => {
      await Promise.allSettled(listNames(work).map((name) => call(booker, { name }, { approval: true })));
      return work.size;
    }),
  ],
};

/** The shop with a hook, daily budgets, jobs and workspaces. Each call of the hook adds one byte to a file. */
const extendedShop = {
  agents: [...shop.agents, closer, manager, coder],
  tasks: [
    ...shop.tasks,
    research,
    task('close', askFor(closer, 'close')),
    defineTask({ name: 'edit', description: 'edit', input: repository, run: runAgent(coder) }),
  ],
  tenantBudget: { money: 1000 },
  onQuestion: ({ task: id }) => appendFile(join(process.env.CADRE_DATA, `asked-${id}`), '.'),
};

module.exports = defineTeam(process.env.BENCH_TEAM === 'extended' ? extendedShop : shop);
