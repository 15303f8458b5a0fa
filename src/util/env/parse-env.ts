/** Parses `.env` files. The parser of Node differs between versions, and loses variables in Node 20. */

interface Variable {
  readonly value: string;
  /** False if more than a comment follows the closing quote. */
  readonly isComplete: boolean;
}

/** A name, then a quoted value that may have several lines, then the rest of the line. */
const ASSIGNMENT = /(?:^|\n)[ \t]*(?:export +)?([^#=\s][^=\n]*)=[ \t]*("[^"]*"|'[^']*'|`[^`]*`)?([^\n]*)/g;

const NEXT_NAME = /^[^\S\n]*(?:export\s+)?(?<name>[\w.-]+)(?:\s*=|:\s)/;
/** Next.js accepts a closing quote only at the end of a line, or before a comment. */
const NEXT_QUOTED = /\s*(?<quote>["'`])(?:\\\k<quote>|(?!\k<quote>)[^])*\k<quote>(?=[^\S\n]*(?:#|$))/;
const NEXT_ASSIGNMENT = new RegExp(`${NEXT_NAME.source}(?<value>${NEXT_QUOTED.source}|[^#\\n]*)`, 'gm');

/**
 * Returns the variables in `text`, whose lines end with `\n`. The last value of a name wins. A value that Node's
 * syntax reads completely stays as in earlier releases. All others follow the syntax of Next.js.
 */
export function parseEnv(text: string): Record<string, string> {
  const values = parseNextSyntax(text);
  for (const [name, { value, isComplete }] of parseNodeSyntax(text)) {
    if (isComplete || !values.has(name)) values.set(name, value);
  }
  // Node sorts the names too. The expansion of `${NAME:-default}` depends on their order.
  return Object.fromEntries([...values].sort(([one], [other]) => Number(one > other) - Number(one < other)));
}

function parseNodeSyntax(text: string): Map<string, Variable> {
  const variables = new Map<string, Variable>();
  for (const [, name = '', quoted, rest = ''] of text.matchAll(ASSIGNMENT)) {
    const value = quoted ? unquote(quoted) : removeComment(rest);
    variables.set(name.trim(), { value, isComplete: !quoted || endsValue(quoted, rest) });
  }
  return variables;
}

function endsValue(quoted: string, rest: string): boolean {
  if (rest.trim() === '') return true;
  // In `"issue \"#1\""`, the `#` starts no comment.
  const isEscaped = quoted.at(-2) === '\\';
  return !isEscaped && rest.trimStart().startsWith('#');
}

function unquote(quoted: string): string {
  const value = quoted.slice(1, -1);
  return quoted.startsWith('"') ? value.replaceAll('\\n', '\n') : value;
}

function removeComment(value: string): string {
  // As in Node, a quote that is never closed makes the whole line the value.
  return /^["'`]/.test(value) ? value : value.replace(/[ \t]*(?:#.*)?$/s, '');
}

/** Also reads `NAME: value`, and quotes within quotes, which `vercel env pull` does not escape. */
function parseNextSyntax(text: string): Map<string, string> {
  const values = new Map<string, string>();
  for (const { groups: { name = '', value = '' } = {} } of text.matchAll(NEXT_ASSIGNMENT))
    values.set(name, decodeNextValue(value.trim()));
  return values;
}

function decodeNextValue(raw: string): string {
  const isQuoted = /^(["'`])[^]*\1$/.test(raw);
  const value = isQuoted ? raw.slice(1, -1) : raw;
  return raw.startsWith('"') ? value.replaceAll('\\n', '\n').replaceAll('\\r', '\r') : value;
}
