/** Formats text for messages and for the Web UI's current details. */

/** Must be at the end of current details, because the Web UI (2.42.1) clips the last line. */
export const WEB_UI_END = '\n\u00a0';

/** Formats a time in ms since 1970, to the second. */
export function utc(milliseconds: number): string {
  return `${new Date(milliseconds).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

/** Escapes Markdown in `text` and puts it on one line. */
export function escaped(text: string): string {
  return text.replaceAll(/\s+/g, ' ').replace(/[|*_`<>[\]]/g, (mark) => `\\${mark}`);
}
