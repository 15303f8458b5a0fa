/**
 * Turns off stack traces in the bundle that has only Cadre's workflows. The SDK records one for each promise, to answer
 * the query `__stack_trace`, which slows every task. Failures of activities keep their stack traces.
 */

const TURN_OFF = '\n;delete Error.stackTraceLimit;';
const SOURCE_MAP = '\n//# sourceMappingURL=data:';

/** Adds the statement after the code. Newer versions of the SDK expect their version at the start of a bundle. */
export function withoutStackTraces(bundle: string): string {
  const end = bundle.lastIndexOf(SOURCE_MAP);
  return end < 0 ? bundle + TURN_OFF : bundle.slice(0, end) + TURN_OFF + bundle.slice(end);
}

/** Turns stack traces on again if `CADRE_DEBUG` is set. */
export function withStackTracesIfDebugging(bundle: string): string {
  return process.env['CADRE_DEBUG'] ? bundle.replace(TURN_OFF, '') : bundle;
}
