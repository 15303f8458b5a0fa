/**
 * The agent of `map` for runs in the test process. Like a batch, it runs each row on `LocalRun` with its own record,
 * and a new worker continues these records.
 */
import type { LocalRun } from '../../activities/local-run/local-run';
import type { LocalAgent } from '../../activities/local-run/local-team';
import type { RunRecord } from '../../activities/local-run/run-record';
import { usageMemo } from '../../core/budget/cost';
import type { MapOutcome, MapRequest } from '../../core/delegation/map';
import { mapRequest } from '../../core/engine/requests';
import type { MapCall } from '../../core/delegation/types';
import type { Envelope } from '../../core/attempt/envelope';
import { failureInfo } from '../../core/errors/failure-info';
import type { FailureInfo } from '../../core/errors/failures';
import type { MappedRow } from '../../core/delegation/mapped-rows';
import { orAborted } from '../../core/time/or-aborted';
import type { Stored } from '../../core/values/stored';
import { rememberRequest, saveEvent } from '../../core/crdt/saving/memory';
import type { LocalSaves } from '../save-knowledge';
import type { Step } from '../../core/task/plan';
import { planStep } from '../../core/event-log/state';
import {
  type BatchInput,
  addByAgent,
  hasWarnings,
  batchRoot,
  idOfRow,
} from '../../features/batch/core/batch';
import { outcomeOfRow } from '../../features/batch/core/row-snapshots';
import type { RowPlanner } from '../../features/batch/worker/row-planner';
import { type MapBatch, makeMapBatch, viewOfRows } from '../../features/map/core/map-batch';
import { storeOutcomes } from '../../features/map/storage/mapped-rows';
import { reportReplacedKeys } from '../../features/map/worker/replaced-keys';
import { loadItems, storeItems } from '../../features/map/worker/store-items';
import { hasStepsToUndo } from '../../features/undo/client/task-undo';
import type { ArtifactStore } from '../../storage/artifact-store';
import { NO_STORE } from '../../storage/store-file';
import { mapConcurrently } from '../../util/map-concurrently';
import { outcomeError } from './outcome-error';
import type { Ending } from '../../core/engine/ending';
import { omitUndefined } from '../../core/values/omit-undefined';

export interface LocalMapDependencies {
  /** The record of the task. */
  readonly log: RunRecord;
  readonly artifacts: ArtifactStore;
  /** Returns the record of a row, which is empty at first. `name`: the step and the row's number, as in `map.3`. */
  recordOf(name: string): RunRecord;
  readonly saves: LocalSaves | undefined;
  makePlanner(batch: BatchInput, root: string): RowPlanner;
  makeRun(record: RunRecord, step: string, batch: BatchInput): LocalRun;
}

export function localMap(dependencies: LocalMapDependencies): LocalAgent {
  const open = async (envelope: Envelope, signal: AbortSignal): Promise<LocalRows> => {
    const { log, artifacts } = dependencies;
    const step = planStep(log.state, envelope.step) as Step;
    const request: MapRequest = mapRequest(log.state, step, step.map as MapCall);
    const items = await orAborted(loadItems(artifacts, request), signal);
    const view = viewOfRows(envelope, request);
    const map = makeMapBatch(
      envelope,
      request,
      'test',
      await storeItems(NO_STORE, items),
      view && { value: view },
    );
    return new LocalRows(step.id, map, items, signal, dependencies);
  };
  return {
    act: async ({ signal }, envelope) => (await open(envelope, signal)).run(),
    compensate: async ({ signal }, envelope) => (await open(envelope, signal)).undo() as Promise<object>,
  };
}

class LocalRows {
  private readonly records: readonly RunRecord[];
  private readonly runs = new Set<LocalRun>();
  private readonly ended: MappedRow<Stored>[] = [];
  /** The reason why a row cannot end. */
  private failure: FailureInfo | undefined;

  constructor(
    private readonly step: string,
    private readonly map: MapBatch,
    private readonly items: readonly unknown[],
    private readonly signal: AbortSignal,
    private readonly dependencies: LocalMapDependencies,
  ) {
    this.records = items.map((_, index) => dependencies.recordOf(`${step}.${index + 1}`));
    signal.addEventListener('abort', () => {
      for (const run of this.runs) run.interrupt(signal.reason, false);
    });
  }

  async run(): Promise<MapOutcome> {
    const { map, signal, dependencies } = this;
    const startedAt = Date.now();
    const planner = dependencies.makePlanner(map.batch, batchRoot(map.id, map.batch));
    await mapConcurrently([...this.records.entries()], map.batch.atOnce, async ([index, record]) => {
      if (signal.aborted || this.failure?.short !== undefined) return;
      const base = { row: index + 1, ...idOfRow(this.items[index]) };
      try {
        if (record.state.plan === undefined)
          record.record({ events: await orAborted(planner.start(base.row, this.items[index]), signal) });
        const ending = await this.execute(record);
        if (ending !== undefined) this.ended.push({ ...base, ...outcomeOfRow(record.state, ending) });
      } catch (error) {
        const failure = failureInfo(error);
        if (failure.short !== undefined) this.failure ??= failure;
        else if (!signal.aborted) this.ended.push({ ...base, kind: 'failed', failure });
      }
    });
    await this.saveEnded(startedAt);
    const report = await this.reportSaved();
    if (signal.aborted) return { ...report, cancelled: true };
    if (this.failure !== undefined) return { ...report, failure: { ...this.failure, began: true } };
    const parts = this.ended.length === 0 ? [] : [this.ended.sort((a, b) => a.row - b.row)];
    const value = await orAborted(storeOutcomes(dependencies.artifacts, parts), signal);
    return { ...report, output: { value } };
  }

  async undo(): Promise<MapOutcome> {
    const open = this.records
      .filter(({ state }) => hasStepsToUndo(state) || state.compensations)
      .toReversed();
    await mapConcurrently(open, this.map.batch.atOnce, (record) => {
      record.record({ events: [{ type: 'cancelRequested' }] });
      return this.execute(record);
    });
    return { ...this.report(false), ...omitUndefined({ failure: this.failure }) };
  }

  /** As in a batch, rows do not see each other's changes. */
  private async saveEnded(startedAt: number): Promise<void> {
    for (const { row, kind } of this.ended.toSorted((a, b) => a.row - b.row)) {
      const record = this.records[row - 1] as RunRecord;
      const request = rememberRequest(record.state);
      const outcome =
        request && (await this.dependencies.saves?.save(request, kind === 'completed', startedAt));
      if (outcome !== undefined) record.record({ events: [saveEvent(record.state, outcome)] });
    }
  }

  /** Resolves to undefined if the row waits for a person. The map then waits too. */
  private async execute(record: RunRecord): Promise<Ending | undefined> {
    this.signal.throwIfAborted();
    const run = this.dependencies.makeRun(record, this.step, this.map.batch);
    this.runs.add(run);
    const outcome = await run.execute().finally(() => this.runs.delete(run));
    if (outcome.kind !== 'blocked') return outcome;
    const { phase } = record.state;
    const failure = 'failure' in phase ? phase.failure : failureInfo(outcomeError(record.state, outcome));
    this.failure ??= { ...failure, needsPerson: true };
    return undefined;
  }

  private async reportSaved(): Promise<MapOutcome> {
    const { artifacts } = this.dependencies;
    const ended = this.ended.map(({ row, kind }) => ({
      state: (this.records[row - 1] as RunRecord).state,
      isCompleted: kind === 'completed',
    }));
    const replaced = await reportReplacedKeys(artifacts, artifacts, this.map.batch.mapped, [ended]);
    const report = this.report(true);
    return { ...report, rows: { ...report.rows, ...replaced } };
  }

  private report(isStopped: boolean): MapOutcome {
    const states = this.records.map(({ state }) => state);
    const failed = this.ended.filter(({ kind }) => kind === 'failed').length;
    const warned = this.ended.filter(hasWarnings).length;
    const spent = states.reduce((sum, state) => addByAgent(sum, usageMemo(state) ?? {}), {});
    const settled = isStopped && !states.some(hasStepsToUndo) ? ({ isSettled: true } as const) : {};
    const value = this.ended.flatMap(({ row, kind }) =>
      kind === 'completed' ? (states[row - 1]?.saves ?? []) : [],
    );
    const saves = value.length > 0 && { saves: { value } };
    return {
      output: { value: null },
      rows: {
        batch: this.map.id,
        completed: this.ended.length - failed,
        failed,
        ...(warned > 0 && { warned }),
        spent,
        ...settled,
        ...saves,
      },
    };
  }
}
