/**
 * Keeps the times of a team's first record in its store. They tell until when workers of 0.7.0 may have worked. Without
 * the copy, a record that replaces a deleted one would make all knowledge look older than the upgrade.
 */
import type { TeamRecord } from '../../client/team-record/team-record';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ArtifactStore } from '../../storage/artifact-store';
import { layersOf } from '../../storage/encryption/overlay';
import { digest } from '../../util/digest';

export const RECORD_TIMES_FOLDER = 'team-records';

type Times = Pick<TeamRecord, 'firstCreatedAt' | 'tookOverAt' | 'hadUnversionedWorkers'>;

export class RecordTimes {
  /** The copy is clear text like the store's id, so that a worker can read it with any key. */
  private readonly store: ArtifactStore;
  private readonly name: string;

  constructor(artifacts: ArtifactStore, namespace: string, cadre: string) {
    this.store = layersOf(artifacts).plain;
    this.name = `${RECORD_TIMES_FOLDER}/${digest(`${namespace}\n${cadre}`, 32)}`;
  }

  /** Returns undefined if no worker of the team has kept a record in this store. */
  async read(): Promise<Times | undefined> {
    const content = await this.store.recall(this.name);
    return content && (JSON.parse(Buffer.from(content).toString()) as Times);
  }

  /** Keeps the times of `record`, whose schedule was created at `createdAt`. The first copy stays. */
  async keep(record: TeamRecord, createdAt: number): Promise<void> {
    if ((await this.read()) !== undefined) return;
    const { firstCreatedAt = createdAt, generation, hadUnversionedWorkers } = record;
    const { tookOverAt = generation === undefined ? undefined : firstCreatedAt } = record;
    const times: Times = { firstCreatedAt, ...omitUndefined({ tookOverAt, hadUnversionedWorkers }) };
    await this.store.record(this.name, Buffer.from(JSON.stringify(times)));
  }
}
