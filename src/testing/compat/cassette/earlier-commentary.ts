/** Versions up to 0.5.0 joined OpenAI's commentary to the final answer, so later requests quote both. */
import { isRecord, parseJson, valueAt } from '../../../core/values/json';
import { mapTexts } from './earlier-texts';
import { type RecordedReply, piecesOf } from '../../cassette/exchange';

/** Returns a function that removes the commentary of `replies` from quoted answers. Returns undefined if they have none. */
export function createCommentaryRemover(
  replies: readonly RecordedReply[],
): ((body: unknown) => unknown) | undefined {
  const answers = replies
    .map(readOutput)
    .map((items) => ({ commentary: readPhase(items, 'commentary'), final: readPhase(items, 'final_answer') }))
    .filter(({ commentary, final }) => commentary !== '' && final !== '');
  if (answers.length === 0) return undefined;
  const remove = (text: string): string =>
    answers.reduce(
      (rest, { commentary, final }) =>
        rest
          .replaceAll(commentary + final, () => final)
          .replaceAll(escapeJson(commentary + final), () => escapeJson(final)),
      text,
    );
  return (body) => mapTexts(body, remove);
}

/** Returns the items of a response. The last event of a stream repeats them. */
function readOutput({ body }: RecordedReply): Record<string, unknown>[] {
  const last = piecesOf(body).findLast((piece) => piece.includes('"commentary"')) ?? '';
  const json = parseJson(last.slice(last.indexOf('{')));
  return [valueAt(json, ['output']) ?? valueAt(json, ['response', 'output'])].flat().filter(isRecord);
}

function readPhase(items: readonly Record<string, unknown>[], phase: string): string {
  return items
    .filter((item) => item['phase'] === phase)
    .flatMap(({ content }) => content)
    .map((part) => valueAt(part, ['text']))
    .filter((text) => typeof text === 'string')
    .join('');
}

function escapeJson(text: string): string {
  return JSON.stringify(text).slice(1, -1);
}
