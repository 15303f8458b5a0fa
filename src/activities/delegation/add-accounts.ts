/** Reads the accounts of a model's calls. This precedes the attempt, so no decision depends on which read ends first. */
import { isWhollyUndone } from '../../core/delegation/account';
import type { CallRecord, WorkSource } from '../../core/delegation/types';
import type { CallStore } from '../../storage/calls/call-places';
import { readAccount } from '../../storage/calls/read-account';
import { mapConcurrently } from '../../util/map-concurrently';
import { hasBuiltInAct } from '../definition/built-in-mark';
import type { AnyAgent } from '../define-agent';
import { isModelAgent } from '../definition/model-agent-mark';

const READS_AT_ONCE = 4;

/** Adds `account` to the records with `work`, and `noEffect` to failed calls of which nothing stays. */
export function addAccounts(
  records: readonly CallRecord[],
  store: CallStore,
  agents: ReadonlyMap<string, AnyAgent>,
): Promise<CallRecord[]> {
  return mapConcurrently(records, READS_AT_ONCE, async (record): Promise<CallRecord> => {
    const { work, result, refused, noEffect } = record;
    if (work === undefined || result === undefined || noEffect) return record;
    const sources = work.map((source) => markWrapped(source, agents.get(source.agent)));
    const account = await readAccount(sources, store);
    // A refused call keeps its place, so that `max` limits how often a person is asked.
    const freesPlace = 'failure' in result && !refused && isWhollyUndone(account);
    return { ...record, account, ...(freesPlace && { noEffect: true }) };
  });
}

/** A user's function around the `act` of a model agent may write too. */
function markWrapped(source: WorkSource, agent: AnyAgent | undefined): WorkSource {
  const isWrapped = agent !== undefined && isModelAgent(agent) && !hasBuiltInAct(agent);
  return isWrapped && source.action !== undefined ? { ...source, unrecorded: 'possible' } : source;
}
