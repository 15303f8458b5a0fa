/**
 * The records of threads in an artifact store. A record is written once.
 *
 * 1. The entries of a transcript are numbered from 1 without gaps. The last one has the thread's state.
 * 2. The end of a turn is recorded after its entry.
 */
import {
  type EndedTurn,
  type History,
  NEW_THREAD,
  type Reply,
  type SentText,
  type ThreadState,
  type TurnOutcome,
  type TurnStart,
} from '../../core/thread/records';
import { hashOf } from '../../core/thread/turn';
import type { ArtifactStore } from '../artifact-store';
import { SaidTexts } from './said-texts';

/** A record that contains JSON. */
class JsonRecord<Value> {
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

export class Transcript {
  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly key: string,
  ) {}

  entry(number: number): JsonRecord<EndedTurn> {
    return new JsonRecord(this.artifacts, `${transcriptFolder(this.key)}/${number}`);
  }

  /** Returns the current state. Takes two reads if `hint` is the number of entries, and a binary search otherwise. */
  async state(hint: number): Promise<ThreadState> {
    const read = async (number: number): Promise<ThreadState | undefined> =>
      (await this.entry(number).read())?.state;
    let last = (hint > 0 ? await read(hint) : undefined) ?? NEW_THREAD;
    let missing = Infinity;
    for (let stride = 1; last.ended + 1 < missing; stride *= 2) {
      const number = Math.min(last.ended + stride, Math.floor((last.ended + missing) / 2));
      const found = await read(number);
      if (found === undefined) missing = number;
      else last = found;
    }
    return last;
  }
}

export class TurnRecords {
  readonly message: JsonRecord<SentText>;
  readonly start: JsonRecord<TurnStart>;
  /** The history after the turn has summarised it. */
  readonly summarised: JsonRecord<History>;
  readonly end: JsonRecord<TurnOutcome>;
  readonly said: SaidTexts;

  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly turn: string,
  ) {
    this.message = this.record('message');
    this.start = this.record('start');
    this.summarised = this.record('summarised');
    this.end = this.record('end');
    this.said = new SaidTexts(artifacts, turn);
  }

  /** Returns false if the turn has ended or was withdrawn. */
  async isOpen(): Promise<boolean> {
    const [start, end] = await Promise.all([this.start.read(), this.end.read()]);
    return start?.kind !== 'withdrawn' && end === undefined;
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
    for (let version = 1; ; version += 1) {
      const next = await this.reply(action, agent, version).read();
      if (next === undefined) return last;
      if ((next.scheduledAt ?? 0) >= (last?.scheduledAt ?? 0)) last = next;
    }
  }

  private reply(action: string, agent: string, version: number): JsonRecord<Reply> {
    return this.record(`reply-${hashOf([action, agent])}-${version}`);
  }

  private record<Value>(name: string): JsonRecord<Value> {
    return new JsonRecord(this.artifacts, `${turnFolder(this.turn)}/${name}`);
  }
}
