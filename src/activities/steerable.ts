/** Marks the agents that read the texts of `task.say`. */

/** A registered symbol, because the command line and the project may use different copies of Cadre. */
const STEERABLE = Symbol.for('cadre.steerable');

export function markSteerable<Agent extends object>(agent: Agent): Agent {
  return { ...agent, [STEERABLE]: true };
}

export function isSteerable(agent: object): boolean {
  return STEERABLE in agent;
}
