import { type FSWatcher, statSync, watch } from 'node:fs';
import { dirname, join } from 'node:path';

/** Interval in ms at which all files are checked. */
const POLL_INTERVAL = 300;

/**
 * Watches a set of files, which need not exist. Events of their folders report a change at once, also if an editor
 * saves by renaming. Polling covers folders that are missing, are replaced or send no events.
 */
export class WatchedFiles {
  private versions = new Map<string, string | undefined>();
  private watchers: FSWatcher[] = [];

  constructor(private readonly changed: (file: string) => void) {
    setInterval(() => this.versions.forEach((_version, file) => this.check(file)), POLL_INTERVAL);
  }

  has(file: string): boolean {
    return this.versions.has(file);
  }

  replace(files: readonly string[]): void {
    this.versions = new Map(
      files.map((file) => [file, this.has(file) ? this.versions.get(file) : readVersion(file)]),
    );
    const previous = this.watchers;
    this.watchers = [...new Set(files.map(dirname))].flatMap((folder) => {
      try {
        return watch(folder, (_event, name) => this.check(join(folder, name ?? ''))).on(
          'error',
          () => undefined,
        );
      } catch {
        return [];
      }
    });
    for (const watcher of previous) watcher.close();
  }

  private check(file: string): void {
    if (!this.has(file)) return;
    const version = readVersion(file);
    if (version === this.versions.get(file)) return;
    this.versions.set(file, version);
    this.changed(file);
  }
}

/** Returns a text that changes with each write, or undefined if there is no such file. */
export function readVersion(file: string): string | undefined {
  try {
    const stats = statSync(file, { throwIfNoEntry: false });
    return stats?.isFile() ? `${stats.ino} ${stats.size} ${stats.mtimeMs}` : undefined;
  } catch {
    return undefined;
  }
}
