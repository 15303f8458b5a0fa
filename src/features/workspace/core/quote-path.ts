/** Characters that are invisible, move the cursor, or would make a quoted path ambiguous. */
const UNSAFE = /[\p{C}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}"\\]/gu;
const ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\t': '\\t', '"': '\\"', '\\': '\\\\' };

/** Returns an untrusted path for a person: on one line, and in quotes if it has special characters. */
export function quotePath(path: string): string {
  const escaped = path.replace(
    UNSAFE,
    (found) => ESCAPES[found] ?? `\\u{${found.codePointAt(0)?.toString(16)}}`,
  );
  return escaped === path && path.trim() === path ? path : `"${escaped}"`;
}
