// Programs whose tool throws in a loop of the AI SDK. `node tool-errors.js CHECKOUT` records them with a built 0.8.0.
const { join, resolve } = require('node:path');
const { z } = require('zod');

const COMMON = { name: 'desk', description: 'Helps' };
const MODELS = ['openai/gpt-6-luna', 'anthropic/claude-haiku-5-5', 'compatible/local'];
const CASSETTE = join(__dirname, 'tool-errors-0.8.0.json');
const VARIABLES = {
  openai: 'OPENAI_BASE_URL',
  anthropic: 'ANTHROPIC_BASE_URL',
  compatible: 'CADRE_MODEL_URL',
};

/** Returns the agents. `ai` is the user's SDK, and `message` the error of the tool. */
function listAgents({ defineAgent, modelAgent }, ai, message) {
  const execute = () => Promise.reject(new RangeError(message));
  const tools = { book: { inputSchema: z.object({ seats: z.number() }), execute } };
  const wrap = (model) =>
    modelAgent({
      ...COMMON,
      agent: new ai.ToolLoopAgent({ model, instructions: 'Use a loop.', tools }),
      rights: { book: { effect: 'read' } },
    });
  const useContext = (model) =>
    defineAgent({
      ...COMMON,
      input: z.string(),
      output: z.string(),
      act: async (prompt, context) =>
        (await ai.generateText({ model: context.model(model), prompt, tools, stopWhen: ai.stepCountIs(3) }))
          .text,
    });
  const openai = require('@ai-sdk/openai').createOpenAI();
  const useObject = (model) =>
    modelAgent({
      ...COMMON,
      instructions: 'Use an object.',
      model,
      tools: { book: { ...tools.book, effect: 'read' } },
    });
  return [
    ...MODELS.flatMap((model) => [wrap(model), useContext(model)]),
    ...[openai.responses('gpt-6-luna'), openai.chat('gpt-6-luna')].map(useObject),
  ];
}

/** Returns the answer of each agent. */
async function play({ cadre, testing, ai, mode, message = 'Sold out' }) {
  Object.assign(process.env, { OPENAI_API_KEY: 'scripted-key', ANTHROPIC_API_KEY: 'scripted-key' });
  const cassette = await testing.Cassette.open(CASSETTE, { mode });
  for (const [provider, variable] of Object.entries(VARIABLES)) process.env[variable] = cassette[provider];
  try {
    const answers = [];
    for (const agent of listAgents(cadre, ai, message))
      answers.push((await testing.callAgent(agent, 'Book a seat.')).output);
    return answers;
  } finally {
    await cassette.close();
  }
}

async function record(checkout) {
  const load = (path) => require(resolve(checkout, path));
  const testing = load('dist/testing');
  const toolCalls = [1, 'two'].map((seats) => ({ name: 'book', input: { seats } }));
  const model = await testing.ScriptedModel.start(({ turn }) =>
    turn === 1 ? { kind: 'answer', toolCalls } : 'No seat is left.',
  );
  for (const variable of Object.values(VARIABLES)) process.env[variable] = model.url;
  await play({ cadre: load('dist'), testing, ai: load('node_modules/ai'), mode: 'record' });
  await model.close();
}

module.exports = { play };
if (require.main === module) void record(process.argv[2]);
