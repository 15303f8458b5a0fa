/** Decides whether an agent's work is finished, unfinished, or in a doubt that only a person can settle. */
import { isInDoubt } from '../../core/delegation/call-outcome';
import type { AskAside } from '../loop/agent-part';
import type { Conversing } from '../loop/transcript';
import type { WorkDoubt } from './ask-about-work';
import type { Shortfall } from './describe-unfinished';
import { type OpenWrites, isUnanswered } from './open-writes';
import { askForVerdict, isEarned } from './recovery-check';

export type Work = OpenWrites &
  Shortfall & {
    /** True if the final check of 0.8.0 applies. It believes any verdict, and asks no person. */
    readonly hasEarlierTerms: boolean;
  };

export type Judgement = 'finished' | 'unfinished' | WorkDoubt;

/** Makes the recovery check only if the records do not decide. `isReported`: true if a doubt ends like unfinished work. */
export async function judgeWork(
  conversation: Conversing<unknown>,
  work: Work,
  ask: AskAside,
  isReported: boolean,
): Promise<Judgement> {
  const { open, cutOff, conflicts, hasEarlierTerms } = work;
  const unfinished = findDoubt(work) ?? 'unfinished';
  if (cutOff !== undefined || conflicts.length > 0) return unfinished;
  if (open.length === 0) return 'finished';
  if (!work.mayBeReplaced) return unfinished;

  const verdict = await askForVerdict(conversation, work, ask);
  if (hasEarlierTerms) return verdict?.isRecovered ? 'finished' : 'unfinished';
  if (verdict === undefined) return 'unreliable';
  // The controls are skipped if their answers would change nothing.
  if (verdict.isRecovered && hasOnlyUntrustedReads(work)) return 'untrusted';
  if (!verdict.isRecovered && (isReported || unfinished !== 'unfinished')) return unfinished;
  if (!(await isEarned(verdict, ask))) return 'unreliable';
  return verdict.isRecovered ? 'finished' : 'unfinished';
}

/** Returns the reason why an open write may have happened after all. An undo would then be wrong. */
export function findDoubt({ open, hasEarlierTerms }: Work): WorkDoubt | undefined {
  if (hasEarlierTerms) return undefined;
  const outcomes = open.map(({ outcome }) => outcome);
  if (outcomes.some(isUnanswered)) return 'unanswered';
  if (outcomes.some(isInDoubt)) return 'reported';
  return outcomes.some((one) => one.kind === 'unfinished' && one.hasDoubt) ? 'delegate' : undefined;
}

/** Returns true if only a stranger's text follows the last open write. Such text could ask the model for a yes. */
function hasOnlyUntrustedReads({ open, completed }: OpenWrites): boolean {
  const last = open.at(-1)?.answer ?? Infinity;
  return completed.every(({ answer, excerpt }) => answer <= last || excerpt?.read === 'untrusted');
}
