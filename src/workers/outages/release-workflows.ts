/**
 * Moves workflows away from a worker that cannot reach its store. A local activity runs on the worker of its workflow, and
 * Temporal keeps a workflow on one worker. The worker still runs workflows, so that cancellations and time limits work.
 */
import { activityInfo } from '@temporalio/activity';
import type { Client } from '@temporalio/client';
import type { StoreGate } from './store-gate';

/** Time in ms after a failure. The workflow task must have ended, because its end binds the workflow again. */
const RELEASE_DELAY = 700;

type Activity = (...given: never[]) => Promise<unknown>;

/** Returns the activities. If one fails while the gate is closed, its next attempt may go to any worker. */
export function releaseOnFailure<Activities extends object>(
  activities: Activities,
  { storeGate, client }: { readonly storeGate: StoreGate; readonly client: Client },
): Activities {
  return wrapEach(activities, (activity) => async (...given) => {
    try {
      return await activity(...given);
    } catch (error) {
      const { isLocal, namespace, workflowExecution: execution } = activityInfo();
      if (isLocal && execution !== undefined && !storeGate.isOpen) {
        const release = async (): Promise<unknown> =>
          client.workflowService.resetStickyTaskQueue({ namespace, execution });
        // The next failure tries again.
        setTimeout(() => void release().catch(() => undefined), RELEASE_DELAY).unref();
      }
      throw error;
    }
  });
}

/** Returns the activities, which fail at once while the gate is closed. They must be retried without a limit. */
export function failWhileClosed<Activities extends object>(
  activities: Activities,
  gate: StoreGate,
): Activities {
  return wrapEach(activities, (activity) => async (...given) => {
    gate.assertOpen();
    return activity(...given);
  });
}

function wrapEach<Activities extends object>(
  activities: Activities,
  wrap: (activity: Activity) => Activity,
): Activities {
  const entries = Object.entries(activities as Record<string, Activity>);
  return Object.fromEntries(entries.map(([name, activity]) => [name, wrap(activity)])) as Activities;
}
