const NO_PARAMETERS = /^[\w$\s]*\(\s*\)/;

/**
 * Returns false only if `option` certainly ignores its arguments.
 * Reads the source code, because `length` is also 0 for `(...all) => f(...all)` and `({ tenant } = {}) => ...`.
 */
export function mayReadArguments(option: unknown): boolean {
  if (typeof option !== 'function') return false;
  const source = Function.prototype.toString.call(option);
  return option.length > 0 || !NO_PARAMETERS.test(source) || /\barguments\b|\[native code\]/.test(source);
}
