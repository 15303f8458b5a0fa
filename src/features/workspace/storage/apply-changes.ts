/**
 * Brings a user's folder from earlier versions to a new one.
 *
 * 1. Nothing changes until all paths are checked, and all contents are in a staging folder.
 * 2. Each file is replaced by a rename, so it has its old or its new content. Repeating an interrupted call completes it.
 * 3. Each operation first checks that all parents are real folders, so none follows a link.
 * 4. Only empty folders are removed, so files that no version has stay.
 */
import {
  type Stats,
  accessSync,
  chmodSync,
  constants,
  lstatSync,
  mkdirSync,
  renameSync,
  rmdirSync,
  unlinkSync,
} from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { countOf } from '../../../core/text/count-of';
import { codeOf } from '../../../core/errors/error-code';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { createEntry } from '../../../storage/folder/disk';
import {
  type Entries,
  type Entry,
  isInGit,
  isSame,
  listDifferences,
  parentOf,
} from '../../../storage/folder/entries';
import { findFolder } from '../../../storage/folder/store-folder';
import type { FolderVersion } from '../../../storage/folder/version';
import { quotePath } from '../core/quote-path';
import { type EarlierStates, planApply } from './plan-apply';
import { Pauses } from '../../../util/pauses';

const PATHS_SHOWN = 20;

/** Throws ApplyConflict, ArtifactMissing, InputInvalid, and the errors of the file system. */
export async function applyChanges(
  bases: AsyncIterable<FolderVersion>,
  version: FolderVersion,
  folder: string,
): Promise<void> {
  const root = await findFolder(folder);
  if (isInGit(root)) throw inputInvalid('the folder', 'outside .git', folder);
  const earlier = await collectStates(bases, version.entries);
  const check = (): readonly string[] => {
    const { pending, conflicts } = planApply(root, earlier, version.entries);
    if (conflicts.length > 0) throw conflict(`${folder} has other changes in`, conflicts);
    for (const parent of new Set(pending.map(parentOf)))
      if (findLocal(root, parent)?.isDirectory()) accessSync(`${root}/${parent}`, constants.W_OK);
    return pending;
  };
  if (check().length === 0) return;
  // A rename works only within one file system.
  const staging = await mkdtemp(`${root}/.cadre-apply-`);
  try {
    // Git and uploads ignore the folder if a killed process leaves it.
    await writeFile(`${staging}/.gitignore`, '*\n');
    await stage(`${staging}/files`, version, [...earlier.keys()].sort());
    // A person may have saved a file during the download.
    moveInto(root, `${staging}/files`, version.entries, check());
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

async function collectStates(bases: AsyncIterable<FolderVersion>, target: Entries): Promise<EarlierStates> {
  const states = new Map<string, (Entry | undefined)[]>();
  for await (const { entries } of bases)
    for (const path of listDifferences(entries, target)) {
      const [known, entry] = [states.get(path) ?? [], entries.get(path)];
      if (!known.some((one) => isSame(one, entry))) states.set(path, [...known, entry]);
    }
  return states;
}

function conflict(problem: string, paths: readonly string[]): CadreError {
  const more = paths.length > PATHS_SHOWN ? ` and ${countOf(paths.length - PATHS_SHOWN, 'other path')}` : '';
  const shown = paths.slice(0, PATHS_SHOWN).map(quotePath).join(', ');
  return new CadreError('ApplyConflict', `${problem} ${shown}${more}`, { details: { paths } });
}

/** Creates each entry exclusively, which also finds names that the file system cannot tell apart. */
async function stage(staged: string, version: FolderVersion, paths: readonly string[]): Promise<void> {
  const [pauses, folders] = [new Pauses(), new Set<string>()];
  const makeFolder = (path: string): void => {
    if (folders.has(path)) return;
    if (path !== '') makeFolder(parentOf(path));
    mkdirSync(`${staged}/${path}`);
    folders.add(path);
  };
  for await (const change of version.readChanges(paths)) {
    try {
      if (change.kind === 'folder') makeFolder(change.path);
      else if ('content' in change) {
        makeFolder(parentOf(change.path));
        createEntry(`${staged}/${change.path}`, change);
      }
    } catch (error) {
      if (codeOf(error) !== 'EEXIST') throw error;
      throw conflict('This file system treats another changed path as the same as', [change.path]);
    }
    await pauses.pause();
  }
}

/** Runs without a pause, so that no other code of this process sees or causes a partial state. */
function moveInto(root: string, staged: string, target: Entries, pending: readonly string[]): void {
  for (const path of pending.toReversed()) {
    const [found, kind] = [findLocal(root, path), target.get(path)?.kind];
    if (found === undefined) continue;
    if (found.isDirectory() && kind !== 'folder') removeIfEmpty(`${root}/${path}`);
    else if (!found.isDirectory() && (kind === undefined || kind === 'folder')) unlinkSync(`${root}/${path}`);
  }
  const makeFolder = (path: string): void => {
    if (findLocal(root, path)?.isDirectory()) return;
    makeFolder(parentOf(path));
    mkdirSync(`${root}/${path}`);
  };
  for (const path of pending) {
    const kind = target.get(path)?.kind;
    if (kind === undefined) continue;
    makeFolder(kind === 'folder' ? path : parentOf(path));
    if (kind === 'folder') continue;
    const found = findLocal(root, path);
    if (kind !== 'link' && found?.isFile())
      chmodSync(`${staged}/${path}`, withRunBits(found.mode & 0o777, kind === 'executable'));
    renameSync(`${staged}/${path}`, `${root}/${path}`);
  }
}

/** Returns undefined if `path` does not exist, or if a parent is not a real folder. */
function findLocal(root: string, path: string): Stats | undefined {
  if (path !== '' && !findLocal(root, parentOf(path))?.isDirectory()) return undefined;
  return lstatSync(`${root}/${path}`, { throwIfNoEntry: false });
}

function removeIfEmpty(folder: string): void {
  try {
    rmdirSync(folder);
  } catch (error) {
    if (!['ENOTEMPTY', 'EEXIST'].includes(codeOf(error))) throw error;
  }
}

/** A new executable can be run by everyone who can read it. */
function withRunBits(mode: number, isExecutable: boolean): number {
  if (isExecutable === Boolean(mode & 0o100)) return mode;
  return isExecutable ? mode | 0o100 | ((mode & 0o044) >> 2) : mode & ~0o111;
}
