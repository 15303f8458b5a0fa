/** Records the model of an agent, so that its key and its retirement can be checked without a call. */

/** A registered symbol, because the command line and the project may use different copies of Cadre. */
const MODEL = Symbol.for('cadre.agent-model');
const MODEL_OBJECT = Symbol.for('cadre.agent-model-object');
const FALLBACKS = Symbol.for('cadre.agent-fallbacks');

export interface AgentModel {
  /** `provider/model`. Undefined if the agent uses CADRE_MODEL. */
  readonly name: string | undefined;
}

/** Marks `agent` with its `model` option. Model objects get another mark, because they manage their own keys. */
export function withModel<Agent extends object>(agent: Agent, model: unknown): Agent {
  if (Array.isArray(model))
    return { ...withModel(agent, model[0]), [FALLBACKS]: model.slice(1).map((one) => withModel({}, one)) };
  if (typeof model !== 'object') return { ...agent, [MODEL]: { name: model } };
  const { provider = '', modelId } = (model ?? {}) as { provider?: string; modelId?: string };
  // Gemini on Vertex has the provider `google.vertex.chat`.
  const [host] = provider.replace(/^google\.vertex/, 'vertex').split('.');
  return { ...agent, [MODEL_OBJECT]: `${host}/${modelId}` };
}

/** Returns an object with the marks of each model of `agent`, for {@link modelOf} and {@link namedModelOf}. */
export function listModels(agent: object): object[] {
  return [agent, ...((agent as { [FALLBACKS]?: object[] })[FALLBACKS] ?? [])];
}

export function modelOf(agent: object): AgentModel | undefined {
  return (agent as { [MODEL]?: AgentModel })[MODEL];
}

/** Returns the `provider/model` of the agent's name or model object. Returns undefined if it has neither. */
export function namedModelOf(agent: object): string | undefined {
  return modelOf(agent)?.name ?? (agent as { [MODEL_OBJECT]?: string })[MODEL_OBJECT];
}
