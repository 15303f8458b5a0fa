import { mkdir, open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { FileTail } from './file-tail';
import { STREAM_LIFETIME, type StreamPage, type StreamReadOptions, type StreamStore } from './stream-store';

const SWEEP_INTERVAL = 60 * 60 * 1000;

/** Keeps each stream in one file, which is never synced. Writers remove expired files once per hour. */
export class FileStreamStore implements StreamStore {
  readonly interval = 20;
  private sweptAt = 0;
  private sweeping: Promise<void> | undefined;
  /** The open file of the last waiting read. Each reader has its own store, so one is enough. */
  private tail: FileTail | undefined;
  private isClosed = false;

  constructor(private readonly folder: string) {}

  async append(stream: string, lines: readonly string[]): Promise<void> {
    const path = join(this.folder, stream);
    const file = await open(path, 'a').catch(async () => {
      await mkdir(this.folder, { recursive: true });
      return open(path, 'a');
    });
    try {
      // A single write does not mix with other writers. The first line break ends a line that a crash has cut off.
      const content = Buffer.from(`\n${lines.join('\n')}\n`);
      const { bytesWritten } = await file.write(content);
      if (bytesWritten < content.length) throw new Error(`The disk of ${this.folder} is full`);
    } finally {
      await file.close();
    }
    if (Date.now() - this.sweptAt < SWEEP_INTERVAL) return;
    this.sweptAt = Date.now();
    this.sweeping = this.removeExpired().catch(() => undefined);
  }

  async read(stream: string, { after, waitUntil }: StreamReadOptions): Promise<StreamPage> {
    const path = join(this.folder, stream);
    const tail = (waitUntil && this.takeTail(path)) ?? new FileTail(path);
    let page: StreamPage | undefined;
    try {
      page = await (waitUntil === undefined ? tail.read(after) : tail.next(after, waitUntil));
      return page;
    } finally {
      // After a read without lines, the file is opened again, because it may have been replaced.
      const isBusy = page !== undefined && page.lines.length > 0;
      if (isBusy && tail.isReusable && this.tail === undefined && !this.isClosed) this.tail = tail;
      else await tail.close();
    }
  }

  async remove(stream: string): Promise<void> {
    await rm(join(this.folder, stream), { force: true });
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all([this.sweeping, this.tail?.close()]);
    this.tail = undefined;
  }

  private takeTail(path: string): FileTail | undefined {
    const { tail } = this;
    if (tail?.path !== path) return undefined;
    this.tail = undefined;
    return tail;
  }

  private async removeExpired(): Promise<void> {
    for (const name of await readdir(this.folder)) {
      const path = join(this.folder, name);
      const found = await stat(path).catch(() => undefined);
      if (found !== undefined && Date.now() - found.mtimeMs > STREAM_LIFETIME)
        await rm(path, { force: true });
    }
  }
}
