/** Records which model an agent opens by name, so that its key can be checked without a call. */

/** A registered symbol, because the command line and the project may use different copies of Cadre. */
const MODEL = Symbol.for('cadre.agent-model');

export interface AgentModel {
  /** `provider/model`. Undefined if the agent uses CADRE_MODEL. */
  readonly name: string | undefined;
}

/** Marks `agent` with its `model` option. Model objects are skipped, because they manage their own keys. */
export function withModel<Agent extends object>(agent: Agent, model: unknown): Agent {
  return typeof model === 'object' ? agent : { ...agent, [MODEL]: { name: model } };
}

export function modelOf(agent: object): AgentModel | undefined {
  return (agent as { [MODEL]?: AgentModel })[MODEL];
}
