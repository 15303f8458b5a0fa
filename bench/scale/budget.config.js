const { z } = require('zod');
const { defineAgent, defineTask, defineTeam, modelAgent } = require('../../dist');
const { ScriptedModel } = require('../../dist/testing');

const cell = new Int32Array(new SharedArrayBuffer(4));

/** Makes each later turn of the event loop take `ms`, without using CPU time. */
function stayLate(ms) {
  Atomics.wait(cell, 0, 0, ms);
  setImmediate(stayLate, ms);
}

const brake = defineAgent({
  name: 'brake',
  description: 'Slows its worker down',
  input: z.number(),
  output: z.void(),
  act: stayLate,
});

const desk = modelAgent({
  name: 'desk',
  description: 'Answers',
  instructions: 'Answer.',
  model: ScriptedModel.imitate('openai/gpt-6-luna', () => 'Fine.'),
});

const slowDown = defineTask({
  name: 'slow-down',
  description: 'Slows a worker down',
  input: z.number(),
  run: (ms, { call }) => call(brake, ms),
});

const ask = defineTask({
  name: 'ask',
  description: 'Makes one model call',
  input: z.string(),
  run: (question, { call }) => call(desk, question),
});

module.exports = defineTeam({
  cadre: 'scale-budget',
  agents: [brake, desk],
  tasks: [slowDown, ask],
  budget: { calls: 1_000_000 },
});
