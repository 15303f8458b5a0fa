/**
 * The records of threads in an artifact store. A record is written once.
 *
 * 1. The entries of a transcript are numbered from 1 without gaps. The last one has the thread's state.
 * 2. The end of a turn is recorded after its entry. An imported turn has only the record of its message.
 * 3. An entry may replace the entries before it. These leave the conversation, and stay in the transcript.
 * 4. The thread lists a turn before the turn has records, so that a deletion also finds refused messages.
 * 5. A turn is in an undo request before its first compensation, and in the list of undone turns after its last.
 */
import {
  type AppliedDraft,
  type EndedTurn,
  type History,
  type Reply,
  type SentText,
  type ThreadState,
  type TurnEffects,
  type TurnOutcome,
  type TurnStart,
  type UndoRequest,
  NEW_THREAD,
} from '../../core/thread/records';
import type { FailureInfo } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { UiPart } from '../../core/streams/ui-part';
import { hashOf } from '../../core/thread/turn';
import type { ArtifactStore } from '../artifact-store';
import { findLastRecord } from '../records/find-last-record';
import { readLimitsOf } from '../records/read-limits';
import { SaidTexts } from './said-texts';
import { isTurn } from '../../core/thread/turn-of-task';
import { mapConcurrently } from '../../util/map-concurrently';

/** A record that contains JSON. */
export class JsonRecord<Value> {
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly name: string,
  ) {}

  async read(): Promise<Value | undefined> {
    const content = await this.artifacts.recall(this.name);
    return content && (parse(content) as Value);
  }

  /** Returns the value of the first write. */
  async write(value: Value): Promise<Value> {
    return parse(await this.artifacts.record(this.name, Buffer.from(JSON.stringify(value)))) as Value;
  }

  async remove(): Promise<void> {
    await this.artifacts.removeRecord?.(this.name);
  }
}

function parse(content: Uint8Array): unknown {
  return JSON.parse(new TextDecoder().decode(content));
}

export const THREADS_FOLDER = 'threads';

export function transcriptFolder(key: string): string {
  return `${THREADS_FOLDER}/${key}`;
}

export function turnFolder(turn: string): string {
  return `turns/${turn}`;
}

export interface NumberedEntry extends EndedTurn {
  readonly number: number;
}

/** Number of entries up to which a read of a conversation doubles its rounds. */
const AHEAD_MAXIMUM = 256;

export class Transcript {
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly key: string,
  ) {}

  entry(number: number): JsonRecord<EndedTurn> {
    return new JsonRecord(this.artifacts, `${transcriptFolder(this.key)}/${number}`);
  }

  /** The owner that the first sender with an owner has named. */
  get owner(): JsonRecord<string> {
    return new JsonRecord(this.artifacts, `${transcriptFolder(this.key)}/owner`);
  }

  /** Lists `turn` as one of the thread with this `id`. */
  async addTurn(turn: string, id: string): Promise<void> {
    await this.listing(turn).write(id);
  }

  async hasTurn(turn: string): Promise<boolean> {
    return (await this.listing(turn).read()) !== undefined;
  }

  /** Yields the turns of all messages that were sent, in any order. Earlier releases did not list them. */
  async *listTurns(): AsyncGenerator<string> {
    for await (const { name } of this.artifacts.listRecords?.(`${transcriptFolder(this.key)}/turns`) ?? []) {
      const turn = name.slice(name.lastIndexOf('/') + 1);
      if (isTurn(turn)) yield turn;
    }
  }

  /** Returns the id of the thread, or undefined if no record has it. */
  async readId(): Promise<string | undefined> {
    const first = await this.entry(1).read();
    if (first !== undefined)
      return (await new TurnRecords(this.artifacts, first.turn).message.read())?.thread;
    for await (const turn of this.listTurns()) return this.listing(turn).read();
    return undefined;
  }

  /** Notes that the ended `turn` was undone. */
  async addUndone(turn: string): Promise<void> {
    for (let number = 1; (await this.undone(number).write(turn)) !== turn;) number += 1;
  }

  /** Returns the undone turns after the first `seen`. */
  async readUndone(seen: number): Promise<string[]> {
    const next = await this.undone(seen + 1).read();
    return next === undefined ? [] : [next, ...(await this.readUndone(seen + 1))];
  }

  /** Adds `request` unless it is in the list. It cannot be among the first `seen`. */
  async addUndoRequest(request: UndoRequest, seen: number): Promise<void> {
    const first = await this.undoRequest(seen + 1).write(request);
    if (JSON.stringify(first) !== JSON.stringify(request)) await this.addUndoRequest(request, seen + 1);
  }

  /** Returns the requests after the first `seen`. */
  async readUndoRequests(seen: number): Promise<UndoRequest[]> {
    const next = await this.undoRequest(seen + 1).read();
    return next === undefined ? [] : [next, ...(await this.readUndoRequests(seen + 1))];
  }

  /** Returns true if the undo of a turn was ever requested or noted. */
  async hasUndos(): Promise<boolean> {
    const firsts = await Promise.all([this.undoRequest(1).read(), this.undone(1).read()]);
    return firsts.some((first) => first !== undefined);
  }

  /** Adds `draft` unless it is in the list. */
  async addAppliedDraft(draft: AppliedDraft): Promise<void> {
    const { artifact } = draft.version;
    for (let number = 1; (await this.appliedDraft(number).write(draft)).version.artifact !== artifact;)
      number += 1;
  }

  async readAppliedDrafts(seen = 0): Promise<AppliedDraft[]> {
    const next = await this.appliedDraft(seen + 1).read();
    return next === undefined ? [] : [next, ...(await this.readAppliedDrafts(seen + 1))];
  }

  /** Returns the entries after `after` up to `last`, including replaced ones. */
  async readEntries(after: number, last: number): Promise<NumberedEntry[]> {
    const numbers = Array.from({ length: last - after }, (_, index) => after + index + 1);
    const entries = await mapConcurrently(numbers, readLimitsOf(this.artifacts).atOnce, async (number) => {
      const entry = await this.entry(number).read();
      return entry === undefined ? [] : [{ ...entry, number }];
    });
    return entries.flat();
  }

  /** Yields the entries of the conversation that ends with `last`, the newest first. Reads `ahead` of them first, and then more at once. */
  async *conversation(last: number, ahead: number): AsyncGenerator<NumberedEntry> {
    for (
      let next = last, length = ahead;
      next > 0;
      length = Math.max(length, Math.min(2 * length, AHEAD_MAXIMUM))
    ) {
      const before = Math.max(0, next - length);
      for (const entry of (await this.readEntries(before, next)).toReversed()) {
        if (entry.number > next) continue;
        yield entry;
        next = entry.after ?? entry.number - 1;
      }
      next = Math.min(next, before);
    }
  }

  private appliedDraft(number: number): JsonRecord<AppliedDraft> {
    return new JsonRecord(this.artifacts, `${transcriptFolder(this.key)}/applied-drafts/${number}`);
  }

  listing(turn: string): JsonRecord<string> {
    return new JsonRecord(this.artifacts, `${transcriptFolder(this.key)}/turns/${turn}`);
  }

  private undone(number: number): JsonRecord<string> {
    return new JsonRecord(this.artifacts, `${transcriptFolder(this.key)}/undone/${number}`);
  }

  private undoRequest(number: number): JsonRecord<UndoRequest> {
    return new JsonRecord(this.artifacts, `${transcriptFolder(this.key)}/undo-requests/${number}`);
  }

  /** Returns the current state. Takes two reads if `hint` is the number of entries, and a binary search otherwise. */
  async state(hint: number): Promise<ThreadState> {
    const read = async (number: number): Promise<ThreadState | undefined> =>
      (await this.entry(number).read())?.state;
    const [hinted, next] = await Promise.all([hint > 0 ? read(hint) : NEW_THREAD, read(hint + 1)]);
    if (hinted !== undefined && next === undefined) return hinted;
    const known = next ?? NEW_THREAD;
    const { guesses } = readLimitsOf(this.artifacts);
    return (await findLastRecord({ number: known.ended, value: known }, read, guesses)).value;
  }
}

export class TurnRecords {
  readonly message: JsonRecord<SentText>;
  readonly start: JsonRecord<TurnStart>;
  /** The history after the turn has summarised it, or has hidden the parts that a provider refuses. */
  readonly summarised: JsonRecord<History>;
  readonly end: JsonRecord<TurnOutcome>;
  /** Present if the turn was undone after its task had ended. */
  readonly undone: JsonRecord<TurnEffects>;
  /** The answer as its page shows it. Absent if it is one text. */
  readonly shown: JsonRecord<readonly UiPart[]>;
  readonly said: SaidTexts;

  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly turn: string,
  ) {
    this.message = this.record('message');
    this.start = this.record('start');
    this.summarised = this.record('summarised');
    this.end = this.record('end');
    this.undone = this.record('undone');
    this.shown = this.record('shown');
    this.said = new SaidTexts(artifacts, turn);
  }

  /** Returns false if the turn has ended or was withdrawn. */
  async isOpen(): Promise<boolean> {
    return (await this.readProgress()).isOpen;
  }

  /** `ended`: a lower bound for the number of the thread's ended turns. */
  async readProgress(): Promise<{
    readonly isOpen: boolean;
    readonly hasBegun: boolean;
    readonly ended: number;
  }> {
    const [start, end] = await Promise.all([this.start.read(), this.end.read()]);
    const isOpen = end === undefined && (start?.kind !== 'withdrawn' || start.keepsNotice === true);
    const hasBegun = start?.kind === 'started';
    return { isOpen, hasBegun, ended: hasBegun ? start.state.ended + (isOpen ? 0 : 1) : 0 };
  }

  /** Removes the turn from its thread, unless it has begun. A notice stays, without an answer. Returns the record that decides. */
  async withdraw(refusal?: FailureInfo): Promise<TurnStart> {
    const keepsNotice = (await this.message.read())?.notice && (true as const);
    return this.start.write({ kind: 'withdrawn', ...omitUndefined({ refusal, keepsNotice }) });
  }

  /** Adds a version of an agent's reply. A later attempt may end with other messages. `action`: its idempotency key. */
  async addReply(action: string, agent: string, reply: Reply): Promise<void> {
    const json = JSON.stringify(reply);
    for (let version = 1; ; version += 1)
      if (JSON.stringify(await this.reply(action, agent, version).write(reply)) === json) return;
  }

  /** Returns the reply of the latest attempt. An attempt that has timed out may write after it. */
  async lastReply(action: string, agent: string): Promise<Reply | undefined> {
    let last: Reply | undefined;
    for (let version = 1; ; version += 2) {
      const read = [version, version + 1].map((one) => this.reply(action, agent, one).read());
      for (const next of await Promise.all(read)) {
        if (next === undefined) return last;
        if ((next.scheduledAt ?? 0) >= (last?.scheduledAt ?? 0)) last = next;
      }
    }
  }

  /** Call it only after the turn's entry. Removes the first version, which is nearly always the only one. */
  removeReply(action: string, agent: string): Promise<void> {
    return this.reply(action, agent, 1).remove();
  }

  private reply(action: string, agent: string, version: number): JsonRecord<Reply> {
    return this.record(`reply-${hashOf([action, agent])}-${version}`);
  }

  private record<Value>(name: string): JsonRecord<Value> {
    return new JsonRecord(this.artifacts, `${turnFolder(this.turn)}/${name}`);
  }
}
