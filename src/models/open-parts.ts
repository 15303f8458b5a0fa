/** Opens the parts of a model agent for one attempt. A new ability is one folder, and one entry of this file's list. */
import { openBoardPart } from './board/board-part';
import { openJobsPart } from './jobs/jobs-part';
import { PartList } from './loop/part-list';
import { openMemoryPart } from './memory/memory-part';
import type { PartSetup } from './part-setup';
import { openFinalCheck } from './rules/final-check';
import type { WarningSource } from './rules/find-warnings';
import { openRulesPart } from './rules/rules-part';
import { SteeringPart } from './steering/steering-part';
import { type AgentTools, collectTools } from './tools/agent-tools';
import type { Workspace } from './workspace/workspace';
import { openWorkspacePart } from './workspace/workspace-part';

export interface OpenedParts {
  readonly parts: PartList;
  readonly agentTools: AgentTools;
  readonly workspace: Workspace | undefined;
  readonly warningSource: WarningSource;
}

/**
 * Both orders in this function are fixed. The order of opening is that of the recorded calls. The order of the list is
 * that of the tools and paragraphs in a request, which cassettes and the providers' caches depend on.
 */
export async function openParts<Input, Output>(setup: PartSetup<Input, Output>): Promise<OpenedParts> {
  const { agent, context, prepared, transcript } = setup;
  const memory = await openMemoryPart(setup);
  const own = await agent.factory.open(context, prepared, [...agent.delegates.keys()]);
  const files = await openWorkspacePart(setup);
  const jobs = await openJobsPart(setup, files?.workspace);
  const board = openBoardPart(setup);
  const agentTools = collectTools(setup, own, [jobs, board, files, memory]);
  const rules = await openRulesPart(setup, agentTools, jobs?.paused ?? []);
  const finalCheck = openFinalCheck(setup, agentTools);
  const steering = new SteeringPart(transcript.context);
  const output = { paragraphs: setup.outputParagraphs };

  const list = [steering, jobs, board, files, rules, finalCheck, output, memory];
  const parts = new PartList(list.filter((part) => part !== undefined));
  return { parts, agentTools, workspace: files?.workspace, warningSource: rules.warningSource };
}
