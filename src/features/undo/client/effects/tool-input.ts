/** Reads the input of a tool call from the journal of its step. */
import { parseJson, valueAt } from '../../../../core/values/json';
import { type CallEntry, type CallJournal, callIndex, callKey } from '../../../../storage/calls/call-journal';

/** The journal has the input only in the answer of the model, unless parsing or a repair has changed it. */
export async function readToolInput(journal: CallJournal, entry: CallEntry): Promise<unknown> {
  const { use, place, name, call } = entry;
  if (use !== undefined && 'input' in use) return use.input;
  const repair = place === undefined ? undefined : journal.entryAt(`${place}/repair`);
  const repaired = repair && valueAt(await journal.recall(repair.call), ['result', 'call']);
  if (repaired !== undefined) return parseInput(repaired);
  const [, answerPlace, index] = /^(.+)\/(\d+)$/.exec(place ?? '') ?? [];
  for (const model of journal.begun.slice(0, journal.begun.indexOf(entry)).toReversed()) {
    if (model.kind !== 'model' || (answerPlace !== undefined && model.place !== answerPlace)) continue;
    const content = valueAt(await journal.recall(model.call), ['result', 'content']);
    const parts: unknown[] = Array.isArray(content) ? content : [];
    const calls = parts.filter((part) => valueAt(part, ['type']) === 'tool-call');
    // Without a transcript, only the hash in its key links a call to its input.
    const found =
      index === undefined
        ? calls.find(
            (part) =>
              call === callKey(callIndex(call), { kind: 'tool', name, request: { input: parseInput(part) } }),
          )
        : calls[Number(index)];
    if (found !== undefined) return parseInput(found);
  }
  return undefined;
}

function parseInput(toolCall: unknown): unknown {
  const input = valueAt(toolCall, ['input']);
  if (typeof input !== 'string') return input;
  return input.trim() === '' ? {} : parseJson(input, input);
}
