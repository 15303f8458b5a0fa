import { isRecord } from '../../../../core/values/json';
import { findChangedNumber, findSyntaxError } from '../data/json-problem';

export const CONTEXT_EXAMPLE = '{ "user": { "id": "ada" } }';

/** Reads the context that the developer has typed. An empty text is no context. */
export function parseContext(text: string): { readonly context?: object; readonly problem?: string } {
  if (text.trim() === '') return {};
  const syntax = findSyntaxError(text);
  const context: unknown = syntax === undefined ? JSON.parse(text) : undefined;
  if (!isRecord(context))
    return { problem: `The context must be a JSON object, such as ${CONTEXT_EXAMPLE}. ${syntax ?? ''}` };
  const problem = findChangedNumber(text);
  return problem === undefined ? { context } : { problem };
}
