/**
 * Keeps the earlier calls of a code agent out of its requests. The agent needs all of them in each attempt, so the
 * history would grow with their square.
 *
 * 1. The task asks an attempt to store its delivered calls, a block at a time. Later requests name that artifact.
 * 2. The state stays the source of truth. If a stored call differs from it, the request has all calls again.
 *    The same applies after a person's retry, so a lost block does not end the task.
 */
import type { ActRequest } from '../task/activity-payloads';
import type { CallRecord, StoredCalls } from './types';
import { FNV_OFFSET, fnvHash } from '../values/fnv-hash';

/** Number of delivered calls from which an attempt stores them. An agent with fewer calls writes nothing. */
const BLOCK = 16;

type CallFields = Pick<ActRequest, 'called' | 'storedCalls' | 'callsToStore'>;

/** Returns the fields with which a request passes `calls`. `latest`: the result of the last attempt. */
export function splitCalls(calls: readonly CallRecord[], latest: StoredCalls | undefined): CallFields {
  const isCurrent = latest !== undefined && hashCalls(calls.slice(0, latest.count)) === latest.checksum;
  const stored = isCurrent ? latest : undefined;
  const called = calls.slice(stored?.count);
  const firstOpen = called.findIndex((call) => !isSettled(call));
  const block = firstOpen < 0 ? called : called.slice(0, firstOpen);
  return {
    ...(called.length > 0 && { called }),
    ...(stored && { storedCalls: stored }),
    ...(block.length >= BLOCK && {
      callsToStore: { count: block.length, checksum: hashCalls(block, stored?.checksum) },
    }),
  };
}

/** Returns true for a call of code whose result an earlier attempt has received. A model has its calls in its transcript. */
function isSettled({ position, place, spare }: CallRecord): boolean {
  return position !== undefined && place === undefined && spare === undefined;
}

/** Returns the FNV-1a hash of the calls. `before`: the hash of the calls before them. */
function hashCalls(calls: readonly CallRecord[], before = FNV_OFFSET): number {
  return calls.reduce((hash, call) => fnvHash(JSON.stringify(call), hash), before);
}
