/** The batch of a `map`, and the data that its workflow exchanges with its activities. */
import { type MapRequest, type RowCounts, mapBatchId } from '../../../core/delegation/map';
import type { Envelope } from '../../../core/attempt/envelope';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { Stored } from '../../../core/values/stored';
import type { MapView } from '../../../core/task/causes';
import { scopeOf } from '../../../core/task/task-scope';
import type { BatchInput, BatchProgress } from '../../batch/core/batch';
import type { ReachedLimit } from './estimate-limit';

export interface MapBatch {
  readonly id: string;
  readonly batch: BatchInput;
}

/** The state of a batch whose rows must be undone. */
export type UndoState = UndoPhase & {
  /** Present if the batch got further than the store shows. */
  readonly hasLostRows?: true;
};

type UndoPhase =
  /** The batch or its undo has not ended. */
  | { readonly kind: 'running' }
  | { readonly kind: 'halfDone'; readonly progress: BatchProgress }
  /** `skipped`: number of compensations that people have skipped before the completed rows are undone. */
  | { readonly kind: 'stopped'; readonly skipped: number };

export interface MapActivities {
  /** Stores the items as rows. Gives the same batch each time, so an undo needs no history of the batch. */
  readonly cadrePrepareMap: (
    envelope: Envelope,
    request: MapRequest,
    by: string,
    reportsTo?: string,
  ) => Promise<MapBatch>;
  /**
   * `isStopped`: no row can still be running, so the counts may say that nothing is left to undo.
   * With `reached`, the result suggests a limit for a resume.
   */
  readonly cadreCountRows: (
    map: MapBatch,
    isStopped: boolean,
    reached?: ReachedLimit,
  ) => Promise<RowCounts & { readonly suggested?: number }>;
  /** Stores the outcomes of a completed batch, and returns the output of its step. */
  readonly cadreCollectRows: (map: MapBatch) => Promise<Stored>;
  readonly cadreReadUndoState: (map: MapBatch) => Promise<UndoState>;
}

/** Returns the unsaved changes that the rows see, or undefined if there are none. */
export function viewOfRows({ root, step }: Envelope, { view }: MapRequest): MapView | undefined {
  return view && { ...view, root, step };
}

/** Returns the batch of a step. `by`: the id of its task. `view`: see {@link viewOfRows}. */
export function makeMapBatch(
  envelope: Envelope,
  request: MapRequest,
  by: string,
  rows: Pick<BatchInput, 'ranges' | 'rangeCount' | 'rowCount' | 'original'>,
  view: Stored<MapView> | undefined,
): MapBatch {
  const { task, atOnce, hasDefaultAtOnce, untrusted, budget: given = {} } = request;
  const budget = envelope.budget && { ...envelope.budget, given };
  const mapped = { by, ...omitUndefined({ untrusted, view }) };
  return {
    id: mapBatchId(request, envelope),
    batch: {
      version: 2,
      task,
      atOnce,
      ...rows,
      ...scopeOf(envelope),
      ...(envelope.tenant !== undefined && !envelope.hasTenantKnowledge && { knowledge: 'team' }),
      mapped,
      ...omitUndefined({ budget, hasDefaultAtOnce }),
    },
  };
}
