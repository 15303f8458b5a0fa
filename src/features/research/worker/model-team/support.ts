/**
 * Checks the citations of a model. Drops an id that does not exist, and one whose sentence does not support
 * the model's statement.
 */
import { countOf } from '../../../../core/text/count-of';
import { contentTerms } from '../text/words';
import type { Quote } from '../worker-threads/find-differences';

/** Minimum share of a statement's terms that a source must contain to support it. */
const SUPPORT_MINIMUM = 0.3;

/** A statement of a model with the ids of the sentences that it cites. */
export interface Claim {
  readonly text: string;
  readonly ids: readonly number[];
}

/** A statement of a model with the quotes that support it, at least one. */
export interface Supported {
  readonly text: string;
  readonly quotes: readonly [Quote, ...Quote[]];
}

/** Counts of dropped citations and statements. */
export interface Dropped {
  /** Cited ids that do not exist. */
  readonly unknown: number;
  /** Cited sentences that do not support the statement. */
  readonly unsupported: number;
  /** Statements that were dropped because no citation was left. */
  readonly sentences: number;
}

export const NOTHING_DROPPED: Dropped = { unknown: 0, unsupported: 0, sentences: 0 };

export function addDropped(...all: readonly Dropped[]): Dropped {
  return all.reduce(
    (sum, one) => ({
      unknown: sum.unknown + one.unknown,
      unsupported: sum.unsupported + one.unsupported,
      sentences: sum.sentences + one.sentences,
    }),
    NOTHING_DROPPED,
  );
}

/** Returns the supported statements with their sources, and counts what was dropped. */
export function supportedOf<Cited extends Claim>(
  claims: readonly Cited[],
  sources: ReadonlyMap<number, Quote>,
): {
  readonly kept: readonly { readonly claim: Cited; readonly by: Supported }[];
  readonly dropped: Dropped;
} {
  const kept: { claim: Cited; by: Supported }[] = [];
  let dropped = NOTHING_DROPPED;
  for (const claim of claims) {
    const ids = [...new Set(claim.ids)];
    const known = ids.flatMap((id) => sources.get(id) ?? []);
    const [first, ...rest] = known.filter((source) => supports(source.text, claim.text));
    const quotes = first === undefined ? 0 : rest.length + 1;
    dropped = addDropped(dropped, {
      unknown: ids.length - known.length,
      unsupported: known.length - quotes,
      sentences: quotes === 0 ? 1 : 0,
    });
    if (first !== undefined) kept.push({ claim, by: { text: claim.text, quotes: [first, ...rest] } });
  }
  return { kept, dropped };
}

/** Returns true if `source` contains at least {@link SUPPORT_MINIMUM} of the terms in `text`. */
export function supports(source: string, text: string): boolean {
  const terms = new Set(contentTerms(text));
  const held = new Set(contentTerms(source));
  const shared = [...terms].filter((term) => held.has(term)).length;
  return terms.size > 0 && shared / terms.size >= SUPPORT_MINIMUM;
}

/** Describes the dropped citations for the report. Returns undefined if there are none. */
export function describeDropped(
  { unknown, unsupported, sentences }: Dropped,
  model: string,
): string | undefined {
  const parts = [
    ...(unknown > 0 ? [`${countOf(unknown, 'citation')} of sources that do not exist`] : []),
    ...(unsupported > 0 ? [`${countOf(unsupported, 'citation')} that did not support the sentence`] : []),
    ...(sentences > 0 ? [`${countOf(sentences, 'sentence')} without a valid citation`] : []),
  ];
  return parts.length === 0 ? undefined : `Left out from the answer of ${model}: ${parts.join(', ')}`;
}
