/** Chooses the sentence that follows an answer whose work is unfinished. The model's own text may claim success. */
import { log } from '@temporalio/activity';
import type { AnyAgent } from '../../../activities/define-agent';
import { hasOpenWork } from '../../../core/delegation/open-work';
import { planStep } from '../../../core/event-log/state';
import type { TaskContext } from '../../../core/task/task-scope';
import { ANSWER_STEP } from '../../../core/thread/turn';
import type { EndedTask } from './turn-report';

/** It names no tool, because a page may hide them. */
export const UNFINISHED_NOTE = 'Some of the requested work was not completed.';

/** Returns undefined if the turn has finished its work. The option of the thread's agent applies, also after a handoff. */
export function chooseUnfinishedNote(
  { task, start }: EndedTask,
  agents: ReadonlyMap<string, AnyAgent>,
): string | undefined {
  const step = planStep(task, ANSWER_STEP);
  if (step === undefined || !hasOpenWork(task, step)) return undefined;
  const option = agents.get(start.agent)?.unfinishedNote;
  try {
    const note = typeof option === 'function' ? option(start.task.context ?? ({} as TaskContext)) : option;
    return typeof note === 'string' && note.trim() !== '' ? note : UNFINISHED_NOTE;
  } catch (error) {
    log.warn(`\`unfinishedNote\` of agent "${start.agent}" threw, so the turn has the default sentence`, {
      error,
    });
    return UNFINISHED_NOTE;
  }
}
