/** Imports messages into a thread once it is idle: stage, claim, check for a deletion, finish. */
import { CadreError } from '../../../core/failures';
import { Upload } from '../../../storage/copies/upload';
import { Imports } from '../../../storage/thread/imports';
import { Transcript } from '../../../storage/thread/thread-store';
import { pollFor } from '../../../util/waiting';
import { warnOnce } from '../../../util/warn-of-options';
import { toImportedTurns } from './imported-turns';
import { hasSurvivedDeletions } from './queue-turn';
import type { ImportedMessage } from './read-imported';
import type { ThreadClient } from './thread-client';
import type { ThreadQueue } from './thread-queue';

interface Import {
  readonly thread: string;
  readonly messages: readonly ImportedMessage[];
  readonly trusted: boolean;
  /** Lists the turn for deletions, checks the owner, and stores the files. */
  readonly register: (turn: string, upload: Upload) => Promise<void>;
}

const IDLE_WAIT = { interval: 250, timeLimit: 30_000 };

/** Returns the number of added messages. Throws MessageRefused if a deletion has removed them. */
export async function appendMessages(
  { artifacts }: ThreadClient,
  queue: ThreadQueue,
  { thread, messages, trusted, register }: Import,
): Promise<number> {
  const { key } = queue;
  const transcript = new Transcript(artifacts, key);
  const imports = new Imports(artifacts, key);
  for (;;) {
    const queued = await queue.readAfterDeletion();
    const { ended } = await transcript.state(queued.ended);
    // Replaced messages count too, so that a repetition does not bring them back.
    const entries = await transcript.readEntries(0, ended);
    const known = new Set(entries.flatMap((entry) => entry.messages.map(({ id }) => id)));
    const missing = messages.filter(({ id }) => !known.has(id));
    if (missing.length > 0 && queued.turns.length > 0) {
      await waitUntilIdle(queue);
      continue;
    }
    const upload = new Upload(artifacts);
    const turns = await toImportedTurns(missing, { key, thread, trusted, upload, isEmpty: ended === 0 });
    const last = turns.at(-1)?.turn;
    if (last === undefined) return 0;
    await register(last, upload);
    const imported = { id: await imports.stage(turns), turns: turns.length };
    const claim = await queue.claims.add(queued.last, () => ({ items: [], ended, imported }));
    if (claim.imported?.id === imported.id) {
      if (await hasSurvivedDeletions(queue, transcript, claim, last)) await imports.finish(claim);
      else await imports.discard(imported.id);
      await queue.readAfterDeletion();
      // Another try would bring the deleted messages back.
      if ((await queue.claims.read(claim))?.imported?.id !== imported.id) {
        await imports.removeAfterDeletion(turns);
        throw new CadreError(
          'MessageRefused',
          `The thread ${JSON.stringify(thread)} was deleted during the import. To create it again, repeat \`append\``,
        );
      }
      if ((await transcript.entry(ended + turns.length).read())?.turn === last) return missing.length;
    }
    await imports.discard(imported.id);
  }
}

async function waitUntilIdle(queue: ThreadQueue): Promise<void> {
  const readRunning = async (): Promise<string | undefined> => (await queue.readAndRepair()).turns[0];
  const turn = await pollFor(readRunning, (running) => running === undefined, IDLE_WAIT);
  if (turn !== undefined)
    warnOnce(
      `thread.append waits for the end of a turn. To see why, run \`cadre show ${turn}\``,
      'CADRE_APPEND_WAITS',
    );
}
