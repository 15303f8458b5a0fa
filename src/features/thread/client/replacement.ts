/**
 * Chooses the turn of a message that replaces an earlier one.
 *
 * A message that reuses the id of the replaced one is its next revision. It repeats the last revision, and so gets its
 * turn, if it has the same content and either that turn is unfinished, or it has answered the same request and is
 * still the last one.
 */
import { CadreError } from '../../../core/failures';
import { canonicalJson } from '../../../core/json';
import { filesIn } from '../../../core/stored-file';
import type { SentText } from '../../../core/thread/records';
import { type ThreadMemo, turnId } from '../../../core/thread/turn';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { Conversation } from './conversation';

export interface Replacement {
  readonly turn: string;
  readonly message: SentText;
}

export interface ReplacedThread {
  readonly artifacts: ArtifactStore;
  readonly key: string;
  readonly queued: ThreadMemo;
}

/** `keptFiles`: names of the replaced message's files that the new one keeps. Throws InputInvalid. */
export async function chooseReplacement(
  { artifacts, key, queued }: ReplacedThread,
  given: SentText & { readonly replaces: string },
  keptFiles: readonly string[],
): Promise<Replacement> {
  const { id, replaces } = given;
  const revisions: Replacement[] = [];
  for (let turn = turnId(key, id); ; turn = turnId(key, id, revisions.length)) {
    const message = await new TurnRecords(artifacts, turn).message.read();
    if (message === undefined) break;
    if (id !== replaces) return { turn, message };
    revisions.push({ turn, message });
  }
  const turn = turnId(key, id, revisions.length);
  const conversation = new Conversation(artifacts, key);
  const replaced = await conversation.findTurn(queued, replaces);
  const starts = await Promise.all(revisions.map((one) => new TurnRecords(artifacts, one.turn).start.read()));
  if (replaced === undefined && (id !== replaces || starts.some((start) => start?.kind === 'started')))
    throw new CadreError(
      'InputInvalid',
      `Expected \`replaces\` to be the id of a user's message in the conversation, got ${JSON.stringify(replaces)}. It may have been replaced already`,
      { details: { field: 'replaces' } },
    );
  // A text from `turn.say` has no separate turn, so the new turn also needs the messages before it.
  const index = replaced?.findIndex((one) => one.id === replaces) ?? 0;
  const earlier = replaced?.slice(0, index) ?? [];
  const kept = filesIn(replaced?.[index]?.parts).filter(({ name }) => keptFiles.includes(name));
  const { replaces: _unknown, undo: _nothing, ...appended } = given;
  const message = {
    ...(replaced === undefined ? appended : given),
    text: [...earlier.map(({ text }) => text), given.text].join('\n\n'),
    files: [...filesIn(earlier), ...kept, ...given.files],
  };
  const last = revisions.at(-1);
  if (last === undefined || !hasSameContent(last.message, message)) return { turn, message };
  if (await new TurnRecords(artifacts, last.turn).isOpen()) return last;
  const [answer] =
    given.request && given.request === last.message.request ? await conversation.messages(queued, 1) : [];
  return answer?.turn === last.turn && answer.failure === undefined ? last : { turn, message };
}

export function hasSameContent(first: SentText, later: SentText): boolean {
  const isSame = first.text === later.text && canonicalJson(first.files) === canonicalJson(later.files);
  return isSame && (first.replaces === undefined || first.undo === later.undo);
}
