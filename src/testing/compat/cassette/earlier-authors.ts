/**
 * Versions up to 0.6.0 chose the marks and the label of a text by its path, and not by its author. They also kept no
 * messages of the user next to a summary. The marks of a tool's result have not changed, so they must still match.
 */
import { CHOICES_OF_OTHERS } from '../../../core/prompts/role-texts';
import {
  LABEL_LINE,
  NOTE_LABEL,
  USER_LABEL,
  WORDS_END,
  WORDS_START,
} from '../../../storage/transcript/as-text';
import { removeUntrustedRule } from './earlier-instructions';
import { mapTexts } from './earlier-texts';

/** An opening mark with its origin, or a closing mark. Either may be inside JSON. */
const MARK =
  /<untrusted id=\\*"\w*\\*" from=\\*"([^"]*)">(?:\n|\\+n)|(?:\n|\\+?n)<\/untrusted id=\\*"\w*\\*">/g;
const WORDS = new RegExp(`\\n\\n${escapeBrackets(WORDS_START)}[^]*?${escapeBrackets(WORDS_END)}`, 'g');
const ESCAPED_LABEL = new RegExp(`^> (?=${LABEL_LINE})`, 'gm');

/** Returns a form of `body` that is the same before and after that change. Use it only for comparisons. */
export function ignoreAuthors(body: unknown): unknown {
  return mapTexts(removeUntrustedRule(body), (text) =>
    removeMarks(text)
      .replace(`. ${CHOICES_OF_OTHERS}:\n`, ': ')
      .replace(WORDS, '')
      .replace(ESCAPED_LABEL, '')
      .replaceAll(USER_LABEL, '')
      .replaceAll(NOTE_LABEL, ''),
  );
}

function removeMarks(text: string): string {
  /** For each open mark, whether it stays. */
  const open: boolean[] = [];
  return text.replace(MARK, (mark, origin: string | undefined) => {
    if (origin === undefined) return open.pop() ? mark : '';
    const stays = origin.startsWith('tool ');
    open.push(stays);
    return stays ? mark : '';
  });
}

function escapeBrackets(text: string): string {
  return text.replace(/[[\]]/g, '\\$&');
}
