/**
 * The content of a rehearsal. It is in the folders of the source tasks, so that their deletion removes it.
 *
 * 1. Each folder gets a marker before its calls are sent. A missing marker shows that the source was deleted.
 * 2. Each write checks before and afterwards that no deletion has begun, and otherwise removes its records.
 */
import { threadWorkflowId } from '../../../core/thread/turn';
import { isTurn } from '../../../core/thread/turn-of-task';
import { owningId } from '../../../storage/copies/copies';
import { type DeletingStore, REHEARSALS_FOLDER } from '../../../storage/owner-folder';
import { fromRecord, toRecord } from '../../../storage/records/record-list';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { DELETED, writeUnlessDeleted } from '../../../storage/records/write-unless-deleted';
import { hashJson } from '../../../util/hash-json';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { BatchClient } from '../../batch/client/batch-index';
import { describeRun } from '../../../client/workflow-runs';
import { isHold } from '../../../client/deletion-hold';
import type { Score } from '../../evaluation/client/score-of';
import type { NotRehearsed, RehearsedCall } from '../call/types';
import { type PlannedCall, type RehearsalPlan, requireDeletingStore } from './rehearsal-records';

/** The records of one call, by name. */
interface CallContent {
  readonly outcome: RehearsedCall | NotRehearsed;
  /** The verdict on the text of the answer. */
  readonly score: Score;
  /** The verdict on a text in a tool's input. */
  readonly [field: `score-${string}`]: Score;
  /** The error of the last failed attempt. */
  readonly failure: string;
  readonly [raw: `result-${string}`]: { readonly result: unknown };
}

export class SourceDeleted extends Error {}

export const READS_AT_ONCE = 8;

export class AnswerStore {
  private readonly store: DeletingStore;

  constructor(
    private readonly client: BatchClient,
    private readonly plan: RehearsalPlan,
  ) {
    this.store = requireDeletingStore(client);
  }

  async markSources(): Promise<void> {
    await this.mapSources((call) =>
      writeUnlessDeleted(this.store, { isDeleted: () => this.isBeingDeleted(call) }, (store) =>
        store.record(`${this.nameFolder(call)}/marker`, toRecord(true)),
      ),
    );
  }

  async hasSource(call: PlannedCall): Promise<boolean> {
    return (await this.store.recall(`${this.nameFolder(call)}/marker`)) !== undefined;
  }

  async read<Name extends keyof CallContent>(
    call: PlannedCall,
    name: Name,
  ): Promise<CallContent[Name] | undefined> {
    const content = await this.store.recall(this.nameRecord(call, name));
    return content && fromRecord<CallContent[Name]>(content);
  }

  /** Returns the stored value: the first write wins. Throws {@link SourceDeleted}. */
  async write<Name extends keyof CallContent>(
    call: PlannedCall,
    name: Name,
    value: CallContent[Name],
  ): Promise<CallContent[Name]> {
    await this.checkSource(call);
    const stored = await writeUnlessDeleted(this.store, { isDeleted: () => this.isDeleted(call) }, (store) =>
      store.record(this.nameRecord(call, name), toRecord(value)),
    );
    if (stored === DELETED) throw new SourceDeleted();
    return fromRecord(stored);
  }

  clearFailure(call: PlannedCall): Promise<void> {
    return this.store.removeRecord(this.nameRecord(call, 'failure'));
  }

  /** Throws {@link SourceDeleted}. */
  async checkSource(call: PlannedCall): Promise<void> {
    if (!(await this.isDeleted(call))) return;
    await this.store.removeRecords(this.nameFolder(call));
    throw new SourceDeleted();
  }

  /** Removes answers that overlapped with a deletion, such as that of a parent task. */
  async removeOrphans(): Promise<void> {
    await this.mapSources(async (call) => {
      if (!(await this.hasSource(call))) await this.store.removeRecords(this.nameFolder(call));
    });
  }

  /** Returns the number of removed records. */
  async removeAll(): Promise<number> {
    const counts = await this.mapSources((call) => this.store.removeRecords(this.nameFolder(call)));
    return counts.reduce((sum, count) => sum + count, 0);
  }

  private async isDeleted(call: PlannedCall): Promise<boolean> {
    return (await this.isBeingDeleted(call)) || !(await this.hasSource(call));
  }

  private async isBeingDeleted({ ref }: PlannedCall): Promise<boolean> {
    const { temporal, cadre } = this.client;
    const id = owningId(ref.task);
    const start = isTurn(id) ? await new TurnRecords(this.store, id).start.read() : undefined;
    if (isTurn(id) && start === undefined) return true;
    const run = await describeRun(
      temporal,
      start?.kind === 'started' ? threadWorkflowId(cadre, start.key) : id,
    );
    return isHold(run, cadre) && run?.endedAt === undefined;
  }

  private mapSources<Result>(work: (call: PlannedCall) => Promise<Result>): Promise<Result[]> {
    const byFolder = new Map(this.plan.calls.map((call) => [call.folder, call]));
    return mapConcurrently([...byFolder.values()], READS_AT_ONCE, work);
  }

  private nameFolder({ folder }: PlannedCall): string {
    return `${folder}/${REHEARSALS_FOLDER}/${this.plan.id}`;
  }

  private nameRecord(call: PlannedCall, name: string): string {
    return `${this.nameFolder(call)}/${hashJson(call)}.${name}`;
  }
}
