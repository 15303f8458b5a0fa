/** Finds the maps whose failed rows a task's function has ignored, so that the task does not complete without them. */
import type { MapResult } from '../../core/delegation/mapped-rows';
import type { CallRecord } from '../../core/delegation/types';
import { CadreError } from '../../core/errors/failures';
import { MAP_WORKFLOW } from '../../core/naming/names';
import { countOf } from '../../core/text/count-of';

type Settled = { readonly value: unknown } | { readonly error: unknown };

export class UnreadFailures {
  /** The results with failed rows of which the function has read neither `failed` nor `rows`, by step. */
  private readonly unread = new Map<string, MapResult>();

  /** Returns the result that the function gets for a call. That of a map with failed rows notes its reads. */
  watch(
    { id, agent }: Pick<CallRecord, 'id' | 'agent'>,
    settled: Settled,
    hasLostRace?: () => boolean,
  ): Settled {
    // A map that a person has skipped has no result.
    const result = agent === MAP_WORKFLOW && 'value' in settled ? (settled.value as MapResult | null) : null;
    if (result === null || result.failed === 0 || hasLostRace?.()) return settled;
    const { unread } = this;
    unread.set(id, result);
    const value: MapResult = {
      get rows() {
        unread.delete(id);
        return result.rows;
      },
      completed: result.completed,
      get failed() {
        unread.delete(id);
        return result.failed;
      },
    };
    return { value };
  }

  /** Returns RowsFailed if a result is still unread. One that is part of the function's `output` counts as read. */
  findError(output: unknown): { readonly error: CadreError } | undefined {
    if (this.unread.size > 0) readAllFields(output);
    const [first] = this.unread;
    if (first === undefined) return undefined;
    const [step, { completed, failed }] = first;
    const message = `${failed} of ${countOf(completed + failed, 'row')} failed in the step "${step}", and \`run\` has read neither \`failed\` nor \`rows\` of its result`;
    return { error: new CadreError('RowsFailed', message) };
  }
}

function readAllFields(output: unknown): void {
  try {
    JSON.stringify(output);
  } catch {
    // The pass reports an output that is not JSON.
  }
}
