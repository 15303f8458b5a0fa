/** The rehearsal's own records, `rehearsals/TEAM/ID`. They hold only ids, counts and options. */
import { randomBytes } from 'node:crypto';
import { CadreError } from '../../../core/errors/failures';
import { type DeletingStore, canDelete } from '../../../storage/owner-folder';
import { RecordList, fromRecord, toRecord } from '../../../storage/records/record-list';
import { digest } from '../../../util/digest';
import type { BatchClient } from '../../batch/client/batch-index';
import type { CallRef } from '../call/types';
import type { Rehearsal } from './rehearsal';

/** One call to send, and one row of the rehearsal's batch. */
export interface PlannedCall {
  readonly ref: CallRef;
  /** The folder of the task or batch that has recorded the call. */
  readonly folder: string;
  readonly baseline?: true;
}

export interface RehearsalPlan extends Pick<Rehearsal, 'id' | 'startedAt' | 'range' | 'unreadable'> {
  readonly calls: readonly PlannedCall[];
  readonly hasScorer: boolean;
  /** Absent in a plan of 0.3.0, whose scorer gets no tool inputs. */
  readonly scoresFields?: true;
  readonly prose?: readonly string[];
}

/** The end of one run. A killed process leaves none. */
export interface RunEnd extends Pick<Rehearsal, 'usage' | 'stopped'> {
  /** True if no call is left to send. */
  readonly isFinished: boolean;
  readonly maxChanged?: number;
}

export interface ListedRehearsal extends Pick<Rehearsal, 'id' | 'startedAt'> {
  /** Time of the last record, in ms since 1970. */
  readonly writtenAt: number;
}

export const REHEARSAL_PREFIX = 'rehearsal-';
const ID = /^rehearsal-[0-9a-f]{12}-([0-9a-z]{8,9})[0-9a-f]{4}$/;

/** Returns the start of the ids of all rehearsals with the same team and options. */
export function formatIdPrefix(fingerprint: string): string {
  return `${REHEARSAL_PREFIX}${digest(fingerprint, 12)}-`;
}

export function makeRehearsalId(prefix: string, startedAt: number): string {
  return prefix + startedAt.toString(36) + randomBytes(2).toString('hex');
}

/** Returns a client of the private team. That team, its queue and its batch are named after the rehearsal. */
export function makePrivateClient({ temporal, artifacts }: BatchClient, id: string): BatchClient {
  return { temporal, artifacts, cadre: id };
}

/** Throws ConfigInvalid if an erasure could not remove the answers. */
export function requireDeletingStore({ artifacts }: BatchClient): DeletingStore {
  if (canDelete(artifacts)) return artifacts;
  throw new CadreError(
    'ConfigInvalid',
    'A rehearsal needs an artifact store with `listRecords`, `removeRecords` and `removeRecord`',
  );
}

export class RehearsalRecords {
  private readonly folder: string;

  constructor(private readonly client: BatchClient) {
    this.folder = `rehearsals/${digest(`${client.temporal.options.namespace}\n${client.cadre}`, 32)}`;
  }

  /** Returns the team's rehearsals, newest first. */
  async list(): Promise<ListedRehearsal[]> {
    const found = new Map<string, ListedRehearsal>();
    for await (const record of this.client.artifacts.listRecords?.(this.folder) ?? []) {
      const [, , id = ''] = record.name.split('/');
      const time = ID.exec(id)?.[1];
      const writtenAt = Math.max(record.writtenAt, found.get(id)?.writtenAt ?? 0);
      if (time !== undefined) found.set(id, { id, startedAt: Number.parseInt(time, 36), writtenAt });
    }
    return [...found.values()].sort((a, b) => b.startedAt - a.startedAt);
  }

  async readPlan(id: string): Promise<RehearsalPlan | undefined> {
    if (!ID.test(id)) return undefined;
    const content = await this.client.artifacts.recall(`${this.folder}/${id}/plan`);
    return content && fromRecord<RehearsalPlan>(content);
  }

  async writePlan(plan: RehearsalPlan): Promise<void> {
    await this.client.artifacts.record(`${this.folder}/${plan.id}/plan`, toRecord(plan));
  }

  async readEnd(id: string): Promise<RunEnd | undefined> {
    return (await this.openEnds(id).read()).at(-1);
  }

  async addEnd(id: string, end: RunEnd): Promise<void> {
    const ends = this.openEnds(id);
    const earlier = new Set(await ends.read());
    await ends.add(end, (other) => !earlier.has(other));
  }

  /** Returns the number of removed records. The plan goes last, so that a deletion can be repeated. */
  async remove(id: string): Promise<number> {
    const store = requireDeletingStore(this.client);
    const ends = await store.removeRecords(`${this.folder}/${id}/ends`);
    return ends + (await store.removeRecords(`${this.folder}/${id}`));
  }

  private openEnds(id: string): RecordList<RunEnd> {
    return new RecordList(this.client.artifacts, `${this.folder}/${id}/ends`);
  }
}
