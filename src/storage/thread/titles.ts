/** The title of a thread. Records are written once, so each change adds one, and the last one counts. */
import type { ArtifactStore } from '../artifact-store';
import { type NumberedRecord, findLastRecord } from '../records/find-last-record';
import { readLimitsOf } from '../records/read-limits';
import { JsonRecord, transcriptFolder } from './thread-store';

export class Titles {
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly key: string,
  ) {}

  async read(): Promise<string | undefined> {
    return (await this.readLast()).value || undefined;
  }

  async write(title: string): Promise<void> {
    let { number, value } = await this.readLast();
    while (value !== title) value = await this.record(++number).write(title);
  }

  private readLast(): Promise<NumberedRecord<string>> {
    const { guesses } = readLimitsOf(this.artifacts);
    return findLastRecord({ number: 0, value: '' }, (number) => this.record(number).read(), guesses);
  }

  private record(number: number): JsonRecord<string> {
    return new JsonRecord(this.artifacts, `${transcriptFolder(this.key)}/titles/${number}`);
  }
}
