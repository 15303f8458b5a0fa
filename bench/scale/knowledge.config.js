// The team of knowledge.js. Only its first agent uses knowledge. The others record decisions.
const { z } = require('zod');
const { defineAgent, defineTask, defineTeam } = require('../../dist');

const FACT_LENGTH = 80;
const input = z.object({ agent: z.number().default(0), facts: z.array(z.number()).optional() });

async function act({ agent, facts }, { knowledge, decide }) {
  if (agent > 0) decide({ type: 'looked', rationale: 'This agent never uses knowledge' });
  else if (facts === undefined) knowledge.counter('orders').increment(1);
  else {
    await knowledge.set('facts').values();
    for (const fact of facts) knowledge.set('facts').add(`fact ${fact} `.padEnd(FACT_LENGTH, '.'));
  }
  return null;
}

const common = { description: 'Works', input, output: z.null(), memory: { maxEntries: 10_000 }, act };
const agents = Array.from({ length: 12 }, (_, index) => defineAgent({ ...common, name: `clerk-${index}` }));
const work = defineTask({
  name: 'work',
  description: 'Calls one agent',
  input,
  run: (given, { call }) => call(agents[given.agent], given),
});

module.exports = defineTeam({ agents, tasks: [work] });
