const { z } = require('zod');
const { defineAgent, defineTask, defineTeam } = require('../../dist');

/** Returns `count` agents that return their input: `agent-0`, `agent-1` and so on. */
function agentsOf(count) {
  return Array.from({ length: count }, (_, at) =>
    defineAgent({
      name: `agent-${at}`,
      description: 'gives back what it gets',
      input: z.unknown(),
      output: z.unknown(),
      act: (value) => value,
    }),
  );
}

/** An agent with a breaker that makes a decision in each step, and so remembers each task. */
const thinker = defineAgent({
  name: 'thinker',
  description: 'decides what it gets',
  input: z.unknown(),
  output: z.unknown(),
  policy: { breaker: {} },
  act: (value, { decide }) => {
    decide({ type: 'decided', rationale: 'as always' });
    return value;
  },
});

const task = (name, input, run) => defineTask({ name, description: name, input, run });

/** Returns a team with the thinker and `count` other agents. `sequence` and `parallel` take the number of their steps. */
function createTeam(count) {
  const agents = agentsOf(count);
  const tasks = [
    task('think', z.string(), (value, { call }) => call(thinker, value)),
    task('sequence', z.number(), async (steps, { call }) => {
      for (let at = 0; at < steps; at += 1) await call(agents[0], 'x');
    }),
    task('parallel', z.number(), (steps, { call }) =>
      Promise.all(Array.from({ length: steps }, (_, at) => call(agents[at % count], 'x'))),
    ),
  ];
  return defineTeam({ agents: [...agents, thinker], tasks });
}

module.exports = { createTeam };
