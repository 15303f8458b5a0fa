/**
 * Chooses the turn of a message that replaces an earlier one.
 *
 * A message that reuses the id of the replaced one is its next revision. It repeats the last revision, and so gets its
 * turn, if it has the same content and either that turn is unfinished, or it has answered the same request and is
 * still the last one.
 */
import { CadreError } from '../../../core/errors/failures';
import { canonicalJson } from '../../../core/values/json';
import { filesIn } from '../../../core/values/stored-file';
import type { SentText } from '../../../core/thread/records';
import { type ThreadMemo, turnId } from '../../../core/thread/turn';
import { listPageParts, userMessage } from '../../../core/thread/user-message';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { Conversation } from './conversation';

/** The start of a `request` that is unique to one click on a page. */
export const PAGE_REQUEST = 'page:';

export interface Replacement {
  readonly turn: string;
  readonly message: SentText;
}

export interface ReplacedThread {
  readonly artifacts: ArtifactStore;
  readonly key: string;
  readonly queued: ThreadMemo;
}

/** Returns the messages that were sent with this `id`, oldest first. */
export async function readRevisions(
  artifacts: ArtifactStore,
  key: string,
  id: string,
): Promise<Replacement[]> {
  const revisions: Replacement[] = [];
  for (;;) {
    const turn = turnId(key, id, revisions.length);
    const message = await new TurnRecords(artifacts, turn).message.read();
    if (message === undefined) return revisions;
    revisions.push({ turn, message });
  }
}

/** Throws InputInvalid. */
export async function chooseReplacement(
  { artifacts, key, queued }: ReplacedThread,
  given: SentText & { readonly replaces: string },
): Promise<Replacement> {
  const { id, replaces } = given;
  const revisions = await readRevisions(artifacts, key, id);
  if (id !== replaces && revisions[0]) return revisions[0];
  const repeated =
    given.request?.startsWith(PAGE_REQUEST) &&
    revisions.find(({ message }) => message.request === given.request);
  if (repeated) return repeated;
  const turn = turnId(key, id, revisions.length);
  const conversation = new Conversation(artifacts, key);
  const replaced = await conversation.findTurn(queued, replaces);
  const starts = await Promise.all(revisions.map((one) => new TurnRecords(artifacts, one.turn).start.read()));
  const wasInConversation =
    revisions[0]?.message.imported || starts.some((start) => start?.kind === 'started');
  if (replaced === undefined && (id !== replaces || wasInConversation))
    throw new CadreError(
      'InputInvalid',
      `Expected \`replaces\` to be the id of a user's message in the conversation, got ${JSON.stringify(replaces)}. It may have been replaced already`,
      { details: { field: 'replaces' } },
    );
  // A text from `turn.say` has no separate turn, so the new turn also needs the messages before it.
  const index = replaced?.findIndex((one) => one.id === replaces) ?? 0;
  const earlier = replaced?.slice(0, index) ?? [];
  const joined = [...earlier, userMessage(turn, given)];
  const { replaces: _unknown, undo: _nothing, ...appended } = given;
  const message = {
    ...(replaced === undefined ? appended : given),
    text: joined.map(({ text }) => text).join('\n\n'),
    files: joined.flatMap(({ parts }) => filesIn(parts)),
    ...(joined.some(({ ui }) => ui?.parts) && { ui: { ...given.ui, parts: joined.flatMap(listPageParts) } }),
  };
  const last = revisions.at(-1);
  if (last === undefined || last.message.imported || !hasSameContent(last.message, message))
    return { turn, message };
  if (await new TurnRecords(artifacts, last.turn).isOpen()) return last;
  const [answer] =
    given.request && given.request === last.message.request ? await conversation.messages(queued, 1) : [];
  return answer?.turn === last.turn && answer.failure === undefined ? last : { turn, message };
}

export function hasSameContent(first: SentText, later: SentText): boolean {
  // `filesUrl` comes from the handler, which may have changed before a request is repeated.
  const format = ({ files, ui: { filesUrl: _url, ...ui } = {} }: SentText) => canonicalJson([files, ui]);
  const isSame = first.text === later.text && format(first) === format(later);
  return isSame && (first.replaces === undefined || first.undo === later.undo);
}
