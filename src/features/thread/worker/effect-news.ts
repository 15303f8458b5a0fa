/**
 * Finds the effects of replaced and undone turns that the history does not mention yet.
 *
 * 1. A turn is in `undoing` from the request of its undo until the list of undone turns has it.
 * 2. Meanwhile each new turn reads the progress of the undo, and reports only the calls whose fate has changed.
 */
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { EndedTurn, ThreadState, TurnEffects, UndoRequest } from '../../../core/thread/records';
import { hashOf } from '../../../core/thread/turn';
import type { Transcript } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import { describeParts, readAnswerParts, readEffects } from '../client/turn-effects';
import type { TurnDependencies } from './dependencies';

const FATES = ['undone', 'pending', 'standing'] as const;

/** Descriptions of calls for a model, by their fate. */
export type EffectNews = Record<(typeof FATES)[number], string[]>;

const READS_AT_ONCE = 8;

interface FoundNews {
  readonly news: EffectNews;
  /** The state of a history that mentions the news. */
  readonly state: ThreadState;
  /** The replaced turns with calls but no history. */
  readonly expired: readonly string[];
  /** The other turns whose undo has begun or ended, unless the history mentions its end. */
  readonly undone: readonly string[];
}

export async function readEffectNews(
  transcript: Transcript,
  { undoing: mentioned = {}, ...state }: ThreadState,
  replaced: readonly EndedTurn[],
  dependencies: TurnDependencies,
): Promise<FoundNews> {
  const { undosSeen = 0, undoRequestsSeen = 0 } = state;
  const readRequests = (): Promise<UndoRequest[]> => transcript.readUndoRequests(undoRequestsSeen);
  const [ended, early] = await Promise.all([transcript.readUndone(undosSeen), readRequests()]);
  // No end may be seen without its request, so the requests are read again after one.
  const requests = ended.length === 0 ? early : await readRequests();
  const requested = new Set([...Object.keys(mentioned), ...requests.flatMap(({ turns }) => turns)]);
  const answers = new Map(
    replaced.map(({ turn, messages }) => [turn, messages.flatMap(({ parts }) => parts)]),
  );
  const kept = [...new Set([...ended, ...requested])].filter((turn) => !answers.has(turn));
  const found = await mapConcurrently([...kept, ...answers.keys()], READS_AT_ONCE, async (turn) => {
    const parts = answers.get(turn) ?? (await readAnswerParts(dependencies.artifacts, turn));
    return { turn, parts, effects: await readEffects(dependencies, turn, parts, requested.has(turn)) };
  });
  const news: EffectNews = { undone: [], pending: [], standing: [] };
  const undoing: Record<string, string[]> = {};
  const expired: string[] = [];
  for (const { turn, parts, effects } of found) {
    if (effects === undefined) {
      if (!answers.has(turn)) continue;
      const described = describeParts(parts);
      addNews(news, described, []);
      if (described.standing.length > 0) expired.push(turn);
      continue;
    }
    const statements = addNews(news, effects, mentioned[turn] ?? []);
    if (!ended.includes(turn) && (requested.has(turn) || effects.pending?.length)) undoing[turn] = statements;
  }
  const seen = omitUndefined({
    undosSeen: undosSeen + ended.length || undefined,
    undoRequestsSeen: undoRequestsSeen + requests.length || undefined,
    undoing: Object.keys(undoing).length === 0 ? undefined : undoing,
  });
  return { news, state: { ...state, ...seen }, expired, undone: kept };
}

/** Adds the statements about `effects` that are not among the `mentioned` hashes. Returns the hashes of all. */
function addNews(news: EffectNews, effects: TurnEffects, mentioned: readonly string[]): string[] {
  const unmatched = [...mentioned];
  return FATES.flatMap((fate) =>
    (effects[fate] ?? []).map((call) => {
      const hash = hashOf([fate, call]);
      // Two calls can have the same description, so each hash matches once.
      const index = unmatched.indexOf(hash);
      if (index === -1) news[fate].push(call);
      else unmatched.splice(index, 1);
      return hash;
    }),
  );
}
