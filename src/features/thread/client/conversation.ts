/** Reads the conversation of a thread: its ended and unfinished turns, without those that were replaced. */
import { CadreError } from '../../../core/errors/failures';
import type { ThreadMessage } from '../../../core/thread/message';
import type { EndedTurn, SentText } from '../../../core/thread/records';
import type { ThreadMemo } from '../../../core/thread/turn';
import { userMessage } from '../../../core/thread/user-message';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { readLimitsOf } from '../../../storage/records/read-limits';
import { addShownParts } from '../../../storage/thread/shown-parts';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';

/** The messages of one turn. */
interface Turn extends Pick<SentText, 'replaces'> {
  readonly messages: readonly ThreadMessage[];
}

/** Number of entries that a search reads first. */
const SEARCH_AHEAD = 16;

export class Conversation {
  private readonly transcript: Transcript;
  private readonly atOnce: number;

  constructor(
    private readonly artifacts: ArtifactStore,
    key: string,
  ) {
    this.transcript = new Transcript(artifacts, key);
    this.atOnce = readLimitsOf(artifacts).atOnce;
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

  /** Returns the last `limit` messages before the message `id`, oldest first. Throws InputInvalid if there is no such message. */
  async messagesBefore(queued: ThreadMemo, id: string, limit: number): Promise<ThreadMessage[]> {
    let found: ThreadMessage[] | undefined;
    for await (const { messages } of this.turns(queued, Math.max(limit, SEARCH_AHEAD)))
      for (const message of messages.toReversed()) {
        if (found?.push(message) === limit) return found.toReversed();
        if (message.id === id) found ??= [];
      }
    if (found !== undefined) return found.toReversed();
    throw new CadreError(
      'InputInvalid',
      `Expected \`before\` to be the id of a message in the thread, got ${JSON.stringify(id)}. An edit or a deletion may have removed it. Load the last messages again`,
      { details: { field: 'before' } },
    );
  }

  /** Adds the parts that answers keep in separate records, because they may be large. */
  withShownParts(messages: readonly ThreadMessage[]): Promise<ThreadMessage[]> {
    return mapConcurrently(messages, this.atOnce, (message) => addShownParts(this.artifacts, message));
  }

  /** Returns the messages of the turn that has the user's message `id`. Undefined if the conversation has none. */
  async findTurn(queued: ThreadMemo, id: string): Promise<Turn['messages'] | undefined> {
    for await (const turn of this.turns(queued, SEARCH_AHEAD)) if (hasMessage(turn, id)) return turn.messages;
    return undefined;
  }

  /** Returns the messages that `entry` has removed from the conversation, oldest first. */
  async replacedBy({ after, keptNotices = [], state }: EndedTurn): Promise<ThreadMessage[]> {
    if (after === undefined) return [];
    const turns: Turn['messages'][] = [];
    for await (const entry of this.transcript.conversation(state.ended - 1, SEARCH_AHEAD)) {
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
    const [{ ended }, opened] = await Promise.all([
      this.transcript.state(queued.ended),
      mapConcurrently(open, this.atOnce, (turn) => this.readOpen(turn)),
    ]);
    const latest = await this.transcript.readEntries(Math.max(0, ended - open.length), ended);
    yield* opened.filter((_, index) => latest.every(({ turn }) => turn !== open[index])).toReversed();
    for await (const entry of this.transcript.conversation(ended, ahead)) {
      yield entry;
      const kept = entry.keptNotices?.toReversed() ?? [];
      yield* await mapConcurrently(kept, this.atOnce, async (number) =>
        onlyNotice(await this.transcript.entry(number).read()),
      );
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
