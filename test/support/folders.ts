/** Stored folders as plain objects. A path that ends in `/` is a folder, `*` an executable, and `@` a link. */
import { spawnSync } from 'node:child_process';
import type { StoredFolder } from '../../src/core/values/stored-folder';
import type { FileChange } from '../../src/storage/folder/entries';
import type { FolderStore } from '../../src/storage/folder/packs';
import { FolderVersion } from '../../src/storage/folder/version';
import type { Script, ScriptedToolCall } from '../../src/testing/scripted-model';

export type Tree = Readonly<Record<string, string>>;

const MARKS = { file: '', executable: '*', link: '@', folder: '/' } as const;

export function changesOf(tree: Tree): FileChange[] {
  return Object.entries(tree).map(([name, text]): FileChange => {
    const path = name.replace(/[/*@]$/, '');
    if (name.endsWith('/')) return { path, kind: 'folder' };
    return {
      path,
      kind: name.endsWith('*') ? 'executable' : name.endsWith('@') ? 'link' : 'file',
      content: Buffer.from(text),
    };
  });
}

export async function storeTree(artifacts: FolderStore, tree: Tree): Promise<StoredFolder> {
  return (await FolderVersion.create(artifacts, changesOf(tree))).reference;
}

/** Lists only the folders that are empty. */
export async function readTree(artifacts: FolderStore, folder: StoredFolder): Promise<Tree> {
  const version = await FolderVersion.open(artifacts, folder);
  const parents = new Set([...version.entries.keys()].map((path) => path.replace(/\/?[^/]*$/, '')));
  const tree: Record<string, string> = {};
  for (const [path, entry] of version.entries)
    if (!parents.has(path))
      tree[path + MARKS[entry.kind]] = Buffer.from(await version.read(entry)).toString();
  return tree;
}

/** One answer of a model: its tool calls, or its text. */
export type Move = string | ScriptedToolCall | readonly ScriptedToolCall[];

export const bash = (command: string): ScriptedToolCall => ({ name: 'bash', input: { command } });
export const write = (path: string, content: string): ScriptedToolCall => ({
  name: 'write_file',
  input: { path, content },
});

/** Returns a model that makes the moves under the first word of its instructions, from the last user message on. */
export function playing(moves: Readonly<Record<string, readonly Move[]>>): Script {
  return ({ system, messages }) => {
    const since = messages.slice(messages.findLastIndex(({ role }) => role === 'user'));
    const own = moves[since[0]?.text ?? ''] ?? moves[/^\w+/.exec(system)?.[0] ?? ''] ?? [];
    const move = own[since.filter(({ role }) => role === 'assistant').length] ?? 'done';
    return typeof move === 'string' ? move : { kind: 'answer', toolCalls: [move].flat() };
  };
}

const hasBubblewrap = spawnSync('bwrap', ['--unshare-all', '--ro-bind', '/', '/', 'true']).status === 0;

/** A test that needs bubblewrap. `npm test` says if it is skipped, and CI refuses that. */
export const bubblewrapTest = hasBubblewrap ? test : test.skip;
