/** The tools that read and change a version directly, without a sandbox. They throw InputInvalid for the model. */
import { z } from 'zod';
import { CadreError } from '../../core/errors/failures';
import { truncate } from '../../core/text/one-line';
import { type Decoded, UTF_8, decodeBytes } from '../../util/files/decode-text';
import { firstFew } from '../../util/first-few';
import { type Entry, checkPath } from '../../storage/folder/entries';
import { findFile, followLinks } from '../../storage/folder/open-folder';
import { sortByPack } from '../../storage/folder/packs';
import type { FolderVersion } from '../../storage/folder/version';
import type { ToolRights } from '../tools/tool-types';
import { Pauses } from '../../util/pauses';
import { editText, rewriteText, splitLines } from './edit-text';
import { fixedWording, wording } from '../../util/wording';

/** The result of a workspace tool, and the version after it. */
export interface ToolEffect {
  readonly text: string;
  readonly version: FolderVersion;
}

export interface VersionTool<Input = never> {
  readonly description: string;
  readonly input: z.ZodType;
  readonly rights: ToolRights;
  /** `folderEncoding`: the option `workspace.encoding`. */
  readonly run: (input: Input, version: FolderVersion, folderEncoding?: string) => Promise<ToolEffect>;
}

const LINES_MAXIMUM = 2000;
const LINE_MAXIMUM_LENGTH = 2000;
const TEXT_MAXIMUM_LENGTH = 60_000;
const RESULTS_MAXIMUM = 200;
const SEARCHED_MAXIMUM_BYTES = 4 * 1024 * 1024;

/** A version is only a value, so a change of it is no effect on the outside world. */
const READS: ToolRights = { effect: 'read' };
const CHANGES: ToolRights = { effect: 'read', trusted: true };

function defineTool<Input>(tool: VersionTool<Input> & { readonly input: z.ZodType<Input> }): VersionTool {
  return tool;
}

const PATH = z.string().describe(fixedWording('Path in the workspace'));
const FOLDER = z.string().optional().describe(fixedWording('Path in the workspace. Default: all of it'));

export const FILE_TOOLS: Readonly<Record<string, VersionTool>> = {
  read_file: defineTool({
    description: fixedWording(`Reads up to ${LINES_MAXIMUM} lines of a text file in the workspace.`),
    input: z.object({
      path: PATH,
      line: z.int().min(1).optional().describe(fixedWording('First line. Default 1')),
    }),
    rights: READS,
    async run({ path, line = 1 }, version, folderEncoding) {
      const { text, encoding } = requireText(
        path,
        await version.read(findFile(version, await findPath(version, path))),
        folderEncoding,
      );
      const shown: string[] = [];
      let [lines, length] = [0, 0];
      for (const one of splitLines(text)) {
        lines += 1;
        if (lines < line || shown.length === LINES_MAXIMUM || length > TEXT_MAXIMUM_LENGTH) continue;
        shown.push(truncate(one, LINE_MAXIMUM_LENGTH));
        length += (shown.at(-1) as string).length;
      }
      if (line > lines) throw refusal(`${path} has only ${lines} lines`);
      const next = line + shown.length;
      if (next <= lines)
        shown.push(wording(`[The file has ${lines} lines. Continue at line ${next}.]`, { lines, next }));
      if (encoding !== UTF_8)
        shown.push(
          wording(`[Read as ${encoding}. edit_file and write_file keep this encoding.]`, { encoding }),
        );
      return { version, text: shown.join('\n') || wording('[The file is empty.]', { outcome: 'empty' }) };
    },
  }),

  write_file: defineTool({
    description: fixedWording('Creates or replaces a text file in the workspace, with its folders.'),
    input: z.object({ path: PATH, content: z.string() }),
    rights: CHANGES,
    async run({ path, content }, version, folderEncoding) {
      const found = await findPath(version, path);
      const old =
        version.entries.has(found) &&
        requireText(path, await version.read(findFile(version, found)), folderEncoding);
      const written = old ? rewriteText(old, content, folderEncoding) : Buffer.from(content);
      return {
        version: await writeFile(version, found, written),
        text: wording(`Wrote ${path}`, { wrote: path }),
      };
    },
  }),

  edit_file: defineTool({
    description: fixedWording(
      'Replaces a text in a file of the workspace. The text must occur exactly once, unless `all` is true.',
    ),
    input: z.object({ path: PATH, old: z.string().min(1), new: z.string(), all: z.boolean().optional() }),
    rights: CHANGES,
    async run(edit, version, folderEncoding) {
      const found = await findPath(version, edit.path);
      const content = await version.read(findFile(version, found));
      const old = requireText(edit.path, content, folderEncoding);
      const edited = await editText(old, content, edit, folderEncoding);
      return {
        version: await writeFile(version, found, edited),
        text: wording(`Edited ${edit.path}`, { edited: edit.path }),
      };
    },
  }),

  list_files: defineTool({
    description: fixedWording(
      `Lists up to ${RESULTS_MAXIMUM} files and folders of the workspace, the upper ones first.`,
    ),
    input: z.object({ path: FOLDER }),
    rights: READS,
    async run({ path = '' }, version) {
      const found = await listBelow(version, path);
      const depths = found.map(
        ([one, { kind }]) => [one.split('/').length, kind === 'folder' ? `${one}/` : one] as const,
      );
      const shown = depths.sort(([one], [other]) => one - other).slice(0, RESULTS_MAXIMUM);
      const more =
        found.length > shown.length
          ? [
              wording(`[${found.length - shown.length} more. List a folder to see them.]`, {
                more: found.length - shown.length,
              }),
            ]
          : [];
      const withheld = describeWithheld(version, await findPath(version, path));
      return {
        version,
        text:
          [...shown.map(([, one]) => one).sort(), ...more, ...withheld].join('\n') ||
          wording('[There are no files.]', { outcome: 'noFiles' }),
      };
    },
  }),

  // A regular expression from a model could block the worker, so those run in the sandbox.
  search_files: defineTool({
    description: fixedWording(
      'Finds the lines that contain a text, in any letter case. For a regular expression, use grep in bash.',
    ),
    input: z.object({ text: z.string().min(1), path: FOLDER }),
    rights: READS,
    async run({ text, path = '' }, version, folderEncoding) {
      const files = (await listBelow(version, path)).filter(
        ([, { kind }]) => kind === 'file' || kind === 'executable',
      );
      const searched = files.filter(([, { size }]) => size <= SEARCHED_MAXIMUM_BYTES);
      const [wanted, found, pauses] = [text.toLowerCase(), [] as string[], new Pauses()];
      const undecodable: string[] = [];
      let hasBinary = false;
      for (const [file, entry] of sortByPack(searched, ([, one]) => one)) {
        const decoded = decodeBytes(await version.read(entry), { folderEncoding });
        const content = decoded.kind === 'text' ? decoded.text : undefined;
        hasBinary ||= decoded.kind === 'binary';
        if (decoded.kind === 'invalid') undecodable.push(file);
        let number = 0;
        for (const line of content?.toLowerCase().includes(wanted) ? splitLines(content) : []) {
          number += 1;
          if (line.toLowerCase().includes(wanted))
            found.push(`${file}:${number}: ${truncate(line.trimEnd(), 300)}`);
          if (found.length > RESULTS_MAXIMUM) break;
        }
        if (found.length > RESULTS_MAXIMUM) break;
        await pauses.pause();
      }
      if (found.length > RESULTS_MAXIMUM)
        found[RESULTS_MAXIMUM] = wording('[There are more. Search a folder to see them.]', {
          outcome: 'more',
        });
      if (found.length === 0)
        found.push(
          wording(`[No line contains the text.${hasBinary ? ' Binary files were not searched.' : ''}]`, {
            outcome: 'noLines',
            hasBinary,
          }),
        );
      if (undecodable.length > 0)
        found.push(
          wording(`[Not searched, because they are not UTF-8: ${firstFew(undecodable)}]`, { undecodable }),
        );
      if (searched.length < files.length)
        found.push(wording('[Files over 4 MiB were not searched.]', { outcome: 'largeFiles' }));
      return { version, text: found.join('\n') };
    },
  }),
};

function refusal(message: string): CadreError {
  return new CadreError('InputInvalid', message);
}

/** The shell shows the workspace as /workspace, so models also use that path. */
async function findPath(version: FolderVersion, given: string): Promise<string> {
  const path = await followLinks(version, given.replace(/^\/workspace(\/+|$)/, ''));
  if (path === '' || version.entries.has(path)) return path;
  checkPath(path);
  if (version.rules.withholds(path))
    throw refusal(
      wording(`${given} was withheld from the upload, because it may have secrets`, { withheld: given }),
    );
  if (version.rules.ignores(path, false))
    throw refusal(`${given} is ignored by .gitignore, so it is not versioned. Only bash can use it`);
  return path;
}

function describeWithheld({ rules }: FolderVersion, folder: string): string[] {
  const below = rules.withheld.filter((path) => folder === '' || path.startsWith(`${folder}/`));
  const withheld = below.slice(0, RESULTS_MAXIMUM);
  if (withheld.length === 0) return [];
  return [wording(`[Withheld, because they may have secrets: ${withheld.join(', ')}]`, { withheld })];
}

async function listBelow(version: FolderVersion, given: string): Promise<[string, Entry][]> {
  const path = await findPath(version, given);
  if (path !== '' && !version.entries.has(path)) throw refusal(`${given} does not exist, or is ignored`);
  const isBelow = ([one, { kind }]: [string, Entry]): boolean =>
    path === '' || one.startsWith(`${path}/`) || (one === path && kind !== 'folder');
  return [...version.entries].filter(isBelow).sort(([one], [other]) => (one < other ? -1 : 1));
}

function requireText(path: string, content: Uint8Array, folderEncoding: string | undefined): Decoded {
  const decoded = decodeBytes(content, { folderEncoding });
  if (decoded.kind === 'text') return decoded;
  if (decoded.kind === 'binary') throw refusal(`${path} is not a text file`);
  const message = `${path} ${decoded.problem}, so it is neither read nor changed. Ask the user to state its encoding in \`workspace.encoding\`, or to save it as UTF-8`;
  throw refusal(wording(message, { undecodable: path }));
}

function writeFile(version: FolderVersion, path: string, content: Buffer): Promise<FolderVersion> {
  const old = path === '' || version.entries.has(path) ? findFile(version, path) : undefined;
  return version.commit([{ path, kind: old?.kind === 'executable' ? 'executable' : 'file', content }]);
}
