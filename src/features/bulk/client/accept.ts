/** Accepts the recorded calls of the tasks that wait because a deployment has reworded them. */
import { setTimeout as delay } from 'node:timers/promises';
import { TaskHandle } from '../../../assembly/task-handle';
import { type SelectedTask, selectTasks } from '../../../client/listing/select-tasks';
import { readChangedCalls } from '../../../client/task/changed-calls';
import { countAcceptances, hashChanges } from '../../../core/delegation/acceptance';
import { isCadreError } from '../../../core/errors/failures';
import { stepState } from '../../../core/event-log/state';
import { formatQuestion, isCodeChanged, openQuestions } from '../../../core/task/details';
import type { FixedSelection } from '../../../core/task/selection';
import { readRunningTask } from '../../undo/client/read-running-task';
import type { BulkItem, BulkOutcome, LeftItem, Target } from '../core/bulk';
import type { Action, BulkClient, TaskPreview } from './action';

type Outcome = Omit<BulkOutcome, 'id'>;

/** Time in ms to wait for a step that checks whether its code was rolled back. It is not parked meanwhile. */
const RECHECK_PATIENCE = 30_000;
const POLL_INTERVAL = 500;

export class Accept implements Action {
  constructor(private readonly client: BulkClient) {}

  select(selection: FixedSelection): AsyncIterable<SelectedTask> {
    return selectTasks(this.client, this.client.cadre, selection, true);
  }

  arrange(tasks: readonly SelectedTask[]): SelectedTask[] {
    return tasks.toSorted((a, b) => a.startedAt - b.startedAt);
  }

  async preview({ id }: SelectedTask): Promise<TaskPreview> {
    const found = await readRunningTask(this.client.temporal, id);
    if (found?.state === undefined) return {};
    const { state, firstRunId } = found;
    const calls = await readChangedCalls(state, this.client.artifacts);
    const listed: { item: BulkItem; target: Target }[] = [];
    const left: LeftItem[] = [];
    for (const question of openQuestions(state)) {
      if (question.kind !== 'parked' || !isCodeChanged(question.failure)) continue;
      const { step, failure, answers } = question;
      if (answers.includes('accept')) {
        const item = { id, step, changedCalls: calls.filter(({ caller }) => caller === step) };
        const wait = { step, id: hashChanges(failure) };
        listed.push({ item, target: { id, firstRunId, wait, acceptances: countAcceptances(state, step) } });
      } else {
        const { text: message, command } = formatQuestion(id, question);
        left.push({ id, step, reason: 'needsDecision', message, command });
      }
    }
    return { listed, left };
  }

  async apply(target: Target, note: string): Promise<Outcome> {
    const { id, wait } = target;
    const task = new TaskHandle(this.client.temporal, this.client.artifacts, id);
    for (const deadline = Date.now() + RECHECK_PATIENCE; Date.now() < deadline; await delay(POLL_INTERVAL)) {
      const obstacle = await this.findObstacle(target);
      if (obstacle === 'rechecking') continue;
      if (obstacle !== undefined || wait === undefined) return obstacle ?? { status: 'unneeded' };
      try {
        await task.acceptChanges(wait.step, wait.id, note);
        return { status: 'requested' };
      } catch (error) {
        // The workflow refuses the decision if the wait has ended or changed since the read.
        if (!isCadreError(error) || error.type !== 'NotParked') throw error;
      }
    }
    return {
      status: 'failed',
      message: 'is running its code again. Repeat the command if it still waits afterwards',
    };
  }

  /** Returns undefined if the step still waits with the changes of the preview. */
  private async findObstacle(target: Target): Promise<Outcome | 'rechecking' | undefined> {
    const { id, firstRunId, wait, acceptances } = target;
    const found = await readRunningTask(this.client.temporal, id);
    if (found?.state === undefined || wait === undefined) return { status: 'unneeded' };
    const now = stepState(found.state, wait.step);
    const isUndecided =
      found.firstRunId === firstRunId && countAcceptances(found.state, wait.step) === acceptances;
    if (isUndecided && (now.kind === 'waiting' || now.kind === 'scheduled')) return 'rechecking';
    const shown = found.waits.find(({ step }) => step === wait.step);
    if (shown === undefined) return { status: 'unneeded' };
    if (isUndecided && now.kind === 'parked' && hashChanges(now.failure) === wait.id) return undefined;
    return { status: 'changed', message: shown.message, command: shown.command };
  }
}
