/**
 * The outcomes of the calls that summarise a thread. Their names follow from their input, not from the turn that made
 * them, so a turn that replaces it finds them too. They are in the thread's folder, and are deleted with it.
 */
import type { FailedSummary, History } from '../../core/thread/records';
import { digest } from '../../util/digest';
import type { ArtifactStore } from '../artifact-store';
import { JsonRecord, transcriptFolder } from './thread-store';

export class ThreadSummaries {
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly key: string,
  ) {}

  /** Returns the stored answer to `prompt`, or stores the one from `ask`. */
  async reuse(prompt: string, ask: () => Promise<string>): Promise<string> {
    const record = this.record<string>(digest(prompt, 32));
    return (await record.read()) ?? record.write(await ask());
  }

  /** Returns the last failure since the summary that `history` begins with. */
  async readFailure(history: History): Promise<FailedSummary | undefined> {
    let last: FailedSummary | undefined;
    for (;;) {
      const next = await this.failure(history, (last?.count ?? 0) + 1).read();
      if (next === undefined) return last;
      last = next;
    }
  }

  /** Stores a failure, unless the same turn has stored one. */
  async addFailure(history: History, failure: Omit<FailedSummary, 'count'>): Promise<void> {
    const last = await this.readFailure(history);
    const count = (last?.count ?? 0) + 1;
    if (last?.at !== failure.at) await this.failure(history, count).write({ ...failure, count });
  }

  private failure({ summary = '' }: History, count: number): JsonRecord<FailedSummary> {
    return this.record(`failed-${digest(summary, 16)}-${count}`);
  }

  private record<Value>(name: string): JsonRecord<Value> {
    return new JsonRecord(this.artifacts, `${transcriptFolder(this.key)}/summaries/${name}`);
  }
}
