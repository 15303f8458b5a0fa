/** Reads the names of the agents that run tools with `compensate`. They have the form `AGENT--TOOL`. */
import { kebabCase } from '../text/kebab-case';

export const TOOL_SEPARATOR = '--';

export function isToolAgentName(agent: string): boolean {
  return agent.includes(TOOL_SEPARATOR);
}

/** Returns true if `agent` runs the tool `tool` of any owner. A shortened name does not match. */
export function isAgentOfTool(agent: string, tool: string): boolean {
  return agent.endsWith(`${TOOL_SEPARATOR}${kebabCase(tool)}`);
}

/** Returns the name of the tool without its owner. The name of any other agent stays whole. */
export function shortAgentName(agent: string): string {
  return agent.split(TOOL_SEPARATOR).at(-1) ?? agent;
}
