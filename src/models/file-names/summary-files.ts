/** Lists the files of summarised messages below their summary, so that the model can still pass them. */
import type { StoredFile } from '../../core/values/stored-file';
import type { Conversation } from '../loop/conversation-options';
import { readFileSchema } from './file-fields';
import { findReferences, nameFile } from './find-files';

const HEADING = 'Files in the summarised messages: ';
const FILES_LISTED = 20;

export const FILE_LIST = new RegExp(`\\n\\n${HEADING}\\[[^\\n]*\\]`, 'g');

/** Returns the files in `replaced` that the hooks have left in `shown`. Empty unless a tool has a `file()` field. */
export async function listPassableFiles(
  { settings, delegation }: Pick<Conversation<unknown>, 'settings' | 'delegation'>,
  replaced: readonly { readonly content: unknown }[],
  shown: typeof replaced,
): Promise<StoredFile[]> {
  const tools = Object.values({ ...settings.tools, ...delegation?.tools });
  const schemas = await Promise.all(tools.map(readFileSchema));
  if (!schemas.some(Boolean)) return [];
  const hashes = new Set(findReferences(replaced).map(({ artifact }) => artifact));
  return findReferences(shown).filter(({ artifact }) => hashes.has(artifact));
}

/** Appends the newest of the files in `added` and in the list of the `earlier` summary. */
export function addFileList(summary: string, earlier: string, added: readonly StoredFile[]): string {
  const all = [...findReferences([{ content: earlier.match(FILE_LIST) }]), ...added];
  const newestFirst = new Map(all.toReversed().map((file) => [nameFile(file), file]));
  const files = [...newestFirst.values()].slice(0, FILES_LISTED).toReversed();
  return files.length === 0 ? summary : `${summary}\n\n${HEADING}${JSON.stringify(files)}`;
}
