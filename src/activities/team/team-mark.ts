/** A registered symbol, because the command line and the project may use different copies of Cadre. */
const TEAM = Symbol.for('cadre.team');

/** Returns a copy of a configuration or an agent that has the defaults of `defineTeam`. */
export function markTeam<Value extends object>(value: Value): Value {
  return hasTeamDefaults(value) ? value : { ...value, [TEAM]: true };
}

/** Returns true for the result of `defineTeam`, and for its agents. */
export function hasTeamDefaults(value: object | undefined): boolean {
  return value !== undefined && TEAM in value;
}
