/** Finds typed text that would not reach the server as it was typed. */

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?[\d.][\d.e+-]*/gi;

/** Returns the reason why `text` is not JSON or has a number that parsing would change. Otherwise returns undefined. */
export function jsonProblem(text: string): string | undefined {
  return findSyntaxError(text) ?? findChangedNumber(text);
}

export function findSyntaxError(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** `text` must be JSON or a number. */
export function findChangedNumber(text: string): string | undefined {
  const changed = text
    .match(STRING_OR_NUMBER)
    ?.find((token) => !token.startsWith('"') && readDigits(token) !== readDigits(String(Number(token))));
  return (
    changed && `The number ${changed} would become ${Number(changed)}. A string can hold all its digits.`
  );
}

/** Returns the significant digits, so `1.50` and `15e-1` are equal. */
function readDigits(number: string): string {
  return number.replace(/e.*|[.-]/gi, '').replace(/^0+|0+$/g, '');
}
