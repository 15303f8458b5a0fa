/**
 * Finds the reply among recordings of 0.7.0 and earlier. They do not show which texts were Cadre's own, so the most
 * similar request counts.
 */
import { valueAt } from '../../core/values/json';
import type { RecordedRequest } from './exchange';

const termsByRequest = new WeakMap<RecordedRequest, ReadonlySet<string>>();

/** Returns the first of the recordings that share the largest fraction of words with `asked`, and whose reply fits it. */
export function findMostSimilar<Recording extends { readonly request: RecordedRequest }>(
  recordings: readonly Recording[],
  asked: RecordedRequest,
): Recording | undefined {
  const kind = describeReplyKind(asked);
  const candidates = recordings.filter(({ request }) => describeReplyKind(request) === kind);
  const scores = candidates.map(({ request }) => measureOverlap(listTerms(request), listTerms(asked)));
  return candidates[scores.indexOf(Math.max(...scores))];
}

/** Older Claude models give a JSON answer as a call of the last tool, `json`. */
export function hasJsonTool(body: unknown): boolean {
  return valueAt([valueAt(body, ['tools'])].flat().at(-1), ['name']) === 'json';
}

/** Returns the facts that decide the format of a reply. */
function describeReplyKind({ provider, method, path, body }: RecordedRequest): string {
  const jsonMode = valueAt(body, ['response_format', 'type']) ?? valueAt(body, ['text', 'format', 'type']);
  const isStreamed = valueAt(body, ['stream']) === true;
  const model = valueAt(body, ['model']);
  return JSON.stringify([provider, method, path, model, isStreamed, jsonMode, hasJsonTool(body)]);
}

/** Returns the words and the pairs of words, so that their order counts too. */
function listTerms(request: RecordedRequest): ReadonlySet<string> {
  const known = termsByRequest.get(request);
  if (known !== undefined) return known;
  const text = JSON.stringify(request.body).replaceAll('\\n', ' ');
  const words = text.match(/[\p{L}\p{N}]+/gu) ?? [];
  const terms = new Set([...words, ...words.slice(1).map((word, index) => `${words[index]} ${word}`)]);
  termsByRequest.set(request, terms);
  return terms;
}

function measureOverlap(a: ReadonlySet<string>, b: ReadonlySet<string>): number {
  let shared = 0;
  for (const term of a) if (b.has(term)) shared += 1;
  return shared / Math.max(a.size + b.size - shared, 1);
}
