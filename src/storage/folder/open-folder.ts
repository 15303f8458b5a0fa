/** Reads a stored folder, for agents and clients. */
import { mkdir, readdir } from 'node:fs/promises';
import { posix } from 'node:path';
import { CadreError, inputInvalid } from '../../core/errors/failures';
import type { StoredFolder } from '../../core/values/stored-folder';
import type { ArtifactStore } from '../artifact-store';
import { writeDisk } from './disk';
import type { Entry, EntryKind } from './entries';
import { checkFolder, findFolder } from './store-folder';
import { FolderVersion } from './version';

export interface FolderReader {
  /** All files, links and folders, sorted by path. */
  readonly entries: readonly { readonly path: string; readonly kind: EntryKind; readonly size: number }[];
  /** The secret files and folders that the upload has left out. They still exist in the local folder. */
  readonly withheld: readonly string[];
  /** Returns the content of a file. It follows links inside the folder. Throws InputInvalid for any other path. */
  read(path: string): Promise<Buffer>;
  /** Writes everything to a local folder that is empty or does not exist yet. Throws InputInvalid. */
  writeTo(path: string): Promise<void>;
}

const LINKS_MAXIMUM = 40;

/**
 * Opens a version of a folder. Throws ArtifactMissing and InputInvalid.
 *
 * @example
 * const files = await openFolder(context.artifacts, workspace);
 * const readme = (await files.read('README.md')).toString();
 */
export async function openFolder(
  artifacts: Pick<ArtifactStore, 'put' | 'get'>,
  folder: StoredFolder,
): Promise<FolderReader> {
  const version = await FolderVersion.open(artifacts, checkFolder('the folder', folder));
  const paths = [...version.entries.keys()].sort();
  return {
    entries: paths.map((path) => {
      const { kind, size } = version.entries.get(path) as Entry;
      return { path, kind, size };
    }),
    withheld: version.rules.withheld,
    read: async (path) =>
      Buffer.from(await version.read(findFile(version, await followLinks(version, path)))),
    async writeTo(path) {
      await mkdir(path, { recursive: true });
      const root = await findFolder(path);
      if ((await readdir(root)).length > 0) throw inputInvalid('the path', 'that of an empty folder', path);
      await writeDisk(root, version.readChanges(paths));
    },
  };
}

/** Throws InputInvalid unless `path` is a file. */
export function findFile(version: FolderVersion, path: string): Entry {
  const entry = version.entries.get(path);
  if (entry !== undefined && entry.kind !== 'folder') return entry;
  throw new CadreError(
    'InputInvalid',
    entry || path === '' ? `${path || '.'} is a folder` : `${path} does not exist`,
  );
}

/** Returns the path without links and dots, which need not exist. Throws InputInvalid if it leaves the folder. */
export async function followLinks(version: FolderVersion, path: string): Promise<string> {
  const outside = (): CadreError => new CadreError('InputInvalid', `${path} leads out of the folder`);
  if (posix.isAbsolute(path)) throw outside();
  const [found, left]: [string[], string[]] = [[], path.split('/')];
  let links = 0;
  for (let name = left.shift(); name !== undefined; name = left.shift()) {
    if (name === '..' && found.pop() === undefined) throw outside();
    if (['', '.', '..'].includes(name)) continue;
    const entry = version.entries.get([...found, name].join('/'));
    if (entry?.kind !== 'link') {
      found.push(name);
      continue;
    }
    const target = Buffer.from(await version.read(entry)).toString();
    if (posix.isAbsolute(target)) throw outside();
    if ((links += 1) > LINKS_MAXIMUM) throw new CadreError('InputInvalid', `${path} is a loop of links`);
    left.unshift(...target.split('/'));
  }
  return found.join('/');
}

/** Returns undefined for content that is not text in UTF-8. A byte order mark stays in the text. */
export function decodeUtf8(content: Uint8Array): string | undefined {
  if (content.includes(0)) return undefined;
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(content);
  } catch {
    return undefined;
  }
}
