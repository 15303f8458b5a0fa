/** Finds batches by id or by another name, such as their file. The index outlasts the server's retention. */
import type { Client } from '@temporalio/client';
import { type BatchInput, batchRoot } from '../core/batch';
import { CadreError } from '../../../core/errors/failures';
import { canonicalJson } from '../../../core/values/json';
import { BATCH_MEMO } from '../../../core/naming/names';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { ownerOfRoot, teamNote } from '../../../storage/owner-folder';
import { toRecord } from '../../../storage/records/record-list';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { digest } from '../../../util/digest';
import { Copies, type CopyOwner } from '../../../storage/copies/copies';

export const BATCH_INDEX_FOLDER = 'batches/index';

export interface BatchClient {
  readonly temporal: Client;
  readonly cadre: string;
  readonly artifacts: ArtifactStore;
}

export interface KnownBatch {
  readonly id: string;
  /** The team that runs it. */
  readonly cadre: string;
  /** The input of its last run. */
  readonly input: BatchInput;
  /** `expired`: only the artifact store still has the batch. */
  readonly state: 'running' | 'stopping' | 'stopped' | 'completed' | 'expired';
}

export function ownerOfBatch({ temporal, cadre }: BatchClient, id: string): Required<CopyOwner> {
  return { namespace: temporal.options.namespace, cadre, id };
}

/** Returns the hash of the client's namespace and team. */
export function hashOwner({ temporal, cadre }: BatchClient): string {
  return digest(`${temporal.options.namespace}\n${cadre}`, 16);
}

/** Records cannot be replaced, so each key has a sequence of them, numbered from 1. The last one counts. */
export class BatchIndex {
  constructor(private readonly client: BatchClient) {}

  /** Returns the batch of any team of the namespace. A start uses `ownById` or `requireOwn`. */
  async byId(id: string): Promise<KnownBatch | undefined> {
    const found = await this.client.temporal.workflow.getHandle(id).describe().catch(unlessNotFound);
    if (found === undefined) {
      const { value } = await this.last(`id ${id}`);
      return value === undefined
        ? undefined
        : { id, cadre: this.client.cadre, input: JSON.parse(value) as BatchInput, state: 'expired' };
    }
    const input = found.memo?.[BATCH_MEMO] as BatchInput | undefined;
    if (input === undefined) return undefined;
    const { name } = found.status;
    // The time-skipping test server reports the task queue only in the configuration.
    const cadre = found.raw.executionConfig?.taskQueue?.name ?? found.taskQueue;
    if (name !== 'RUNNING')
      return { id, cadre, input, state: name === 'COMPLETED' ? 'completed' : 'stopped' };
    return {
      id,
      cadre,
      input,
      state: input.undo || found.raw.workflowExtendedInfo?.cancelRequested ? 'stopping' : 'running',
    };
  }

  /** Returns undefined if the batch belongs to another team. */
  async ownById(id: string): Promise<KnownBatch | undefined> {
    const known = await this.byId(id);
    return known?.cadre === this.client.cadre ? known : undefined;
  }

  /** Returns undefined if no batch has the id. Throws TaskExists if the batch belongs to another team. */
  async requireOwn(id: string): Promise<KnownBatch | undefined> {
    const known = await this.byId(id);
    if (known === undefined || known.cadre === this.client.cadre) return known;
    throw new CadreError(
      'TaskExists',
      `The batch "${id}" belongs to the team "${known.cadre}", not to "${this.client.cadre}": choose another id`,
    );
  }

  /** Earlier versions also listed the batches of other teams under a name. */
  async byName(name: string): Promise<KnownBatch | undefined> {
    const { value } = await this.last(`name ${name}`);
    return value === undefined ? undefined : this.ownById(value);
  }

  /** Lists the batches of the last `limit` starts under a name, newest first. */
  async *listByName(name: string, limit: number): AsyncGenerator<KnownBatch> {
    const key = `name ${name}`;
    const { number: last } = await this.last(key);
    const seen = new Set<string>();
    for (let number = last; number > Math.max(0, last - limit); number -= 1) {
      const content = await this.client.artifacts.recall(this.recordOf(key, number));
      const id = content && Buffer.from(content).toString();
      if (id === undefined || seen.has(id)) continue;
      seen.add(id);
      const known = await this.ownById(id);
      if (known !== undefined) yield known;
    }
  }

  async add(id: string, input: BatchInput, names: readonly string[]): Promise<void> {
    await Promise.all([
      this.noteTeam(id, input),
      new Copies(this.client.artifacts, 'given', ownerOfBatch(this.client, id)).markStarted(),
      this.set(`id ${id}`, canonicalJson(input)),
      ...names.map((name) => this.set(`name ${name}`, id)),
    ]);
  }

  /** Returns all inputs that were recorded for `id`, oldest first, with the names of their records. */
  async recordsOf(id: string): Promise<{ readonly name: string; readonly input: BatchInput }[]> {
    const records: { name: string; input: BatchInput }[] = [];
    for (;;) {
      const name = this.recordOf(`id ${id}`, records.length + 1);
      const content = await this.client.artifacts.recall(name);
      if (content === undefined) return records;
      records.push({ name, input: JSON.parse(Buffer.from(content).toString()) as BatchInput });
    }
  }

  private async noteTeam(id: string, input: BatchInput): Promise<void> {
    const { artifacts } = this.client;
    const note = ownerOfBatch(this.client, id);
    const owner = ownerOfRoot(batchRoot(id, input));
    if (owner !== undefined) await artifacts.record(teamNote(owner, note), toRecord(note));
  }

  private async set(key: string, value: string): Promise<void> {
    const last = await this.last(key);
    if (last.value !== value)
      await this.client.artifacts.record(this.recordOf(key, last.number + 1), Buffer.from(value));
  }

  /** Finds the last record by exponential search. */
  private async last(key: string): Promise<{ number: number; value: string | undefined }> {
    let value: string | undefined;
    let number = 0;
    for (let missing = Infinity; number + 1 < missing;) {
      const probe = Math.min(2 * number + 1, Math.floor((number + missing) / 2));
      const content = await this.client.artifacts.recall(this.recordOf(key, probe));
      if (content === undefined) missing = probe;
      else [number, value] = [probe, Buffer.from(content).toString()];
    }
    return { number, value };
  }

  private recordOf(key: string, number: number): string {
    const { temporal, cadre } = this.client;
    const hash = digest(`${temporal.options.namespace}\n${cadre}\n${key}`);
    return `${BATCH_INDEX_FOLDER}/${hash.slice(0, 32)}-${number}`;
  }
}
