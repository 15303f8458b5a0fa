import type { TaskState } from '../event-log/state';
import { sameEntry } from '../saga/compensation-stack';
import { isDismissed } from '../thread/dismissal';
import { isDiscarded } from './call-tree';
import type { WorkSource } from './types';
import { listSources } from './work-sources';

/** Returns the work of an ended task. Steps with a compensation come first, in the order of their starts. */
export function listWorkOfTask(state: TaskState): WorkSource[] {
  const hasFailed = ['failed', 'compensated', 'cancelled'].includes(state.phase.kind);
  const sources = (state.plan?.steps ?? []).flatMap((step) =>
    listSources(state, step, hasFailed || isDiscarded(state, step.id) || isDismissed(state, step.id)),
  );
  const stacked = (state.stack ?? []).flatMap((entry) => sources.filter((one) => sameEntry(one, entry)));
  return [...new Set([...stacked, ...sources])];
}
