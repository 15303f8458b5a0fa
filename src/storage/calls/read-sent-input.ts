import type { LanguageModelV3GenerateResult } from '@ai-sdk/provider';
import { parseJson } from '../../core/values/json';
import type { CallEntry, CallJournal } from './call-journal';

/** Reads the input of a tool call from the model's answer. Undefined if the entry has no place in a transcript. */
export async function readSentInput(journal: CallJournal, { place = '' }: CallEntry): Promise<unknown> {
  const at = place.lastIndexOf('/');
  const answer = journal.entryAt(place.slice(0, at));
  const result = answer && ((await journal.recall(answer.call))?.result as LanguageModelV3GenerateResult);
  const call = result?.content.filter((part) => part.type === 'tool-call')[Number(place.slice(at + 1))];
  return call && parseJson(call.input, call.input);
}
