import type { ResolvedPolicy } from '../../core/attempt/policy';
import { GENERATION } from '../../core/team/generation';
import { hasBuiltInAct } from './built-in-mark';

/** A registered symbol, because the command line and the project may use different copies of Cadre. */
const MODEL_AGENT = Symbol.for('cadre.model-agent');

export function markModelAgent<Agent extends object>(agent: Agent): Agent {
  return { ...agent, [MODEL_AGENT]: GENERATION };
}

/** Returns true if the `modelAgent` of another release made `agent`. */
export function isFromOtherRelease(agent: object): boolean {
  return MODEL_AGENT in agent && agent[MODEL_AGENT] !== GENERATION;
}

/** Returns true if `modelAgent` made `agent`. Such an agent reads the history of a thread and the texts of `task.say`. */
export function isModelAgent(agent: object): boolean {
  return MODEL_AGENT in agent;
}

/** Returns true for a model agent without a user's code around its `act`. It does all its work in recorded calls. */
export function recordsAllWork(agent: { readonly act: object }): boolean {
  return isModelAgent(agent) && hasBuiltInAct(agent);
}

const WRITES = Symbol.for('cadre.writes');

export function markWrites<Agent extends object>(agent: Agent, writes: ResolvedPolicy['writes']): Agent {
  return writes === undefined ? agent : { ...agent, [WRITES]: writes };
}

/** Returns how `agent` writes in its own step, or undefined if its code may write at any time. */
export function readWritesMark(agent: {
  readonly act: object;
  readonly effect?: string | undefined;
}): ResolvedPolicy['writes'] {
  if (agent.effect === 'read') return 'none';
  return recordsAllWork(agent) ? (agent as { [WRITES]?: ResolvedPolicy['writes'] })[WRITES] : undefined;
}

const TOOL_AGENT = Symbol.for('cadre.tool-agent');

export function markToolAgent<Agent extends object>(agent: Agent): Agent {
  return { ...agent, [TOOL_AGENT]: true };
}

/** Returns true if `agent` runs a tool with `compensate`. Only the tool's model agent may call it. */
export function isToolAgent(agent: object): boolean {
  return TOOL_AGENT in agent;
}

const CHECK_TOOL_INPUT = Symbol.for('cadre.check-tool-input');

/** The agent of a tool accepts any input. `check` applies the tool's schema to it, and throws AgentInputInvalid. */
export function withToolInputCheck<Agent extends object>(
  agent: Agent,
  check: (input: never) => Promise<void>,
): Agent {
  return { ...agent, [CHECK_TOOL_INPUT]: check };
}

/** Does nothing for other agents than those of {@link withToolInputCheck}. */
export async function checkToolInput(agent: object, input: unknown): Promise<void> {
  await (agent as { [CHECK_TOOL_INPUT]?: (input: unknown) => Promise<void> })[CHECK_TOOL_INPUT]?.(input);
}

const DEFAULT_SANDBOX = Symbol.for('cadre.default-sandbox');

export function markDefaultSandbox<Agent extends object>(agent: Agent): Agent {
  return { ...agent, [DEFAULT_SANDBOX]: true };
}

/** Returns true if the workspace of `agent` needs the package just-bash. */
export function usesDefaultSandbox(agent: object): boolean {
  return DEFAULT_SANDBOX in agent;
}

const WORKSPACE = Symbol.for('cadre.workspace');

export function markWorkspace<Agent extends object>(agent: Agent): Agent {
  return { ...agent, [WORKSPACE]: true };
}

/** Returns true if `agent` is a model agent with the option `workspace`. */
export function hasWorkspace(agent: object): boolean {
  return WORKSPACE in agent;
}

const NAMED_HANDOFFS = Symbol.for('cadre.named-handoffs');

export function markNamedHandoffs<Agent extends object>(agent: Agent, names: readonly string[]): Agent {
  return names.length === 0 ? agent : { ...agent, [NAMED_HANDOFFS]: names };
}

/** Returns the entries of a model agent's `handoffs` that are names. */
export function listNamedHandoffs(agent: object): readonly string[] {
  return (agent as { [NAMED_HANDOFFS]?: readonly string[] })[NAMED_HANDOFFS] ?? [];
}

const STEP_ONLY_TOOLS = Symbol.for('cadre.step-only-tools');

export function markStepOnlyTools<Agent extends object>(agent: Agent, names: readonly string[]): Agent {
  return names.length === 0 ? agent : { ...agent, [STEP_ONLY_TOOLS]: names };
}

/** Returns the tools of a model agent that work only in a step: they call an agent, have `compensate` or ask a person. */
export function listStepOnlyTools(agent: object): readonly string[] {
  return (agent as { [STEP_ONLY_TOOLS]?: readonly string[] })[STEP_ONLY_TOOLS] ?? [];
}

const GATED_AGENTS = Symbol.for('cadre.gated-agents');

export function markGatedAgents<Agent extends object>(agent: Agent, names: readonly string[]): Agent {
  return names.length === 0 ? agent : { ...agent, [GATED_AGENTS]: names };
}

/** Returns the delegates that a model agent may call only with an approval, or undefined if it has none. */
export function readGatedAgents(agent: object): readonly string[] | undefined {
  return (agent as { [GATED_AGENTS]?: readonly string[] })[GATED_AGENTS];
}

const REQUIRED_CALLS = Symbol.for('cadre.required-calls');

export interface RequiredCall {
  readonly name: string;
  readonly min: number;
}

export function markRequiredCalls<Agent extends object>(agent: Agent, calls: readonly RequiredCall[]): Agent {
  return calls.length === 0 ? agent : { ...agent, [REQUIRED_CALLS]: calls };
}

/** Returns the rules of a model agent's `calls` that have a `min`. */
export function readRequiredCalls(agent: object): readonly RequiredCall[] {
  return (agent as { [REQUIRED_CALLS]?: readonly RequiredCall[] })[REQUIRED_CALLS] ?? [];
}
