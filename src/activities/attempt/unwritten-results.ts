/**
 * Outcomes of effects and results of calls that a store has not accepted yet. If the work ends first, they go through
 * Temporal to its next attempt, which writes them before anything else. The first write wins, so a repeat does no harm.
 */
import type { UnwrittenResult } from '../../core/attempt/handed-back';
import { jsonBytes } from '../../core/values/json';
import type { Stored } from '../../core/values/stored';
import type { ArtifactStore } from '../../storage/artifact-store';
import { isResultName } from '../../storage/calls/call-places';
import type { Effect, EffectLedger } from '../../storage/ledger/effect-ledger';
import { readEffect } from '../../storage/ledger/read-effect';

/** Largest size of the results of a step, which are in its history. The largest outcome of an effect fits. */
const STEP_MAXIMUM_BYTES = 40 * 1024;

export class UnwrittenResults {
  private readonly effects = new Map<string, UnwrittenResult>();
  private readonly calls = new Map<string, Uint8Array>();

  /** `range`: also gets the results of a row's attempt. */
  constructor(private readonly range?: UnwrittenResults) {}

  /** Keeps the arguments of a request, if it writes a result. Returns a function to call after its success. */
  track(method: PropertyKey, given: readonly unknown[]): (() => void) | undefined {
    if (method === 'settle') {
      const [effect, outcome] = given as [Effect, Stored];
      const key = JSON.stringify([effect.action, effect.agent, effect.name]);
      const lists = [this.effects, this.range?.effects];
      for (const list of lists) list?.set(key, { effect, outcome });
      return () => lists.forEach((list) => list?.delete(key));
    }
    const [name, content] = given as [string, Uint8Array];
    if (method !== 'record' || !isResultName(name)) return undefined;
    this.calls.set(name, content);
    return () => void this.calls.delete(name);
  }

  /** Returns the results that fit into `bytes`, with the effects first. Undefined if there are none. */
  list(bytes = STEP_MAXIMUM_BYTES): UnwrittenResult[] | undefined {
    const calls = [...this.calls]
      .filter(([, content]) => content.length <= bytes)
      .map(([record, content]) => ({ record, json: Buffer.from(content).toString() }));
    const results: UnwrittenResult[] = [];
    let left = bytes;
    for (const result of [...this.effects.values(), ...calls]) {
      const size = jsonBytes(result);
      if (size > left) continue;
      left -= size;
      results.push(result);
    }
    return results.length === 0 ? undefined : results;
  }
}

/** Writes the results of an earlier attempt. `own` keeps them until then, in case this attempt also ends early. */
export async function writeResults(
  results: readonly UnwrittenResult[],
  { artifacts, ledger }: { readonly artifacts: ArtifactStore; readonly ledger: EffectLedger },
  own?: UnwrittenResults,
): Promise<void> {
  await Promise.all(
    results.map(async (result) => {
      if ('record' in result) {
        await artifacts.record(result.record, Buffer.from(result.json));
        return;
      }
      const forget = own?.track('settle', [result.effect, result.outcome]);
      await settleIfBegun(ledger, result.effect, result.outcome);
      forget?.();
    }),
  );
}

/** If a restore has removed the intent, the outcome would hide that earlier effects may be lost too. */
async function settleIfBegun(ledger: EffectLedger, effect: Effect, outcome: Stored): Promise<void> {
  const { kind } = await readEffect(ledger, effect, { resolutions: 0, attemptAt: Date.now() });
  if (kind === 'unknown') await ledger.settle(effect, outcome);
}
