const { z } = require('zod');
const { defineAgent, defineTask, defineTeam, modelAgent } = require('../../dist');
const { INSTRUCTIONS } = require('./instructions');

const support = modelAgent({
  name: 'support',
  description: 'Helps',
  model: 'compatible/chat',
  instructions: INSTRUCTIONS,
});
const row = z.object({ text: z.string() });
const classifier = modelAgent({
  name: 'classifier',
  description: 'Classifies a ticket',
  model: 'compatible/instant',
  instructions: 'Classify.',
  input: row,
});
const sign = defineAgent({
  name: 'sign',
  description: 'Returns the process id of its worker',
  input: z.unknown(),
  output: z.number(),
  act: () => process.pid,
});
const classify = defineTask({
  name: 'classify',
  description: 'Classifies a ticket, and returns the worker that did it',
  input: row,
  run: async (ticket, { call }) => call(sign, await call(classifier, ticket)),
});

module.exports = defineTeam({ agents: [support, classifier, sign], tasks: [classify] });
