import { readFile, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf } from '../../../core/errors/error-code';
import { FileArtifactStore } from '../../../storage/artifact-store';
import { encryptArtifacts, recordContext } from '../../../storage/encryption/encrypt-artifacts';
import type { Keyring } from '../../../storage/encryption/keyring';
import { folderError } from '../../../storage/disk/folder-error';
import { recordName } from '../../../storage/artifact-path';
import { journalRecord, openJournal } from '../../batch/storage/journal';
import type { Entry } from './entry';

const JOURNAL_FILE = /^batches\/.+\/\d{6}\.jsonl$/;

/** Yields the files of a store in a folder. The files of a batch's journal become one record. Follows links. */
export async function* listFolder(
  root: string,
  keyring: Keyring | undefined,
  isWanted: (path: string) => boolean,
  folder = '',
): AsyncGenerator<Entry> {
  const unlessGone = (cause: unknown): undefined => {
    if (codeOf(cause) === 'ENOENT') return undefined;
    throw folderError(root, cause);
  };
  let journal: { bytes: number; writtenAt: number } | undefined;
  for (const name of (await readdir(join(root, folder)).catch(unlessGone)) ?? []) {
    const path = folder === '' ? name : `${folder}/${name}`;
    const found = isWanted(path) ? await stat(join(root, path)).catch(unlessGone) : undefined;
    if (found?.isDirectory()) yield* listFolder(root, keyring, isWanted, path);
    if (!found?.isFile()) continue;
    const [bytes, writtenAt] = [found.size, Math.floor(found.mtimeMs)];
    if (JOURNAL_FILE.test(path))
      journal = {
        bytes: bytes + (journal?.bytes ?? 0),
        writtenAt: Math.max(writtenAt, journal?.writtenAt ?? 0),
      };
    else yield { path, bytes, writtenAt, read: () => readFile(join(root, path)).catch(unlessGone) };
  }
  if (journal !== undefined) yield { ...journal, ...convertJournal(root, keyring, folder) };
}

/** Encryption binds data to its place, so the lines are decrypted in memory and encrypted as a record. */
function convertJournal(root: string, keyring: Keyring | undefined, folder: string): Omit<Entry, 'bytes'> {
  const path = journalRecord(folder, 1);
  const context = recordContext(recordName(path));
  const readClear = async (): Promise<Buffer> => {
    const store = encryptArtifacts(new FileArtifactStore(root), keyring);
    const lines = await openJournal(store, recordName(folder)).read();
    return Buffer.from(lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  };
  if (keyring === undefined) return { path, read: readClear };
  return {
    path,
    read: async () => keyring.seal(await readClear(), context),
    async matches(copy) {
      const clear = await keyring.open(copy, context).catch(() => undefined);
      return clear !== undefined && (await readClear()).equals(clear);
    },
  };
}
