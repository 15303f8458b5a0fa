import { type FSWatcher, type WatchEventType, readdirSync, statSync, watch } from 'node:fs';
import { basename, join, sep } from 'node:path';
import { codeOf } from '../../../core/error-code';

/** Folders that contain no source files of the project. */
const SKIPPED = /^(?:node_modules|\..*)$/;

/**
 * Calls `changed` when a file below `root` that `matches` is written, created or removed, until the process ends. Skips
 * `node_modules` and hidden folders.
 */
export function watchFiles(
  root: string,
  matches: (file: string) => boolean,
  changed: (file: string) => void,
): void {
  const watchers = new Map<string, FSWatcher>();

  /** Watches `folder` with its subfolders, and returns the matching files in them. */
  const add = (folder: string): string[] => {
    const watcher = watch(folder, (event, name) => {
      if (name !== null) look(join(folder, name), event);
    });
    // The folder was removed, which the watcher of its parent reports.
    watcher.on('error', () => undefined);
    watchers.set(folder, watcher);
    return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return SKIPPED.test(entry.name) ? [] : add(path);
      return matches(path) ? [path] : [];
    });
  };

  const look = (path: string, event: WatchEventType): void => {
    if (matches(path)) changed(path);
    // All other events are about folders that are already watched.
    if (event !== 'rename') return;
    remove(path);
    if (SKIPPED.test(basename(path)) || !isFolder(path)) return;
    try {
      const [file] = add(path);
      if (file !== undefined) changed(file);
    } catch (error) {
      // A build of the app may remove a folder right after creating it.
      if (codeOf(error) !== 'ENOENT') throw error;
    }
  };

  const remove = (folder: string): void => {
    for (const [path, watcher] of watchers) {
      if (path !== folder && !path.startsWith(folder + sep)) continue;
      watcher.close();
      watchers.delete(path);
    }
  };

  add(root);
}

function isFolder(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}
