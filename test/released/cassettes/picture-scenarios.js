/**
 * Agents whose tools return pictures. To record them with a release that is built in FOLDER:
 * `node picture-scenarios.js FOLDER CASSETTE`.
 */
const { createRequire } = require('node:module');
const { join } = require('node:path');
const { png } = require('../../models/pictures/png');

const MODELS = ['anthropic/claude-haiku-4-5', 'openai/gpt-6-luna', 'compatible/local'];
const SERVER = join(__dirname, '../../models/pictures/server.js');

async function runScenario({ cadre, testing, ai }, model, kind) {
  const value = [
    { type: 'text', text: 'Taken' },
    { type: 'image-data', mediaType: 'image/png', data: png('a', 90) },
  ];
  const shot = {
    inputSchema: ai.jsonSchema({ type: 'object', properties: {} }),
    execute: () => 'taken',
    toModelOutput: () => ({ type: 'content', value }),
    effect: 'read',
  };
  const screen = { command: process.execPath, args: [SERVER], tools: { shot: { effect: 'read' } } };
  const fields = kind === 'MCP' ? { mcp: { screen } } : { tools: { screen_shot: shot } };
  const agent = cadre.modelAgent({
    name: 'desk',
    description: 'Helps',
    instructions: 'Look.',
    model,
    ...fields,
  });
  return (await testing.callAgent(agent, 'Go')).output;
}

function connect({ openai, anthropic, compatible }) {
  const keys = { OPENAI_API_KEY: 'key-for-tests', ANTHROPIC_API_KEY: 'key-for-tests' };
  Object.assign(process.env, keys, {
    OPENAI_BASE_URL: openai,
    ANTHROPIC_BASE_URL: anthropic,
    CADRE_MODEL_URL: compatible,
  });
}

async function record(folder, path) {
  const load = createRequire(join(folder, 'package.json'));
  const kit = { cadre: load('cadre'), testing: load('cadre/testing'), ai: load('ai') };
  const call = { name: 'screen_shot', input: {} };
  const server = await kit.testing.ScriptedModel.start(({ turn }) =>
    turn === 1 ? { kind: 'answer', toolCalls: [call, call] } : 'done',
  );
  connect({ openai: server.url, anthropic: server.url, compatible: server.url });
  const cassette = await kit.testing.Cassette.open(path, { mode: 'record' });
  connect(cassette);
  for (const model of MODELS) for (const kind of ['MCP', 'ordinary']) await runScenario(kit, model, kind);
  await Promise.all([cassette.close(), server.close(), kit.cadre.closeMcpServers()]);
}

if (require.main === module) void record(process.argv[2], process.argv[3]);

module.exports = { MODELS, connect, runScenario };
