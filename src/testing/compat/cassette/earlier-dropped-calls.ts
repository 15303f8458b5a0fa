/**
 * Versions up to 0.6.0 used an answer that was only commentary, or a tool call as text. Today it goes back. The model of
 * their recordings repeats the answer until Cadre uses it, and later requests are compared without these tries.
 */
import { isRecord, valueAt } from '../../../core/values/json';
import { DROPPED_CALL } from '../../../models/loop/dropped-call';
import { NOTE_LABEL } from '../../../storage/transcript/as-text';
import { isPartOfAnswer } from './earlier-roles';
import { mapTexts } from './earlier-texts';

const REMINDER = `Your last answer was not used: ${DROPPED_CALL}.`;
/** A handoff and `remembers` quote a conversation as text. The group is the answer, which follows its reminder again. */
const QUOTED_TRY = new RegExp(
  `^(\\S+ said:\\n(?:(?!\\n\\n\\S+ said:\\n)[^])*?)\\n\\n(?:The user said:\\n|${NOTE_LABEL})?${REMINDER}[^\\n]*\\n\\n(?=\\1)`,
  'gm',
);

export interface WithoutTries {
  readonly body: unknown;
  /** True if the request ends with a reminder, so that `body` has been answered before. */
  readonly isRepeated: boolean;
}

/** Returns a request without its dropped calls and their reminders. Undefined if it has none. */
export function removeDroppedCalls(body: unknown): WithoutTries | undefined {
  if (!isRecord(body) || !JSON.stringify(body).includes(REMINDER)) return undefined;
  const field = 'messages' in body ? 'messages' : 'input';
  const messages = [body[field]].flat();
  const kept: unknown[] = [];
  for (const message of messages) {
    if (!isReminder(message)) kept.push(message);
    else while (isPartOfAnswer(kept.at(-1))) kept.pop();
  }
  const unquoted = mapTexts(kept, (text) => text.replace(QUOTED_TRY, ''));
  return { body: { ...body, [field]: unquoted }, isRepeated: isReminder(messages.at(-1)) };
}

function isReminder(message: unknown): boolean {
  if (valueAt(message, ['role']) !== 'user') return false;
  const [first] = [valueAt(message, ['content'])].flat();
  const text = isRecord(first) ? first['text'] : first;
  return typeof text === 'string' && text.startsWith(REMINDER);
}
