/** Checks the option `calls` of a model agent, and words it for the model. */
import { invalid } from '../../activities/definition/agent-fields';
import { refuseUnknown } from '../../activities/definition/policy-fields';
import { oneLine } from '../../core/text/one-line';
import { isRecord } from '../../core/values/json';

/** `max` is Infinity if the rule has none. */
export interface CallRange {
  readonly min: number;
  readonly max: number;
}

/** The ranges by the names of tools and delegates. */
export type CallRules = ReadonlyMap<string, CallRange>;

const NAMES_LENGTH = 1000;

/** Throws ConfigInvalid, or PolicyInvalid for an unknown field. */
export function readCallRules(agent: string, calls: unknown = {}): CallRules {
  if (!isRecord(calls) || Symbol.iterator in calls)
    throw invalid(agent, 'calls', 'an object such as { book: 1, search: { max: 10 } }', calls);
  return new Map(Object.entries(calls).map(([name, one]) => [name, readRange(agent, `calls.${name}`, one)]));
}

function readRange(agent: string, field: string, given: unknown): CallRange {
  if (isCount(given)) return { min: given, max: given };
  if (!isRecord(given)) throw invalid(agent, field, 'a whole number of 0 or more, or { min, max }', given);
  refuseUnknown(agent, field, given, ['min', 'max']);
  if (given['min'] === undefined && given['max'] === undefined)
    throw invalid(agent, field, 'a range with `min` or `max`', given);
  const { min = 0, max = Infinity } = given;
  if (!isCount(min)) throw invalid(agent, `${field}.min`, 'a whole number of 0 or more', min);
  if (max === Infinity) return { min, max };
  if (!isCount(max) || max < min)
    throw invalid(agent, `${field}.max`, `a whole number of ${min} or more`, max);
  return { min, max };
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

/** Throws ConfigInvalid for a name that is not in `known`. */
export function checkRuleNames(agent: string, names: Iterable<string>, known: readonly string[]): void {
  const unknown = [...names].find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const listed = oneLine([...new Set(known)].join(', '), NAMES_LENGTH) || 'it has none';
  throw invalid(agent, 'calls', `an object with names of its tools and delegates (${listed})`, unknown);
}

/** Returns the rules of a replacement with these `names`. An earlier agent's rule wins, but a lower `max` that fits into it stays. */
export function inheritRules(
  own: CallRules,
  replaced: readonly CallRules[],
  names: readonly string[],
): CallRules {
  const rules = new Map(own);
  for (const [name, { min, max }] of replaced.toReversed().flatMap((earlier) => [...earlier])) {
    if (!names.includes(name)) continue;
    const lowest = Math.min(max, rules.get(name)?.max ?? Infinity);
    rules.set(name, { min, max: Math.max(min, lowest) });
  }
  return rules;
}

export function withoutMinimum(rules: CallRules, names: readonly string[]): CallRules {
  return new Map(
    [...rules].map(([name, range]) => [name, names.includes(name) ? { ...range, min: 0 } : range]),
  );
}

/** Returns a text such as `exactly 1` or `at most 10`. */
export function formatRange({ min, max }: CallRange): string {
  if (min === max) return `exactly ${min}`;
  if (max === Infinity) return `at least ${min}`;
  return min === 0 ? `at most ${max}` : `${min} to ${max}`;
}
