import {
  type Client,
  ScheduleAlreadyRunning,
  type ScheduleDescription,
  type ScheduleHandle,
  ScheduleNotFoundError,
  type ScheduleOptions,
  type ScheduleOverlapPolicy,
} from '@temporalio/client';
import { failureInfo } from '../core/errors/failure-info';
import { CadreError, inputInvalid } from '../core/errors/failures';
import { canonicalJson } from '../core/values/json';
import {
  HAS_ATTRIBUTE,
  NEEDS_ATTENTION_ATTRIBUTE,
  TASK_WORKFLOW,
  taskQueue,
  validName,
} from '../core/naming/names';
import { omitUndefined } from '../core/values/omit-undefined';
import { CRON_MEMO, startsAtMostDaily } from '../core/time/cron';
import type {
  DeclaredSchedule,
  SchedulableTask,
  ScheduleChange,
  ScheduleStatus,
} from '../core/time/schedule';
import { refuseUnsafeHour, scheduleWarning } from './schedule-problems';
import { type TaskInput, makeGoal, parseTaskInput } from '../core/task/input';
import { labelsOfStart, startLabelsMemo } from '../core/task/labels';
import { hasAttentionAttribute } from './task/attention-attribute';
import { GRPC_STATUS, hasStatus } from './connection/grpc-status';
import { reportLostServer } from './connection/lost-server';
import { mapConcurrently } from '../util/map-concurrently';
import { fairnessOf } from '../core/task/task-scope';
import { opaquePriority } from '../core/naming/opaque-names';
import { guardOf } from './team-record/team-guard';
import { keyringOf } from './extensions/extend-client';
import { escapedLine } from '../core/text/details-text';

type Settings = DeclaredSchedule['settings'];

const CONCURRENT_READS = 8;

/** The Temporal Schedules that start the tasks of a team. No method needs a worker. */
export class Schedules {
  private readonly prefix: string;

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {
    this.prefix = `${cadre}.schedule.`;
  }

  /**
   * Lists the team's schedules by task name. A new schedule appears after a few seconds, unless its task is in `tasks`.
   * With all `tasks` of the team, also reports the changes that `apply` would make.
   */
  async list(tasks?: readonly SchedulableTask[]): Promise<ScheduleStatus[]> {
    const declared = new Map(tasks?.map(({ name, schedule }) => [name, schedule?.settings]));
    const names = new Set(declared.keys());
    for await (const { scheduleId } of this.client.schedule.list()) {
      if (scheduleId.startsWith(this.prefix)) names.add(scheduleId.slice(this.prefix.length));
    }
    const statuses = await mapConcurrently([...names].sort(), CONCURRENT_READS, async (task) => {
      const applied = await this.describe(task);
      return tasks === undefined
        ? applied && statusOf(task, applied)
        : compare(task, applied, declared.get(task));
    });
    return statuses.filter((status) => status !== undefined);
  }

  /** Returns a warning for each schedule that needs attention. Never rejects. */
  async warnings(tasks: readonly SchedulableTask[] = []): Promise<string[]> {
    try {
      return (await this.list(tasks)).flatMap((status) => scheduleWarning(status, Date.now()) ?? []);
    } catch (error) {
      // A team without schedules does not need a server that supports them.
      const isNeeded = tasks.some(({ schedule }) => schedule !== undefined);
      return isNeeded ? [`Could not check the schedules: ${failureInfo(error).message}`] : [];
    }
  }

  /**
   * Creates and updates the schedules of `tasks`, and deletes all other schedules of the team. Paused schedules stay
   * paused. Safe to repeat. Checks all inputs and hours before the first change. Throws ConfigInvalid, InputTooLarge.
   */
  async apply(tasks: readonly SchedulableTask[]): Promise<ScheduleChange[]> {
    await guardOf(this.client)?.checkKey();
    const wanted = new Map<string, ScheduleOptions>();
    for (const { name, schedule } of tasks) {
      if (schedule === undefined) continue;
      await schedule.checkInput();
      refuseUnsafeHour(name, schedule.settings, Date.now());
      wanted.set(name, await this.optionsOf(name, schedule.settings));
    }
    const changes = (await this.list(tasks)).map(
      ({ task, pending }): ScheduleChange => ({ task, change: pending ?? 'none' }),
    );
    for (const { task, change } of changes) {
      const options = wanted.get(task);
      if (options !== undefined && change !== 'none') await this.write(task, options);
    }
    // Delete last: a renamed task keeps its old schedule if the server rejects the new one.
    for (const { task, change } of changes) {
      if (change === 'delete') await this.handle(task).delete().catch(unlessMissing);
    }
    return changes;
  }

  /** Stops new starts. A running task continues. Throws InputInvalid if the schedule is not applied. */
  pause(task: string): Promise<ScheduleStatus> {
    return this.operate(task, 'pause');
  }

  /** Ends a pause. Starts that fell into the pause are not made up. Throws InputInvalid if the schedule is not applied. */
  resume(task: string): Promise<ScheduleStatus> {
    return this.operate(task, 'unpause');
  }

  private async operate(task: string, how: 'pause' | 'unpause'): Promise<ScheduleStatus> {
    await this.handle(validName('task', task))[how]().catch(unlessMissing);
    const description = await this.describe(task);
    if (description !== undefined) return statusOf(task, description);
    throw inputInvalid('the name', 'that of a task with an applied schedule (see `cadre schedules`)', task);
  }

  private handle(task: string): ScheduleHandle {
    return this.client.schedule.getHandle(`${this.prefix}${task}`);
  }

  private describe(task: string): Promise<ScheduleDescription | undefined> {
    return this.handle(task).describe().catch(unlessMissing);
  }

  private async write(task: string, options: ScheduleOptions): Promise<void> {
    const { spec, action } = options;
    try {
      await this.client.schedule.create(options).catch((error: unknown) => {
        if (!(error instanceof ScheduleAlreadyRunning)) throw error;
        return this.handle(task).update(({ state, policies }) => ({
          spec,
          action,
          state,
          policies: { ...policies, ...options.policies },
        }));
      });
    } catch (cause) {
      // The SDK reports some of the server's rejections as a TypeError.
      if (
        !(cause instanceof Error) ||
        !(cause.name === 'TypeError' || hasStatus(cause, GRPC_STATUS.invalidArgument))
      )
        throw cause;
      throw new CadreError(
        'ConfigInvalid',
        `Temporal rejects \`schedule\` of the task "${task}" (${spec.cronExpressions?.[0]}, ${spec.timezone}): ${failureInfo(cause.cause ?? cause).message}`,
        { cause },
      );
    }
  }

  private async optionsOf(
    task: string,
    { cron, timeZone, input, budget, ...scope }: Settings,
  ): Promise<ScheduleOptions> {
    const goal = makeGoal(task, input);
    const hasAttribute = await hasAttentionAttribute(this.client);
    const { priority } = fairnessOf(scope);
    return {
      scheduleId: `${this.prefix}${task}`,
      spec: { cronExpressions: [cron], timezone: timeZone },
      policies: { overlap: chooseOverlap(cron) },
      action: {
        type: 'startWorkflow',
        workflowType: TASK_WORKFLOW,
        // The server appends the time. Teams of one namespace may have tasks with the same name.
        workflowId: `${this.cadre}_${task}`,
        taskQueue: taskQueue(this.cadre),
        args: [parseTaskInput({ goal, generatedGoal: true, task, input, budget, ...scope })],
        ...(priority ? { priority: keyringOf(this.client) ? opaquePriority(priority) : priority } : {}),
        memo: {
          goal,
          ...startLabelsMemo(labelsOfStart([{ task, ...scope }], false)),
          [CRON_MEMO]: cron,
          ...(hasAttribute ? { [HAS_ATTRIBUTE]: true } : {}),
        },
        staticSummary: escapedLine(goal),
        ...(hasAttribute ? { typedSearchAttributes: [{ key: NEEDS_ATTENTION_ATTRIBUTE, value: 'no' }] } : {}),
      },
    };
  }
}

reportLostServer(Schedules);

/** A daily start has the work of its day, so it waits for the previous task. A poll is covered by the next one. */
function chooseOverlap(cron: string): ScheduleOverlapPolicy {
  return startsAtMostDaily(cron) ? 'BUFFER_ALL' : 'SKIP';
}

function statusOf(task: string, { action, spec, state, info, raw }: ScheduleDescription): ScheduleStatus {
  const { input, budget, context, tenant } = (action.args?.[0] ?? {}) as Partial<TaskInput>;
  const cron = action.memo?.[CRON_MEMO];
  return {
    task,
    state: state.paused ? 'paused' : 'active',
    cron: typeof cron === 'string' ? cron : '',
    timeZone: spec.timezone || 'UTC',
    input,
    ...omitUndefined({
      budget,
      context,
      tenant,
      nextAt: state.paused ? undefined : info.nextActionTimes[0]?.getTime(),
      lastTask: info.recentActions.at(-1)?.action.workflow.workflowId,
      waiting: Number(raw.info?.bufferSize ?? 0) || undefined,
    }),
    skipped: info.numActionsSkippedOverlap,
  };
}

function compare(
  task: string,
  description?: ScheduleDescription,
  declared?: Settings,
): ScheduleStatus | undefined {
  if (description === undefined)
    return declared && { task, state: 'notApplied', ...declared, skipped: 0, pending: 'create' };
  const applied = statusOf(task, description);
  if (declared === undefined) return { ...applied, pending: 'delete' };
  const { cron, timeZone, input, budget, context, tenant } = applied;
  const isSame =
    description.policies.overlap === chooseOverlap(cron) &&
    canonicalJson({ cron, timeZone, input, budget, context, tenant }) === canonicalJson(declared);
  return isSame ? applied : { ...applied, pending: 'update' };
}

function unlessMissing(error: unknown): undefined {
  if (!(error instanceof ScheduleNotFoundError)) throw error;
  return undefined;
}
