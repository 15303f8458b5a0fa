/** Parses `.env` files. The parser of Node differs between versions, and loses variables in Node 20. */

/** A name, then a quoted value that may have several lines, then the rest of the line. */
const ASSIGNMENT = /(?:^|\n)[ \t]*(?:export +)?([^#=\s][^=\n]*)=[ \t]*("[^"]*"|'[^']*'|`[^`]*`)?([^\n]*)/g;

/** Returns the variables in `text`, whose lines end with `\n`. The last value of a name wins. */
export function parseEnv(text: string): Record<string, string> {
  const variables = [...text.matchAll(ASSIGNMENT)].map(
    ([, name = '', quoted, rest = '']) =>
      [name.trim(), quoted ? unquote(quoted) : removeComment(rest)] as const,
  );
  // Node sorts the names too. The expansion of `${NAME:-default}` depends on their order.
  return Object.fromEntries(variables.sort(([one], [other]) => Number(one > other) - Number(one < other)));
}

function unquote(quoted: string): string {
  const value = quoted.slice(1, -1);
  return quoted.startsWith('"') ? value.replaceAll('\\n', '\n') : value;
}

function removeComment(value: string): string {
  // As in Node, a quote that is never closed makes the whole line the value.
  return /^["'`]/.test(value) ? value : value.replace(/[ \t]*(?:#.*)?$/s, '');
}
