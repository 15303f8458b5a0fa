/** Keeps an answer that the agent could not use from passing as equal. */
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { z } from 'zod';
import { parseJson, valueAt } from '../../../core/values/json';
import { hashSettings } from '../../../models/loop/request-settings';
import type { RequestSettings } from '../../../storage/transcript/entries';
import { readContent } from './call-answer';
import type { FoundCall } from './call-records';
import { Unrehearsable } from './not-rehearsed';

/** Throws Unrehearsable if `result` has a flaw that the recorded answer does not have. */
export function checkAnswer(
  { step, call: { entry, record } }: FoundCall,
  request: LanguageModelV3CallOptions,
  result: unknown,
): void {
  const flaw = findFlaw(result, request);
  if (flaw === undefined) return;
  const settings = entry.settings?.hash === hashSettings(request) ? request : step.findSettings(entry);
  if (flaw !== findFlaw(record.result, settings)) throw new Unrehearsable('answerUnusable', new Error(flaw));
}

/** Without `settings`, every tool counts as offered. */
function findFlaw(result: unknown, settings: RequestSettings | undefined): string | undefined {
  const finish = valueAt(result, ['finishReason', 'unified']);
  if (finish === 'content-filter') return 'it was refused by the model or a filter';
  if (finish === 'length') return 'it was cut off';
  const content = readContent(result);
  const calls = content.filter((part) => part.type === 'tool-call');
  for (const { toolName, input } of settings ? calls : []) {
    const tool = settings?.tools?.find(({ name }) => name === toolName);
    if (tool === undefined) return `it calls ${toolName}, which the agent does not offer`;
    if (tool.type === 'function' && isRefused(tool.inputSchema, input.trim() || '{}'))
      return `its input for ${toolName} does not fit the tool's schema`;
  }
  const hasText = content.some((part) => part.type === 'text' && part.text.trim() !== '');
  return hasText || calls.length > 0 ? undefined : 'it is empty';
}

function isRefused(schema: object, json: string): boolean {
  return readJsonSchema(schema)?.safeParse(parseJson(json, json)).success === false;
}

/** Returns undefined if Zod cannot read a keyword, such as `if`. */
export function readJsonSchema(schema: object): z.ZodType | undefined {
  try {
    return z.fromJSONSchema(schema as z.core.JSONSchema.JSONSchema);
  } catch {
    return undefined;
  }
}
