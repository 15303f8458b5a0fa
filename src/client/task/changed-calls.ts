import { inputOfCall, nameCallee } from '../../core/delegation/call-results';
import type { ChangedCall } from '../../core/delegation/changed-call';
import { type TaskState, isOpen, planStep } from '../../core/event-log/state';
import { openQuestions } from '../../core/task/details';
import type { ArtifactStore } from '../../storage/artifact-store';
import { load } from '../../storage/stored-values';

/** Returns the calls that a person can accept now. Throws ArtifactMissing. */
export async function readChangedCalls(state: TaskState, artifacts: ArtifactStore): Promise<ChangedCall[]> {
  const calls: ChangedCall[] = [];
  for (const question of isOpen(state.phase) ? openQuestions(state) : []) {
    if (question.kind !== 'parked' || !question.answers.includes('accept')) continue;
    for (const { step, now } of question.failure.changes ?? []) {
      const recorded = planStep(state, step);
      if (recorded === undefined) continue;
      const input = await load(artifacts, inputOfCall(recorded) ?? { value: null });
      const before = { input, instruction: recorded.instruction };
      const agent = nameCallee(recorded);
      calls.push({ caller: question.step, step, agent, before, now: await load(artifacts, now) });
    }
  }
  return calls;
}
