/** Prints the marks of an agent's tools as options to paste. An undecided mark is a comment, so pasting alone changes nothing. */
import type { AnyAgent } from '../../activities/define-agent';
import { readChecked } from '../checked-agent';
import type { McpServer } from '../mcp/mcp-server';
import { isRunByProvider } from './browser-tool';
import { fixRights } from './declared-rights';
import { mayBeRead } from './may-be-read';
import type { AiTool, ToolRights } from './tool-types';

type RightsByName = Readonly<Record<string, ToolRights>>;

const READ = "// effect: 'read', // if it changes nothing";
const HINTS = "// hints: true, // if you believe the server's list of tools that change nothing";
const TRUSTED = '// trusted: true, // if it returns only your own data';
const ALLOWED = '// allowWritesAfterUntrusted: true, // if it is harmless with any input';
const IDENTIFIER = /^[A-Za-z_$][\w$]*$/;

/** Returns undefined if the agent has no own tools and no MCP servers. */
export function formatMarks(agent: AnyAgent): string | undefined {
  const definition = readChecked(agent)?.definition;
  if (definition === undefined) return undefined;
  const lines =
    'agent' in definition
      ? formatTools('rights', definition.rights ?? {}, definition.agent.tools ?? {})
      : [
          ...formatTools('tools', definition.tools ?? {}, definition.tools ?? {}),
          ...formatServers(definition.mcp ?? {}),
        ];
  if (lines.length === 0) return undefined;
  const heading = `// Options of ${agent.name}. Each spread is the option's current value. Uncomment the marks that are true.`;
  return [heading, ...lines].join('\n');
}

function formatTools(option: string, rights: RightsByName, tools: object): string[] {
  const entries = Object.entries(rights)
    .filter(([name]) => !isRunByProvider((Reflect.get(tools, name) ?? {}) as AiTool))
    .flatMap(([name, one]) =>
      isClassInstance(one)
        ? [`// ${name}: set its marks in its class, because a spread would drop its methods.`]
        : formatEntry(option, name, listMarks(one, mayBeRead(one))),
    );
  return formatEntry('', option, entries);
}

function isClassInstance(tool: object): boolean {
  const prototype = Reflect.getPrototypeOf(tool);
  return prototype !== null && Reflect.getPrototypeOf(prototype) !== null;
}

/** This code does not contact a server, which may call any of its tools a write. So it offers `hints` instead of `effect`. */
function formatServers(servers: Readonly<Record<string, McpServer>>): string[] {
  const entries = Object.entries(servers).flatMap(([name, { tools, hints, trusted }]) => {
    const path = joinPath('mcp', name);
    const listed = Object.entries(tools === 'all' ? {} : tools).flatMap(([tool, rights]) =>
      formatEntry(`${path}.tools`, tool, listMarks(rights, false, trusted)),
    );
    return formatEntry('mcp', name, [
      hints === undefined ? HINTS : `hints: ${hints},`,
      ...(trusted === undefined ? (tools === 'all' ? [TRUSTED] : []) : [`trusted: ${trusted},`]),
      ...formatEntry(path, 'tools', listed),
    ]);
  });
  return formatEntry('', 'mcp', entries);
}

/** The spread keeps a mark that is a function. `trustedByServer`: the default of an MCP tool. */
function listMarks(rights: ToolRights, offersRead: boolean, trustedByServer?: boolean): string[] {
  const { effect, trusted, allowWritesAfterUntrusted: allows } = rights;
  const fixed = fixRights(rights);
  return [
    offersRead && READ,
    typeof effect === 'string' && `effect: '${fixed.effect as string}',`,
    trusted === undefined ? trustedByServer === undefined && TRUSTED : `trusted: ${trusted},`,
    allows === undefined && fixed.effect !== 'read' && ALLOWED,
    typeof allows === 'boolean' && `allowWritesAfterUntrusted: ${allows},`,
  ].filter((line) => line !== false);
}

/** Returns the field `name` of the object at `parent`, with its current value and `lines`. */
function formatEntry(parent: string, name: string, lines: readonly string[]): string[] {
  if (lines.length === 0) return [];
  const body = [`...${joinPath(parent, name)},`, ...lines].map((line) => `  ${line}`);
  return [`${IDENTIFIER.test(name) ? name : JSON.stringify(name)}: {`, ...body, '},'];
}

function joinPath(parent: string, name: string): string {
  if (parent === '') return name;
  return IDENTIFIER.test(name) ? `${parent}.${name}` : `${parent}[${JSON.stringify(name)}]`;
}
