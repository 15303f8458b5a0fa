/** Model usage in outcomes, events and budgets. All amounts are whole numbers, so that sums are exact. */
import { isRecord } from '../values/json';

/** An amount that is reserved, used or allowed. */
export interface Amount {
  /** Input and output tokens together. */
  readonly tokens: number;
  /** Cost in millionths of a US dollar. See {@link MICRO}. */
  readonly microUsd: number;
  /** Number of model calls. */
  readonly calls: number;
}

/** The usage of one model. */
export interface ModelUsage extends Amount {
  /** `provider/model`. */
  readonly model: string;
  readonly inputTokens: number;
  /** Input tokens that were read from the provider's cache. */
  readonly cachedTokens: number;
  readonly outputTokens: number;
  /**
   * Number of calls without a recorded answer, whose cost is an estimate. An aborted call counts its progress, and a
   * call that was lost in a crash counts its reservation. Included in `calls`.
   */
  readonly unseen: number;
  /** True if the model's price is not known. `microUsd` then does not include its cost. */
  readonly unpriced?: true;
}

export const MICRO = 1_000_000;
export const NOTHING: Amount = { tokens: 0, microUsd: 0, calls: 0 };

/** Returns the sum of all lists, with one row per model, sorted by model. */
export function addUsage(...lists: readonly (readonly ModelUsage[])[]): ModelUsage[] {
  const rows = new Map<string, ModelUsage>();
  for (const one of lists.flat()) {
    const before = rows.get(one.model);
    rows.set(one.model, before === undefined ? one : added(before, one));
  }
  return [...rows.values()].sort((a, b) => (a.model < b.model ? -1 : 1));
}

/** Returns the sum of all rows. */
export function totalOf(usage: readonly ModelUsage[]): Amount {
  return usage.reduce(addAmounts, NOTHING);
}

/** A cost, and the number of calls in it whose cost is an estimate. */
export type MarkedCost = Pick<ModelUsage, 'microUsd'> & Partial<Pick<ModelUsage, 'unseen'>>;

/** Returns the sum of the costs. `unseen` is absent if it includes no estimate. */
export function sumCost(costs: readonly MarkedCost[]): MarkedCost {
  const microUsd = costs.reduce((sum, cost) => sum + cost.microUsd, 0);
  const unseen = costs.reduce((sum, cost) => sum + (cost.unseen ?? 0), 0);
  return unseen === 0 ? { microUsd } : { microUsd, unseen };
}

function addAmounts(a: Amount, b: Amount): Amount {
  return { tokens: a.tokens + b.tokens, microUsd: a.microUsd + b.microUsd, calls: a.calls + b.calls };
}

const NUMBERS = [
  'tokens',
  'microUsd',
  'calls',
  'inputTokens',
  'cachedTokens',
  'outputTokens',
  'unseen',
] satisfies (keyof ModelUsage)[];

/** Returns the amounts rounded up, or undefined if one is missing, negative or too large. */
export function wholeAmounts<Given extends Amount>(given: Given): Given | undefined {
  const up = ([field, value]: [string, unknown]): [string, unknown] => [
    field,
    typeof value === 'number' ? Math.ceil(value) : value,
  ];
  const whole = Object.fromEntries(Object.entries(given).map(up)) as unknown as Given;
  const numbers = [whole.tokens, whole.microUsd, whole.calls, ...Object.values(whole).filter(isNumber)];
  return numbers.every((value) => Number.isSafeInteger(value) && value >= 0) ? whole : undefined;
}

function isNumber(value: unknown): value is number {
  return typeof value === 'number';
}

/** Reads usage from history. Returns undefined if `value` is invalid or empty. */
export function readUsage(value: unknown): readonly ModelUsage[] | undefined {
  const usage = Array.isArray(value) && value.length > 0 && value.every(isModelUsage);
  return usage ? (value as readonly ModelUsage[]) : undefined;
}

/**
 * Returns an object with the field `usage` of an activity's result, or an empty object if there is no usage.
 */
export function usageField(outcome: unknown): { usage?: readonly ModelUsage[] } {
  const usage = isRecord(outcome) ? readUsage(outcome['usage']) : undefined;
  return usage === undefined ? {} : { usage };
}

function isModelUsage(value: unknown): boolean {
  return (
    isRecord(value) &&
    typeof value['model'] === 'string' &&
    NUMBERS.every((field) => Number.isSafeInteger(value[field]))
  );
}

function added(a: ModelUsage, b: ModelUsage): ModelUsage {
  return {
    model: a.model,
    ...addAmounts(a, b),
    inputTokens: a.inputTokens + b.inputTokens,
    cachedTokens: a.cachedTokens + b.cachedTokens,
    outputTokens: a.outputTokens + b.outputTokens,
    unseen: a.unseen + b.unseen,
    ...(a.unpriced || b.unpriced ? { unpriced: true } : {}),
  };
}
