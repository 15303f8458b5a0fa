const { z } = require('zod');
const { defineTask, defineTeam, modelAgent } = require('../../dist');
const { defineTool, topicInput } = require('./cadre-tools');
const { DELEGATE, DELEGATE_NAMES, SUPERVISOR, TOOL_NAMES } = require('./team');

const model = 'compatible/team';

const delegates = DELEGATE_NAMES.map((name) =>
  modelAgent({
    name,
    description: name,
    model,
    instructions: DELEGATE,
    input: topicInput,
    tools: Object.fromEntries(TOOL_NAMES.map((tool) => [tool, defineTool(tool)])),
  }),
);

const supervisor = modelAgent({
  name: 'supervisor',
  description: 'Organises a trip',
  model,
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
