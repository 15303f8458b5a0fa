/**
 * Lets a fork continue a conversation of its original. The records are copied into the fork's own journal, so the
 * agent continues as after a crash, and the copies are encrypted and deleted like its other records.
 *
 * 1. A copy has no usage, because the original has paid for the call.
 * 2. A copy has no allowance from the answer `always`.
 * 3. A copy has no yes after a lost reply if a later unanswered write is left out, because that yes would settle it.
 * 4. A result is copied before its entry, and the last entry is marked. So the next attempt completes an interrupted copy.
 */
import type { AgentContext } from '../../activities/agent-context';
import { readAttemptState } from '../../activities/attempt/attempt-state';
import { memoryRecordName } from '../../core/crdt/facts';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type CallEntry, CallJournal, isWrite } from '../../storage/calls/call-journal';
import { openCallStore } from '../../storage/calls/call-places';
import { readOutcome } from '../../storage/calls/read-writes';
import type { BegunTool, TranscriptChange } from '../../storage/transcript/entries';
import { decodeCall } from '../../storage/transcript/stored-call';
import { mapConcurrently } from '../../util/map-concurrently';
import { identifyOwn } from '../loop/conversation-id';
import { selectEntries } from './select-entries';

const COPIES_AT_ONCE = 8;

/** Must run before the agent records anything. Does nothing unless the step has the original's conversation. */
export async function copyConversation(agent: string, given: unknown, context: AgentContext): Promise<void> {
  const { continued, step, input } = readAttemptState(context);
  if (continued?.agent !== agent || step?.agent !== agent || input === undefined || input.parsed !== given)
    return;
  const { journal } = await step.attempt.calls.openForConversation();
  if (journal.begun.some(({ copy }) => copy !== 'part')) return;

  const original = new CallJournal(openCallStore(context.artifacts), continued.action, agent);
  await original.open();
  // The user's memory may have been deleted since, and the conversation contains it.
  if (original.begun.some(({ name }) => name === memoryRecordName(agent))) return;
  const entries = await selectEntries({
    journal: original,
    id: identifyOwn(agent, input.recorded, context),
    steps: step.delegation?.listSpare() ?? [],
    ...omitUndefined({ until: continued.until }),
  });
  const records = await mapConcurrently(entries, COPIES_AT_ONCE, ({ call }) => original.recall(call));
  // These changes to knowledge may be those of such a user too.
  if (records.some((record) => record?.changes !== undefined)) return;

  await mapConcurrently([...entries.entries()], COPIES_AT_ONCE, async ([index, entry]) => {
    const record = records[index];
    if (record?.try === entry.try)
      await journal.record(entry.call, { result: record.result, try: record.try });
    else await journal.markUnpaid(entry, 'neverBegun');
  });
  const forgetsYes = await dropsUnanswered(original, entries);
  for (const entry of entries) {
    context.signal.throwIfAborted();
    await journal.begin(copyEntry(forgetsYes ? omitYes(entry) : entry, entry === entries.at(-1)));
  }
}

/** Returns true if the entries lack an unanswered or interrupted write of the original. */
async function dropsUnanswered(original: CallJournal, entries: readonly CallEntry[]): Promise<boolean> {
  const copied = new Set(entries);
  const dropped = original.begun.filter((entry) => !copied.has(entry));
  const logged = dropped.flatMap(({ transcript }) => transcript?.calls ?? []).map(decodeCall);
  const ofTools = await mapConcurrently(dropped.filter(isWrite), COPIES_AT_ONCE, (entry) =>
    readOutcome(original, entry),
  );
  return [...logged.map(({ outcome }) => outcome), ...ofTools].some(
    ({ kind }) => kind === 'unanswered' || kind === 'interrupted',
  );
}

function omitYes({ transcript, use, ...entry }: CallEntry): CallEntry {
  const calls = transcript?.calls?.map(({ followsYes: _followsYes, ...call }) => call);
  return {
    ...entry,
    ...(transcript && { transcript: { ...transcript, ...omitUndefined({ calls }) } }),
    ...(use && { use: omitUnanswered(use) }),
  };
}

function omitUnanswered({ unanswered: _unanswered, ...use }: BegunTool): BegunTool {
  return use;
}

/** Leaves out the entry's times, its reservation, its totals and its owner. */
function copyEntry(entry: CallEntry, isLast: boolean): CallEntry {
  const { call, kind, name, by, unordered, sent, place, system, settings, transcript, use } = entry;
  return {
    call,
    kind,
    name,
    try: entry.try,
    by,
    copy: isLast ? 'last' : 'part',
    ...omitUndefined({ unordered, sent, place, system, settings }),
    ...(transcript && { transcript: copyChange(transcript) }),
    ...(use && { use: omitScope(use) }),
  };
}

/** The fork has its own board, and its own texts from `task.say`. */
function copyChange(change: TranscriptChange): TranscriptChange {
  return {
    ...change,
    state: { ...change.state, board: undefined },
    trust: { ...change.trust, allowed: undefined },
    steering: { ...change.steering, handled: 0 },
  };
}

function omitScope({ scope: _scope, ...use }: BegunTool): BegunTool {
  return use;
}
