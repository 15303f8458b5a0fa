import type { ArtifactStore, ListedRecord } from '../../../src/storage/artifact-store';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';

/** An artifact store in memory that can also list and remove records. */
export class DeletingMemory extends MemoryArtifacts {
  async *listRecords(folder: string): AsyncIterable<ListedRecord> {
    for (const name of this.namesIn(folder)) yield { name, writtenAt: 0 };
  }

  async removeRecords(folder: string): Promise<number> {
    const names = this.namesIn(folder);
    for (const name of names) this.contents.delete(name);
    return names.length;
  }

  async removeRecord(name: string): Promise<void> {
    this.contents.delete(name);
  }

  get text(): string {
    return Buffer.concat([...this.contents.values()]).toString();
  }

  /** Returns the same store for a process that awaits `pause` before each read and write of a record. */
  withPause(pause: (name: string) => Promise<unknown>): ArtifactStore {
    return Object.assign(Object.create(this), {
      record: (name: string, content: Uint8Array) => pause(name).then(() => this.record(name, content)),
      recall: (name: string) => pause(name).then(() => this.recall(name)),
    });
  }

  private namesIn(folder: string): string[] {
    return [...this.contents.keys()].filter((name) => name.startsWith(`${folder}/`));
  }
}
