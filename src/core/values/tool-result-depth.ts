/** The limit on the nesting of a tool's result. Deeper values overflow the stack, or stall the code that stores them. */
const RESULT_MAXIMUM_DEPTH = 500;

/** The text that the model reads instead of the result. */
export const RESULT_TOO_DEEP = `The tool has run, but its result is nested too deeply. The limit is ${RESULT_MAXIMUM_DEPTH} levels of lists and objects.`;

/** Unlike `isDeeperThan`, this accepts what a tool may return: cycles, bytes and objects with `toJSON`. */
export function isResultTooDeep(result: unknown): boolean {
  const seen = new Set<object>();
  const exceeds = (value: unknown, levels: number): boolean => {
    if (typeof value !== 'object' || value === null || seen.has(value) || ArrayBuffer.isView(value))
      return false;
    if ('toJSON' in value && typeof value.toJSON === 'function') return false;
    if (levels === 0) return true;
    seen.add(value);
    return Object.values(value).some((inner) => exceeds(inner, levels - 1));
  };
  return exceeds(result, RESULT_MAXIMUM_DEPTH);
}
