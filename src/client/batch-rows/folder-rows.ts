import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { documentText } from './document-text';
import { cannotRead, fileSource } from './file-source';
import type { PlacedRow, Source } from './source';

/** Hidden files, lock files of Office, and files that operating systems add. */
const IGNORED =
  /^(?:\.|~\$)|^(?:(?:eh)?thumbs\.db|desktop\.ini|__MACOSX|\$RECYCLE\.BIN|@eaDir|Icon\r)$|:Zone\.Identifier$/i;

/** Reads each document in a folder and its subfolders as `{ id, text }`, sorted by path. */
export async function* folderRows(folder: string, warn: Source['warn']): AsyncGenerator<PlacedRow> {
  const ids: string[] = [];
  for await (const id of filesIn(folder, '', warn)) ids.push(id);
  for (const id of ids.sort())
    yield [{ id, text: await documentText(fileSource(join(folder, id), warn)) }, id];
}

async function* filesIn(root: string, folder: string, warn: Source['warn']): AsyncGenerator<string> {
  const entries = await readdir(join(root, folder), { withFileTypes: true }).catch((cause: unknown) => {
    throw cannotRead(join(root, folder), cause);
  });
  for (const entry of entries) {
    if (IGNORED.test(entry.name)) continue;
    const id = join(folder, entry.name);
    if (entry.isDirectory()) yield* filesIn(root, id, warn);
    else if (entry.isFile()) yield id;
    else warn(`${join(root, id)} is skipped, because it is a link or a special file`);
  }
}
