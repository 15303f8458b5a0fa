/** Decides from the configuration alone which MCP server a tool belongs to, so that no server has to be asked. */
import type { McpServer, McpServers } from './mcp-server';
import { modelToolName } from './model-tool-name';

/** Returns the tools that `servers` name, and those of `candidates` that a server with `tools: 'all'` may have. */
export function listServerTools(servers: McpServers, candidates: readonly string[]): string[] {
  return Object.entries(servers).flatMap(([name, server]) => listTools(name, server, candidates));
}

/**
 * Separates the servers that have one of the `activeTools` from the others. Without that list, all are active.
 * `otherTools`: the agent's own tools and delegates, whose names may begin like those of a server.
 */
export function splitServers(
  servers: McpServers,
  activeTools: readonly string[] | undefined,
  otherTools: readonly string[],
): { readonly active: McpServers; readonly inactive: McpServers } {
  if (activeTools === undefined) return { active: servers, inactive: {} };
  const known = [...otherTools, ...listServerTools(servers, [])];
  let unclaimed = activeTools.filter((tool) => !known.includes(tool));
  const activeNames = new Set<string>();
  // The tool `google_drive_list` belongs to the server `google_drive`, and not to `google`.
  for (const [name, server] of Object.entries(servers).toSorted(([a], [b]) => b.length - a.length)) {
    const tools = listTools(name, server, unclaimed);
    if (tools.some((tool) => activeTools.includes(tool))) activeNames.add(name);
    unclaimed = unclaimed.filter((tool) => !tools.includes(tool));
  }
  const entries = Object.entries(servers);
  return {
    active: Object.fromEntries(entries.filter(([name]) => activeNames.has(name))),
    inactive: Object.fromEntries(entries.filter(([name]) => !activeNames.has(name))),
  };
}

function listTools(name: string, { tools }: McpServer, candidates: readonly string[]): string[] {
  if (tools === 'all') return candidates.filter((tool) => tool.startsWith(`${name}_`));
  const offered = Object.keys(tools);
  return offered.map((tool) => modelToolName(name, tool, offered));
}
