/**
 * Works around a fault of the time-skipping server. If a timer fires during the workflow task that cancels it, the
 * server rejects that task. The workflow then never continues, and the server never skips time again.
 *
 * 1. A timer that can fire before the workflow task times out is not cancelled. The SDK ignores it when it fires.
 * 2. All other timers are cancelled, so a test does not skip to them.
 * 3. The decision uses only workflow time, so a replay on a worker with this plugin repeats it.
 * 4. This works outside the bundle, so it needs no bundling and covers a project's own workflows.
 */
import type { coresdk, google } from '@temporalio/proto';
import type { Worker } from '@temporalio/worker';
import type { TemporalPlugin } from '../storage/temporal-extensions';
import { type Workflow, findWorkflowCreator } from '../util/sdk-internals/sdk-worker';

type Command = coresdk.workflow_commands.IWorkflowCommand;

/** The plugin for the connection to a time-skipping server. The SDK applies it to each worker on that connection. */
export const KEEP_TIMERS: TemporalPlugin = {
  name: 'cadre-keep-timers',
  runWorker(worker: Worker, next: (worker: Worker) => Promise<void>): Promise<void> {
    const creator = findWorkflowCreator(worker);
    if (creator === undefined) return next(worker);
    const create = creator.createWorkflow.bind(creator);
    creator.createWorkflow = async (options): Promise<Workflow> => {
      const workflow = await create(options);
      keepTimers(workflow, options.info.taskTimeoutMs);
      return workflow;
    };
    return next(worker);
  },
};

function keepTimers(workflow: Workflow, taskTimeout: number): void {
  /** Earliest time at which each running timer fires, in ms since 1970, by its sequence number. */
  const dueTimes = new Map<number | null | undefined, number>();
  const mustSend = ({ startTimer, cancelTimer }: Command, now: number): boolean => {
    if (startTimer) dueTimes.set(startTimer.seq, now + toMilliseconds(startTimer.startToFireTimeout));
    if (!cancelTimer) return true;
    const dueAt = dueTimes.get(cancelTimer.seq) ?? Infinity;
    dueTimes.delete(cancelTimer.seq);
    return dueAt > now + taskTimeout;
  };
  const activate = workflow.activate.bind(workflow);
  workflow.activate = async (activation): ReturnType<Workflow['activate']> => {
    const completion = await activate(activation);
    const { successful } = completion;
    if (!successful?.commands) return completion;
    const now = toMilliseconds(activation.timestamp);
    successful.commands = successful.commands.filter((command) => mustSend(command, now));
    return completion;
  };
}

/** The SDK's `tsToMs` fails on a command, whose `Long` has lost its methods on the way from the workflow thread. */
function toMilliseconds(time: google.protobuf.IDuration | null | undefined): number {
  const { low = 0, high = 0 } = time?.seconds ?? {};
  const seconds = high * 2 ** 32 + (low >>> 0);
  return seconds * 1000 + (time?.nanos ?? 0) / 1_000_000;
}
