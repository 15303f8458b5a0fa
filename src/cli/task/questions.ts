import { isCodeChanged, openQuestions, formatQuestion } from '../../core/task/details';
import { type TaskState, isOpen } from '../../core/task/state';
import type { Output } from '../output';
import { fixFor } from '../../core/failures';

/** Writes the open questions of a task, each with the command that answers it. */
export function writeQuestions(id: string, state: TaskState, output: Output): void {
  if (!isOpen(state.phase)) return;
  for (const question of openQuestions(state)) {
    const { text, command } = formatQuestion(id, question);
    output.line();
    output.line(`${output.paint('yellow', '!')} ${text}`);
    if (question.kind === 'parked' && isCodeChanged(question.failure))
      output.line(`  → ${fixFor(question.failure.type, { task: id, step: question.step })}`);
    output.line(`  → ${command}`);
  }
}
