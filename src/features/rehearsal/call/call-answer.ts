import { isRecord, parseJson, valueAt } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { LanguageModelV3Content } from '@ai-sdk/provider';
import { readAnswerText } from '../../../models/output/answer-text';
import type { ToolRights } from '../../../models/tools/tool-types';
import type { JournalRecord } from '../../../storage/calls/call-journal';
import type { CallAnswer } from './types';

/** Returns no parts for a result of another form, such as an embedding. */
export function readContent(result: unknown): LanguageModelV3Content[] {
  const content = valueAt(result, ['content']);
  return Array.isArray(content) ? (content.filter(isRecord) as LanguageModelV3Content[]) : [];
}

/** Tool inputs stay as the model sent them. */
export function toCallAnswer(
  model: string,
  { result, usage }: Pick<JournalRecord, 'result' | 'usage'>,
  rights?: (tool: string) => ToolRights,
): CallAnswer {
  const content = readContent(result);
  return {
    model,
    text: readAnswerText(content),
    toolCalls: content
      .filter((part) => part.type === 'tool-call')
      .map(({ toolName, input }) => ({
        name: toolName,
        input: input.trim() === '' ? {} : parseJson(input, input),
        writes: rights?.(toolName).effect !== 'read',
      })),
    ...omitUndefined({ usage }),
  };
}
