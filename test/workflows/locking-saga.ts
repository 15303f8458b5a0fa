/** Workflows for the tests of locks: a saga that only holds a key. */
import { condition, continueAsNew, defineSignal, setHandler, workflowInfo } from '@temporalio/workflow';
import { ApplicationFailure } from '@temporalio/common';
import { taskRoot } from '../../src/core/event-log/start-events';
import { acquireLock, releaseLock } from '../../src/workflows/saga/locking';

export * from '../../src/workflows';

export interface Holding {
  readonly key: string;
  /** Ends without releasing the key, which no workflow of Cadre does. */
  readonly forgets?: boolean;
  /** State of a resumed run, with the root that already has the key. */
  readonly snapshot?: { readonly root: string };
}

/** Ends the workflow `holding` in one of these ways. */
export const endSignal = defineSignal<['complete' | 'fail' | 'continueAsNew']>('end');

/** Claims the key, and holds it until the signal `end`. */
export async function holding(start: Holding): Promise<string> {
  const { key, forgets = false, snapshot } = start;
  const { workflowId, firstExecutionRunId } = workflowInfo();
  const root = snapshot?.root ?? taskRoot(workflowId, firstExecutionRunId);
  let end: 'complete' | 'fail' | 'continueAsNew' | undefined;
  setHandler(endSignal, (how) => void (end = how));
  await acquireLock({ root, step: 'lock', kind: 'lock', term: 0, version: 1 }, { key });
  try {
    await condition(() => end !== undefined);
  } finally {
    if (!forgets && end !== 'continueAsNew') await releaseLock(key, root);
  }
  if (end === 'continueAsNew') return continueAsNew<typeof holding>({ ...start, snapshot: { root } });
  if (end === 'fail') throw ApplicationFailure.nonRetryable('as asked', 'Asked');
  return root;
}
