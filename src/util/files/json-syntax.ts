/** Like `JSON.parse`, but the message of a SyntaxError starts with the line and column. */
export function parseWithPosition(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    const reason = (cause as Error).message
      .replace(/, (?:\.\.\.)?".* is not valid JSON$/s, '')
      .replace(POSITION, '')
      .replace('\n', '\\n');
    const lines = text.slice(0, validLength(text.trimEnd())).split('\n');
    const column = (lines.at(-1)?.length ?? 0) + 1;
    throw new SyntaxError(`line ${lines.length}, column ${column}: ${reason}`, { cause });
  }
}

const POSITION = /(?: in JSON)? at position (\d+)(?: \(line \d+ column \d+\))?$/;

/** Finds the longest valid prefix by binary search, because V8 reports no position for an unexpected token. */
function validLength(text: string): number {
  let [low, high] = [0, text.length];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (isValidPrefix(text.slice(0, middle))) low = middle;
    else high = middle - 1;
  }
  return low;
}

function isValidPrefix(prefix: string): boolean {
  try {
    JSON.parse(prefix);
    return true;
  } catch (error) {
    const { message } = error as Error;
    return message.startsWith('Unexpected end') || Number(POSITION.exec(message)?.[1]) >= prefix.length;
  }
}
