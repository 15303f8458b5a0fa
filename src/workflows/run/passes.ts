/**
 * Runs the passes of a task's functions as local activities. History does not store their inputs. Only one pass runs
 * at a time, so that two functions cannot take the same message.
 */
import { CancellationScope, proxyLocalActivities } from '@temporalio/workflow';
import {
  type PassOutcome,
  type PassRequest,
  isAbandoned,
  lostPassEvents,
  passEvents,
  passRequest,
} from '../../core/delegation/pass';
import { failureInfo } from '../../core/errors/failure-info';
import { PASS_ACTIVITY } from '../../core/naming/names';
import type { AgentStep } from '../../core/task/plan';
import { inOrder } from '../local-order';
import type { QueuePlace } from '../task/queue-place';
import type { TaskRecord } from '../event-log/task-record';
import { LOCAL_RETRY_THRESHOLD } from '../until-permitted';
import { readScheduledTime } from './scheduled-time';

type Activities = { [PASS_ACTIVITY](request: PassRequest): Promise<PassOutcome> };

export class Passes {
  /** Tokens of the suspended functions, by step id. */
  private readonly tokens = new Map<string, string | undefined>();
  /** Settles when the last pass has ended. Undefined while none runs. */
  private last: Promise<void> | undefined;
  private readonly scheduledAt = readScheduledTime();

  constructor(
    private readonly task: TaskRecord,
    private readonly reassigns: boolean,
    private readonly queue: QueuePlace | undefined,
  ) {}

  /** Runs one pass and records its events. After a cache miss the state is the same, and the next pass replays. */
  async run(step: AgentStep): Promise<void> {
    const { task, reassigns, last } = this;
    let end = (): void => undefined;
    const turn = (this.last = new Promise((resolve) => (end = resolve)));
    let needsKey = false;
    try {
      if (last !== undefined) {
        await last;
        if (CancellationScope.current().consideredCancelled || isAbandoned(task.state, step.id)) return;
      }
      const request = passRequest(task.state, step, {
        now: Date.now(),
        token: this.tokens.get(step.id),
        reassigns,
        canQueue: this.queue?.canQueue ?? false,
        scheduledAt: this.scheduledAt,
      });
      const outcome = await CancellationScope.nonCancellable(() => inOrder(startPass(step, request)));
      needsKey = outcome.needsKey !== undefined && !isAbandoned(task.state, step.id);
      this.tokens.set(step.id, outcome.token);
      for (const event of passEvents(task.state, step.id, outcome)) task.record(event);
    } catch (error) {
      for (const event of lostPassEvents(task.state, step.id, failureInfo(error))) task.record(event);
    } finally {
      if (this.last === turn) this.last = undefined;
      end();
    }
    // Other passes continue during the wait. Afterwards, this one is due again.
    if (needsKey) await this.queue?.waitForCall();
  }
}

function startPass(step: AgentStep, request: PassRequest): Promise<PassOutcome> {
  const { [PASS_ACTIVITY]: pass } = proxyLocalActivities<Activities>({
    startToCloseTimeout: '5 minutes',
    scheduleToCloseTimeout: '30 minutes',
    // About two minutes, for an outage of the store. The activity ends other failures sooner.
    retry: { initialInterval: 100, maximumInterval: 2000, maximumAttempts: 60 },
    localRetryThreshold: LOCAL_RETRY_THRESHOLD,
    summary: `${step.id}: ${step.agent}`,
  });
  return pass(request);
}
