/**
 * With encryption, the built-in ledgers store a hash of an effect's name, which may contain a user's text. The
 * hash does not depend on a key, and every process looks for both forms. So all processes find the same entry.
 */
import type { Effect } from '../ledger/effect-ledger';
import { digest } from '../../util/digest';

/** A symbol, so that a user's ledger that uses the JSON of an effect as its key sees no change. */
const HIDDEN = Symbol.for('cadre.encryption.hiddenName');

/** Marks an effect whose name must not be stored. */
export function withHiddenName(effect: Effect): Effect {
  return Object.assign({ [HIDDEN]: true }, effect);
}

/** Returns the name of the effect's entry. `exists`: true if the ledger has an entry with that name. */
export function storedName(effect: Effect, exists: (name: string) => boolean): string {
  const { action, agent, name } = effect;
  const hash = `sha256:${digest(JSON.stringify([action, agent, name]))}`;
  const [preferred, other] = HIDDEN in effect ? [hash, name] : [name, hash];
  return exists(other) ? other : preferred;
}
