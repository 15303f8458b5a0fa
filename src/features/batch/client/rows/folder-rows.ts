import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { documentText } from './document-text';
import { cannotRead, fileSource } from './file-source';
import type { PlacedRow, Source, SourceSettings } from './source';
import { isSecret } from '../../../../storage/folder/secret-files';
import { type FileStore, storePath } from '../../../../storage/store-file';

/** Hidden files, lock files of Office, and files that operating systems add. */
const IGNORED =
  /^(?:\.|~\$)|^(?:(?:eh)?thumbs\.db|desktop\.ini|__MACOSX|\$RECYCLE\.BIN|@eaDir|Icon\r)$|:Zone\.Identifier$/i;

/** Makes the rows of a folder contain its files instead of their text. */
export interface FolderFiles {
  readonly field: string;
  readonly artifacts: FileStore;
}

/** Reads each file in a folder and its subfolders as `{ id, text }` or `{ id, [field]: file }`, sorted by path. */
export async function* folderRows(
  folder: string,
  settings: SourceSettings,
  files?: FolderFiles,
): AsyncGenerator<PlacedRow> {
  const ids: string[] = [];
  for await (const id of filesIn(folder, '', settings.warn)) ids.push(id);
  for (const id of ids.sort()) {
    const path = join(folder, id);
    yield files === undefined
      ? [{ id, text: await documentText(fileSource(path, settings)) }, id]
      : [{ id, [files.field]: await storePath(files.artifacts, path) }, id];
  }
}

async function* filesIn(root: string, folder: string, warn: Source['warn']): AsyncGenerator<string> {
  const entries = await readdir(join(root, folder), { withFileTypes: true }).catch((cause: unknown) => {
    throw cannotRead(join(root, folder), cause);
  });
  for (const entry of entries) {
    if (IGNORED.test(entry.name)) continue;
    const id = join(folder, entry.name);
    if (entry.isDirectory()) yield* filesIn(root, id, warn);
    else if (isSecret(entry.name)) warn(`${join(root, id)} is withheld, because it may have secrets`);
    else if (entry.isFile()) yield id;
    else warn(`${join(root, id)} is skipped, because it is a link or a special file`);
  }
}
