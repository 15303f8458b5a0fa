/** Accepts the recorded calls of the tasks that wait because a deployment has reworded them. */
import { TaskHandle } from '../../../assembly/task-handle';
import { type SelectedTask, selectTasks } from '../../../client/listing/select-tasks';
import { readChangedCalls } from '../../../client/task/changed-calls';
import { hashChanges } from '../../../core/delegation/acceptance';
import { isCadreError } from '../../../core/errors/failures';
import { stepState } from '../../../core/event-log/state';
import { formatQuestion, isCodeChanged, openQuestions } from '../../../core/task/details';
import type { FixedSelection } from '../../../core/task/selection';
import { readRunningTask } from '../../undo/client/read-running-task';
import type { BulkItem, BulkOutcome, LeftItem, Target } from '../core/bulk';
import type { Action, BulkClient, TaskPreview } from './action';

type Outcome = Omit<BulkOutcome, 'id'>;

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
        listed.push({ item, target: { id, firstRunId, wait: { step, id: hashChanges(failure) } } });
      } else {
        const { text: message, command } = formatQuestion(id, question);
        left.push({ id, step, reason: 'needsDecision', message, command });
      }
    }
    return { listed, left };
  }

  async apply(target: Target, note: string): Promise<Outcome> {
    const { id, wait } = target;
    const { temporal, artifacts } = this.client;
    const obstacle = await this.findObstacle(target);
    if (obstacle !== undefined || wait === undefined) return obstacle ?? { status: 'unneeded' };
    try {
      await new TaskHandle(temporal, artifacts, id).acceptChanges(wait.step, wait.id, note);
      return { status: 'requested' };
    } catch (error) {
      // The workflow refuses the decision if the wait has ended or changed since the read.
      const later = isCadreError(error) && error.type === 'NotParked' && (await this.findObstacle(target));
      if (later) return later;
      throw error;
    }
  }

  /** Returns undefined if the step still waits with the changes of the preview. */
  private async findObstacle({ id, firstRunId, wait }: Target): Promise<Outcome | undefined> {
    const found = await readRunningTask(this.client.temporal, id);
    const shown = found?.waits.find(({ step }) => step === wait?.step);
    if (found?.state === undefined || shown === undefined) return { status: 'unneeded' };
    const now = stepState(found.state, shown.step);
    const isSame = now.kind === 'parked' && hashChanges(now.failure) === wait?.id;
    if (found.firstRunId === firstRunId && isSame) return undefined;
    return { status: 'changed', message: shown.message, command: shown.command };
  }
}
