import { type FSWatcher, watch } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf } from '../../core/error-code';
import { STREAM_LIFETIME, type StreamPage, type StreamReadOptions, type StreamStore } from './stream-store';

/** Interval in ms between reads if the file system reports no changes, as on network drives. */
const POLL_INTERVAL = 250;
const SWEEP_INTERVAL = 60 * 60 * 1000;
const NEWLINE = 10;

/** Keeps each stream in one file, which is never synced. Writers remove expired files once per hour. */
export class FileStreamStore implements StreamStore {
  readonly interval = 20;
  private sweptAt = 0;
  private sweeping: Promise<void> | undefined;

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
    if (waitUntil === undefined) return readAfter(path, after);
    // The watch starts before the read, so that no append is missed.
    const { changed, stop } = this.watch(stream, waitUntil);
    try {
      const page = await readAfter(path, after);
      if (page.lines.length > 0) return page;
      await changed;
      return await readAfter(path, page.position);
    } finally {
      stop();
    }
  }

  async remove(stream: string): Promise<void> {
    await rm(join(this.folder, stream), { force: true });
  }

  async close(): Promise<void> {
    await this.sweeping;
  }

  private watch(stream: string, signal: AbortSignal): { changed: Promise<void>; stop: () => void } {
    let wake = (): void => undefined;
    const changed = new Promise<void>((resolve) => {
      wake = resolve;
    });
    const watcher =
      tryWatch(join(this.folder, stream), wake) ??
      tryWatch(this.folder, (name) => (name === stream ? wake() : undefined));
    const timer = setTimeout(wake, watcher === undefined ? 2 * this.interval : POLL_INTERVAL);
    signal.addEventListener('abort', wake);
    if (signal.aborted) wake();
    const stop = (): void => {
      watcher?.close();
      clearTimeout(timer);
      signal.removeEventListener('abort', wake);
    };
    return { changed, stop };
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

function tryWatch(path: string, onChange: (name: string | null) => void): FSWatcher | undefined {
  try {
    return watch(path, (_event, name) => onChange(name)).on('error', () => undefined);
  } catch {
    return undefined;
  }
}

/** Reads whole lines. A position is an offset in bytes. It starts again at 0 if the file has expired. */
async function readAfter(path: string, after: string | undefined): Promise<StreamPage> {
  let file: FileHandle;
  try {
    file = await open(path, 'r');
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return { lines: [], position: undefined };
    throw error;
  }
  try {
    const { size } = await file.stat();
    const start = Number(after ?? 0) > size ? 0 : Number(after ?? 0);
    if (start === size) return { lines: [], position: String(start) };
    const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(size - start), 0, size - start, start);
    const length = buffer.subarray(0, bytesRead).lastIndexOf(NEWLINE) + 1;
    const lines = buffer.toString('utf8', 0, length).split('\n');
    return { lines: lines.filter((line) => line !== ''), position: String(start + length) };
  } finally {
    await file.close();
  }
}
