import { type FSWatcher, watch } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { codeOf } from '../../core/errors/error-code';
import type { StreamPage } from './stream-store';

/** Interval in ms between reads if the file system reports no changes, as on network drives. */
const POLL_INTERVAL = 250;
/** Interval in ms between reads if nothing can be watched. */
const UNWATCHED_INTERVAL = 40;
const NEWLINE = 10;

/** Reads the new lines of a file, one read at a time. The file and its watcher stay open between reads. */
export class FileTail {
  private file: FileHandle | undefined;
  private watcher: FSWatcher | undefined;
  private isFileWatched = false;
  /** The last page, unless the file has changed since. */
  private latest: StreamPage | undefined;
  private changes = 0;
  private wake = (): void => undefined;

  constructor(readonly path: string) {}

  /** True if the tail can notice the next append. A folder's watcher would also wake it for all other files. */
  get isReusable(): boolean {
    return this.isFileWatched;
  }

  /** Reads whole lines. A position is an offset in bytes. It starts again at 0 if the file has expired. */
  async read(after: string | undefined): Promise<StreamPage> {
    const { changes } = this;
    const page = await this.readFile(after);
    this.latest = changes === this.changes ? page : undefined;
    return page;
  }

  /** Like {@link read}, but waits for a change if there are no lines. May still return none. */
  async next(after: string | undefined, signal: AbortSignal): Promise<StreamPage> {
    // The watch starts before the read, so that no append is missed.
    this.watcher ??= this.watch();
    if (this.latest !== undefined && this.latest.position === after)
      return this.readAfterChange(after, signal);
    const page = await this.read(after);
    return page.lines.length > 0 ? page : this.readAfterChange(page.position, signal);
  }

  /** Never rejects. */
  async close(): Promise<void> {
    this.watcher?.close();
    await this.file?.close().catch(() => undefined);
  }

  private async readAfterChange(after: string | undefined, signal: AbortSignal): Promise<StreamPage> {
    if (this.latest !== undefined && !signal.aborted) {
      const changed = new Promise<void>((resolve) => (this.wake = resolve));
      const { wake } = this;
      const timer = setTimeout(wake, this.watcher === undefined ? UNWATCHED_INTERVAL : POLL_INTERVAL);
      signal.addEventListener('abort', wake);
      await changed;
      clearTimeout(timer);
      signal.removeEventListener('abort', wake);
    }
    return this.read(after);
  }

  private watch(): FSWatcher | undefined {
    const onChange = (): void => {
      this.changes += 1;
      this.latest = undefined;
      this.wake();
    };
    const watcher = tryWatch(this.path, onChange);
    this.isFileWatched = watcher !== undefined;
    const own = basename(this.path);
    return watcher ?? tryWatch(dirname(this.path), (name) => (name === own ? onChange() : undefined));
  }

  private async readFile(after: string | undefined): Promise<StreamPage> {
    try {
      this.file ??= await open(this.path, 'r');
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return { lines: [], position: undefined };
      throw error;
    }
    const { size } = await this.file.stat();
    const start = Number(after ?? 0) > size ? 0 : Number(after ?? 0);
    if (start === size) return { lines: [], position: String(start) };
    const { buffer, bytesRead } = await this.file.read(
      Buffer.allocUnsafe(size - start),
      0,
      size - start,
      start,
    );
    const length = buffer.subarray(0, bytesRead).lastIndexOf(NEWLINE) + 1;
    const lines = buffer.toString('utf8', 0, length).split('\n');
    return { lines: lines.filter((line) => line !== ''), position: String(start + length) };
  }
}

function tryWatch(path: string, onChange: (name: string | null) => void): FSWatcher | undefined {
  try {
    return watch(path, { persistent: false }, (_event, name) => onChange(name)).on('error', () => undefined);
  } catch {
    return undefined;
  }
}
