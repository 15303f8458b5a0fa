/** Records the result of an AI SDK tool. `toModelOutput` runs before that, because JSON loses dates, bytes and classes. */
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError } from '../../core/errors/failures';
import { valueAt } from '../../core/values/json';
import { RESULT_TOO_DEEP, isResultTooDeep } from '../../core/values/tool-result-depth';
import { asJson } from '../prompts/prompt-functions';
import type { AiTool, ModelOutput, RecordedOutput } from './tool-types';
import { copyData } from '../../util/copy-data';

/** Marks a tool with `run`. Its result must be JSON, while the AI SDK converts that of its own tools. */
export const RETURNS_JSON = Symbol.for('cadre.returnsJson');

/** Marks a tool that Cadre has added, so that its results are not the user's texts. */
export const ADDED_TOOL = Symbol.for('cadre.addedTool');

/** The result of a tool that makes its own record, such as an MCP tool with its pictures and notes. */
export class ReadyRecord {
  constructor(readonly record: RecordedOutput) {}
}

/**
 * Never throws for a result that is nested too deeply, or for an error of `toModelOutput`. The tool has run, so it
 * needs its record. As a failure, the call would be undone or repeated.
 */
export async function recordOutput(
  tool: AiTool,
  call: { readonly toolCallId: string; readonly input: unknown; readonly output: unknown },
): Promise<RecordedOutput> {
  if (call.output instanceof ReadyRecord) return call.output.record;
  if (isResultTooDeep(call.output))
    return { output: null, modelOutput: { type: 'text', value: RESULT_TOO_DEEP } };
  if (RETURNS_JSON in tool) return { output: copyData(call.output) ?? null };
  const { output, isExact } = copyOutput(call.output);
  if (tool.toModelOutput === undefined) return { output };
  try {
    const shown = await tool.toModelOutput(call);
    const json = JSON.stringify(shown, shown.type === 'content' ? asJson : undefined);
    return { output, modelOutput: JSON.parse(json) as ModelOutput };
  } catch (error) {
    // The function can be tried again on an exact copy.
    return isExact ? { output } : { output, modelOutputError: failureInfo(error).message };
  }
}

/** Returns undefined if `toModelOutput` must run on the recorded output. Throws AgentOutputInvalid. */
export function readModelOutput(
  name: string,
  { modelOutput, modelOutputError }: RecordedOutput,
): ModelOutput | undefined {
  if (modelOutputError !== undefined)
    throw new CadreError(
      'AgentOutputInvalid',
      `The tool ${name} has run, but its \`toModelOutput\` threw: ${modelOutputError}`,
    );
  if (modelOutput?.type !== 'content') return modelOutput;
  const value = modelOutput.value.map((part) => {
    // A file of AI SDK 7 has a URL object.
    const url = valueAt(part, ['data', 'url']);
    return typeof url === 'string' ? { ...part, data: { type: 'url', url: new URL(url) } } : part;
  });
  return { ...modelOutput, value } as ModelOutput;
}

/** Copies a value as `JSON.stringify` does. A bigint becomes a string, and a circular reference becomes null. */
function copyOutput(value: unknown): { readonly output: unknown; readonly isExact: boolean } {
  const parents: unknown[] = [];
  let isExact = true;
  const json = JSON.stringify(value ?? null, function (this: Record<string, unknown>, key, item: unknown) {
    while (parents.length > 0 && parents.at(-1) !== this) parents.pop();
    const isCircular = parents.includes(item);
    isExact &&= !isCircular && item === this[key] && isPlain(item);
    if (isCircular) return null;
    if (typeof item === 'object' && item !== null) parents.push(item);
    return typeof item === 'bigint' ? String(item) : item;
  }) as string | undefined;
  return { output: JSON.parse(json ?? 'null'), isExact };
}

function isPlain(value: unknown): boolean {
  if (typeof value === 'number') return Number.isFinite(value);
  if (typeof value !== 'object') return typeof value !== 'bigint' && typeof value !== 'function';
  const prototype = value && Reflect.getPrototypeOf(value);
  return prototype === null || Array.isArray(value) || Reflect.getPrototypeOf(prototype) === null;
}
