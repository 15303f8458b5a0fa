/** Bidirectional embeddings, overrides and isolates. They change the order in which a terminal or a page shows text. */
const BIDI_CONTROL = /[\u202a-\u202e\u2066-\u2069]/gu;

/** Returns `text` with a code such as `[U+202E]` in place of each bidirectional control character, as in the workbench. */
export function escapeBidi(text: string): string {
  return text.replace(BIDI_CONTROL, (found) => `[U+${found.charCodeAt(0).toString(16).toUpperCase()}]`);
}
