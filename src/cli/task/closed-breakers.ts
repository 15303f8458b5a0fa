import type { Client } from '@temporalio/client';
import { TemporalBreakers } from '../../client/breaker/breakers';
import type { Refusal } from '../../core/breaker/refusal';
import { type TaskState, isOpen } from '../../core/event-log/state';

/** Returns true if the step was refused because its breaker was not closed. */
export function waitsForBreaker({ why }: Pick<Refusal, 'why'>): boolean {
  return why === 'open' || why === 'halfOpen' || why === 'isolated';
}

/** Returns the breakers that have closed since they refused a waiting step of the task `id`. Needs no worker. */
export async function listClosedBreakers(temporal: Client, id: string, state: TaskState): Promise<string[]> {
  const keys = Object.values(state.steps).flatMap((step) =>
    step.kind === 'refused' && waitsForBreaker(step) ? [step.breaker] : [],
  );
  if (keys.length === 0 || !isOpen(state.phase)) return [];
  // The task may belong to another team than the command's.
  const { taskQueue: cadre } = await temporal.workflow.getHandle(id).describe();
  const notClosed = await new TemporalBreakers(temporal, cadre).notClosed([...new Set(keys)]);
  return keys.filter((key) => !notClosed.some((one) => one.key === key));
}
