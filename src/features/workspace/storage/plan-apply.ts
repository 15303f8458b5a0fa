/** Compares a local folder with a version and its earlier states. It follows no link inside that folder. */
import { type Stats, lstatSync, readdirSync } from 'node:fs';
import { posix } from 'node:path';
import { kindOf, readDisk } from '../../../storage/folder/disk';
import { type Entries, type Entry, checkPath, hashContent, parentOf } from '../../../storage/folder/entries';

/** The earlier states of each path that has differed from the target. Undefined means that it did not exist. */
export type EarlierStates = ReadonlyMap<string, readonly (Entry | undefined)[]>;

export interface ApplyPlan {
  /** The paths that do not have their new state yet, sorted. */
  readonly pending: readonly string[];
  /** The paths that have neither an earlier nor their new state, sorted. */
  readonly conflicts: readonly string[];
}

/** A local entry. `isAlias`: it has another spelling, which the file system treats as the same name. */
interface Found {
  readonly stats: Stats;
  readonly isAlias: boolean;
}

/** Throws InputInvalid, and the errors of the file system. */
export function planApply(root: string, earlier: EarlierStates, target: Entries): ApplyPlan {
  const paths = [...earlier.keys()].sort();
  const local = new LocalTree(root);
  const [pending, conflicts] = [[] as string[], new Set<string>()];
  const removed = new Map<number, string>();
  for (const path of paths) {
    checkPath(path);
    const found = local.find(path);
    if (found?.isAlias === false && !target.has(path)) removed.set(found.stats.ino, path);
  }
  for (const path of paths) {
    const [old, now, found] = [earlier.get(path) ?? [], target.get(path), local.find(path)];
    // A changed parent has its own check.
    const obstacle = local.findObstacle(path);
    if (obstacle !== undefined && !earlier.has(obstacle)) conflicts.add(obstacle);
    else if (found?.isAlias && now !== undefined) {
      // This is a rename to another spelling, if the version removes the local entry.
      const renamed = removed.get(found.stats.ino);
      if (renamed !== undefined && local.hasOnly(renamed, earlier)) pending.push(path);
      else conflicts.add(path);
    } else if (local.matches(path, now)) continue;
    else if (old.some((entry) => local.matches(path, entry))) {
      if (now === undefined || local.hasOnly(path, earlier)) pending.push(path);
      else conflicts.add(path);
    }
    // A folder cannot replace a file in one operation, nor a file a folder. An interruption leaves neither.
    else if (found === undefined && [...old, now].some((entry) => entry?.kind === 'folder'))
      pending.push(path);
    else conflicts.add(path);
  }
  return { pending, conflicts: [...conflicts].sort() };
}

class LocalTree {
  private readonly found = new Map<string, Found | undefined>();
  private readonly names = new Map<string, ReadonlySet<string>>();

  constructor(private readonly root: string) {}

  /** Returns undefined if there is no such entry, or if a parent is not a real folder. */
  find(path: string): Found | undefined {
    if (!this.found.has(path)) {
      const parent = parentOf(path);
      const stats = this.isFolder(parent) && lstatSync(`${this.root}/${path}`, { throwIfNoEntry: false });
      this.found.set(
        path,
        stats ? { stats, isAlias: !this.list(parent).has(posix.basename(path)) } : undefined,
      );
    }
    return this.found.get(path);
  }

  /** Returns the parent of `path` that exists, but is not a real folder. */
  findObstacle(path: string): string | undefined {
    const parent = parentOf(path);
    if (this.isFolder(parent)) return undefined;
    return this.find(parent) === undefined ? this.findObstacle(parent) : parent;
  }

  matches(path: string, entry: Entry | undefined): boolean {
    const found = this.find(path);
    if (found === undefined || found.isAlias) return entry === undefined;
    if (entry === undefined || kindOf(found.stats) !== entry.kind) return false;
    if (entry.kind === 'folder') return true;
    return (
      found.stats.size === entry.size && hashContent(readDisk(this.root, path, entry.kind)) === entry.hash
    );
  }

  /** Returns false if `path` is a folder with anything that no earlier version has. */
  hasOnly(path: string, earlier: EarlierStates): boolean {
    if (!this.isFolder(path)) return true;
    return [...this.list(path)].every(
      (name) => earlier.get(`${path}/${name}`)?.some(Boolean) && this.hasOnly(`${path}/${name}`, earlier),
    );
  }

  private isFolder(path: string): boolean {
    if (path === '') return true;
    const found = this.find(path);
    return found?.isAlias === false && found.stats.isDirectory();
  }

  private list(folder: string): ReadonlySet<string> {
    return this.names.getOrInsertComputed(folder, () => new Set(readdirSync(`${this.root}/${folder}`)));
  }
}
