/** Imports messages into a thread once it is idle: stage, claim, check for a deletion, finish. */
import { CadreError } from '../../../core/errors/failures';
import { Upload } from '../../../storage/copies/upload';
import { Imports } from '../../../storage/thread/imports';
import { readMessageIds } from '../../../storage/thread/message-ids';
import { Transcript } from '../../../storage/thread/thread-store';
import { pollFor } from '../../../util/waiting';
import { warnOnce } from '../../../util/warn-of-options';
import { type ImportOptions, toImportedTurns } from './imported-turns';
import { DELETED } from '../../../storage/records/write-unless-deleted';
import type { ImportedMessage } from './read-imported';
import type { ThreadCaller } from './thread-access';
import type { ThreadClient } from './thread-client';
import type { ThreadQueue } from './thread-queue';

interface Import extends ImportOptions, ThreadCaller {
  readonly messages: readonly ImportedMessage[];
}

const IDLE_WAIT = { interval: 250, timeLimit: 30_000 };

/** Returns the number of added messages. Throws MessageRefused if a deletion has removed them. */
export async function appendMessages(
  { artifacts }: ThreadClient,
  queue: ThreadQueue,
  { thread, messages, trusted, asNew, owner, tenant }: Import,
): Promise<number> {
  const { key } = queue;
  const transcript = new Transcript(artifacts, key);
  const imports = new Imports(artifacts, key);
  for (;;) {
    const queued = await queue.openAfterDeletion();
    const { ended } = await transcript.state(queued.ended);
    // Replaced messages count too, so that a repetition does not bring them back.
    const known = await readMessageIds(artifacts, { key, epoch: queued.last?.epoch, ended });
    const missing = messages.filter(({ id }) => !known.has(id));
    if (missing.length > 0 && queued.turns.length > 0) {
      await waitUntilIdle(queue);
      continue;
    }
    const upload = new Upload(artifacts);
    const turns = await toImportedTurns(missing, {
      key,
      thread,
      trusted,
      asNew,
      upload,
      isEmpty: ended === 0,
    });
    const last = turns.at(-1)?.turn;
    if (last === undefined) {
      // A repetition may be the first call that names the owner.
      if (messages.length > 0)
        await queue.write(queued, ({ register }) => register({ thread, owner, tenant }));
      return 0;
    }
    const claim = await queue.write(queued, async ({ store, claims, register }) => {
      await register({ thread, owner, tenant, turn: last, upload });
      await known.save(store);
      const imported = { id: await new Imports(store, key).stage(turns), turns: turns.length };
      const won = await claims.add(queued.last, () => ({ items: [], ended, imported }));
      if (won.imported?.id === imported.id) return won;
      await imports.discard(imported.id);
      return undefined;
    });
    // A first claim is never removed, so it has begun a new thread.
    if (claim === undefined || (claim === DELETED && queued.last === undefined)) continue;
    // Another try would bring the deleted messages back.
    if (
      claim === DELETED ||
      (await queue.write({ last: claim }, ({ store }) => new Imports(store, key).finish(claim))) === DELETED
    )
      throw new CadreError(
        'MessageRefused',
        `The thread ${JSON.stringify(thread)} was deleted during the import. To create it again, repeat \`append\``,
      );
    if ((await transcript.entry(ended + turns.length).read())?.turn === last) return missing.length;
  }
}

async function waitUntilIdle(queue: ThreadQueue): Promise<void> {
  const readRunning = async (): Promise<string | undefined> => (await queue.open()).turns[0];
  const turn = await pollFor(readRunning, (running) => running === undefined, IDLE_WAIT);
  if (turn !== undefined)
    warnOnce(
      `thread.append waits for the end of a turn. To see why, run \`cadre show ${turn}\``,
      'CADRE_APPEND_WAITS',
    );
}
