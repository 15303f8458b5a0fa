/** Finds the files that users have sent to one thread. */
import { type StoredFile, filesIn } from '../../../core/values/stored-file';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { unlessMissing } from '../../../storage/copies/find-copy';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { Conversation } from './conversation';
import { readRevisions } from './replacement';
import type { ThreadQueue } from './thread-queue';

export class Attachments {
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly key: string,
    private readonly queue: ThreadQueue,
  ) {}

  /** Returns the files of a turn, also of a replaced one. Returns none for a turn of another thread. */
  async ofTurn(turn: string): Promise<readonly StoredFile[]> {
    const sent = await new TurnRecords(this.artifacts, turn).message.read();
    if (sent === undefined) return [];
    // The ids of these turns are derived from the thread's key.
    const revisions = await readRevisions(this.artifacts, this.key, sent.id);
    return revisions.some((one) => one.turn === turn) ? sent.files : [];
  }

  /** Returns the files that the user's message `id` has in the conversation. */
  async ofMessage(id: string): Promise<StoredFile[]> {
    const messages = await new Conversation(this.artifacts, this.key).findTurn(await this.queue.read(), id);
    return filesIn(messages?.find((one) => one.id === id)?.parts);
  }

  /** Returns the files that were fetched for any revision of the message `id`, by the hash of their links. */
  async fetchedFor(id: string): Promise<Map<string, StoredFile>> {
    const fetched = new Map<string, StoredFile>();
    for (const { message } of await readRevisions(this.artifacts, this.key, id)) {
      const parts = message.ui?.parts?.filter(({ type }) => type === 'file') ?? [];
      for (const [index, file] of message.files.entries()) {
        const hash = parts[index]?.['linkHash'];
        if (typeof hash === 'string') fetched.set(hash, file);
      }
    }
    return fetched;
  }

  /** Returns undefined if the file was deleted. */
  read(file: StoredFile): Promise<Uint8Array | undefined> {
    return this.artifacts.get(file).catch(unlessMissing);
  }
}
