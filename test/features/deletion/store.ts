import { STORE_ID_RECORD } from '../../../src/storage/store-id';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { RECORD_TIMES_FOLDER } from '../../../src/workers/admission/record-times';

/**
 * Removes the records of a folder one by one, like a bucket. Its id and the times of the team's record are not in
 * `contents`, which tests clear and list.
 */
export class Store extends MemoryArtifacts {
  isReversed = false;

  constructor(
    override readonly contents = new Map<string, Uint8Array>(),
    private readonly beforeWrite: (changes: boolean) => unknown = () => undefined,
  ) {
    super();
  }

  override async recall(name: string) {
    if (name.startsWith(RECORD_TIMES_FOLDER)) return Buffer.from('{}');
    return name === STORE_ID_RECORD ? Buffer.from('deletions') : super.recall(name);
  }

  override async record(name: string, content: Uint8Array) {
    await this.beforeWrite(!this.contents.has(name));
    return super.record(name, content);
  }

  async *listRecords(folder: string) {
    for (const name of this.namesIn(folder)) yield { name, writtenAt: 1 };
  }

  async removeRecords(folder: string) {
    const names = this.namesIn(folder);
    for (const name of this.isReversed ? names.toReversed() : names) await this.removeRecord(name);
    return names.length;
  }

  async removeRecord(name: string) {
    await this.beforeWrite(this.contents.has(name));
    this.contents.delete(name);
  }

  private namesIn(folder: string): string[] {
    return [...this.contents.keys()].filter((name) => name.startsWith(`${folder}/`)).sort();
  }
}
