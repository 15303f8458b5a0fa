/** Finds the unanswered writes of earlier turns that a turn has asked about, and that must hold up the next turn too. */
import { openJournalOf } from '../../../client/task/effects';
import { callsOf } from '../../../core/delegation/call-tree';
import { mayHaveEffect } from '../../../core/delegation/classify-call';
import { compareOrder, describeOrder, formatPlace } from '../../../core/delegation/earlier-work';
import { listWorkOfTask } from '../../../core/delegation/task-work';
import type { WorkSource } from '../../../core/delegation/types';
import { type TaskState, planStep } from '../../../core/event-log/state';
import type { Step } from '../../../core/task/plan';
import type { StartedTurn } from '../../../core/thread/records';
import type { ReplacedWrite } from '../../../core/thread/replaced-write';
import { valueAt } from '../../../core/values/json';
import { waive } from '../../../models/gate/inherited-writes';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { readOutcome } from '../../../storage/calls/read-writes';
import { mapConcurrently } from '../../../util/map-concurrently';

/** A question that has shown unanswered writes. */
interface DoubtQuestion {
  readonly order: string;
  readonly hasYes: boolean;
}

const READS_AT_ONCE = 8;
const APPROVAL = '/approval';

/**
 * Returns nothing if the turn has not asked, or has got only yeses. After a no and a later yes, the writes hold up only
 * equal calls, as within a step.
 */
export async function listOpenDoubts(
  start: StartedTurn,
  state: TaskState,
  artifacts: ArtifactStore,
): Promise<ReplacedWrite[]> {
  const replaced = (start.replacedWrites ?? [])
    .filter(({ unanswered }) => unanswered && !unanswered.isWaived)
    .map(({ isRegenerated: _isRegenerated, result: _result, ...write }) => write);
  const inherited = [...(start.state.unansweredWrites ?? []), ...replaced];
  if (inherited.length === 0) return [];
  const found = await mapConcurrently(listWorkOfTask(state), READS_AT_ONCE, (source) =>
    listQuestions(state, source, artifacts),
  );
  const questions = found.flat().toSorted(compareOrder);
  if (questions.every(({ hasYes }) => hasYes)) return [];
  const endsWithYes = questions.at(-1)?.hasYes;
  return inherited.map((write) => (endsWithYes && !write.unanswered?.isTolerated ? waive(write) : write));
}

async function listQuestions(
  state: TaskState,
  { step, agent }: WorkSource,
  artifacts: ArtifactStore,
): Promise<DoubtQuestion[]> {
  const journal = await openJournalOf(state, planStep(state, step) as Step, artifacts, agent);
  // A yes starts the step of a delegate, of a handoff or of a tool with `compensate`.
  const hasStep = (place: string): boolean =>
    callsOf(state, step).some(({ call }) => `${call?.place}/`.startsWith(`${place}/`));
  const questions: DoubtQuestion[] = [];
  for (const entry of new Map(journal.begun.map((one) => [one.call, one])).values()) {
    const { place = '', use, call } = entry;
    // The terms of a delegate's question are a separate record.
    const isOfDelegate = place.endsWith(APPROVAL);
    const terms = isOfDelegate ? (await journal.recall(call))?.result : use;
    if (valueAt(terms, ['unanswered']) === undefined) continue;
    const hasYes = isOfDelegate
      ? hasStep(place.slice(0, -APPROVAL.length))
      : hasStep(place) || mayHaveEffect(await readOutcome(journal, entry));
    questions.push({ order: `${describeOrder(state, step)} ${formatPlace(place)}`, hasYes });
  }
  return questions;
}
