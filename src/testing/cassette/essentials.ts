/** The part of a request that a cassette compares. */
import { isRecord } from '../../core/values/json';
import { wellFormed } from '../../models/providers/well-formed';
import type { RecordedRequest } from './exchange';
import { normalizeAcrossReleases } from '../compat/cassette/normalize-body';
import { removeNotes } from './remove-notes';

/**
 * Removes all that depends on budgets, on timing and on Cadre's version: the output limit, the messages of a board, cache
 * breakpoints, earlier reasoning, lone surrogates, and earlier forms of schemas, results and texts.
 */
export function essentialOf(request: RecordedRequest): RecordedRequest {
  const body = [...LIMITS, ...BREAKPOINTS, ...REASONING].reduce(
    (of: unknown, field) => without(of, field.split('.')),
    removeNotes(request),
  );
  return { ...request, body: normalizeAcrossReleases(wellFormed(body) ?? null) };
}

const LIMITS = ['max_tokens', 'max_completion_tokens', 'max_output_tokens'] as const;
const BREAKPOINTS = ['cache_control', 'system.cache_control', 'messages.content.cache_control'] as const;
const REASONING = ['messages.reasoning_content', 'messages.reasoning_details'] as const;

/** Removes the field at `path`. Applies to every item if a list is on the path. */
export function without(value: unknown, path: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((item) => without(item, path));
  const [name = '', ...rest] = path;
  if (!isRecord(value) || !Object.hasOwn(value, name)) return value;
  const { [name]: found, ...others } = value;
  return rest.length === 0 ? others : { ...others, [name]: without(found, rest) };
}
