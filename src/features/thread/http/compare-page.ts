/** Compares the position of a page with its thread. Sending, resuming and watching all use this. */
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { ThreadMessage } from '../../../core/thread/message';
import { TurnRecords } from '../../../storage/thread/thread-store';
import type { ThreadSnapshot } from '../client/thread';
import { POSITION_MAXIMUM, type PageState, type ThreadEvent, markAnswer } from '../transport/protocol';
import type { Reader } from './answer-stream';
import { listOpenQuestions } from './approvals';

export interface Comparison {
  readonly event: ThreadEvent;
  /** The unfinished turns. */
  readonly turns: readonly string[];
  /** The thread's last message, if the page has no answer to stream. */
  readonly last: ThreadMessage | undefined;
}

/** Number of messages that are read beyond those of the position. */
const MARGIN = 4;
/** A page that agrees with none of this many messages starts again with them. */
const MESSAGES_MAXIMUM = 2 * POSITION_MAXIMUM;

export async function comparePage(
  reader: Reader,
  { position = [], unread = [], shown = [] }: PageState,
): Promise<Comparison> {
  const { thread } = reader;
  const known = new Set(position.map(withoutCount));
  const isKnown = (message: ThreadMessage): boolean =>
    message.role === 'assistant' && known.has(withoutCount(markOf(message)));
  // An answer proves that the messages before it are the same. A notice does not, because it outlasts an edit.
  const isAgreed = (message: ThreadMessage): boolean => isKnown(message) && message.notice === undefined;
  const limit = position.length === 0 ? MESSAGES_MAXIMUM : 2 * position.length + MARGIN;
  let snapshot = await thread.open(limit);
  if (limit < MESSAGES_MAXIMUM && snapshot.messages.length >= limit && !snapshot.messages.some(isAgreed))
    snapshot = await thread.open(MESSAGES_MAXIMUM);
  const { messages, turns } = snapshot;
  const agreed = messages.slice(0, messages.findLastIndex(isAgreed) + 1);
  const later = messages.slice(agreed.length);
  const ended = later.find(
    ({ role, turn, imported }) => role === 'assistant' && !imported && unread.includes(turn),
  );
  const running = ended?.turn ?? findRunning(snapshot);
  const isBehind = (message: ThreadMessage): boolean =>
    message === ended || (message.turn !== running && turns.some(({ id }) => id === message.turn));
  const cut = later.some(isBehind) ? later.findIndex(isBehind) : later.length;
  const isInThread = (turn: string): boolean =>
    turn === running || later.some((message) => message.turn === turn);
  const mayAsk =
    running !== undefined && ended === undefined && shown.length > 0 && !unread.includes(running);
  const behind = later.slice(cut).filter(({ role }) => role === 'user');
  const [changed, added, waiting, gone, asked] = await Promise.all([
    reader.show(agreed.filter((message) => isKnown(message) && !position.includes(markOf(message)))),
    reader.show(later.slice(0, cut)),
    reader.show(behind),
    Promise.all(unread.filter((turn) => !isInThread(turn)).map((turn) => explainGone(reader, turn))),
    mayAsk ? listOpenQuestions(thread.handleOf(running)) : [],
  ]);
  const isAsking = asked.some(({ hash }) => shown.includes(hash));
  const waitingTurns = behind.length > 0 ? behind.map(({ turn }) => turn) : undefined;
  const place = omitUndefined({ after: agreed.at(-1)?.id, running, waitingTurns });
  return {
    event: { type: 'thread', ...place, changed, messages: added, waiting, gone, isAsking },
    turns: turns.map(({ id }) => id),
    last: running === undefined ? messages.at(-1) : undefined,
  };
}

/** Returns the first unfinished turn that a page shows. A waiting edit already hides the turns that it replaces. */
export function findRunning({ messages, turns }: ThreadSnapshot): string | undefined {
  const lastEdit = turns.findLastIndex(({ sent }) => sent?.replaces !== undefined);
  return turns.find(({ id, sent }, index) =>
    sent?.notice ? index > lastEdit : messages.some(({ turn }) => turn === id),
  )?.id;
}

async function explainGone({ thread, answers }: Reader, id: string): Promise<ThreadEvent['gone'][number]> {
  const turn = await thread.findTurn(id);
  const start = turn && (await new TurnRecords(turn.store, id).start.read());
  const failure = start?.kind === 'withdrawn' ? start.refusal : undefined;
  const error =
    failure?.type === 'InputInvalid'
      ? `${failure.message}.`
      : failure && answers.showFailure({ failure } as ThreadMessage);
  return { turn: id, ...omitUndefined({ error }) };
}

function markOf({ id, parts }: ThreadMessage): string {
  return markAnswer(id, parts.filter((part) => part.type === 'tool' && part.undone).length);
}

function withoutCount(mark: string): string {
  return mark.slice(0, mark.indexOf('.'));
}
