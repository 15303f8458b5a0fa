import { setTimeout as delay } from 'node:timers/promises';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { isCadreError } from '../../../src/core/errors/failures';
import { type Question, openQuestions } from '../../../src/core/task/details';
import type { PathContext, RunOptions } from './path';

const POLL_INTERVAL = 200;

/** The person whom a task asks. The task need not exist yet. */
export class Person {
  constructor(
    private readonly task: TaskHandle<unknown>,
    private readonly context: PathContext,
  ) {}

  /** Answers each step when it asks, in order. */
  async answerAll(answers: RunOptions['answers'] = {}): Promise<void> {
    for (const [step, answer] of Object.entries(answers)) {
      await this.asked(step, 'approval', 'question');
      this.context.service.receive({ name: `${step} answered` });
      await this.answer(step, answer);
    }
  }

  async answer(step: string, answer: string): Promise<void> {
    const { hash } = await this.task.question(this.idOf(step));
    await this.task.answer(this.idOf(step), answer, { hash });
  }

  /** Resolves when `step` has an open question of one of the `kinds`. */
  async asked(step: string, ...kinds: Question['kind'][]): Promise<void> {
    const matches = (one: Question): boolean => one.step === this.idOf(step) && kinds.includes(one.kind);
    while (!((await this.questions()).some(matches) && (await this.isWaiting())))
      await delay(POLL_INTERVAL, undefined, { signal: this.context.signal });
  }

  /** Returns the id that a step of the scenario has in the task. */
  idOf(step: string): string {
    return `${this.context.prefix ?? ''}${step}`;
  }

  /** The log shows a failure before the workflow has handled it. Until then, `resolve` throws NotParked. */
  private async isWaiting(): Promise<boolean> {
    const { status, raw } = await this.context.client.temporal.workflow.getHandle(this.task.id).describe();
    return status.name === 'RUNNING' && !raw.pendingWorkflowTask && !raw.pendingActivities?.length;
  }

  private async questions(): Promise<Question[]> {
    try {
      return openQuestions((await this.task.describe()).state);
    } catch (error) {
      if (isCadreError(error) && error.type === 'TaskNotFound') return [];
      throw error;
    }
  }
}
