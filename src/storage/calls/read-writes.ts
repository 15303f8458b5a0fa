/** Reads from the journal of an agent which of its write tools have run. */
import { memoryRecordName } from '../../core/crdt/facts';
import { isRecord, valueAt } from '../../core/values/json';
import { mapConcurrently } from '../../util/map-concurrently';
import { type CallEntry, type CallJournal, isWrite } from './call-journal';

/** `notRun`: the tool has not run in its agent's step. `interrupted`: the call has no result. */
export type WriteOutcome = 'completed' | 'failed' | 'interrupted' | 'notRun';

/** A call of a write tool. */
export interface Write {
  readonly entry: CallEntry;
  /** The record of the call. */
  readonly result: unknown;
  readonly outcome: WriteOutcome;
  /** The changes to a memory or a workspace are dropped if their agent fails. */
  readonly target: 'memory' | 'workspace' | 'outside';
}

const READS_AT_ONCE = 8;
/** The fields of a record whose tool has not run in its agent's step. */
const NOT_RUN = ['step', 'refusal', 'limit', 'reused'];

/** Returns each call once, in the order of their starts. */
export async function readWrites(journal: CallJournal, agent: string): Promise<Write[]> {
  await journal.open();
  const hasMemory = journal.begun.some(({ name }) => name === memoryRecordName(agent));
  const lastTries = await listLastTries(journal, journal.begun.filter(isWrite));
  return mapConcurrently(lastTries, READS_AT_ONCE, async (entry): Promise<Write> => {
    const result = (await journal.recall(entry.call))?.result;
    const write = { entry, result, outcome: classifyWrite(result) };
    if (hasMemory && ['remember', 'forget'].includes(entry.name)) return { ...write, target: 'memory' };
    return { ...write, target: isRecord(result) && 'workspace' in result ? 'workspace' : 'outside' };
  });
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

/** `result`: the record of the call, if it has one. */
export function classifyWrite(result: unknown): WriteOutcome {
  if (result === undefined) return 'interrupted';
  if (!isRecord(result)) return 'failed';
  if (NOT_RUN.some((field) => field in result) || isRefusalAsError(result)) return 'notRun';
  return 'output' in result ? 'completed' : 'failed';
}

/** A person's refusal of a write after untrusted text may be recorded as an error. */
function isRefusalAsError({ error, decisions }: Readonly<Record<string, unknown>>): boolean {
  const isRefusal = (decision: unknown): boolean =>
    valueAt(decision, ['type']) === 'toolRefused' && valueAt(decision, ['rationale']) === error;
  return Array.isArray(decisions) && decisions.some(isRefusal);
}
