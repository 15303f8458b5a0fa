/** The checks that the option `strict` adds. None of them depends on the clock. */
import type { IncomingHttpHeaders } from 'node:http';
import { modelFacts } from '../../../models/model-facts';
import { date as TABLE_DATE } from '../../../models/models.json';
import { type ScriptedRequest, unpairedTools } from '../request';
import { ANTHROPIC } from './anthropic-rules';
import type { BoundThinking } from './bound-thinking';
import { GOOGLE } from './google-rules';
import { OPENAI } from './openai-rules';
import { OPENROUTER } from './openrouter-rules';
import type { ProviderRules } from './provider-rules';

/** Matches each escape in JSON, and captures the first digits of a surrogate that is not part of a pair. */
const ESCAPES = /\\(?:ud[89ab]..\\ud[c-f]..|u(d[89a-f])|.)/gi;

/** Throws BadRequest if the provider would refuse the request. `json` is its body as it was sent. */
export function checkStrictly(
  request: ScriptedRequest,
  json: string,
  headers: IncomingHttpHeaders,
): BoundThinking {
  const rules = rulesOf(request);
  // Most requests have no such escape, and the pattern is slow for megabytes of pictures.
  const escapes = json.includes('\\u') ? json.matchAll(ESCAPES) : [];
  for (const { 1: lone, index } of escapes) {
    if (lone !== undefined)
      throw rules.loneSurrogate(/d[89ab]/i.test(lone) ? 'high' : 'low', index, request.model);
  }
  const facts = modelFacts(`${rules.name}/${request.model}`);
  if (facts?.retires !== undefined && facts.retires < TABLE_DATE) throw rules.retired(request.model);
  const unpaired = unpairedTools(request.messages);
  if (unpaired !== undefined) throw rules.unpairedTools(unpaired, request);
  return rules.check(request, facts ?? {}, String(headers['anthropic-beta'] ?? '').split(/\s*,\s*/));
}

/** All providers have the same address here, so the model's name decides. */
function rulesOf({ format, model }: ScriptedRequest): ProviderRules {
  if (format === 'anthropic') return ANTHROPIC;
  if (/^(?:anthropic|google|openai)\//.test(model)) return OPENROUTER;
  return model.startsWith('gemini') ? GOOGLE : OPENAI;
}
