// Configuration for `bench/wake.js`. The leader agent makes the workers hold an election that may sleep.
const { z } = require('zod');
const { defineAgent, defineTeam } = require('../dist');
const { echo } = require('./echo');

const planner = defineAgent({
  name: 'planner',
  description: 'Plans one step',
  input: z.unknown(),
  output: z.unknown(),
  act: () => ({ steps: [{ id: 'a', agent: 'echo', instruction: 'a' }] }),
});

module.exports = defineTeam({ cadre: 'wake-bench', agents: [planner, echo] });
