/** Lists the threads of an owner from the artifact store, so that the list outlives Temporal's retention. */
import { CadreError } from '../../../core/failures';
import type { ThreadMessage } from '../../../core/thread/message';
import { userMessage } from '../../../core/thread/user-message';
import type { ListedRecord } from '../../../storage/artifact-store';
import { fromRecord } from '../../../storage/record-list';
import { threadsFolderOf } from '../../../storage/thread/owner-index';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { Titles } from '../../../storage/thread/titles';
import { mapConcurrently } from '../../../util/map-concurrently';
import { warnOfUnknown } from '../../../util/warn-of-options';
import { type ThreadClient, validId } from './thread-client';
import { ThreadQueue } from './thread-queue';

/** A thread in the list of its owner. */
export interface ListedThread {
  readonly id: string;
  /** The text from `thread.setTitle`. */
  readonly title?: string;
  /** The first message. It is empty if an unfinished deletion has removed it. */
  readonly first: ThreadMessage;
  /** Time of the last message or answer, in ms since 1970. */
  readonly activeAt: number;
  /** Present if its deletion has begun and has not finished. */
  readonly deleting?: true;
}

const READS_AT_ONCE = 16;
const REMOVED_MESSAGE = userMessage('', { id: '', text: '' });

export async function listThreads(
  client: ThreadClient,
  options: { readonly owner: string },
): Promise<ListedThread[]> {
  const { temporal, cadre, artifacts } = client;
  const owner = validId('`owner`', options?.owner);
  warnOfUnknown('client.threads', options, { owner: true });
  if (artifacts.listRecords === undefined)
    throw new CadreError(
      'ConfigInvalid',
      'Expected the artifact store to have `listRecords`, which lists the threads of an owner',
    );
  const listings: ListedRecord[] = [];
  for await (const listing of artifacts.listRecords(
    threadsFolderOf({ namespace: temporal.options.namespace, cadre }, owner),
  ))
    if (/\/[0-9a-f]{32}$/.test(listing.name)) listings.push(listing);
  const threads = await mapConcurrently(listings, READS_AT_ONCE, (listing) => readThread(client, listing));
  return threads.filter((one) => one !== undefined).sort((a, b) => b.activeAt - a.activeAt);
}

/** Returns undefined for a thread that has accepted no message. A half-deleted one is listed, so that it can be deleted again. */
async function readThread(
  { temporal, cadre, artifacts }: ThreadClient,
  { name, writtenAt }: ListedRecord,
): Promise<ListedThread | undefined> {
  const key = name.slice(name.lastIndexOf('/') + 1);
  const [record, queued] = await Promise.all([
    artifacts.recall(name),
    new ThreadQueue({ temporal, cadre, artifacts }, key).read(),
  ]);
  if (record === undefined) return undefined;
  const transcript = new Transcript(artifacts, key);
  const { ended, first = 1 } = await transcript.state(queued.ended);
  const turn = queued.turns.at(-1);
  const [oldest, newest, sent, title] = await Promise.all([
    transcript.entry(first).read(),
    transcript.entry(ended).read(),
    turn === undefined ? undefined : new TurnRecords(artifacts, turn).message.read(),
    new Titles(artifacts, key).read(),
  ]);
  const [running] = queued.turns;
  const opening =
    oldest || running === undefined ? undefined : await new TurnRecords(artifacts, running).message.read();
  const message = oldest?.messages[0] ?? (opening && userMessage(running ?? '', opening));
  if (message === undefined && !queued.isHeld) return undefined;
  const { ui: _ui, ...shown } = message ?? REMOVED_MESSAGE;
  return {
    id: fromRecord<string>(record),
    ...(title && { title }),
    first: shown,
    activeAt: Math.max(newest?.at ?? 0, sent?.at ?? 0) || Math.floor(writtenAt),
    ...(queued.isHeld && { deleting: true }),
  };
}
