/** Chooses the sentence that follows an answer whose work is unfinished. The model's own text may claim success. */
import { log } from '@temporalio/activity';
import type { AnyAgent } from '../../../activities/define-agent';
import { hasOpenWork } from '../../../core/delegation/open-work';
import { type TaskState, planStep } from '../../../core/event-log/state';
import { scopeFields } from '../../../core/task/task-scope';
import type { StartedTurn } from '../../../core/thread/records';
import { ANSWER_STEP } from '../../../core/thread/turn';

/** It names no tool, because a page may hide them. */
export const UNFINISHED_NOTE = 'Some of the requested work was not completed.';

/** Returns undefined if the turn has finished its work. The option of the thread's agent applies, also after a handoff. */
export function chooseUnfinishedNote(
  { task, start }: { readonly task: TaskState; readonly start: StartedTurn },
  agents: ReadonlyMap<string, AnyAgent>,
): string | undefined {
  const step = planStep(task, ANSWER_STEP);
  if (step === undefined || !hasOpenWork(task, step)) return undefined;
  const option = agents.get(start.agent)?.unfinishedNote;
  try {
    const note = typeof option === 'function' ? option(scopeFields(start.task).context) : option;
    return typeof note === 'string' && note.trim() !== '' ? note : UNFINISHED_NOTE;
  } catch (error) {
    log.warn(`\`unfinishedNote\` of agent "${start.agent}" threw, so the turn has the default sentence`, {
      error,
    });
    return UNFINISHED_NOTE;
  }
}
