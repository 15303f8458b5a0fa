/** The open writes of a step that 0.8.0 has begun to check. Such a step keeps that release's terms. */
import { hasWorked } from '../../core/delegation/call-outcome';
import type { EndedCall } from '../../storage/transcript/ended-call';
import { type OpenWrites, findLaterCalls } from './open-writes';
import { wasCompleted } from './was-completed';

/** Returns true if 0.8.0 has marked one of the calls as open. */
export function hasEarlierOpenWrite(calls: readonly EndedCall[]): boolean {
  return calls.some(({ isOpen, excerpt }) => isOpen && excerpt?.version === undefined);
}

export function findEarlierOpenWrites(calls: readonly EndedCall[]): OpenWrites {
  const candidates = calls.filter(({ isOpen }) => isOpen);
  const done = calls.filter(({ outcome, isOpen }) => hasWorked(outcome) && !isOpen);
  const open = candidates.filter((call) => {
    const since = done.filter(({ answer }) => answer >= call.answer);
    return !wasCompleted(call, candidates, since);
  });
  const writes = done.filter(({ excerpt }) => excerpt?.read === undefined);
  return { open, skipped: [], ...findLaterCalls(open, writes) };
}
