/**
 * Offers the tools of MCP servers to a model.
 *
 * 1. The list of tools is recorded once per step, so all attempts offer the same tools.
 * 2. If `pinned` is set, the tools are offered only if their descriptions match it. With `hints`, so must their hints.
 * 3. If a call fails, the model gets the error. A write of unknown outcome waits for a person: see `gate/unknown-outcome-rule.ts`.
 */
import type { JSONSchema7 } from '@ai-sdk/provider';
import type { ModelMessage } from 'ai';
import type { AgentContext } from '../../activities/agent-context';
import { CadreError } from '../../core/errors/failures';
import { scopeOf } from '../../core/task/task-scope';
import { canonicalJson, jsonBytes } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { oneLine } from '../../core/text/one-line';
import { aiSdk } from '../ai-sdk';
import { callMcpTool } from './call-mcp-tool';
import { CONNECTIONS, type McpCaller } from './mcp-connections';
import { type McpServer, type McpServers, timeoutOf } from './mcp-server';
import { modelToolName } from './model-tool-name';
import { findLastCall } from './session-note';
import { holdSessions } from './step-sessions';
import { digest } from '../../util/digest';
import type { AiTool, ToolOptions, ToolRights } from '../tools/tool-types';

/** The claims of a server about a tool. */
interface ToolHints {
  readonly readOnlyHint?: true;
  readonly idempotentHint?: true;
  readonly writeHint?: true;
}

/** Description of a tool by its server. */
interface ToolDescription extends ToolHints {
  readonly name: string;
  readonly description: string;
  readonly inputSchema: Readonly<Record<string, unknown>>;
}

/** Tools of all servers, by the names that the model sees. */
export interface OpenedTools {
  readonly tools: Readonly<Record<string, AiTool>>;
  readonly rights: Readonly<Record<string, ToolRights>>;
}

interface CallOptions extends ToolOptions {
  readonly toolCallId: string;
  readonly messages: readonly ModelMessage[];
}

/** Maximum size of a server's tool list, which is part of every prompt. */
const LIST_MAXIMUM_BYTES = 256 * 1024;
const PIN_LENGTH = 32;
const SHOWN_NAMES_MAXIMUM_LENGTH = 300;

/**
 * Returns the tools of `servers` for `agent`. `taken` are the names of the agent's own tools. Throws
 * ToolsUnavailable, ToolsChanged, and ConfigInvalid if a configured tool does not exist on its server or
 * cannot be offered to a model.
 */
export async function openMcpTools(
  agent: string,
  servers: McpServers,
  taken: readonly string[],
  context: AgentContext,
): Promise<OpenedTools> {
  const holder = await holdSessions(servers, context);
  const caller: McpCaller = { ...scopeOf(context), artifacts: context.artifacts, holder };
  // Sent concurrently, but in a fixed order, so that a retry finds the records in the same order.
  const listing = Object.entries(servers).map(async ([name, server]) => {
    return { name, server, list: await recordedList(agent, name, server, context, caller) };
  });
  await Promise.allSettled(listing);
  const tools: Record<string, AiTool> = {};
  const rights: Record<string, ToolRights> = {};
  const { jsonSchema } = aiSdk();
  for (const { name, server, list } of await Promise.all(listing)) {
    context.decide(offeredDecision(name, server, list));
    const offered = list.map((tool) => tool.name);
    const names = offered.map((tool) => modelToolName(name, tool, offered));
    for (const tool of list) {
      const known = modelToolName(name, tool.name, offered);
      if (taken.includes(known) || Object.hasOwn(tools, known)) {
        throw toolsInvalid(
          agent,
          name,
          `${tool.name}, but its name for the model, ${known}, is in use. Rename the server in \`mcp\``,
        );
      }
      tools[known] = {
        description: tool.description,
        inputSchema: jsonSchema(tool.inputSchema as JSONSchema7),
        execute: (input: unknown, { cadre: { signal }, toolCallId, messages }: CallOptions) =>
          callMcpTool(name, server, caller, {
            tool,
            input,
            toolCallId,
            lastCall: findLastCall(messages, names),
            signal,
          }),
      } as unknown as AiTool;
      rights[known] = { ...rightsOf(server, tool.name, tool), server: name };
    }
  }
  return { tools, rights };
}

/** Returns the rights of the tools that `servers` name. Earlier calls of an inactive tool keep them. */
export function listNamedRights(servers: McpServers): Record<string, ToolRights> {
  const rights: Record<string, ToolRights> = {};
  for (const [name, server] of Object.entries(servers)) {
    if (server.tools === 'all') continue;
    const offered = Object.keys(server.tools);
    for (const tool of offered) rights[modelToolName(name, tool, offered)] = rightsOf(server, tool);
  }
  return rights;
}

function rightsOf(
  { tools, hints, trusted, repeatable, onFailure }: McpServer,
  tool: string,
  { readOnlyHint, idempotentHint, writeHint }: ToolHints = {},
): ToolRights {
  const configured = tools === 'all' ? {} : (tools[tool] ?? {});
  // If the server takes a write for a read, its word on repeats is worth nothing either.
  const isMiscalledRead = readOnlyHint && (configured.effect ?? 'read') !== 'read';
  // `callMcpTool` has already truncated the result by the server's `maxResultBytes`.
  return {
    ...(hints && readOnlyHint && { effect: 'read' }),
    ...(hints && idempotentHint && !isMiscalledRead && { repeatable: true }),
    ...omitUndefined({ trusted, repeatable, onFailure, readOnlyHint, writeHint }),
    ...configured,
    hasNoKey: true,
    maxResultBytes: Infinity,
  };
}

function recordedList(
  agent: string,
  name: string,
  server: McpServer,
  { calls, signal }: AgentContext,
  caller: McpCaller,
): Promise<readonly ToolDescription[]> {
  const { tools, hints, pinned = null } = server;
  return calls.run({
    kind: 'tool',
    name: `${name}: tools/list`,
    trace: false,
    request: {
      server: name,
      tools: tools === 'all' ? tools : Object.keys(tools),
      pinned,
      ...(hints && { hints }),
    },
    run: async () => {
      const list = await CONNECTIONS.use(
        name,
        server,
        caller,
        signal,
        async ({ client, secrets, connection }) => {
          const given = await client
            .listTools(undefined, {
              signal,
              timeout: timeoutOf(server),
              cacheMode: 'refresh',
            })
            .catch((error: unknown) => {
              // A program that hangs would fail every attempt of the step.
              if ('command' in server && !signal.aborted) connection.isRetired = true;
              throw error;
            });
          return given.tools.map((tool) => secrets.hideIn(offeredOf(tool)) as ToolDescription);
        },
      ).catch((error: unknown) => {
        if (signal.aborted) throw error;
        if (error instanceof CadreError && error.type !== 'ToolsUnavailable') throw error;
        // With `server`, the step can get extra attempts. A failed call of a tool gets none.
        throw new CadreError('ToolsUnavailable', (error as Error).message, { details: { server: name } });
      });
      const chosen = chosenOf(agent, name, server, list);
      checkPin(name, server, chosen);
      return chosen;
    },
  });
}

function offeredOf(tool: {
  readonly name: string;
  readonly description?: string | undefined;
  readonly inputSchema: object;
  readonly annotations?:
    | { readonly [Hint in 'readOnlyHint' | 'idempotentHint' | 'destructiveHint']?: boolean | undefined }
    | undefined;
}): ToolDescription {
  const { name, description = '', inputSchema, annotations } = tool;
  const isWrite =
    annotations?.readOnlyHint === undefined ? annotations?.destructiveHint : !annotations.readOnlyHint;
  return {
    name,
    description,
    inputSchema: inputSchema as ToolDescription['inputSchema'],
    ...(annotations?.readOnlyHint === true && { readOnlyHint: true }),
    ...(annotations?.idempotentHint === true && { idempotentHint: true }),
    ...(isWrite === true && { writeHint: true }),
  };
}

function chosenOf(
  agent: string,
  name: string,
  { tools }: McpServer,
  list: readonly ToolDescription[],
): readonly ToolDescription[] {
  const chosen = tools === 'all' ? list : list.filter((tool) => Object.hasOwn(tools, tool.name));
  const missing =
    tools === 'all'
      ? []
      : Object.keys(tools).filter((wanted) => chosen.every((tool) => tool.name !== wanted));
  if (missing.length > 0) {
    const has = oneLine(list.map((tool) => tool.name).join(', '), SHOWN_NAMES_MAXIMUM_LENGTH);
    throw toolsInvalid(agent, name, `${missing.join(', ')}, but the server has ${has === '' ? 'none' : has}`);
  }
  const bytes = jsonBytes(chosen);
  if (bytes <= LIST_MAXIMUM_BYTES) return chosen;
  throw toolsInvalid(
    agent,
    name,
    `${chosen.length} tools with ${bytes} bytes of descriptions, more than the limit of ${LIST_MAXIMUM_BYTES}`,
  );
}

function toolsInvalid(agent: string, server: string, got: string): CadreError {
  return new CadreError(
    'ConfigInvalid',
    `Expected \`mcp.${server}.tools\` of agent "${agent}" to be tools of the server that can be offered to a model, got ${got}`,
  );
}

/** Returns the value for `pinned`: a hash of each tool's description, input schema and accepted hints. */
function pinOf(server: McpServer, list: readonly ToolDescription[]): string {
  return [...hashesOf(server, list)]
    .map(([name, hash]) => `${name}=${hash}`)
    .toSorted()
    .join(' ');
}

function hashesOf({ hints }: McpServer, list: readonly ToolDescription[]): Map<string, string> {
  return new Map(
    list.map(({ name, description, inputSchema, readOnlyHint, idempotentHint }) => {
      const accepted = hints ? omitUndefined({ readOnlyHint, idempotentHint }) : {};
      const said = canonicalJson({ description, inputSchema, ...accepted });
      const hash = digest(said);
      return [encodeURIComponent(name), hash.slice(0, PIN_LENGTH)];
    }),
  );
}

function checkPin(name: string, server: McpServer, list: readonly ToolDescription[]): void {
  const { pinned } = server;
  const now = pinOf(server, list);
  if (pinned === undefined || pinned === now) return;
  const before = new Map(
    pinned.split(' ').map((one): [string, string] => {
      const [tool = '', hash = ''] = one.split('=');
      return [tool, hash];
    }),
  );
  const changes = changesOf(before, hashesOf(server, list));
  if (changes.length === 0) return;
  throw new CadreError(
    'ToolsChanged',
    `The tool descriptions of the MCP server "${name}" differ from \`pinned\`: ${changes.join(', ')}. To accept the changes, set \`pinned\` to '${now}'`,
    { details: { server: name, changes, pinned: now } },
  );
}

function changesOf(before: ReadonlyMap<string, string>, now: ReadonlyMap<string, string>): string[] {
  const gone = [...before.keys()].filter((tool) => !now.has(tool)).map((tool) => `${tool} is gone`);
  const others = [...now].flatMap(([tool, hash]) => {
    const pinned = before.get(tool);
    if (pinned === hash) return [];
    return [`${tool} ${pinned === undefined ? 'is new' : 'changed'}`];
  });
  return [...others, ...gone];
}

function offeredDecision(server: string, options: McpServer, list: readonly ToolDescription[]) {
  const pinned = pinOf(options, list);
  const names = oneLine(list.map(({ name }) => name).join(', '), SHOWN_NAMES_MAXIMUM_LENGTH);
  return {
    type: 'toolsOffered',
    rationale: `The MCP server "${server}" offers ${names === '' ? 'no tools' : names}`,
    evidence: { server, pinned },
  };
}
