/** Runs the passes of a task's function as local activities. History does not store their inputs. */
import { CancellationScope, proxyLocalActivities } from '@temporalio/workflow';
import {
  type PassOutcome,
  type PassRequest,
  lostPassEvent,
  passEvents,
  passRequest,
} from '../../core/delegation/pass';
import { failureInfo } from '../../core/failure-info';
import { PASS_ACTIVITY } from '../../core/names';
import type { AgentStep } from '../../core/task/plan';
import { inOrder } from '../local-order';
import type { TaskRecord } from '../task/task-record';

type Activities = { [PASS_ACTIVITY](request: PassRequest): Promise<PassOutcome> };

export class Passes {
  private token: string | undefined;

  constructor(
    private readonly task: TaskRecord,
    private readonly reassigns: boolean,
  ) {}

  /** Runs one pass and records its events. After a cache miss the state is the same, and the next pass replays. */
  async run(step: AgentStep): Promise<void> {
    const { task, token, reassigns } = this;
    const { [PASS_ACTIVITY]: pass } = proxyLocalActivities<Activities>({
      startToCloseTimeout: '5 minutes',
      scheduleToCloseTimeout: '30 minutes',
      // About two minutes, for an outage of the store. The activity ends other failures sooner.
      retry: { initialInterval: 100, maximumInterval: 2000, maximumAttempts: 60 },
      summary: `${step.id}: ${step.agent}`,
    });
    const request = passRequest(task.state, step, { now: Date.now(), token, reassigns });
    try {
      const outcome = await CancellationScope.nonCancellable(() => inOrder(pass(request)));
      this.token = outcome.token;
      for (const event of passEvents(task.state, outcome)) task.record(event);
    } catch (error) {
      task.record(lostPassEvent(failureInfo(error)));
    }
  }
}
