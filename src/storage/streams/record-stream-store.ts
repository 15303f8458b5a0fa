/**
 * Keeps a stream as numbered records of any artifact store, such as a bucket. The first writer of a number wins, and
 * others take the next one.
 *
 * 1. A lifecycle rule removes each record by its own age, in any order, but not before {@link STREAM_LIFETIME}.
 * 2. So the records after a recent record have consecutive numbers. Readers and writers that know one only count up.
 * 3. All others list the stream. A writer continues after the highest number that is left, so it may use the number
 *    of an expired record again. Readers tell the two apart by the time of the write.
 */
import type { ArtifactStore } from '../artifact-store';
import {
  STREAMS_FOLDER,
  STREAM_LIFETIME,
  type StreamPage,
  type StreamReadOptions,
  type StreamStore,
} from './stream-store';
import { pause } from '../../util/waiting';

/** Range of the interval in ms between reads. It grows while a stream is silent. */
const POLL_MINIMUM = 250;
const POLL_MAXIMUM = 2000;
/** A user waits for the first text, so an empty stream is read at this interval for this time, in ms. */
const FIRST_POLLS = { interval: 50, time: 750 };
/** Longest interval if the last record is not recent. The saved reads pay for the listings. */
const POLL_MAXIMUM_OLD = 2500;
const READ_AT_ONCE = 16;
/** Number of records that are read one by one. A reader that follows a stream rarely finds more. */
const READ_SINGLY = 4;
const PAGE_RECORDS = 4 * READ_AT_ONCE;
const REMEMBERED_STREAMS = 1000;
/** Age in ms up to which a record is recent. The rest of its lifetime allows for estimates and clock skew. */
const RECENT = STREAM_LIFETIME / 4;
/** Time in ms for which a reader reuses a listing. */
const LISTING_LIFETIME = { waiting: 5 * 60 * 1000, reading: 5000 };

/** A record of a stream. The number 0 is the place before the first record. */
interface Place {
  readonly number: number;
  /** Time of the write in ms since 1970. Without a listing, it is the time at which the record was first seen. */
  readonly writtenAt: number;
}

const START: Place = { number: 0, writtenAt: 0 };

interface Records {
  readonly contents: readonly Uint8Array[];
  readonly last: Place;
  /** True if a request has found no record after `last`. */
  readonly isLast?: boolean;
}

/** The appends of this process to one stream. */
interface Tail {
  /** The last record that is known to have been written. */
  last: Place;
  writing: Promise<unknown>;
  /** Lines that share the next write. */
  next?: { readonly lines: string[]; readonly written: Promise<void> } | undefined;
}

export class RecordStreamStore implements StreamStore {
  readonly interval = 500;
  private readonly tails = new Map<string, Tail>();
  /** The latest listing for a read. */
  private listing: { readonly stream: string; readonly at: number; readonly places: Place[] } | undefined;
  /** The latest read that has reached the end of a stream. */
  private end: { readonly stream: string; readonly position: string; readonly at: number } | undefined;
  /** Reads that do not wait: how many have begun, and the latest. */
  private direct = { count: 0, stream: '', done: Promise.resolve<unknown>(undefined) };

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
    if (waitUntil !== undefined) return this.poll(stream, after, waitUntil);
    const page = this.readPage(
      stream,
      after === undefined ? START : parsePosition(after),
      LISTING_LIFETIME.reading,
    );
    this.direct = { count: this.direct.count + 1, stream, done: page.catch(() => undefined) };
    return page;
  }

  async remove(stream: string): Promise<void> {
    this.tails.delete(stream);
    this.listing = undefined;
    await this.artifacts.removeRecords?.(folderOf(stream));
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  private async poll(stream: string, after: string | undefined, signal: AbortSignal): Promise<StreamPage> {
    let place = after === undefined ? START : parsePosition(after);
    const { end, direct } = this;
    const isAtEnd = end?.stream === stream && end.position === after && !signal.aborted;
    let wait = isAtEnd ? Math.min(POLL_MINIMUM, end.at + POLL_MINIMUM - Date.now()) : 0;
    for (let silent = 0; ; silent += wait) {
      if (wait > 0) {
        await pause(wait, signal);
        if (signal.aborted) return { lines: [], position: after };
        // The caller has read during the pause, so its position may be ahead of this one.
        if (this.direct.count > direct.count && this.direct.stream === stream) {
          await this.direct.done;
          return { lines: [], position: after };
        }
      }
      const page = await this.readPage(stream, place, LISTING_LIFETIME.waiting);
      if (page.lines.length > 0) return page;
      place = parsePosition(page.position);
      const maximum = this.needsListing(place) ? POLL_MAXIMUM_OLD : POLL_MAXIMUM;
      const isStarting = place.number === 0 && silent < FIRST_POLLS.time;
      wait = isStarting ? FIRST_POLLS.interval : Math.min(maximum, Math.max(POLL_MINIMUM, silent / 20));
    }
  }

  private async readPage(
    stream: string,
    after: Place,
    lifetime: number,
  ): Promise<StreamPage & { position: string }> {
    const { contents, last, isLast } = this.needsListing(after)
      ? await this.readListed(stream, after, lifetime)
      : await this.readConsecutive(stream, after);
    const lines = contents.flatMap((content) => Buffer.from(content).toString('utf8').split('\n'));
    const position = `${last.number}@${last.writtenAt}`;
    if (isLast || lines.length === 0) this.end = { stream, position, at: Date.now() };
    return { lines, position, ...(isLast && { isLast }) };
  }

  private tailOf(stream: string): Tail {
    const tail = this.tails.get(stream) ?? { last: START, writing: Promise.resolve() };
    this.tails.delete(stream);
    this.tails.set(stream, tail);
    const [oldest = ''] = this.tails.keys();
    if (this.tails.size > REMEMBERED_STREAMS) this.tails.delete(oldest);
    return tail;
  }

  private needsListing({ writtenAt }: Place): boolean {
    return this.artifacts.listRecords !== undefined && Date.now() - writtenAt > RECENT;
  }

  private async write(stream: string, tail: Tail, content: Buffer): Promise<void> {
    if (this.needsListing(tail.last)) tail.last = (await this.list(stream)).at(-1) ?? START;
    for (let number = tail.last.number + 1; ; number = (await this.findLast(stream, number)) + 1) {
      const stored = await this.artifacts.record(nameOf(stream, number), content);
      tail.last = { number, writtenAt: Date.now() };
      if (content.equals(stored)) return;
    }
  }

  /** Finds the last record with an exponential search. */
  private async findLast(stream: string, known: number): Promise<number> {
    let last = known;
    for (let stride = 1; ;) {
      if ((await this.artifacts.recall(nameOf(stream, last + stride))) !== undefined) {
        last += stride;
        stride *= 2;
      } else if (stride === 1) return last;
      else stride = 1;
    }
  }

  /** Returns the records that exist, by number. */
  private async list(stream: string): Promise<Place[]> {
    const folder = folderOf(stream);
    const places: Place[] = [];
    for await (const { name, writtenAt } of this.artifacts.listRecords?.(folder) ?? []) {
      const digits = name.slice(folder.length + 1);
      if (/^\d+$/.test(digits)) places.push({ number: Number(digits), writtenAt });
    }
    return places.sort((a, b) => a.number - b.number);
  }

  /** Returns the records that follow `last`. A reader that is up to date makes one request per record, and one more. */
  private async readConsecutive(stream: string, last: Place): Promise<Records> {
    const contents: Uint8Array[] = [];
    let hasMore = true;
    while (hasMore && contents.length < PAGE_RECORDS) {
      const from = last.number + contents.length + 1;
      const length = contents.length < READ_SINGLY ? 1 : Math.min(READ_AT_ONCE, contents.length);
      const names = Array.from({ length }, (_, index) => nameOf(stream, from + index));
      for (const content of await Promise.all(names.map((name) => this.artifacts.recall(name)))) {
        if (content === undefined) hasMore = false;
        else if (hasMore) contents.push(content);
      }
    }
    if (contents.length === 0) return { contents, last };
    return {
      contents,
      last: { number: last.number + contents.length, writtenAt: Date.now() },
      isLast: !hasMore,
    };
  }

  /** Returns the records that were written after `last`, which may have expired. */
  private async readListed(stream: string, last: Place, lifetime: number): Promise<Records> {
    const places = await this.listForReader(stream, last, lifetime);
    const unread = places.filter((place) => isAfter(place, last));
    if (unread.length === 0) {
      const writtenAt = last === START ? Date.now() : last.writtenAt;
      return { contents: [], last: { number: places.at(-1)?.number ?? 0, writtenAt } };
    }
    const contents: Uint8Array[] = [];
    let reached = last;
    while (unread.length > 0 && contents.length < PAGE_RECORDS) {
      const group = unread.splice(0, READ_AT_ONCE);
      const read = await Promise.all(
        group.map(({ number }) => this.artifacts.recall(nameOf(stream, number))),
      );
      // A record may have expired since the listing.
      contents.push(...read.filter((content) => content !== undefined));
      for (const { number, writtenAt } of group)
        reached = { number, writtenAt: Math.max(reached.writtenAt, writtenAt) };
    }
    return { contents, last: reached };
  }

  /** Reuses the latest listing for `lifetime` ms, unless it lacks a record after `last`. A silent poll makes one request. */
  private async listForReader(stream: string, last: Place, lifetime: number): Promise<Place[]> {
    const { listing } = this;
    if (last !== START && listing?.stream === stream && Date.now() - listing.at < lifetime) {
      if (listing.places.some((place) => isAfter(place, last))) return listing.places;
      if ((await this.artifacts.recall(nameOf(stream, last.number + 1))) === undefined) return listing.places;
    }
    const at = Date.now();
    const places = await this.list(stream);
    this.listing = { stream, at, places };
    return places;
  }
}

/** A number that is not higher can only belong to a later record if `last` has expired. */
function isAfter(place: Place, last: Place): boolean {
  return place.number > last.number || place.writtenAt > last.writtenAt + RECENT;
}

function parsePosition(position: string): Place {
  const [number = 0, writtenAt = 0] = position.split('@').map(Number);
  return { number, writtenAt };
}

function folderOf(stream: string): string {
  return `${STREAMS_FOLDER}/${stream}`;
}

function nameOf(stream: string, number: number): string {
  return `${folderOf(stream)}/${String(number).padStart(6, '0')}`;
}
