/** The checks that the option `strict` adds. */
import type { IncomingHttpHeaders } from 'node:http';
import type { ScriptedRequest } from '../request';
import { type BoundThinking, checkBoundThinking } from './bound-thinking';
import { checkReasoningDetails } from './openrouter';

/** Throws BadRequest if the provider would refuse the request. */
export function checkStrictly(
  { format, model, body }: ScriptedRequest,
  headers: IncomingHttpHeaders,
): BoundThinking {
  if (format === 'anthropic') {
    return checkBoundThinking(body, String(headers['anthropic-beta'] ?? '').split(/\s*,\s*/));
  }
  return model.startsWith('anthropic/') ? checkReasoningDetails(body) : {};
}
