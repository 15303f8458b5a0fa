/** Decides from the configuration alone which MCP server a tool belongs to, so that no server has to be asked. */
import type { McpServer, McpServers } from './mcp-server';

/** Returns the name under which the model sees a server's tool. */
export function modelToolName(server: string, tool: string): string {
  return `${server}_${tool}`.replace(/[^A-Za-z0-9_-]/g, '_');
}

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
  const unknown = activeTools.filter((tool) => !known.includes(tool));
  const active: Record<string, McpServer> = {};
  const inactive: Record<string, McpServer> = {};
  for (const [name, server] of Object.entries(servers)) {
    const isActive = listTools(name, server, unknown).some((tool) => activeTools.includes(tool));
    if (isActive) active[name] = server;
    else inactive[name] = server;
  }
  return { active, inactive };
}

function listTools(name: string, { tools }: McpServer, candidates: readonly string[]): string[] {
  if (tools === 'all') return candidates.filter((tool) => tool.startsWith(modelToolName(name, '')));
  return Object.keys(tools).map((tool) => modelToolName(name, tool));
}
