const { z } = require('zod');
const { defineAgent, defineConfig, defineTask, modelAgent, step } = require('../../dist');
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
  plan: (ticket) => step(sign, step(classifier, ticket).output),
});

module.exports = defineConfig({ agents: [support, classifier, sign], tasks: [classify], embedded: false });
