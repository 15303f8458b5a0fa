import { condition } from '@temporalio/workflow';
import { countAcceptances } from '../../core/delegation/acceptance';
import { isTaskFull } from '../../core/delegation/full-task';
import type { QuestionCall } from '../../core/hooks/hook-request';
import { type Question, openQuestions, findAgentInQuestion } from '../../core/task/details';
import { type TaskState, planStep, resolutionsOf, undoStep } from '../../core/event-log/state';
import { approvalSubject } from '../../core/task/step-inputs';
import type { TaskRecord } from '../event-log/task-record';
import { hasHook, startHook } from './start-hook';
import { formatUndoSuffix } from '../../core/saga/failed-undos';
import { UNDO_IS_LATE, listHoldingUndos } from '../../core/saga/late-undos';

/** Starts `onQuestion` once for each wait for a person. */
export class QuestionHook {
  /** Keys of the waits that have been reported. */
  private reported = new Set<string>();
  private isEnabled: boolean | undefined;
  /** Hooks start one at a time, because many large inputs would not fit into one workflow task. */
  private starting: Promise<void> = Promise.resolve();
  private pending = 0;

  constructor(private readonly task: TaskRecord) {}

  /** Marks the open questions as reported by the previous run. */
  skipOpen(): void {
    const { state } = this.task;
    this.reported = new Set(openQuestions(state).map((question) => keyOf(state, question)));
  }

  /** Starts the hook for each new question. */
  update(): void {
    if (this.isEnabled === false) return;
    const { state } = this.task;
    const open = new Map(openQuestions(state).map((question) => [keyOf(state, question), question]));
    // A step may ask the same question again. A parked step that is only rechecked is still the same wait.
    for (const key of this.reported) if (!open.has(key) && !key.startsWith(PARKED)) this.reported.delete(key);
    for (const [key, question] of open) {
      if (this.reported.has(key) || !(this.isEnabled ??= hasHook('onQuestion'))) continue;
      this.reported.add(key);
      this.start(callOf(state, question));
    }
  }

  /** Returns true if the hook of an open question has not started yet. */
  isStarting(): boolean {
    this.update();
    return this.pending > 0;
  }

  started(): Promise<void> {
    return condition(() => this.pending === 0);
  }

  private start(call: QuestionCall): void {
    this.pending += 1;
    this.starting = this.starting.then(async () => {
      await startHook(this.task.state, call);
      this.pending -= 1;
    });
  }
}

const PARKED = 'parked';

function keyOf(state: TaskState, question: Question): string {
  if (question.kind !== PARKED) return `${question.kind} ${question.step} ${question.hash}`;
  if (question.isSave) return `${PARKED} save ${question.undoing} ${state.saving?.retries ?? 0}`;
  // The compensations of late work run in the reverse order of this list, so they share one question.
  if (question.failure.type === UNDO_IS_LATE.type)
    return `${PARKED} late undo of ${listHoldingUndos(state).find(({ asks }) => asks)?.step}`;
  const step = question.undoing ? undoStep(question.step) : question.step;
  const suffix = question.undoing ? formatUndoSuffix(state, question.step) : '';
  // A caller continues without a retry after an acceptance or a rollback, and may then be parked again.
  const later = `${countAcceptances(state, step)} ${isTaskFull(question.failure)}`;
  return `${PARKED} ${step}${suffix} ${resolutionsOf(state, step)} ${later}`;
}

function callOf(state: TaskState, question: Question): QuestionCall {
  const step = planStep(state, question.step);
  return {
    hook: 'onQuestion',
    question,
    agent: findAgentInQuestion(state, question),
    instruction: step?.instruction ?? '',
    ...(step !== undefined && question.kind === 'approval' ? { inputs: approvalSubject(state, step) } : {}),
  };
}
