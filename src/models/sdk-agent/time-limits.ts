/**
 * Applies the setting `timeout` of a `ToolLoopAgent`.
 *
 * 1. The limit of a tool starts when its function does. The AI SDK would count the wait for earlier calls of the answer.
 * 2. `totalMs` covers all runs of the loop in one attempt. A retry, or a wait for a person, starts it again.
 * 3. A limit that cannot reach a call is refused.
 */
import { makeToolName } from '../delegation/tool-texts';
import type { LoopSettings } from '../loop/conversation-options';
import { refuseField } from '../loop/sdk-settings';
import type { Conversing } from '../loop/transcript';
import { flattenTool } from '../tools/flatten-tool';
import { ADDED_TOOL } from '../tools/tool-output';
import type { AiTool } from '../tools/tool-types';

type Timeout = LoopSettings['timeout'];

interface Limit {
  readonly field: string;
  readonly ms: number;
}

/** Returns `tool` with an `abortSignal` that also ends at its limit. */
export function withTimeLimit(name: string, tool: AiTool, timeout: Timeout): AiTool {
  const limit = findToolLimit(name, timeout);
  if (limit === undefined) return tool;
  const flat = flattenTool(tool);
  const { execute } = flat;
  if (execute === undefined) return tool;
  const limited: typeof execute = (input, options) => {
    const signals = [AbortSignal.timeout(limit.ms), ...(options.abortSignal ? [options.abortSignal] : [])];
    return execute(input, { ...options, abortSignal: AbortSignal.any(signals) }) as unknown;
  };
  return { ...flat, execute: limited };
}

/** Returns the limits that the AI SDK applies in a run. `elapsedMs`: the time of the attempt's earlier runs. */
export function toRunTimeout(timeout: Timeout, elapsedMs: number): Timeout {
  if (timeout === undefined) return undefined;
  const { toolMs: _all, tools: _each, totalMs, ...rest } = toObject(timeout);
  return totalMs === undefined ? rest : { ...rest, totalMs: Math.max(0, Math.ceil(totalMs - elapsedMs)) };
}

/** The calls that run outside the loop, by their tools' names. */
interface OutsideCalls {
  /** Delegates, and the tools that Cadre adds for jobs and workspaces. */
  readonly added: readonly string[];
  /** The user's tools with `compensate`. */
  readonly steps: readonly string[];
}

/** Throws ConfigInvalid. It runs at the definition too, so that a deployment fails before an open task does. */
export function checkTimeLimits(agent: string, timeout: Timeout, { added, steps }: OutsideCalls): void {
  // A handoff ends the loop, so no limit is about the agent that takes over.
  for (const name of added.filter((one) => !one.startsWith(makeToolName('', true))))
    refuseLimit(
      agent,
      findToolLimit(name, timeout) ?? findLoopLimit(timeout),
      `it cannot stop ${name}, which Cadre runs outside the loop. Limit the other tools in \`timeout.tools\`, and the agents in their \`policy\``,
    );
  for (const name of steps)
    refuseLimit(
      agent,
      findLoopLimit(timeout),
      `it cannot stop ${name}, because a tool with \`compensate\` runs as a separate step. Use \`timeout.toolMs\`, and \`policy\` of the model agent`,
    );
}

/** `settings`: the result of `prepareCall`. Throws ConfigInvalid. */
export function checkPreparedLimits(conversation: Conversing<unknown>, settings: LoopSettings): void {
  const { timeout, tools = {} } = settings;
  const { delegation, toolSteps, tools: run } = conversation;
  const ofCadre = Object.entries(tools)
    .filter(([name, tool]) => ADDED_TOOL in tool && (toolSteps?.has(name) || run.workspace?.has(name)))
    .map(([name]) => name);
  const steps = Object.keys(tools).filter((one) => toolSteps?.has(one));
  checkTimeLimits(run.agent, timeout, {
    added: [...Object.keys(delegation?.tools ?? {}), ...ofCadre],
    steps,
  });
  for (const name of steps) {
    const [declared, prepared] = [conversation.settings.timeout, timeout].map((one) =>
      findToolLimit(name, one),
    );
    if (declared?.ms !== prepared?.ms)
      refuseLimit(
        run.agent,
        prepared ?? declared,
        `\`prepareCall\` cannot change it for ${name}, because a tool with \`compensate\` runs as a separate step. Set it in the agent's settings`,
      );
  }
}

function refuseLimit(agent: string, limit: Limit | undefined, reason: string): void {
  if (limit !== undefined) throw refuseField(agent, limit.field, reason);
}

function findToolLimit(name: string, timeout: Timeout): Limit | undefined {
  const { tools, toolMs } = toObject(timeout);
  return toLimit(`timeout.tools.${name}Ms`, tools?.[`${name}Ms`]) ?? toLimit('timeout.toolMs', toolMs);
}

function findLoopLimit(timeout: Timeout): Limit | undefined {
  if (typeof timeout === 'number') return toLimit('timeout', timeout);
  return toLimit('timeout.stepMs', timeout?.stepMs) ?? toLimit('timeout.totalMs', timeout?.totalMs);
}

function toLimit(field: string, ms: number | undefined): Limit | undefined {
  return ms === undefined ? undefined : { field, ms };
}

function toObject(timeout: Timeout): Extract<Timeout, object> {
  return typeof timeout === 'number' ? { totalMs: timeout } : (timeout ?? {});
}
