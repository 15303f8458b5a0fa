/** The activities of the workflow of a `map`. They keep no state, and the batch owns what they store. */
import { Context } from '@temporalio/activity';
import { ApplicationFailure } from '@temporalio/common';
import type { PartWriters } from '../../../activities/streams/part-writers';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { countOf } from '../../../core/text/count-of';
import { type MapRequest, mapBatchId } from '../../../core/delegation/map';
import { toApplicationFailure } from '../../../core/errors/failure-info';
import { CadreError, type FailureType, isCadreError } from '../../../core/errors/failures';
import { resumeId } from '../../../core/naming/names';
import { toDeniedFailure } from '../../../core/errors/store-outage';
import type { Save } from '../../../core/crdt/saving/save-state';
import { toRecord } from '../../../storage/records/record-list';
import { Copies } from '../../../storage/copies/copies';
import { type BatchClient, BatchIndex, ownerOfBatch } from '../../batch/client/batch-index';
import { BatchReader, type EndedRow } from '../../batch/client/batch-reader';
import { errorOfRun } from '../../batch/client/batch-workflow';
import { refuseLostRows } from '../../batch/client/refuse-lost-rows';
import { type BatchInput, batchRoot } from '../../batch/core/batch';
import { CountsWriter } from '../../batch/worker/counts-writer';
import { listRowSaves, readCompletedRows } from '../../undo/client/batch-undo';
import { hasStepsToUndo } from '../../undo/client/task-undo';
import { type MapActivities, type MapBatch, makeMapBatch, viewOfRows } from '../core/map-batch';
import { storeOutcomes } from '../storage/mapped-rows';
import { type EndedRowState, reportReplacedKeys } from './replaced-keys';
import { loadItems, storeItems } from './store-items';
import { RowState } from '../../batch/core/row-state';
import type { WorkflowExecutionDescription } from '@temporalio/client';
import { DEFAULT_HEARTBEAT_TIMEOUT } from '../../../core/attempt/policy';
import { NOTHING_SPENT, type Spent, plus } from '../../../core/budget/account';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { hasAgent } from '../../../core/task/plan';
import type { TaskState } from '../../../core/event-log/state';
import { usageOf } from '../../../core/task/usage';
import { totalOf } from '../../../core/budget/usage';
import { addToIndex } from '../../../storage/task-index';
import { estimateLimit } from '../core/estimate-limit';

const HEARTBEAT_INTERVAL = 1000;
/** Number of attempts after which a missing artifact counts as lost. Another worker may have the right store. */
const ATTEMPTS_UNTIL_LOST = 3;

export function mapActivities(client: BatchClient, streams: PartWriters | undefined): MapActivities {
  const { temporal, artifacts } = client;
  const copiesOf = (id: string): Copies => new Copies(artifacts, 'made', ownerOfBatch(client, id));
  const readerOf = ({ id, batch }: MapBatch): BatchReader =>
    new BatchReader(temporal, artifacts, batchRoot(id, batch), batch);
  const describe = (id: string): Promise<WorkflowExecutionDescription | undefined> =>
    temporal.workflow.getHandle(id).describe().catch(unlessNotFound);
  /** Returns what the task has to undo for the completed rows, and what they have used. */
  const readEffects = async (map: MapBatch): Promise<{ hasSteps: boolean; saves: Save[]; used: Spent }> => {
    let hasSteps = false;
    let used = NOTHING_SPENT;
    const saves: Save[] = [];
    for (let range = 0; range < map.batch.rangeCount; range += 1) {
      const rows = await readCompletedRows(client, { ...map, range });
      hasSteps ||= rows.some((row) => row.stays !== undefined || hasStepsToUndo(row.state));
      saves.push(...listRowSaves(rows));
      for (const row of rows) if (row.stays === undefined) used = plus(used, measureRow(row.state));
    }
    return { hasSteps, saves, used };
  };
  const countSkipped = async (map: MapBatch): Promise<number> => {
    let skipped = 0;
    for (let range = 0; range < map.batch.rangeCount; range += 1) {
      for (const entries of (await readerOf(map).history(range)).entries.values())
        skipped +=
          new RowState(entries).state.compensations?.filter(({ kind }) => kind === 'skipped').length ?? 0;
    }
    return skipped;
  };
  const findOriginal = async ({ forkOf, task }: MapRequest): Promise<Pick<BatchInput, 'original'>> => {
    const known = forkOf === undefined ? undefined : await new BatchIndex(client).byId(forkOf);
    if (known?.input.task !== task) return {};
    return { original: { root: batchRoot(known.id, known.input), ranges: known.input.ranges } };
  };
  /** Throws RecordsMissing if the store has lost rows of the completed batch. */
  async function* readEnded(map: MapBatch): AsyncGenerator<readonly EndedRow[]> {
    const reader = readerOf(map);
    let missing = map.batch.rowCount;
    for (let range = 0; range < map.batch.rangeCount; range += 1) {
      const { records } = await reader.rows(range);
      missing -= records.length;
      yield records as readonly EndedRow[];
    }
    if (missing > 0)
      throw new CadreError(
        'RecordsMissing',
        `Records are missing: the batch "${map.id}" has ended, but the artifact store lacks ${countOf(missing, 'row')}. It was probably restored from a backup, or this worker uses another one`,
      );
  }
  async function* readEndedStates(map: MapBatch): AsyncGenerator<readonly EndedRowState[]> {
    for (let range = 0; range < map.batch.rangeCount; range += 1) {
      const { results, entries } = await readerOf(map).history(range);
      yield [...results.values()].map(({ row, kind }) => ({
        state: new RowState(entries.get(row)).snapshot(),
        isCompleted: kind === 'completed',
      }));
    }
  }
  /** Throws RecordsMissing if the last run of the batch got further than the store shows. */
  const checkRows = async (map: MapBatch, run: WorkflowExecutionDescription | undefined): Promise<void> => {
    if (run === undefined) return;
    const error = run.status.name === 'FAILED' ? await errorOfRun(temporal, map.id, run.runId) : undefined;
    await refuseLostRows(client, { id: map.id, input: map.batch }, readerOf(map), error);
  };
  const hasLostRows = (map: MapBatch, run: WorkflowExecutionDescription | undefined): Promise<boolean> =>
    checkRows(map, run).then(
      () => false,
      (error: unknown) => {
        if (isCadreError(error) && error.type === 'RecordsMissing') return true;
        throw error;
      },
    );
  return {
    cadrePrepareMap: withHeartbeats(async (envelope, request, by, reportsTo) => {
      const items = await loadItems(artifacts, request);
      await addToIndex(artifacts, ownerOfBatch(client, by), {
        kind: 'map',
        id: mapBatchId(request, envelope),
      });
      const copies = copiesOf(mapBatchId(request, envelope));
      const rows = { ...(await storeItems(copies, items)), ...(await findOriginal(request)) };
      const view = viewOfRows(envelope, request);
      const map = makeMapBatch(envelope, request, by, rows, view && (await copies.put(toRecord(view))));
      const isResume = envelope.kind === 'act' && reportsTo !== undefined && reportsTo !== by;
      if (isResume && !request.isRetried) await checkRows(map, await describe(map.id));
      const index = new BatchIndex(client);
      const hasRun = (await index.byId(map.id)) !== undefined;
      await index.add(map.id, map.batch, []);
      if (reportsTo === undefined || envelope.kind !== 'act') return map;
      const batch = { ...map.batch, reportsTo };
      const earlier = hasRun ? await readerOf(map).overview() : [];
      const counts = new CountsWriter(streams, temporal.options.namespace, map.id, batch);
      await counts.start(earlier.map(({ range, totals }) => ({ ...totals, range })));
      return { ...map, batch };
    }),
    cadreCountRows: withHeartbeats(
      async (map, isStopped, reached) => {
        const totals = await readerOf(map)
          .totals()
          .catch((error: unknown) => {
            if (isLost(error)) return undefined;
            throw error;
          });
        // Without its items, the map must still be able to report its failure or cancellation.
        if (totals === undefined) return { batch: map.id, completed: 0, failed: 0, spent: {} };
        const { completed, failed, usage: spent } = totals;
        const { hasSteps, saves, used } = await readEffects(map);
        const isSettled =
          isStopped &&
          !hasSteps &&
          (await readerOf(map).countOpen()) === 0 &&
          (completed + failed === map.batch.rowCount || !(await hasLostRows(map, await describe(map.id))));
        const stored = saves.length > 0 && { saves: await copiesOf(map.id).put(toRecord(saves)) };
        const counts = { batch: map.id, total: map.batch.rowCount, completed, failed, spent };
        return {
          ...counts,
          ...omitUndefined({ warned: totals.warnings }),
          ...omitUndefined({ suggested: reached && estimateLimit(reached, counts, used) }),
          ...(isSettled ? { isSettled } : {}),
          ...stored,
          ...(await reportReplacedKeys(artifacts, copiesOf(map.id), map.batch.mapped, readEndedStates(map))),
        };
      },
      { parks: false },
    ),
    cadreCollectRows: withHeartbeats(async (map) => ({
      value: await storeOutcomes(copiesOf(map.id), readEnded(map)),
    })),
    cadreReadUndoState: withHeartbeats(async (map) => {
      const [batch, undo] = await Promise.all([describe(map.id), describe(resumeId(map.id))]);
      if (mayRun(batch) || undo?.status.name === 'RUNNING') return { kind: 'running' };
      const reader = readerOf(map);
      // A run that undoes also takes the journals from a worker that has missed the termination.
      const isOpen = batch?.status.name === 'TERMINATED' || (await reader.countOpen()) > 0;
      const progress = isOpen ? await reader.undoProgress() : undefined;
      const lost = (await hasLostRows(map, batch)) ? ({ hasLostRows: true } as const) : {};
      return progress
        ? { kind: 'halfDone', progress, ...lost }
        : { kind: 'stopped', skipped: await countSkipped(map), ...lost };
    }),
  };
}

function measureRow(state: TaskState): Spent {
  return { ...totalOf(usageOf(state)), steps: state.plan?.steps.filter(hasAgent).length ?? 0 };
}

/** The ranges of a terminated batch continue until their next heartbeat. */
function mayRun(batch: WorkflowExecutionDescription | undefined): boolean {
  const since = Date.now() - (batch?.closeTime?.getTime() ?? 0);
  return (
    batch?.status.name === 'RUNNING' ||
    (batch?.status.name === 'TERMINATED' && since < DEFAULT_HEARTBEAT_TIMEOUT)
  );
}

function isLost(error: unknown): error is CadreError {
  const isMissing = isCadreError(error) && error.type === ('ArtifactMissing' satisfies FailureType);
  return isMissing && Context.current().info.attempt >= ATTEMPTS_UNTIL_LOST;
}

/** `parks`: false if a refused permission or a lost artifact is retried. The workflow cannot report a failure without its counts. */
function withHeartbeats<Given extends unknown[], Result>(
  activity: (...given: Given) => Promise<Result>,
  { parks } = { parks: true },
): (...given: Given) => Promise<Result> {
  return async (...given) => {
    const context = Context.current();
    const timer = setInterval(() => context.heartbeat(), HEARTBEAT_INTERVAL);
    try {
      return await activity(...given);
    } catch (error) {
      if (parks && isLost(error))
        throw ApplicationFailure.nonRetryable(error.message, error.type, { needsPerson: true });
      throw (parks ? toDeniedFailure(error) : undefined) ?? toApplicationFailure(error);
    } finally {
      clearInterval(timer);
    }
  };
}
