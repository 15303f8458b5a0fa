const { z } = require('zod');
const { defineTask, defineTeam, modelAgent } = require('../../dist');
const { DELEGATE, DELEGATE_NAMES, SUPERVISOR, TOOL_NAMES } = require('./team');
const { tools } = require('./tools');

const model = 'compatible/team';
const input = z.object({ topic: z.string() });
const heartbeatTimeout = process.env.HEARTBEAT_TIMEOUT;
const settings = heartbeatTimeout === undefined ? { model } : { model, policy: { heartbeatTimeout } };

function defineTool(name) {
  const effect = name === 'book' ? 'write' : 'read';
  return { description: name, input, effect, trusted: true, run: tools[name] };
}

const delegates = DELEGATE_NAMES.map((name) =>
  modelAgent({
    name,
    description: name,
    ...settings,
    instructions: DELEGATE,
    input,
    tools: Object.fromEntries(TOOL_NAMES.map((tool) => [tool, defineTool(tool)])),
  }),
);

const supervisor = modelAgent({
  name: 'supervisor',
  description: 'Organises a trip',
  ...settings,
  instructions: SUPERVISOR,
  agents: delegates,
});

const trip = defineTask({
  name: 'trip',
  description: 'Organises a trip',
  input: z.string(),
  run: (prompt, { call }) => call(supervisor, prompt),
});

module.exports = defineTeam({ agents: [supervisor], tasks: [trip] });
