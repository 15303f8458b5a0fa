/** Random plans, and the things that a user does to their batch. */
import { Random } from '../support/random';

export interface StepScript {
  /** Unique in the scenario. */
  readonly id: string;
  readonly needs: readonly string[];
  readonly kind: 'compensable' | 'pivot' | 'retryable';
  /** `keyed`: the service ignores a repeated key. The others use `once`, without or with `reconcile`. */
  readonly effect: 'keyed' | 'once' | 'reconciled';
  /** Failures stop when a person retries the step or its row. `refused` and `lostReply` hit the first attempt. */
  readonly failure: 'none' | 'refused' | 'lostReply' | 'beforeEffect' | 'afterEffect' | 'final';
  /** Number of attempts of the compensation that fail. */
  readonly undoFailures: number;
  readonly attempts: number;
  /** In ms. */
  readonly duration: number;
  readonly approval: 'none' | 'yes' | 'no';
  readonly asks: boolean;
  readonly calls: boolean;
  readonly learns: boolean;
  /** True if another agent can take the step after a failure. */
  readonly hasBackup: boolean;
}

export type RowScript = readonly StepScript[];

export interface Scenario {
  readonly rows: readonly RowScript[];
  readonly atOnce: number;
  /** The budget allows one call or step at first, and one more after each stop. */
  readonly budget: 'none' | 'calls' | 'steps';
  /** The batch is cancelled at the fault point with this number, and later continued. */
  readonly cancel: { readonly at: number; readonly undo: boolean } | undefined;
  readonly retriesFailed: boolean;
}

export function randomScenario(seed: number): Scenario {
  const random = new Random(seed);
  const cancel = { at: Math.floor(random.between(0, 24)), undo: chance(random, 0.6) };
  return {
    rows: Array.from({ length: random.oneOf([1, 1, 1, 1, 2]) }, (_, row) => randomRow(random, row + 1)),
    atOnce: random.oneOf([1, 2]),
    budget: random.oneOf(['none', 'none', 'none', 'calls', 'steps'] as const),
    cancel: chance(random, 0.3) ? cancel : undefined,
    retriesFailed: chance(random, 0.5),
  };
}

function randomRow(random: Random, row: number): RowScript {
  const ids = ['a', 'b', 'c', 'd'].slice(0, random.oneOf([1, 2, 2, 3, 3, 4])).map((name) => name + row);
  const pivot = chance(random, 0.4) ? ids.indexOf(random.oneOf(ids)) : Infinity;
  return ids.map((id, index) => ({
    id,
    needs: ids.slice(0, index).filter((_, need) => index === pivot || need === pivot || chance(random, 0.5)),
    kind: index < pivot ? 'compensable' : index === pivot ? 'pivot' : 'retryable',
    effect: random.oneOf(['keyed', 'once', 'reconciled'] as const),
    failure: chance(random, 0.35)
      ? random.oneOf(['refused', 'lostReply', 'beforeEffect', 'afterEffect', 'final'] as const)
      : 'none',
    undoFailures: random.oneOf([0, 0, 0, 0, 1, 2]),
    attempts: random.oneOf([1, 2, 3]),
    duration: random.oneOf([0, 3, 20]),
    approval: chance(random, 0.1) ? (index <= pivot && chance(random, 0.3) ? 'no' : 'yes') : 'none',
    asks: chance(random, 0.08),
    calls: chance(random, 0.35),
    learns: chance(random, 0.2),
    hasBackup: index < pivot && chance(random, 0.2),
  }));
}

export function chance(random: Random, probability: number): boolean {
  return random.between(0, 1) < probability;
}
