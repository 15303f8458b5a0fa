/** Stores long instructions once for a task, a batch or a thread, so that its transcripts only refer to them. */
import { ownerFolder, ownerOfAction } from '../../storage/owner-folder';
import type { Sources } from '../../storage/transcript/packed';
import { digest } from '../../util/digest';
import type { Conversation } from './conversation-options';

/** Shorter instructions cost less in the entry than in a separate record. */
const LENGTH_MINIMUM = 2048;
const REMEMBERED_MAXIMUM = 1000;

/** Writes by activity and record. The rows of a range share their activity, and no deletion comes between them. */
const writes = new Map<string, Promise<void>>();

/** Returns the record as a source for `pack`, or no source. */
export async function storeFixedInstructions({
  context,
  attempt,
  fixedInstructions: text,
  turn,
}: Conversation<unknown>): Promise<Sources> {
  const owner = ownerOfAction(context.idempotencyKey);
  // UTF-8 cannot hold half of an emoji.
  const isStorable = text !== undefined && text.length >= LENGTH_MINIMUM && !/\p{Surrogate}/u.test(text);
  if (!isStorable || owner === undefined) return new Map();
  const name = `${turn?.folder ?? ownerFolder(owner)}/instructions/${digest(text, 32)}`;
  const write = async (): Promise<void> => {
    const { artifacts } = context;
    if ((await artifacts.recall(name)) === undefined) await artifacts.record(name, Buffer.from(text));
  };
  const key = `${attempt.scope?.activityKey}/${attempt.scope?.attempt} ${name}`;
  if (writes.size >= REMEMBERED_MAXIMUM) writes.clear();
  // The write of another row may end with that row.
  const writing = writes.get(key)?.catch(write) ?? write();
  writes.set(key, writing);
  await writing;
  return new Map([[name, [text]]]);
}
