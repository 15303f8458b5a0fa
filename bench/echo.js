const { z } = require('zod');
const { defineAgent, defineTask } = require('../dist');

/** An agent that returns its input. */
const echo = defineAgent({
  name: 'echo',
  description: 'gives back what it gets',
  input: z.unknown(),
  output: z.unknown(),
  act: (value) => value,
});

/** A task of one short step. */
const oneStep = defineTask({
  name: 'one-step',
  description: 'Returns its input',
  input: z.object({}),
  run: (value, { call }) => call(echo, value),
});

module.exports = { echo, oneStep };
