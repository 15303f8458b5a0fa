import { wording } from '../../util/wording';

const TOOL_NAME_LENGTH = 64;

/** Returns the name of the tool that calls `agent`, or hands the conversation to it. */
export function makeToolName(agent: string, isHandoff: boolean): string {
  return `${isHandoff ? 'transfer_to_' : ''}${agent}`.slice(0, TOOL_NAME_LENGTH);
}

export function formatHandoffResult(agent: string): string {
  return wording(`${agent} continues the conversation.`, { handoff: agent });
}
