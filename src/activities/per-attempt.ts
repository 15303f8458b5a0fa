import type { AgentContext } from './agent-context';

/** Returns a getter for state that lasts one attempt. Copies of a context share the state. */
export function perAttempt<State>(create: () => State): (context: AgentContext) => State {
  const states = new WeakMap<object, State>();
  // Each attempt has one `heartbeat` function, which `{ ...context }` keeps.
  return ({ heartbeat }) => {
    const state = states.get(heartbeat) ?? create();
    states.set(heartbeat, state);
    return state;
  };
}
