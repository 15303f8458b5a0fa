/** Formats text for messages and for the Web UI's summaries and details, which are Markdown. */
import { oneLine } from './one-line';

/** Must be at the end of current details, because the Web UI (2.42.1) clips the last line. */
export const WEB_UI_END = '\n\u00a0';

/** Formats a time in ms since 1970, to the second. */
export function utc(milliseconds: number): string {
  return `${new Date(milliseconds).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

const INLINE_MARK = /[\\|*_`<>[\]~&$]/g;
/** The character that turns a bare address into a link. */
const LINK_MARK = /:(?=\/\/)|(?<=mailto):|(?<=www)\./gi;
/** The start of a heading, a list or a rule. */
const BLOCK_MARK = /(?<=^ ?)[#+-]|(?<=^ ?\d+)[.)](?= |$)/;
/** Temporal's limit for a summary is 400 bytes. */
const LINE_MAXIMUM_LENGTH = 120;

/** Escapes Markdown in `text` and puts it on one line. */
export function escaped(text: string): string {
  const line = text.replaceAll(/\s+/g, ' ');
  return line.replace(INLINE_MARK, '\\$&').replace(LINK_MARK, '\\$&').replace(BLOCK_MARK, '\\$&');
}

/** Like {@link escaped}, but short enough for the summary of a workflow or the cell of a table. */
export function escapedLine(text: string): string {
  return escaped(oneLine(text, LINE_MAXIMUM_LENGTH));
}

/** Formats a command as code. A backtick or a line break would end the code, so such a command becomes text. */
export function asCode(command: string): string {
  return /[`\r\n]/.test(command) ? escaped(command) : `\`${command}\``;
}
