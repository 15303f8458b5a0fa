/**
 * Returns false only if `option` certainly ignores its arguments. `needsNone` matches the start of such a function.
 * Reads the source code, because `length` is also 0 for `(...all) => f(...all)` and `({ tenant } = {}) => ...`.
 */
export function mayReadArguments(option: unknown, needsNone = /^[\w$\s]*\(\s*\)/): boolean {
  if (typeof option !== 'function') return false;
  const source = Function.prototype.toString.call(option);
  return option.length > 0 || !needsNone.test(source) || /\barguments\b|\[native code\]/.test(source);
}
