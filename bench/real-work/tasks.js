/** Measures separate tasks whose steps return their input. */
const { rotated } = require('../measure');

const AT_ONCE = 20;

/**
 * Returns the measured turns. In each round, each system runs `serial` tasks of each kind one at a time, and `burst`
 * tasks of three steps 20 at once. `only` selects kinds of tasks.
 */
async function measureTasks(systems, { warmups, rounds, serial, burst, only }) {
  const kinds = Object.entries(systems).flatMap(([system, { about }]) =>
    about.tasks.filter((task) => only?.includes(task) ?? true).map((task) => ({ system, task })),
  );
  for (const { system, task } of kinds)
    await systems[system].ask('tasks', { task, count: warmups, atOnce: AT_ONCE });
  const cases = [
    ...kinds.map((kind) => ({ ...kind, count: serial, atOnce: 1 })),
    ...kinds.filter(({ task }) => task !== 'one').map((kind) => ({ ...kind, count: burst, atOnce: AT_ONCE })),
  ];
  const turns = [];
  for (let round = 0; round < rounds; round += 1)
    for (const { system, ...size } of rotated(cases, round))
      turns.push({ system, ...size, ...(await systems[system].measure('tasks', size)) });
  return turns;
}

module.exports = { measureTasks };
