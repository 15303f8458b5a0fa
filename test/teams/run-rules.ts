/** The progress that `run` streams, and the person who accepts its reworded call after a kill. */
import { setTimeout as delay } from 'node:timers/promises';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { isOpen } from '../../src/core/event-log/state';
import type { Outcome } from './outcome';

/** Reading the parts takes time, so only every fifth team and those with a kill are checked. */
const CHECKED_EVERY = 5;

export async function checkProgress({ team, task, failure, ledger }: Outcome): Promise<string[]> {
  if ((team.host ?? 'task') !== 'task' || failure === 'Hung') return [];
  if (team.seed % CHECKED_EVERY !== 0 && !ledger.hasCrashed) return [];
  const streamed: string[] = [];
  for await (const part of task.parts())
    if (part.type === 'text' && part.step === 'run') streamed.push(part.text);
  const all = team.script.rounds.map((_moves, round) => `round ${round}\n`);
  // A failed task has streamed at least its first round.
  const expected = failure === undefined ? all : all.slice(0, Math.max(1, streamed.length));
  return streamed.join('') === expected.join('') ? [] : [`\`run\` has streamed ${JSON.stringify(streamed)}`];
}

/** Tries until the task takes the decision. A step is not parked while it checks its code again. */
export async function acceptCalls(task: TaskHandle<unknown>): Promise<void> {
  while (isOpen((await task.describe()).state.phase)) {
    try {
      return await task.resolve('run', 'accept', 'Only the wording has changed');
    } catch (error) {
      if ((error as { type?: string }).type !== 'NotParked') throw error;
      await delay(100);
    }
  }
}
