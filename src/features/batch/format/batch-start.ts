import type { PausedBatch } from '../client';
import type { RowChanges } from '../core/batch';
import { countOf } from '../../../core/text/count-of';
import { duration } from '../../../format/units';
import { dollars } from '../../../format/usage';

export const PAUSE_ADVICE =
  'To run the rest, repeat the `cadre batch` command without --limit. Finished rows do not run again.';

/** Returns text such as `2 added, 1 changed`. */
export function formatChanges(changes: RowChanges): string {
  const kinds = (['added', 'changed', 'outdated', 'removed'] as const).filter((kind) => changes[kind] > 0);
  return kinds.map((kind) => `${changes[kind]} ${kind}`).join(', ') || 'no new or changed rows';
}

export function formatRest({ remaining, estimate }: PausedBatch): string {
  const rest = countOf(remaining, 'remaining row');
  if (estimate === undefined) return `No row has completed, so there is no estimate for the ${rest}.`;
  const { sample, tokens, microUsd, milliseconds } = estimate;
  const price = microUsd === 0 ? 'no known price' : dollars(microUsd);
  const cost =
    tokens + microUsd === 0 ? 'no model cost' : `${price} (${tokens.toLocaleString('en-US')} tokens)`;
  return `Estimate for the ${rest}: ${cost}, about ${duration(milliseconds)}. Based on ${countOf(sample, 'completed row')}.`;
}
