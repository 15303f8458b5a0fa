/**
 * Samples an artifact store to learn which teams and namespaces have data in it. It needs no marker, so it also works for
 * the stores of earlier releases.
 *
 * 1. A thread's key is a hash of the namespace, the team and its id. Its records have the id, so the key can be checked.
 * 2. The key of a memory cannot be checked. The owner notes of tasks are used instead.
 * 3. Each listing and the number of reads have a limit. Unreadable records are skipped.
 */
import { threadKey } from '../core/thread/turn';
import type { ArtifactStore } from './artifact-store';
import { OWNERS_FOLDER, type OwnerNote, idFolder } from './owner-folder';
import { fromRecord } from './records/record-list';
import { THREAD_OWNERS_FOLDER } from './thread/owner-index';
import { THREADS_FOLDER, Transcript } from './thread/thread-store';

export type TeamName = Omit<OwnerNote, 'id'>;

export interface SampledThread {
  readonly key: string;
  readonly id: string;
}

/** Number of names that a listing may pass per sampled thread or task. */
const NAMES_PER_SAMPLE = 50;
const THREAD_KEY = /^(?:thread-owners\/[0-9a-f]{32}|threads)\/([0-9a-f]{32})(?:\/|$)/;
const TASK_NOTE = /^(tasks\/[^/]+)\/.+\/(?:begun-000001|note)$/;

export function isThreadOf({ namespace, cadre }: TeamName, { key, id }: SampledThread): boolean {
  return threadKey(namespace, cadre, id) === key;
}

/** Starts no request after `signal` has aborted. The methods throw if the store refuses a listing. */
export class StoreSample {
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly size: number,
    private readonly signal: AbortSignal,
  ) {}

  /** Yields up to `size` threads. The owners' index has one record per thread, so long threads cannot hide others there. */
  async *threads(): AsyncGenerator<SampledThread> {
    const seen = new Set<string>();
    for (const folder of [THREAD_OWNERS_FOLDER, THREADS_FOLDER]) {
      const maximum = folder === THREADS_FOLDER ? this.size : Math.ceil(this.size / 2);
      for await (const name of this.listNames(folder, this.size)) {
        const key = THREAD_KEY.exec(name)?.[1];
        if (key === undefined || seen.has(key)) continue;
        seen.add(key);
        const id =
          folder === THREADS_FOLDER
            ? await new Transcript(this.artifacts, key).readId().catch(() => undefined)
            : await this.read<string>(name);
        if (typeof id === 'string') yield { key, id };
        if (seen.size >= maximum) break;
      }
    }
  }

  /** Yields the teams of up to `size` tasks. */
  tasks(): AsyncGenerator<TeamName> {
    return this.readNotes(OWNERS_FOLDER, this.size);
  }

  /** Returns the team that ran the first turn of `thread`. An imported turn has none. */
  async findTeam(thread: SampledThread): Promise<TeamName | undefined> {
    if (this.signal.aborted) return undefined;
    const first = await new Transcript(this.artifacts, thread.key).entry(1).read();
    if (first === undefined) return undefined;
    for await (const team of this.readNotes(idFolder(first.turn), 1))
      if (isThreadOf(team, thread)) return team;
    return undefined;
  }

  /** Returns true if a user's memory has a delta. A deleted memory has only a snapshot, whose number is 0. */
  async hasMemories(): Promise<boolean> {
    for await (const name of this.listNames('knowledge', this.size))
      if (/\/data\/\d+\/[1-9]\d*$/.test(name)) return true;
    return false;
  }

  private async *readNotes(folder: string, count: number): AsyncGenerator<TeamName> {
    const seen = new Set<string>();
    for await (const name of this.listNames(folder, count)) {
      const task = TASK_NOTE.exec(name)?.[1];
      if (task === undefined || seen.has(task)) continue;
      seen.add(task);
      const record = await this.read<Partial<OwnerNote> & { readonly owner?: OwnerNote }>(name);
      const { namespace, cadre } = record?.owner ?? record ?? {};
      if (namespace !== undefined && cadre !== undefined) yield { namespace, cadre };
      if (seen.size >= count) return;
    }
  }

  private async *listNames(folder: string, samples: number): AsyncGenerator<string> {
    let left = samples * NAMES_PER_SAMPLE;
    const isOver = (): boolean => left <= 0 || this.signal.aborted;
    if (isOver()) return;
    for await (const { name } of this.artifacts.listRecords?.(folder) ?? []) {
      if (isOver()) return;
      yield name;
      left -= 1;
      if (isOver()) return;
    }
  }

  private async read<Value>(name: string): Promise<Value | undefined> {
    try {
      const content = await this.artifacts.recall(name);
      return content && fromRecord<Value>(content);
    } catch {
      return undefined;
    }
  }
}
