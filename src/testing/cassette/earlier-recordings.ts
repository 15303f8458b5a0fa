/**
 * Finds the reply among recordings of 0.7.0 and earlier, in the mode `upgrade`. They do not show which texts were
 * Cadre's own, so the most similar request counts, if the cassette has the user's words.
 */
import { isRecord, parseJson, valueAt } from '../../core/values/json';
import type { RecordedRequest } from './exchange';
import { isAnswer, readMessages } from './supplied';

/** A mark around untrusted text. Earlier releases marked fewer texts. */
const MARK = /<\/?untrusted id=[^>]*>/g;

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

/**
 * Returns true if every word of the user's instructions and first messages is in one of the `recorded` requests. An earlier
 * release may have shown a value to fewer agents. `supplied` is a result of `toSupplied`.
 */
export function hasUserWords(recorded: readonly RecordedRequest[], supplied: unknown): boolean {
  const { messages } = readMessages(supplied);
  const firstAnswer = messages.findIndex(isAnswer);
  const opening = firstAnswer < 0 ? messages : messages.slice(0, firstAnswer);
  const isOfUser = (message: unknown): boolean => valueAt(message, ['role']) === 'user';
  const system = { content: valueAt(supplied, ['system']) };
  // JSON in the instructions is a schema or a rule of a role, which earlier releases did not send.
  const instructions = [system, ...opening.filter((one) => !isOfUser(one))]
    .flatMap(listLines)
    .filter((line) => !line.includes('{"'));
  // JSON in a message has the user's values, under names that Cadre may have chosen.
  const values = opening
    .filter(isOfUser)
    .flatMap(listLines)
    .flatMap((line) => listValues(parseJson(line, line)));
  const terms = recorded.map(listTerms);
  return listWords([instructions, values]).every((word) => terms.some((some) => some.has(word)));
}

function listLines(message: unknown): string[] {
  const texts = [valueAt(message, ['content'])].flat().map((part) => valueAt(part, ['text']) ?? part);
  return texts.flatMap((text) => (typeof text === 'string' ? text.replace(MARK, ' ').split('\n') : []));
}

function listValues(value: unknown): unknown[] {
  return isRecord(value) || Array.isArray(value) ? Object.values(value).flatMap(listValues) : [value];
}

/** Leaves out escape sequences, because a text may be nested in JSON. */
function listWords(value: unknown): string[] {
  return (
    JSON.stringify(value)
      .replace(/\\+[nrt]/g, ' ')
      .match(/[\p{L}\p{N}]+/gu) ?? []
  );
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
  const words = listWords(request.body);
  const terms = new Set([...words, ...words.slice(1).map((word, index) => `${words[index]} ${word}`)]);
  termsByRequest.set(request, terms);
  return terms;
}

function measureOverlap(a: ReadonlySet<string>, b: ReadonlySet<string>): number {
  let shared = 0;
  for (const term of a) if (b.has(term)) shared += 1;
  return shared / Math.max(a.size + b.size - shared, 1);
}
