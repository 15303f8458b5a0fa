import { digest } from '../../util/digest';

/** Maximum length of a tool name that all providers accept. */
const NAME_MAXIMUM_LENGTH = 64;
const HASH_LENGTH = 8;

/**
 * Returns the name under which the model sees a server's tool: `SERVER_TOOL`. MCP allows longer names than providers
 * do, and dots. So a name ends with a hash if it is too long, or if replacing its characters makes it that of another
 * tool. `offered`: the names of all tools that the model gets from this server.
 */
export function modelToolName(server: string, tool: string, offered: readonly string[]): string {
  const plain = replaceCharacters(tool);
  const isAmbiguous =
    plain !== tool && offered.some((other) => other !== tool && replaceCharacters(other) === plain);
  const name = `${server}_${plain}`;
  if (name.length <= NAME_MAXIMUM_LENGTH && !isAmbiguous) return name;
  return `${name.slice(0, NAME_MAXIMUM_LENGTH - HASH_LENGTH - 1)}_${digest(tool, HASH_LENGTH)}`;
}

function replaceCharacters(name: string): string {
  return name.replace(/[^A-Za-z0-9_-]/g, '_');
}
