import { randomUUID } from 'node:crypto';
import type { Effect, EffectLedger, EffectStanding } from './effect-ledger';

/**
 * Returns the state of an effect, which is `fresh` if the ledger does not have it. A ledger has no method that only
 * reads, so this begins the effect, and withdraws it if that was possible.
 */
export async function readEffect(
  ledger: EffectLedger,
  effect: Effect,
  { resolutions, attemptAt }: { readonly resolutions: number; readonly attemptAt: number },
): Promise<EffectStanding> {
  const id = randomUUID();
  const standing = await ledger.begin(effect, { id, resolutions, attemptAt });
  if (standing.kind === 'fresh') await ledger.withdraw(effect, id);
  return standing;
}
