/** The entry point for commands that repair and do not follow a task. Those that follow one pass `repair` to `withTeam`. */
import type { CadreWorker } from '../../assembly/cadre-worker';
import { pause } from '../../util/waiting';
import { warnWithoutWorker } from '../no-worker-warning';
import { onInterrupt } from '../interrupt';
import type { WorkerFlags } from '../options/worker-flags';
import type { Output } from '../output';
import type { Session } from '../session';
import { hasWorker, withWorker } from '../with-worker';
import type { Repair } from './repair';
import { WorkflowActivity } from './workflow-activity';

/** Time in ms between two reads of a workflow that the worker here runs. */
const LOOK_INTERVAL = 250;

/**
 * Runs `work`, which sends requests to the workflows `repair.ids`. Uses the workers that run, or starts one here if
 * that is safe or `worker` is true. Otherwise writes why the requests wait.
 *
 * A worker here stays after `work` until those workflows have ended or wait, or until Ctrl-C. `work` gets true if
 * there is such a worker. Add the flags with `withWorkerOptions`.
 */
export async function withRepairWorker<Result>(
  session: Session,
  output: Output,
  { worker: flag, ...repair }: Repair & WorkerFlags,
  work: (hasOwnWorker: boolean) => Promise<Result>,
): Promise<Result> {
  if (flag === false) return work(false);
  let worker: CadreWorker | undefined;
  const workThenFinish = async (): Promise<Result> => {
    const result = await work(worker !== undefined);
    const hasOpen = worker !== undefined && (await finish(session, repair.ids ?? [], () => worker, output));
    if (hasOpen && !(await hasWorker(session, worker)))
      await warnWithoutWorker(session, output, undefined, 'unfinished tasks continue when one starts');
    return result;
  };
  const needs = { leader: false, isQuiet: true, isForced: flag === true, repair };
  return withWorker(session, output, (own) => void (worker = own), workThenFinish, needs);
}

/** Waits until the workflows have nothing to do, or the worker stops. Returns true if one of them is still open. */
async function finish(
  { client }: Session,
  ids: readonly string[],
  worker: () => CadreWorker | undefined,
  output: Output,
): Promise<boolean> {
  output.line('The worker here stays until the work has ended or waits. Ctrl-C stops it earlier.');
  const interrupt = onInterrupt(() => output.line('Stopping. Press Ctrl-C again to stop at once.'));
  const workflows = new WorkflowActivity(client.temporal);
  let hasOpen = false;
  try {
    for (const id of ids) {
      let activity = await workflows.read(id);
      for (; activity === 'busy'; activity = await workflows.read(id)) {
        if (interrupt.signal.aborted || worker() === undefined) return true;
        await pause(LOOK_INTERVAL, interrupt.signal);
      }
      hasOpen ||= activity !== 'ended';
    }
    return hasOpen;
  } finally {
    interrupt.release();
  }
}
