/** Reads the conversation of a thread: its ended and unfinished turns, without those that were replaced. */
import type { ThreadMessage } from '../../../core/thread/message';
import type { EndedTurn, SentText } from '../../../core/thread/records';
import type { ThreadMemo } from '../../../core/thread/turn';
import { userMessage } from '../../../core/thread/user-message';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';

/** The messages of one turn. */
interface Turn extends Pick<SentText, 'replaces'> {
  readonly messages: readonly ThreadMessage[];
}

const READS_AT_ONCE = 16;

export class Conversation {
  private readonly transcript: Transcript;

  constructor(
    private readonly artifacts: ArtifactStore,
    key: string,
  ) {
    this.transcript = new Transcript(artifacts, key);
  }

  /** Returns the last `limit` messages, oldest first. */
  async messages(queued: ThreadMemo, limit: number): Promise<ThreadMessage[]> {
    const turns: Turn['messages'][] = [];
    let count = 0;
    for await (const { messages } of this.turns(queued, Math.ceil(limit / 2))) {
      turns.push(messages);
      if ((count += messages.length) >= limit) break;
    }
    return turns.toReversed().flat().slice(-limit);
  }

  /** Adds the parts that answers keep in separate records, because they may be large. */
  withShownParts(messages: readonly ThreadMessage[]): Promise<ThreadMessage[]> {
    return mapConcurrently(messages, READS_AT_ONCE, async (message) => {
      const { hasParts, ...ui } = message.ui ?? {};
      const parts = hasParts && (await this.recordsOf(message.turn).shown.read());
      return parts ? { ...message, ui: { ...ui, parts } } : message;
    });
  }

  /** Returns the messages of the turn that has the user's message `id`. Undefined if the conversation has none. */
  async findTurn(queued: ThreadMemo, id: string): Promise<Turn['messages'] | undefined> {
    for await (const turn of this.turns(queued, READS_AT_ONCE))
      if (hasMessage(turn, id)) return turn.messages;
    return undefined;
  }

  /** Returns the messages that `entry` has removed from the conversation, oldest first. */
  async replacedBy({ after, keptNotices = [], state }: EndedTurn): Promise<ThreadMessage[]> {
    if (after === undefined) return [];
    const turns: Turn['messages'][] = [];
    for await (const entry of this.transcript.conversation(state.ended - 1, READS_AT_ONCE)) {
      if (entry.number <= after) break;
      turns.push(entry.messages.filter(({ notice }) => !(notice && keptNotices.includes(entry.number))));
      for (const number of entry.keptNotices?.toReversed() ?? [])
        if (!keptNotices.includes(number))
          turns.push(onlyNotice(await this.transcript.entry(number).read()).messages);
    }
    return turns.toReversed().flat();
  }

  /** Yields the newest turn first. An unfinished turn already hides those that it will replace. */
  private async *turns(queued: ThreadMemo, ahead: number): AsyncGenerator<Turn> {
    let replaced: string | undefined;
    let skipped: Turn[] = [];
    for await (const turn of this.turnsWithReplaced(queued, ahead)) {
      if (replaced === undefined) yield turn;
      else if (hasMessage(turn, replaced)) {
        yield* [...skipped, turn].map(onlyNotice);
        skipped = [];
      } else {
        skipped.push(turn);
        continue;
      }
      replaced = turn.replaces;
    }
    // The message that was to be replaced has been withdrawn.
    yield* skipped;
  }

  private async *turnsWithReplaced(queued: ThreadMemo, ahead: number): AsyncGenerator<Turn> {
    // The queue was read first. A turn that ends meanwhile is then in both lists, instead of in neither.
    const open = queued.turns;
    const { ended } = await this.transcript.state(queued.ended);
    const latest = await this.transcript.readEntries(Math.max(0, ended - open.length), ended);
    const unanswered = open.filter((turn) => latest.every((entry) => entry.turn !== turn));
    yield* (await mapConcurrently(unanswered, READS_AT_ONCE, (turn) => this.readOpen(turn))).toReversed();
    for await (const entry of this.transcript.conversation(ended, ahead)) {
      yield entry;
      for (const number of entry.keptNotices?.toReversed() ?? [])
        yield onlyNotice(await this.transcript.entry(number).read());
    }
  }

  private async readOpen(turn: string): Promise<Turn> {
    const records = this.recordsOf(turn);
    const [sent, said] = await Promise.all([records.message.read(), records.said.accepted()]);
    if (sent === undefined) return { messages: [] };
    return { ...sent, messages: (sent.notice ? said : [sent, ...said]).map((one) => userMessage(turn, one)) };
  }

  private recordsOf(turn: string): TurnRecords {
    return new TurnRecords(this.artifacts, turn);
  }
}

/** Returns the part of a replaced turn that stays in the conversation. */
function onlyNotice(turn: Turn | undefined): Turn {
  return { messages: turn?.messages.filter(({ notice }) => notice) ?? [] };
}

function hasMessage({ messages }: Turn, id: string): boolean {
  return messages.some((message) => message.role === 'user' && message.id === id);
}
