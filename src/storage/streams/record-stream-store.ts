import { setTimeout as delay } from 'node:timers/promises';
import type { ArtifactStore } from '../artifact-store';
import { STREAMS_FOLDER, type StreamPage, type StreamReadOptions, type StreamStore } from './stream-store';

/** Range of the interval in ms between reads. It grows while a stream is silent. */
const POLL_MINIMUM = 250;
const POLL_MAXIMUM = 2000;
const READ_AT_ONCE = 16;
const REMEMBERED_STREAMS = 1000;

/** The appends of this process to one stream. */
interface Tail {
  /** Number of the last record that is known to exist. */
  last: number;
  writing: Promise<unknown>;
  /** Lines that share the next write. */
  next?: { readonly lines: string[]; readonly written: Promise<void> } | undefined;
}

/**
 * Keeps a stream as numbered records of any artifact store, such as a bucket. The first writer of a number wins, and
 * others take the next one. A lifecycle rule of the bucket must remove the records.
 */
export class RecordStreamStore implements StreamStore {
  readonly interval = 500;
  private readonly tails = new Map<string, Tail>();

  constructor(private readonly artifacts: ArtifactStore) {}

  append(stream: string, lines: readonly string[]): Promise<void> {
    const tail = this.tailOf(stream);
    if (tail.next === undefined) {
      const group: string[] = [];
      const written = tail.writing.then(() => {
        tail.next = undefined;
        return this.write(stream, tail, Buffer.from(group.join('\n')));
      });
      tail.next = { lines: group, written };
      tail.writing = written.catch(() => undefined);
    }
    for (const line of lines) tail.next.lines.push(line);
    return tail.next.written;
  }

  async read(stream: string, { after, waitUntil }: StreamReadOptions): Promise<StreamPage> {
    const last = Number(after ?? 0);
    for (let silent = 0; ; ) {
      const records = await this.readAfter(stream, last);
      if (records.length > 0 || waitUntil === undefined) {
        const lines = records.flatMap((record) => Buffer.from(record).toString('utf8').split('\n'));
        return { lines, position: String(last + records.length) };
      }
      const wait = Math.min(POLL_MAXIMUM, Math.max(POLL_MINIMUM, silent / 20));
      await delay(wait, undefined, { signal: waitUntil }).catch(() => undefined);
      if (waitUntil.aborted) return { lines: [], position: after };
      silent += wait;
    }
  }

  async remove(stream: string): Promise<void> {
    this.tails.delete(stream);
    await this.artifacts.removeRecords?.(`${STREAMS_FOLDER}/${stream}`);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  private tailOf(stream: string): Tail {
    const tail = this.tails.get(stream) ?? { last: 0, writing: Promise.resolve() };
    this.tails.delete(stream);
    this.tails.set(stream, tail);
    const [oldest = ''] = this.tails.keys();
    if (this.tails.size > REMEMBERED_STREAMS) this.tails.delete(oldest);
    return tail;
  }

  private async write(stream: string, tail: Tail, content: Buffer): Promise<void> {
    for (;;) {
      const stored = await this.artifacts.record(nameOf(stream, tail.last + 1), content);
      tail.last += 1;
      if (content.equals(stored)) return;
      tail.last = await this.findLast(stream, tail.last);
    }
  }

  /** Finds the last record with an exponential search. */
  private async findLast(stream: string, known: number): Promise<number> {
    let last = known;
    for (let stride = 1; ; ) {
      if ((await this.artifacts.recall(nameOf(stream, last + stride))) !== undefined) {
        last += stride;
        stride *= 2;
      } else if (stride === 1) return last;
      else stride = 1;
    }
  }

  /** Returns consecutive records. A reader that is up to date makes one request per record, and one more. */
  private async readAfter(stream: string, last: number): Promise<Uint8Array[]> {
    const records: Uint8Array[] = [];
    while (records.length < 4 * READ_AT_ONCE) {
      const from = last + records.length + 1;
      const length = Math.max(1, Math.min(READ_AT_ONCE, records.length));
      const names = Array.from({ length }, (_, index) => nameOf(stream, from + index));
      for (const record of await Promise.all(names.map((name) => this.artifacts.recall(name)))) {
        if (record === undefined) return records;
        records.push(record);
      }
    }
    return records;
  }
}

function nameOf(stream: string, number: number): string {
  return `${STREAMS_FOLDER}/${stream}/${String(number).padStart(6, '0')}`;
}
