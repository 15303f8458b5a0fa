/** Reads when a thread was last active. It reads few records, and fewer if this process has seen the thread before. */
import type { ThreadMessage } from '../../core/thread/message';
import type { EndedTurn } from '../../core/thread/records';
import type { ClaimId } from '../../core/thread/turn-task';
import { userMessage } from '../../core/thread/user-message';
import type { ArtifactStore } from '../artifact-store';
import { findLastRecord } from '../records/find-last-record';
import { readLimitsOf } from '../records/read-limits';
import { type ClaimedQueue, Claims } from './claims';
import { Transcript, TurnRecords } from './thread-store';

export interface ThreadActivity {
  readonly claim: ClaimId | undefined;
  /** Number of ended turns. */
  readonly ended: number;
  /** Number of the first entry of the conversation. */
  readonly first: number;
  /** Time of the last message or answer, in ms since 1970. It is 0 if earlier releases have stored no time. */
  readonly at: number;
  /** The message of the first unfinished turn. */
  readonly opening?: ThreadMessage;
}

/** The threads without an unfinished turn, by key. An item has no content of a user, and is checked before each use. */
const idle = new Map<string, { readonly last: ClaimedQueue; readonly activity: ThreadActivity }>();
const THREADS_REMEMBERED = 10_000;

export async function readActivity(artifacts: ArtifactStore, key: string): Promise<ThreadActivity> {
  const transcript = new Transcript(artifacts, key);
  const seen = idle.get(key);
  const [last, next] = await Promise.all([
    new Claims(artifacts, key).readLast(),
    seen && transcript.entry(seen.activity.ended + 1).read(),
  ]);
  if (seen && seen.last === last && next === undefined) return seen.activity;
  idle.delete(key);

  let entry = await readLastEntry(artifacts, transcript, last);
  const turns = (last?.items ?? []).map(({ turn }) => turn);
  const unanswered = turns.slice(turns.indexOf(entry?.turn ?? '') + 1);
  const open = (await Promise.all(unanswered.map((turn) => readOpenTurn(artifacts, turn)))).flat();
  // A turn may have ended since its entry was looked for.
  if (open.length < unanswered.length) entry = await readLastEntry(artifacts, transcript, last);
  const activity = {
    claim: last && { epoch: last.epoch, number: last.number },
    ended: entry?.state.ended ?? 0,
    first: entry?.state.first ?? 1,
    at: Math.max(entry?.at ?? 0, open.at(-1)?.at ?? 0),
  };
  if (open[0]) return { ...activity, opening: open[0].message };
  // Only a claim tells a thread from a new one with the same id.
  if (last && entry) idle.set(key, { last, activity });
  const [oldest = ''] = idle.keys();
  if (idle.size > THREADS_REMEMBERED) idle.delete(oldest);
  return activity;
}

/** Entries are large, so this begins with the one that the last claim leads to. */
async function readLastEntry(
  artifacts: ArtifactStore,
  transcript: Transcript,
  last: ClaimedQueue | undefined,
): Promise<EndedTurn | undefined> {
  const read = (number: number): Promise<EndedTurn | undefined> => transcript.entry(number).read();
  const { ended = 0, imported, items = [] } = last ?? {};
  const guess = Math.max(1, ended + (imported?.turns ?? items.length));
  const [guessed, next] = await Promise.all([read(guess), read(guess + 1)]);
  if (next === undefined && (guessed !== undefined || guess === 1)) return guessed;
  const known = { number: next ? guess + 1 : Math.max(0, ended - 1), value: next };
  return (await findLastRecord(known, read, readLimitsOf(artifacts).guesses)).value;
}

/** Returns the message of `turn` as the only item, or no item if the turn is not open. */
export async function readOpenTurn(
  artifacts: ArtifactStore,
  turn: string,
): Promise<{ readonly at: number; readonly message: ThreadMessage }[]> {
  const records = new TurnRecords(artifacts, turn);
  const [isOpen, sent] = await Promise.all([records.isOpen(), records.message.read()]);
  return isOpen && sent ? [{ at: sent.at ?? 0, message: userMessage(turn, sent) }] : [];
}
