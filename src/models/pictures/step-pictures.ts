/**
 * Keeps in memory only as many pictures of tools as a request can contain. The journal has all of them. The latest request
 * does not decide, because a tool may pass its `messages` to a model with more room.
 */
import { Buffer } from 'node:buffer';
import { type Packed, type TextSource, findSource } from '../../storage/transcript/packed';
import { formatStub, parseStub } from '../../storage/transcript/picture-stub';
import type { TranscriptReader } from '../../storage/transcript/read-transcript';
import { digest } from '../../util/digest';
import { mapConcurrently } from '../../util/map-concurrently';
import { imageHeader } from '../file-tokens/image-header';
import type { PromptFile } from '../file-tokens/split-files';
import { PICTURES_MAXIMUM } from './picture-room';
import { type AnyMessage, mapPictures } from './result-files';

export class StepPictures {
  /** Number of times that a picture has left the memory. */
  released = 0;
  /** The record of each picture, by its stub, the oldest first. Equal pictures have one stub. */
  private readonly sources = new Map<string, TextSource>();
  /** The base64 in memory, by its stub. */
  private readonly held = new Map<string, string>();

  constructor(private readonly reader: Pick<TranscriptReader, 'readText' | 'release'>) {}

  /** Replaces the pictures that a record has with stubs. `packed`: the stored form of `messages`. */
  toStubs<Message extends AnyMessage>(messages: readonly Message[], packed: Packed): Message[] {
    return mapPictures(messages, (data, path) => {
      const source = findSource(packed, path);
      const stub = source && makeStub(data);
      if (source === undefined || stub === undefined) return data;
      this.release(stub);
      this.sources.delete(stub);
      this.sources.set(stub, source);
      this.held.set(stub, data);
      for (const older of [...this.sources.keys()].slice(0, -PICTURES_MAXIMUM)) this.release(older);
      return stub;
    });
  }

  /** Replaces the stubs of the pictures that are in memory. */
  withHeld<Message extends AnyMessage>(messages: readonly Message[]): Message[] {
    return mapPictures(messages, (data) => this.held.get(data) ?? data);
  }

  /** Replaces all stubs, for messages that are stored elsewhere. Throws ArtifactMissing. */
  async withAll<Message extends AnyMessage>(messages: readonly Message[]): Promise<Message[]> {
    const stubs: string[] = [];
    mapPictures(messages, (data) => (stubs.push(data), data));
    await this.load(stubs);
    return this.withHeld(messages);
  }

  /** Reads the pictures of the stubs among `files`. Returns true if there are any, so the request needs {@link withHeld}. */
  async loadStubs(files: readonly PromptFile[]): Promise<boolean> {
    const stubs = files.flatMap(({ data }) => (typeof data === 'string' && parseStub(data) ? data : []));
    await this.load(stubs);
    return stubs.length > 0;
  }

  /** Returns the stub of a picture in memory, and any other `data` unchanged. */
  findStub(data: string): string {
    return this.held.entries().find(([, held]) => held === data)?.[0] ?? data;
  }

  /** Returns the base64 that a stub replaces, and any other `data` unchanged. Throws ArtifactMissing. */
  async read(data: string): Promise<string> {
    await this.load([data]);
    return this.held.get(data) ?? data;
  }

  private async load(stubs: readonly string[]): Promise<void> {
    await mapConcurrently(stubs, PICTURES_MAXIMUM, async (stub) => {
      const source = this.held.has(stub) ? undefined : this.sources.get(stub);
      if (source !== undefined) this.held.set(stub, await this.reader.readText(...source));
    });
  }

  private release(stub: string): void {
    const [call] = this.sources.get(stub) ?? [];
    if (!this.held.delete(stub) || call === undefined) return;
    this.reader.release(call);
    this.released += 1;
  }
}

/** Returns undefined for a damaged picture, and for a format whose size we cannot read. */
function makeStub(base64: string): string | undefined {
  const content = Buffer.from(base64, 'base64');
  const header = imageHeader(content);
  if (header === undefined) return undefined;
  const reference = { artifact: `sha256:${digest(content)}`, bytes: content.byteLength };
  return formatStub({ reference, length: base64.length, header });
}
