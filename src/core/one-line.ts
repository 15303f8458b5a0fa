/** Returns `text`, truncated to `maximum` characters. Truncated text ends with an ellipsis. */
export function truncate(text: string, maximum: number): string {
  if (text.length <= maximum) return text;
  // Half of a surrogate pair, such as an emoji, is not valid Unicode.
  return `${text.slice(0, maximum - 1).replace(/[\uD800-\uDBFF]$/, '')}…`;
}

/** Returns `text` on one line without control characters, truncated to `maximum` characters. */
export function oneLine(text: string, maximum: number): string {
  return truncate(text.replace(/[\s\p{Cc}]+/gu, ' ').trim(), maximum);
}
