/** Records the tools and options of a model call in its entry, so that a rehearsal can repeat the request. */
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { jsonBytes } from '../../core/values/json';
import { parseRowId } from '../../core/task/rows';
import type { RequestSettings, TranscriptFields } from '../../storage/transcript/entries';
import { hashJson } from '../../util/hash-json';

type Tool = NonNullable<LanguageModelV3CallOptions['tools']>[number];

const MAXIMUM_BYTES = 32 * 1024;
/** The records of a row share the limited journal of its range. */
const ROW_MAXIMUM_BYTES = 2048;
const HASH_LENGTH = 12;

export function hashSettings(request: LanguageModelV3CallOptions): string {
  return hashJson(readSettings(request)).slice(0, HASH_LENGTH);
}

/** Returns only the hash if one of `entries` has it, or if the settings are too large or may contain a secret. */
export function packSettings(
  request: LanguageModelV3CallOptions,
  entries: readonly TranscriptFields[],
  task: string,
): TranscriptFields['settings'] {
  const hash = hashSettings(request);
  if (entries.findLast(({ settings }) => settings?.hash === hash)) return { hash };
  const value = readSettings(request);
  const maximum = parseRowId(task) === undefined ? MAXIMUM_BYTES : ROW_MAXIMUM_BYTES;
  const ofTools = value.tools?.map((tool) => (tool.type === 'provider' ? tool.args : tool.providerOptions));
  return hasFreeText([value.providerOptions, ofTools]) || jsonBytes(value) > maximum
    ? { hash }
    : { hash, value };
}

function readSettings({
  prompt: _prompt,
  headers: _headers,
  abortSignal: _signal,
  ...settings
}: LanguageModelV3CallOptions): RequestSettings {
  return settings.tools === undefined ? settings : { ...settings, tools: settings.tools.map(sortFields) };
}

/** The order of a tool's fields in a record does not depend on the version of the AI SDK. */
function sortFields(tool: Tool): Tool {
  if (tool.type !== 'function' || tool.description === undefined) return tool;
  const { type, name, description, ...rest } = tool;
  return { type, name, description, ...rest };
}

/** Options of providers can hold credentials. Short words, such as `high` or `enabled`, are taken to be none. */
function hasFreeText(value: unknown): boolean {
  if (typeof value === 'string') return !/^[a-z]{0,10}$/.test(value);
  return typeof value === 'object' && value !== null && Object.values(value).some(hasFreeText);
}
