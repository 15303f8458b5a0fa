/** Lets cassettes of 0.5.0 and earlier match, whose requests quoted earlier messages in another form. */
import { NEXT_CALL } from '../../../storage/transcript/as-text';
import { mapTexts } from './earlier-texts';

const LABEL = '[\\w -]+ said:\\n|[\\w-]+ called \\S+: |Result of \\S+:\\n';
/** Each handoff labelled the text of the one before again. */
const REPEATED_LABEL = new RegExp(`^[\\w -]+ said:\\n(?=${LABEL})`, 'gm');
const EMPTY_LINES = new RegExp(`\\n{3,}(?=${LABEL})`, 'g');
/** The result of a call in the note after an edit. */
const NOTED_RESULT = /(?<=^- [\w-]+\(.*\)) returned .*?(?=(?:, partly undone)?\]?$)/gm;

export function normalizeQuotes(body: unknown): unknown {
  return mapTexts(body, (text) => {
    const bare = text.includes('These earlier calls') ? text.replace(NOTED_RESULT, '') : text;
    return bare
      .replace(EMPTY_LINES, '\n\n')
      .replace(REPEATED_LABEL, '')
      .replaceAll('The user said:\n', '')
      .replace(/^[\w-]+ said:\nUnderstood\.\n\n/m, '');
  });
}

/** Version 0.5.0 shortened the earlier calls of a delegate at 64,000 characters. */
export function hasShortenedCalls(body: unknown): boolean {
  return JSON.stringify(body).includes('\\n\\nThe conversation ended with:\\n');
}

export function removeEarlierCalls(body: unknown): unknown {
  return mapTexts(body, (text) => text.slice(Math.max(0, text.lastIndexOf(NEXT_CALL))));
}
