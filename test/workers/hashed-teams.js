/**
 * Teams whose hashes are pinned. This is JavaScript, so that no compiler changes the text of its functions. Do not edit
 * or reformat a team: the builds of earlier releases have computed hashes from this text.
 */
const { ToolLoopAgent, tool } = require('ai');
const { z } = require('zod');

const model = 'openai/gpt-4o';
const order = z.object({ order: z.string() });
const clerk = { name: 'clerk', description: 'Answers', model, instructions: 'Be brief.' };
const lookUp = { description: 'Finds an order', input: order, run: (input) => input.order };
const hotel = { name: 'hotel', description: 'Books', input: order, output: z.string(), act: () => 'booked' };
const modelObject = { specificationVersion: 'v3', provider: 'openai.chat', modelId: 'gpt-4o' };

/** Each function gets the exports of `cadre` and `cadre/research`, and returns a configuration. */
module.exports = {
  'plain agents and a plan': ({ defineAgent, defineTask, step }) => {
    const agent = defineAgent({ ...hotel, policy: { startToClose: '1 hour' }, compensate: () => undefined });
    const plan = (input) => step(agent, input);
    const tasks = [defineTask({ name: 'trip', description: 'Plans', input: order, plan })];
    return { agents: [agent], tasks };
  },
  'a model agent with tools': ({ fetchTool, fileTools, modelAgent }) => {
    const pay = { ...lookUp, effect: 'write' };
    const tools = { lookUp, pay, fetch: fetchTool(), ...fileTools({ root: 'notes', write: true }) };
    return { agents: [modelAgent({ ...clerk, tools, temperature: 0, maxSteps: 5 })] };
  },
  'an agent of the AI SDK': ({ modelAgent }) => {
    const tools = { find: tool({ inputSchema: order, execute: () => 'found' }) };
    const agent = new ToolLoopAgent({ model: modelObject, tools });
    return {
      agents: [
        modelAgent({ name: 'sdk', description: 'Finds', agent, rights: { find: { effect: 'read' } } }),
      ],
    };
  },
  'a program': ({ commandAgent }) => ({
    agents: [commandAgent({ name: 'list', description: 'Lists', command: 'ls', root: '.' })],
  }),
  'the research team': ({ researchTeam }) => ({ agents: researchTeam() }),
  'the research team with a model': ({ researchTeam }) => ({ agents: researchTeam(model) }),
  'delegates and a file': ({ defineAgent, defineTask, file, modelAgent }) => {
    const agents = [defineAgent(hotel)];
    const agent = modelAgent({
      ...clerk,
      agents,
      input: z.object({ scan: file() }),
      prompt: () => 'Read.',
      tools: { pay: { ...lookUp, approval: true } },
    });
    const run = (input, { call }) => call(agent, input);
    const tasks = [defineTask({ name: 'read', description: 'Reads', input: order, run })];
    return { agents: [agent], tasks };
  },
  'a workspace, memory and undo': (cadre) => {
    const agent = cadre.modelAgent({
      ...clerk,
      model: [model, modelObject],
      input: z.object({ repo: cadre.folder() }),
      tools: { book: { ...lookUp, compensate: () => undefined } },
      memory: { per: 'user' },
      workspace: { from: ({ repo }) => repo, sandbox: cadre.bubblewrap(), network: true },
    });
    const task = cadre.defineTask({
      name: 'fix',
      description: 'Fixes',
      input: order,
      queue: (input) => input.order,
      schedule: { cron: '0 9 * * *', input: { order: '1' } },
      plan: (input) => cadre.step(agent, input),
    });
    return cadre.defineTeam({ agents: [agent, cadre.mergeFolders], tasks: [task] });
  },
};
