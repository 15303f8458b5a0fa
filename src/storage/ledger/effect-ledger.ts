/**
 * The ledger of effects. It records for each external effect of an agent that the effect was intended and
 * what its outcome was, and which actions were undone. `context.once` uses it to run an effect only once.
 *
 * 1. Each operation is atomic, and durable when its promise resolves.
 * 2. An effect has one open intent at a time. A second intent gets the existing one as an answer, and can
 *    replace it by its id.
 * 3. The first outcome is final. Only `erase` removes it.
 * 4. A tombstone is permanent. No effect can begin under it. Effects that began earlier can still be settled,
 *    and the answer says that the action was undone.
 */
import type { Stored } from '../../core/values/stored';

/**
 * Storage for `context.once` and for compensations. Every worker of a cadre must use the same ledger. For
 * workers on several machines, implement this interface with a database that they share. Values are JSON.
 *
 * Operations reject with CadreError `LedgerUnavailable` if the ledger cannot be reached. In that case nothing
 * was changed, or the operation can safely be repeated.
 */
export interface EffectLedger {
  /**
   * Records `intent` and returns `fresh` if the effect has no intent, if its intent has the id `replaces`, or
   * if this same intent is already recorded. Otherwise changes nothing and returns the state of the effect.
   */
  begin(effect: Effect, intent: Intent, replaces?: string): Promise<EffectStanding>;
  /**
   * Records the outcome, unless there already is one. Works even if the intent is gone or the action has a
   * tombstone.
   */
  settle(effect: Effect, outcome: Stored): Promise<Settlement>;
  /** Removes the open intent with this id. Only for an effect that certainly did not happen. */
  withdraw(effect: Effect, intentId: string): Promise<void>;
  /** Records that the action was undone. Can be repeated. */
  tombstone(action: string): Promise<void>;
  isTombstoned(action: string): Promise<boolean>;
  /**
   * Replaces the effects of a deleted task's action by a tombstone, so that a late attempt cannot repeat them. Returns
   * their number, and changes nothing if there are none. Without this method, deletions keep the effects.
   */
  erase?(action: string): Promise<number>;
}

/** An effect of an action. */
export interface Effect {
  /** Idempotency key of the action. */
  readonly action: string;
  /** The agent that acts. A reassigned step has several agents with the same idempotency key. */
  readonly agent: string;
  /** Name of 1 to 100 characters, unique for this agent and action. */
  readonly name: string;
}

/** Record that an attempt is about to cause an effect. */
export interface Intent {
  /** Unique per call of `context.once`. */
  readonly id: string;
  /** Number of times that a person had resolved the step with `retry` when the attempt was scheduled. */
  readonly resolutions: number;
  /** When the server scheduled the attempt, in ms since 1970 by the server's clock. */
  readonly attemptAt: number;
}

/** All data of an action. */
export interface ActionRecord {
  readonly effects: readonly EffectRecord[];
  /** When the action was undone, in ms since 1970. */
  readonly undoneAt?: number;
}

export interface EffectRecord extends Pick<Effect, 'agent' | 'name'> {
  /** Absent if only an outcome was recorded. */
  readonly intent?: Intent;
  readonly outcome?: Stored;
}

/** State of an effect, as returned to a caller that wants to begin it. */
export type EffectStanding =
  /** The intent is recorded. The caller may cause the effect. */
  | { readonly kind: 'fresh' }
  | { readonly kind: 'done'; readonly outcome: Stored }
  /** Another intent is open, so the effect may have happened. */
  | { readonly kind: 'unknown'; readonly intent: Intent }
  /** The action was undone. */
  | { readonly kind: 'undone' };

/** Result of recording an outcome. */
export interface Settlement {
  /** The recorded outcome: the given one, or an earlier one. */
  readonly outcome: Stored;
  /** True if the action has since been undone. */
  readonly undone: boolean;
}
