/**
 * Makes characters visible that a person would not see, or that change the order of the text around them. Agents, models and
 * documents can write any text, and a person approves what the page shows.
 */

/** Control characters but tabs and line ends; characters that change the direction of text; invisible tag characters. */
const HIDDEN =
  // oxlint-disable-next-line no-control-regex -- these are the characters to find.
  /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f-\u009f\u202a-\u202e\u2066-\u2069]|(?<!\u{1f3f4}[\u{e0020}-\u{e007f}]*)[\u{e0000}-\u{e007f}]/gu;

/** Returns `text` with `[U+202E]` in place of such a character. */
export function visibleText(text: string): string {
  return text.replace(HIDDEN, codeOf);
}

/** An emoji with the invisible characters that belong to it, or any other invisible character but tabs and line ends. */
const EMOJI_OR_INVISIBLE =
  /(\p{Extended_Pictographic}\ufe0f?\p{Emoji_Modifier}?(?:\u200d(?=\p{Extended_Pictographic}))?)|(?!\r\n|[\t\n])[\p{Default_Ignorable_Code_Point}\p{Cc}\p{Cs}\p{Zl}\p{Zp}\u2800]/gu;

/** The same for every invisible character, which is needed to approve a text. Many texts have harmless ones, such as hyphens. */
export function exactText(text: string): string {
  return text.replace(EMOJI_OR_INVISIBLE, (found, emoji?: string) => emoji ?? codeOf(found));
}

function codeOf(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  return `[U+${code.toString(16).toUpperCase().padStart(4, '0')}]`;
}
