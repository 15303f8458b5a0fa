// The team of ../delegates with a leader, a daily budget and knowledge. Each delegate increments a counter.
const { z } = require('zod');
const { defineAgent, defineTask, defineTeam, modelAgent } = require('../../dist');
const { DELEGATE, DELEGATE_NAMES, SUPERVISOR } = require('../delegates/team');

const model = 'openai/gpt-6-luna';
const input = z.object({ topic: z.string() });
const read = { description: 'Reads', input, effect: 'read', trusted: true, run: () => 'Found.' };
const book = {
  ...read,
  effect: 'write',
  run(_input, { knowledge }) {
    knowledge.counter('bookings').increment(1);
    return 'Booked.';
  },
};
const tools = { search: read, read, book };

const delegates = DELEGATE_NAMES.map((name) =>
  modelAgent({ name, description: name, model, instructions: DELEGATE, input, tools }),
);
const supervisor = modelAgent({
  name: 'supervisor',
  description: 'Organises a trip',
  model,
  instructions: SUPERVISOR,
  agents: delegates,
});

// With a leader agent, the workers hold an election. The task never calls this one.
const arbiter = defineAgent({
  name: 'arbiter',
  description: 'Decides a tied vote',
  input: z.unknown(),
  output: z.unknown(),
  act: () => ({ choice: 'yes' }),
});

const trip = defineTask({
  name: 'trip',
  description: 'Organises a trip',
  input: z.string(),
  run: (prompt, { call }) => call(supervisor, prompt),
});

module.exports = defineTeam({ agents: [supervisor, arbiter], tasks: [trip], budget: { money: 20 } });
