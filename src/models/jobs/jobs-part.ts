/** Background jobs as a part of a model agent: the tools that start, list and cancel them. */
import type { AgentPart } from '../loop/agent-part';
import type { PartSetup } from '../part-setup';
import type { ToolWorkspace } from '../tools/tool-types';

export interface JobsPart extends AgentPart {
  /** The jobs that cannot start in this turn, because it answers a notice. */
  readonly paused: readonly string[];
}

/** A job starts with the current version of `workspace`. */
export async function openJobsPart<Input, Output>(
  { agent, context }: PartSetup<Input, Output>,
  workspace: ToolWorkspace | undefined,
): Promise<JobsPart | undefined> {
  const opened = await agent.jobs.open(context, workspace);
  if (opened === undefined) return undefined;
  const { tools, steps, paused = [] } = opened;
  return { tools: { owner: 'background jobs', byName: tools, steps }, paused };
}
