/** Finds the recorded tool call that each new one corresponds to. The order within an answer does not count. */
import type { ProposedCall, RehearsedCall } from '../call/types';
import { type ChangedField, hasIdName, joinText, listChangedFields } from './changed-fields';

export type AnswerPair = Pick<RehearsedCall, 'recorded' | 'answer' | 'context'>;

export interface CallPair {
  readonly before: ProposedCall;
  readonly after: ProposedCall;
  readonly fields: readonly ChangedField[];
  /** `early`: the record has the call in a later answer. `late`: it has the call in an earlier one. */
  readonly timing: 'same' | 'early' | 'late';
}

export interface Pairing {
  readonly pairs: readonly CallPair[];
  readonly removed: readonly ProposedCall[];
  readonly added: readonly ProposedCall[];
}

/** The distances that a changed value and a changed id add. A changed text adds at most 1. */
const OTHER_VALUE = 1000;
const OTHER_ID = 2500;

/** `missed`: the calls of earlier recorded answers that no new answer has had. */
export function pairCalls(
  { recorded, answer, context }: AnswerPair,
  missed: readonly ProposedCall[],
): Pairing {
  const sources = [
    ['same', recorded.toolCalls],
    ['late', missed],
    ['early', context?.laterCalls ?? []],
  ] as const;
  const candidates = sources.flatMap(([timing, calls]) =>
    calls.flatMap((before) =>
      answer.toolCalls
        .filter(({ name }) => name === before.name)
        .flatMap((after) => {
          const fields = listChangedFields(
            before.input,
            after.input,
            [before.name],
            context?.fixedFields ?? [],
          );
          if (timing !== 'same' && fields.some(({ text }) => text === undefined)) return [];
          const pair = { before, after, fields, timing };
          return [{ pair, rank: rankPair(pair), distance: measureDistance(fields) }];
        }),
    ),
  );
  const used = new Set<ProposedCall>();
  const pairs: CallPair[] = [];
  for (const { pair } of candidates.sort((a, b) => a.rank - b.rank || a.distance - b.distance)) {
    if (used.has(pair.before) || used.has(pair.after)) continue;
    used.add(pair.before).add(pair.after);
    pairs.push(pair);
  }
  return {
    pairs,
    removed: recorded.toolCalls.filter((call) => !used.has(call)),
    added: answer.toolCalls.filter((call) => !used.has(call)),
  };
}

/** Equal calls are paired first, then those with other texts, then the rest. The same answer wins each tie. */
function rankPair({ fields, timing }: CallPair): number {
  if (fields.some(({ text }) => text === undefined)) return 4;
  return (fields.length === 0 ? 0 : 2) + (timing === 'same' ? 0 : 1);
}

function measureDistance(fields: readonly ChangedField[]): number {
  return fields.reduce((sum, { path, before, after, text }) => {
    if (text !== undefined) return sum + 1 - measureOverlap(before, after);
    return sum + (hasIdName(path) || typeof before === 'string' ? OTHER_ID : OTHER_VALUE);
  }, 0);
}

/** Returns the share of common words, from 0 to less than 1. */
function measureOverlap(before: unknown, after: unknown): number {
  const listWords = (text: unknown): Set<string> =>
    new Set(
      joinText(text)
        .toLowerCase()
        .split(/[^\p{L}\d]+/u),
    );
  const [old, now] = [listWords(before), listWords(after)];
  const common = [...old].filter((word) => now.has(word)).length;
  return common / (old.size + now.size - common + 1);
}
