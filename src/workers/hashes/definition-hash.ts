/** Hashes a definition. The result is stored with batches and evaluations: a change here makes them run again. */
import { basename, extname, isAbsolute } from 'node:path';
import { without } from '../../activities/definition/agent-fields';
import { readBuiltIn, readUserFields } from '../../activities/definition/built-in-mark';
import { isModelObject } from '../../models/providers/model-object';
import { isAgent } from '../../models/delegation/delegates';
import { digest } from '../../util/digest';
import { describeSchema } from './describe-schema';

/** Limits for values without an end, such as getters that return new objects. */
const DEPTH_MAXIMUM = 16;
const OBJECTS_MAXIMUM = 50_000;

/** `defineAgent` derives these from `policy`, `compensation` and `memory`, and fills in defaults. */
const RESOLVED_FIELDS = ['resolvedPolicy', 'replicas', 'breakerSettings'];
/** The fields that count if a tool is an instance of a class. */
const TOOL_FIELDS = [
  'description',
  'input',
  'inputSchema',
  'run',
  'execute',
  'compensate',
  'approval',
  'needsApproval',
  'effect',
  'allowWritesAfterUntrusted',
  'trusted',
  'maxResultBytes',
];

/** Options of which only the names of the fields count. Their values are secret, or differ between processes. */
const PRIVATE_OPTION =
  /(?<!\.(?:tools|rights|mcp))\.(?:env|headers|authProvider|toolsContext|runtimeContext)(?:\.|$)/;
const SECRET_FIELD = /(?:api_?key|authorization|password|secret|token)$/i;
/** Options that can hold a path of this machine, or a URL with credentials. */
const LOCATION_OPTION = /\.(?:root|cwd|command|url|(?:args|programs)\.\d+)$/;
const FOLDER_OPTION = /\.(?:root|cwd)$/;
const SDK_SCHEMA = /\.(?:inputSchema|outputSchema)$/;

/** Returns a hash of what the user wrote in an agent or a task. Never throws. */
export function hashDefinition(definition: object): string {
  const hashes = new Map<object, string>();

  /** `path`: the names of the fields that lead to `value`, each after a dot. */
  function hash(value: unknown, path: string, depth: number): string {
    if (Object(value) !== value) return describePrimitive(value, path);
    const object = value as object;
    const known = hashes.get(object);
    if (known !== undefined) return known;
    if (depth > DEPTH_MAXIMUM || hashes.size > OBJECTS_MAXIMUM) return 'too large';
    hashes.set(object, 'cycle');
    let text = 'unreadable';
    try {
      const parts = readParts(object, path);
      text = typeof parts === 'string' ? parts : hashFields(parts, path, depth);
    } catch {
      // A getter or a proxy of the user has thrown.
    }
    const result = digest(text);
    hashes.set(object, result);
    return result;
  }

  function hashFields(fields: object, path: string, depth: number): string {
    const lines = Object.keys(fields)
      .sort()
      .flatMap((name) => {
        const field = readField(fields, name);
        return field === undefined ? [] : [[name, hash(field, `${path}.${name}`, depth + 1)]];
      });
    return JSON.stringify(lines);
  }

  return hash(definition, '', 0);
}

function readField(fields: object, name: string): unknown {
  try {
    return Reflect.get(fields, name);
  } catch {
    return 'unreadable';
  }
}

/** Returns the text that identifies `value`, or the fields that do. */
function readParts(value: object, path: string): string | object {
  // A delegate or a fallback is a member of the team, and counts there.
  if (path !== '' && isAgent(value)) return value.name;
  const builtIn = readBuiltIn(value);
  if (builtIn !== undefined) {
    const { kind, options } = builtIn;
    // The options can be a copy of another agent.
    return {
      kind,
      options: without(options, RESOLVED_FIELDS),
      changes: without(readUserFields(value), RESOLVED_FIELDS),
    };
  }
  if (isAgent(value)) return without(value, RESOLVED_FIELDS);
  if ('~standard' in value || SDK_SCHEMA.test(path)) return describeSchema(value, SDK_SCHEMA.test(path));
  if (typeof value === 'function') return Function.prototype.toString.call(value);
  if (Array.isArray(value)) return value;
  if (isModelObject(value)) return { provider: value.provider, modelId: value.modelId };
  const fields = value as Record<string, unknown>;
  // Cadre wraps `plan`.
  if ('planCode' in value) return 'run' in value ? without(value, ['planCode']) : without(value, ['plan']);
  // A ToolLoopAgent, and its `Output`, which has only functions of the AI SDK.
  if (fields['version'] === 'agent-v1') return { settings: fields['settings'] };
  if ('parseCompleteOutput' in value) return { name: fields['name'] };
  // The schemas of a provider's tool come from its package.
  if (fields['type'] === 'provider') return without(value, ['inputSchema', 'outputSchema']);
  if (isPlain(value)) return value;
  // Other instances, such as clients of databases, have state and credentials.
  if (!('run' in value || 'execute' in value)) return 'instance';
  return Object.fromEntries(TOOL_FIELDS.map((name) => [name, fields[name]]));
}

/** Also true for an object of another realm. */
function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function describePrimitive(value: unknown, path: string): string {
  if (PRIVATE_OPTION.test(path)) return 'private';
  if (typeof value !== 'string') return String(value);
  if (SECRET_FIELD.test(path)) return 'private';
  return JSON.stringify(LOCATION_OPTION.test(path) ? describeLocation(value, path) : value);
}

/** Removes credentials from a URL, and the folders from an absolute path, which differ between machines. */
function describeLocation(text: string, path: string): string {
  const [, flag, value] = /^(--?[\w-]+=)(.*)$/.exec(text) ?? [];
  if (value !== undefined) return `${flag}${describeLocation(value, path)}`;
  if (/^[a-z][\w+.-]*:\/\//i.test(text) && URL.canParse(text)) {
    const { protocol, host, pathname } = new URL(text);
    return `${protocol}//${host}${pathname}`;
  }
  const isArgument = path.includes('.args.');
  // An argument such as `/review src/a.ts` is a prompt.
  if (!isAbsolute(text) || (isArgument && /\s/.test(text))) return text;
  const isFolder = isArgument ? extname(text) === '' : FOLDER_OPTION.test(path);
  return isFolder ? '/' : `/${basename(text)}`;
}
