/**
 * Turns off stack traces in the bundle that has only Cadre's workflows. The SDK records one for each promise, to answer
 * the query `__stack_trace`, which slows every task. Failures of activities keep their stack traces.
 */

const TURN_OFF = 'delete Error.stackTraceLimit;';

/** Adds no line, so the source map stays valid. */
export function withoutStackTraces(bundle: string): string {
  return TURN_OFF + bundle;
}

/** Turns stack traces on again if `CADRE_DEBUG` is set. */
export function withStackTracesIfDebugging(bundle: string): string {
  return process.env['CADRE_DEBUG'] && bundle.startsWith(TURN_OFF) ? bundle.slice(TURN_OFF.length) : bundle;
}
