/**
 * Versions up to 0.4.0 removed an empty or cut-off answer with the calls that the provider had run in it. The note on an
 * empty answer was appended to the last user message, and most cut-off answers got no note.
 */
import { isRecord, valueAt } from '../../../core/values/json';
import { isPartOfAnswer } from './earlier-roles';

const NOTE =
  /(?:^|\n\n)Your last answer was not used: it was (empty|cut off after \d+ tokens)\. Answer again, from the start, with the answer alone\./g;

/** Returns true if `body` has such a note as a separate message, which follows the finished calls. */
export function hasSeparateRepair(body: unknown): boolean {
  return [valueAt(body, ['messages']) ?? valueAt(body, ['input'])].flat().some(isNote);
}

/** Returns `body` without those answers and notes, and the number of empty answers. Use it only for comparisons. */
export function removeBrokenAnswers(body: unknown): unknown {
  if (!isRecord(body)) return body;
  const field = 'messages' in body ? 'messages' : 'input';
  const kept: unknown[] = [];
  for (const message of [body[field]].flat()) {
    if (!isNote(message)) kept.push(removeNotes(message));
    else while (isPartOfAnswer(kept.at(-1))) kept.pop();
  }
  const emptyAnswers = JSON.stringify(body).split('not used: it was empty.').length - 1;
  return { ...body, [field]: kept, emptyAnswers };
}

function isNote(message: unknown): boolean {
  const content = valueAt(removeNotes(message), ['content']);
  const isEmpty = content === '' || (Array.isArray(content) && content.length === 0);
  return valueAt(message, ['role']) === 'user' && isEmpty;
}

function removeNotes(message: unknown): unknown {
  if (!isRecord(message) || message['role'] !== 'user') return message;
  const { content } = message;
  if (typeof content === 'string') return { ...message, content: content.replace(NOTE, '') };
  const parts = [content].flat().flatMap((part: unknown) => {
    if (!isRecord(part) || typeof part['text'] !== 'string') return [part];
    const text = part['text'].replace(NOTE, '');
    return text === '' ? [] : [{ ...part, text }];
  });
  return { ...message, content: parts };
}
