/** Returns `text`, truncated to `maximum` characters. Truncated text ends with an ellipsis. */
export function truncate(text: string, maximum: number): string {
  return text.length <= maximum ? text : `${firstCharacters(text, maximum - 1)}…`;
}

/** Returns up to `length` code units from the start. Half of a surrogate pair, such as an emoji, is not valid Unicode. */
export function firstCharacters(text: string, length: number): string {
  return text.slice(0, length).replace(/[\uD800-\uDBFF]$/, '');
}

/** Returns up to `length` code units from the end, without half of a surrogate pair. */
export function lastCharacters(text: string, length: number): string {
  return text.slice(-length).replace(/^[\uDC00-\uDFFF]/, '');
}

/** Returns `text` on one line without control characters, truncated to `maximum` characters. */
export function oneLine(text: string, maximum: number): string {
  // A single space is not matched, because each match allocates.
  return truncate(text.replace(/[\s\p{Cc}]{2,}|[^\S ]|\p{Cc}/gu, ' ').trim(), maximum);
}
