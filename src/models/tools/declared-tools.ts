/** Lists the tools of a model agent with their rights, without opening a conversation or an MCP server. */
import type { ToolSet } from 'ai';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type CheckedAgent, readChecked } from '../checked-agent';
import { listJobTools } from '../jobs/job-tools';
import type { McpServers } from '../mcp/mcp-server';
import { modelToolName } from '../mcp/model-tool-name';
import { MEMORY_RIGHTS } from '../memory/user-memory';
import { FILE_TOOLS } from '../workspace/file-tools';
import { SHELL_TOOL } from '../workspace/options';
import { isRunByProvider } from './browser-tool';
import { fixRights } from './declared-rights';
import type { ToolApproval } from './tool-approval';
import type { ToolRights } from './tool-types';
import { BOARD_TOOLS } from '../board/post-note';

export interface DeclaredTool {
  /** The name that the model sees. `SERVER_*` means all tools of an MCP server. */
  readonly name: string;
  /** The rights that hold for any call. */
  readonly rights: ToolRights;
  /** The place of its rights in the agent's options. Undefined if they are fixed. */
  readonly option: string | undefined;
  /** The place of an MCP tool's server in the agent's options, unless that has `hints`. */
  readonly hintsOption?: string | undefined;
  /** True if `option` accepts `trusted`. */
  readonly canBeTrusted?: boolean;
  /** `needsApproval` of an AI SDK tool. */
  readonly approval?: ToolApproval;
  readonly isRunByProvider?: boolean;
}

/** Delegates are left out unless they run in the background, because they have no rights. */
export function listDeclaredTools(agent: object): DeclaredTool[] {
  const checked = readChecked(agent);
  if (checked === undefined) return [];
  const { definition, delegates, per, space } = checked;
  const jobs = Object.entries<ToolRights>(listJobTools(delegates)).map(([name, rights]) => ({
    name,
    rights,
    option: delegates.has(name) ? `the entry of ${name} in \`agents\`` : undefined,
  }));
  const fixed: (readonly [string, ToolRights])[] = [
    ...Object.entries(space ? FILE_TOOLS : {}).map(([name, { rights }]) => [name, rights] as const),
    ...(per === undefined ? [] : Object.entries(MEMORY_RIGHTS)),
    ...Object.entries<ToolRights>(definition.board ? BOARD_TOOLS : {}),
  ];
  return [
    ...listOwnTools(definition),
    ...('agent' in definition ? [] : listMcpTools(definition.mcp ?? {})),
    ...jobs,
    ...(space ? [{ name: SHELL_TOOL, rights: space.rights, option: 'workspace.rights' }] : []),
    ...fixed.map(([name, rights]) => ({ name, rights, option: undefined })),
  ].map((tool) => ({ ...tool, rights: fixRights(tool.rights) }));
}

function listOwnTools(definition: CheckedAgent<unknown, unknown>['definition']): DeclaredTool[] {
  const isWrapped = 'agent' in definition;
  const tools = ((isWrapped ? definition.agent.tools : definition.tools) ?? {}) as ToolSet;
  return Object.entries(tools).map(([name, tool]) => {
    if (isRunByProvider(tool)) return { name, rights: {}, option: undefined, isRunByProvider: true };
    return {
      name,
      rights: isWrapped ? (definition.rights?.[name] ?? {}) : (tool as ToolRights),
      option: `${isWrapped ? 'rights' : 'tools'}.${name}`,
      canBeTrusted: true,
      approval: tool.needsApproval === true,
    };
  });
}

function listMcpTools(servers: McpServers): DeclaredTool[] {
  return Object.entries(servers).flatMap(([server, { tools, trusted, hints }]): DeclaredTool[] => {
    const option = `mcp.${server}.tools`;
    const defaults = omitUndefined({ trusted });
    const hintsOption = hints === undefined ? `mcp.${server}` : undefined;
    if (tools === 'all')
      return [
        {
          name: `${server}_*`,
          rights: defaults,
          option: `${option}.NAME (list the tools in place of 'all')`,
          hintsOption,
          canBeTrusted: true,
        },
      ];
    return Object.entries(tools).map(([tool, rights]) => ({
      name: modelToolName(server, tool, Object.keys(tools)),
      rights: { ...defaults, ...rights },
      option: `${option}.${tool}`,
      hintsOption,
      canBeTrusted: true,
    }));
  });
}
