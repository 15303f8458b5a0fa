/** Marks the agents, tools and functions that Cadre makes. The hash of a team has their options instead of their code. */

/** A registered symbol, because the command line and the project may use different copies of Cadre. */
const BUILT_IN = Symbol.for('cadre.built-in');

export interface BuiltIn {
  /** Part of stored hashes, so it must not change. */
  readonly kind: string;
  /** The options as the user gave them, without defaults. */
  readonly options: object;
  /** The fields as Cadre made them. Other values in a copy are the user's. */
  readonly fields: Readonly<Record<string, unknown>>;
}

/** Marks `made` and returns it. Also marks its functions that are not options, since users can take them out. */
export function markBuiltIn<Made extends object>(made: Made, kind: string, options: object = {}): Made {
  const fields = { ...made } as BuiltIn['fields'];
  const given: unknown[] = Object.values(options);
  for (const field of Object.values(fields)) {
    if (typeof field === 'function' && !given.includes(field) && !(BUILT_IN in field))
      markBuiltIn(field, kind, options);
  }
  const mark: BuiltIn = { kind, options, fields };
  // Options can hold secrets, which must not appear if a user logs the agent.
  Object.defineProperty(mark, 'options', { enumerable: false });
  return Object.assign(made, { [BUILT_IN]: mark });
}

export function readBuiltIn(value: object): BuiltIn | undefined {
  return (value as { [BUILT_IN]?: BuiltIn })[BUILT_IN];
}

/** Returns the fields of `value` that Cadre has not made. */
export function readUserFields<Value extends object>(value: Value): Partial<Value> {
  const { fields } = readBuiltIn(value) ?? {};
  const changed = Object.entries(value).filter(([name, field]) => field !== fields?.[name]);
  return Object.fromEntries(changed) as Partial<Value>;
}

/** Returns true if `act` is still Cadre's own function, and no function of a user around it. */
export function hasBuiltInAct(agent: { readonly act: object } | undefined): boolean {
  return agent !== undefined && BUILT_IN in agent.act;
}

/** Gives the `act` of a test helper's `wrapper` the mark of the function that it calls, and returns `wrapper`. */
export function keepActMark<Agent extends { readonly act: object }>(wrapper: Agent, { act }: Agent): Agent {
  if (BUILT_IN in act) Object.assign(wrapper.act, { [BUILT_IN]: act[BUILT_IN] });
  return wrapper;
}
