/** Spreadsheets export booleans in the language of their user. */
const TRUE = /^(true|t|yes|y|1(\.0)?|on|wahr|ja|vrai|oui|verdadero|verdadeiro|vero|waar|s[iíì]|sim)$/i;
const FALSE = /^(false|f|no|n|0(\.0)?|off|falsch|nein|faux|non|falso|onwaar|nee|não)$/i;

/** Returns the value of a text in a table, or undefined if it is no boolean. */
export function readBoolean(text: string): boolean | undefined {
  if (TRUE.test(text)) return true;
  return FALSE.test(text) ? false : undefined;
}
