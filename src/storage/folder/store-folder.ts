/** Moves local folders to the artifact store. */
import { realpath, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { codeOf } from '../../core/errors/error-code';
import { CadreError, inputInvalid, isCadreError } from '../../core/errors/failures';
import type { ArtifactReference } from '../../core/values/stored';
import {
  type StoredFolder,
  LOCAL_INCLUDE,
  LOCAL_PATH,
  isStoredFolder,
} from '../../core/values/stored-folder';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { warnOnce } from '../../util/warn-of-options';
import type { ArtifactStore } from '../artifact-store';
import { listDisk, readDisk } from './disk';
import { type FileChange, isInGit } from './entries';
import { IgnoreRules } from './ignore-rules';
import type { FolderStore } from './packs';
import { isSecret, isWithheld, readInclude } from './secret-files';
import { FolderVersion } from './version';

/** A folder on this machine, which the client uploads. */
export interface LocalFolder {
  readonly type: 'localFolder';
}

const PATHS_SHOWN = 10;

/**
 * Names a folder on this machine for a field of `folder()`. The client uploads it without `.git`, the files that
 * `.gitignore` lists, and secret files such as `.env`. `include`: paths of secret files to upload anyway.
 * Deleting the task deletes the upload.
 *
 * @example
 * await client.start('fix', { bug: 'The total is wrong', repo: localFolder('./shop') });
 */
export function localFolder(
  path: string,
  options: { readonly include?: readonly string[] } = {},
): LocalFolder {
  refuseUnknownOptions('localFolder', options, { include: true });
  const include = readInclude('InputInvalid', 'localFolder', options.include);
  return {
    type: 'localFolder',
    [LOCAL_PATH]: resolve(checkGiven(path)),
    [LOCAL_INCLUDE]: include,
  } as LocalFolder;
}

/**
 * Stores a local folder, without the same files as {@link localFolder}. With `base`, it stores only the
 * differences from that version, and uses its ignore rules. With `context.artifacts`, the task owns the result; with
 * `client.artifacts`, no deletion removes it. Throws InputInvalid and InputTooLarge.
 */
export async function storeFolder(
  artifacts: Pick<ArtifactStore, 'put' | 'get'>,
  path: string,
  options: { readonly base?: StoredFolder; readonly include?: readonly string[] } = {},
): Promise<StoredFolder> {
  refuseUnknownOptions('storeFolder', options, { base: true, include: true });
  const include = readInclude('InputInvalid', 'storeFolder', options.include);
  const root = await findFolder(path);
  const base = options.base && (await FolderVersion.open(artifacts, checkFolder('`base`', options.base)));
  const rules = base?.rules ?? IgnoreRules.above(root);
  const withheld: string[] = [];
  function isLeftOut(one: string, isFolder: boolean): boolean {
    if (include.includes(one) && isSecret(one) && !isInGit(one)) return false;
    if (rules.ignores(one, isFolder)) return true;
    if (!isWithheld(one, isFolder, include) || rules.keepsByName(one)) return false;
    withheld.push(one);
    return true;
  }
  const listed = await listDisk(
    root,
    isLeftOut,
    base ? undefined : (folder) => rules.addFolder(root, folder),
  );
  for (const one of withheld) rules.withhold(one);
  warnOfWithheld(path, withheld.sort());
  listed.sort((one, other) => (one.path < other.path ? -1 : 1));
  function* readChanges(): Generator<FileChange> {
    const present = new Set(listed.map((one) => one.path));
    for (const old of base?.entries.keys() ?? [])
      if (!present.has(old) && !rules.withholds(old)) yield { path: old, kind: 'removed' };
    for (const { path: one, kind } of listed)
      yield kind === 'folder' ? { path: one, kind } : { path: one, kind, content: readDisk(root, one, kind) };
  }
  return (await (base?.commit(readChanges()) ?? FolderVersion.create(artifacts, readChanges(), rules)))
    .reference;
}

function warnOfWithheld(folder: string, paths: readonly string[]): void {
  if (paths.length === 0) return;
  const shown = paths.slice(0, PATHS_SHOWN).map((path) => JSON.stringify(path));
  const more = paths.length > PATHS_SHOWN ? ` and ${paths.length - PATHS_SHOWN} more` : '';
  warnOnce(
    `The upload of ${folder} leaves out files that may have secrets: ${shown.join(', ')}${more}. To upload one, name it in \`include\`, or add the line !NAME to .gitignore`,
    'CADRE_FILE_WITHHELD',
  );
}

/** Returns the real path of a folder. Throws InputInvalid. */
export async function findFolder(path: string): Promise<string> {
  const root = await realpath(checkGiven(path)).catch((cause: unknown) => {
    throw new CadreError('InputInvalid', `Cannot read the folder ${path}: ${codeOf(cause)}`, { cause });
  });
  if (!(await stat(root)).isDirectory()) throw inputInvalid('the path', 'that of a folder', path);
  return root;
}

/** Throws InputInvalid. */
export function checkFolder(what: string, value: unknown): StoredFolder {
  if (isStoredFolder(value)) return value;
  throw inputInvalid(what, 'a stored folder, such as a field of folder()', value);
}

/** An empty path would name the current folder. */
function checkGiven(path: string): string {
  if (typeof path === 'string' && path !== '') return path;
  throw inputInvalid('the path of a folder', 'a non-empty string', path);
}

/** Returns all artifacts of a version and of its origin. Returns none for a value that only looks like a folder. */
export async function listFolderParts(
  artifacts: FolderStore,
  folder: StoredFolder,
): Promise<ArtifactReference[]> {
  try {
    const version = await FolderVersion.open(artifacts, folder);
    return [...(await version.openOther(version.origin)).parts, ...version.parts];
  } catch (error) {
    if (isCadreError(error) && ['InputInvalid', 'ArtifactMissing'].includes(error.type)) return [];
    throw error;
  }
}
