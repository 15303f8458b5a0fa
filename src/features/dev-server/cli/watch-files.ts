import { type FSWatcher, type WatchEventType, readdirSync, statSync, watch } from 'node:fs';
import { basename, join, sep } from 'node:path';
import { codeOf } from '../../../core/errors/error-code';

/** Folders that contain no source files of the project. */
const SKIPPED = /^(?:node_modules|\..*)$/;
/** A build may remove a folder right after creating it, and a container's volume may belong to another user. */
const UNREADABLE = new Set<unknown>(['ENOENT', 'ENOTDIR', 'ELOOP', 'EACCES', 'EPERM']);

/**
 * Calls `changed` when a file below `root` that `matches` is written, created or removed, until the process ends. Skips
 * `node_modules`, and hidden or unreadable subfolders.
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
      if (entry.isDirectory()) return addSubfolder(path);
      return matches(path) ? [path] : [];
    });
  };

  const addSubfolder = (path: string): string[] => {
    try {
      return !SKIPPED.test(basename(path)) && statSync(path).isDirectory() ? add(path) : [];
    } catch (error) {
      if (UNREADABLE.has(codeOf(error))) return [];
      throw error;
    }
  };

  const look = (path: string, event: WatchEventType): void => {
    if (matches(path)) changed(path);
    // All other events are about folders that are already watched.
    if (event !== 'rename') return;
    remove(path);
    const [file] = addSubfolder(path);
    if (file !== undefined) changed(file);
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
