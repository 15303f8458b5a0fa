import type { RowOutcome } from '../core/batch';
import { observedWork } from '../../../activities/telemetry/observe-attempt';
import { type WorkEnd, endOfError, endSpan, inSpan } from '../../../activities/telemetry/spans';
import { isTelemetryOn, telemetry } from '../../../activities/telemetry/telemetry';

export interface ObservedRow {
  /** Name of the batch's task. */
  readonly name: string;
  readonly task: string;
  readonly row: number;
  /** Returns the outcome of the row, if it has ended. */
  readonly end: () => RowOutcome | null | undefined;
}

/** Reports the time in which one worker advances a batch row. A row that waits gets another span afterwards. */
export function observeRow({ name, task, row, end }: ObservedRow, work: () => Promise<void>): Promise<void> {
  if (!isTelemetryOn() || end()) return work();
  const attributes = {
    'gen_ai.operation.name': 'invoke_workflow',
    'gen_ai.agent.name': name,
    'cadre.task.id': task,
    'cadre.batch.row': row,
  };
  return inSpan(`invoke_workflow ${name}`, { attributes }, async (span) => {
    try {
      await observedWork.run({ task }, work);
    } catch (error) {
      endSpan(span, endOfError(error));
      throw error;
    }
    const how = endOfRow(end());
    endSpan(span, how);
    if (how.outcome !== 'waiting') telemetry.metrics?.taskEnded('row', how.outcome);
  });
}

function endOfRow(outcome: RowOutcome | null | undefined): WorkEnd {
  if (outcome?.kind === 'failed')
    return { outcome: 'failed', type: outcome.failure.type, message: outcome.failure.message };
  return { outcome: outcome?.kind === 'completed' ? 'completed' : 'waiting' };
}
