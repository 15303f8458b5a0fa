/** Reads from the journal of an agent what became of its calls of write tools. */
import { memoryRecordName } from '../../core/crdt/facts';
import { type CallStop, type RecordedOutcome, classifyCall } from '../../core/delegation/classify-call';
import { isRecord } from '../../core/values/json';
import { mapConcurrently } from '../../util/map-concurrently';
import { type CallEntry, type CallJournal, isWrite } from './call-journal';

/** A call of a write tool. */
export interface Write {
  readonly entry: CallEntry;
  /** The record of the call. */
  readonly result: unknown;
  readonly outcome: RecordedOutcome;
  /** The changes to a memory or a workspace are dropped if their agent fails. */
  readonly target: 'memory' | 'workspace' | 'outside';
}

const READS_AT_ONCE = 8;

/** Returns each call once, in the order of their starts. */
export async function readWrites(journal: CallJournal, agent: string): Promise<Write[]> {
  await journal.open();
  const hasMemory = journal.begun.some(({ name }) => name === memoryRecordName(agent));
  const lastTries = await listLastTries(
    journal,
    journal.begun.filter((entry) => isWrite(entry) && !entry.use?.isRead),
  );
  return mapConcurrently(lastTries, READS_AT_ONCE, async (entry): Promise<Write> => {
    const result = (await journal.recall(entry.call))?.result;
    const write = { entry, result, outcome: await readOutcome(journal, entry) };
    if (hasMemory && ['remember', 'forget'].includes(entry.name)) return { ...write, target: 'memory' };
    return { ...write, target: isRecord(result) && 'workspace' in result ? 'workspace' : 'outside' };
  });
}

/** Classifies the call of `entry` by its record. Without a record, the end of this try counts. */
export async function readOutcome(journal: CallJournal, entry: CallEntry): Promise<RecordedOutcome> {
  const record = await journal.recall(entry.call);
  return classifyCall(record, record ? undefined : await readStop(journal, entry));
}

/** Returns the last try of each call among `entries`. Tries that never began do not count. */
export async function listLastTries(
  journal: Pick<CallJournal, 'hasNeverBegun'>,
  entries: readonly CallEntry[],
): Promise<CallEntry[]> {
  const neverBegun = await mapConcurrently(entries, READS_AT_ONCE, (entry) => journal.hasNeverBegun(entry));
  const begun = entries.filter((_, index) => !neverBegun[index]);
  return [...new Map(begun.map((entry) => [entry.call, entry])).values()];
}

/** Returns true if this try has ended before its tool began, for example to wait for an approval. */
export async function hasNotRun(journal: CallJournal, entry: CallEntry): Promise<boolean> {
  return classifyCall(undefined, await readStop(journal, entry)).kind === 'notRun';
}

async function readStop(journal: CallJournal, entry: CallEntry): Promise<CallStop | undefined> {
  if (!(await journal.isMarkedUnpaid(entry))) return undefined;
  if (await journal.hasNeverBegun(entry)) return 'neverBegun';
  if (await journal.hasThrown(entry)) return 'error';
  return entry.use?.asks === undefined ? 'question' : 'approval';
}
