/** The tools that read and change a version directly, without a sandbox. They throw InputInvalid for the model. */
import { z } from 'zod';
import { CadreError } from '../../core/failures';
import { truncate } from '../../core/one-line';
import { type Entry, checkPath } from '../../storage/folder/entries';
import { decodeUtf8, findFile, followLinks } from '../../storage/folder/open-folder';
import { sortByPack } from '../../storage/folder/packs';
import type { FolderVersion } from '../../storage/folder/version';
import type { ToolRights } from '../tools/tool-types';
import { Pauses } from '../../util/pauses';

/** The result of a workspace tool, and the version after it. */
export interface ToolEffect {
  readonly text: string;
  readonly version: FolderVersion;
}

export interface VersionTool<Input = never> {
  readonly description: string;
  readonly input: z.ZodType;
  readonly rights: ToolRights;
  readonly run: (input: Input, version: FolderVersion) => Promise<ToolEffect>;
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

const PATH = z.string().describe('Path in the workspace');
const FOLDER = z.string().optional().describe('Path in the workspace. Default: all of it');

export const FILE_TOOLS: Readonly<Record<string, VersionTool>> = {
  read_file: defineTool({
    description: `Reads up to ${LINES_MAXIMUM} lines of a text file in the workspace.`,
    input: z.object({ path: PATH, line: z.int().min(1).optional().describe('First line. Default 1') }),
    rights: READS,
    async run({ path, line = 1 }, version) {
      const lines = (await readText(version, await findPath(version, path))).split('\n');
      if (line > lines.length) throw refusal(`${path} has only ${lines.length} lines`);
      const shown: string[] = [];
      for (let length = 0, at = line - 1; at < lines.length; at += 1) {
        if (shown.length === LINES_MAXIMUM || length > TEXT_MAXIMUM_LENGTH) {
          shown.push(`[The file has ${lines.length} lines. Continue at line ${at + 1}.]`);
          break;
        }
        shown.push(truncate(lines[at] as string, LINE_MAXIMUM_LENGTH));
        length += (shown.at(-1) as string).length;
      }
      return { version, text: shown.join('\n') || '[The file is empty.]' };
    },
  }),

  write_file: defineTool({
    description: 'Creates or replaces a text file in the workspace, with its folders.',
    input: z.object({ path: PATH, content: z.string() }),
    rights: CHANGES,
    async run({ path, content }, version) {
      return {
        version: await writeText(version, await findPath(version, path), content),
        text: `Wrote ${path}`,
      };
    },
  }),

  edit_file: defineTool({
    description:
      'Replaces a text in a file of the workspace. The text must occur exactly once, unless `all` is true.',
    input: z.object({ path: PATH, old: z.string().min(1), new: z.string(), all: z.boolean().optional() }),
    rights: CHANGES,
    async run({ path, old, new: replacement, all = false }, version) {
      const found = await findPath(version, path);
      const text = await readText(version, found);
      // Models write line ends as LF.
      const usesCrLf = text.includes('\r\n') && !/(^|[^\r])\n/.test(text);
      const fit = (given: string): string => (usesCrLf ? given.replace(/\r?\n/g, '\r\n') : given);
      const parts = text.split(fit(old));
      if (parts.length === 1) throw refusal(`${path} does not contain the text in \`old\``);
      if (parts.length > 2 && !all)
        throw refusal(
          `${path} contains the text in \`old\` ${parts.length - 1} times. Add the lines around it, or set \`all\``,
        );
      return {
        version: await writeText(version, found, parts.join(fit(replacement))),
        text: `Edited ${path}`,
      };
    },
  }),

  list_files: defineTool({
    description: `Lists up to ${RESULTS_MAXIMUM} files and folders of the workspace, the upper ones first.`,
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
          ? [`[${found.length - shown.length} more. List a folder to see them.]`]
          : [];
      return {
        version,
        text: [...shown.map(([, one]) => one).sort(), ...more].join('\n') || '[There are no files.]',
      };
    },
  }),

  // A regular expression from a model could block the worker, so those run in the sandbox.
  search_files: defineTool({
    description:
      'Finds the lines that contain a text, in any letter case. For a regular expression, use grep in bash.',
    input: z.object({ text: z.string().min(1), path: FOLDER }),
    rights: READS,
    async run({ text, path = '' }, version) {
      const files = (await listBelow(version, path)).filter(
        ([, { kind }]) => kind === 'file' || kind === 'executable',
      );
      const searched = files.filter(([, { size }]) => size <= SEARCHED_MAXIMUM_BYTES);
      const [wanted, found, pauses] = [text.toLowerCase(), [] as string[], new Pauses()];
      for (const [file, entry] of sortByPack(searched, ([, one]) => one)) {
        const content = decodeUtf8(await version.read(entry)) ?? '';
        for (const [at, line] of content.toLowerCase().includes(wanted) ? content.split('\n').entries() : [])
          if (found.length <= RESULTS_MAXIMUM && line.toLowerCase().includes(wanted))
            found.push(`${file}:${at + 1}: ${truncate(line.trimEnd(), 300)}`);
        if (found.length > RESULTS_MAXIMUM) break;
        await pauses.pause();
      }
      if (found.length > RESULTS_MAXIMUM)
        found[RESULTS_MAXIMUM] = '[There are more. Search a folder to see them.]';
      if (found.length === 0) found.push('[No line contains the text.]');
      if (searched.length < files.length) found.push('[Files over 4 MiB were not searched.]');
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
  if (version.rules.ignores(path, false))
    throw refusal(`${given} is ignored by .gitignore, so it is not versioned. Only bash can use it`);
  return path;
}

async function listBelow(version: FolderVersion, given: string): Promise<[string, Entry][]> {
  const path = await findPath(version, given);
  if (path !== '' && !version.entries.has(path)) throw refusal(`${given} does not exist, or is ignored`);
  const isBelow = ([one, { kind }]: [string, Entry]): boolean =>
    path === '' || one.startsWith(`${path}/`) || (one === path && kind !== 'folder');
  return [...version.entries].filter(isBelow).sort(([one], [other]) => (one < other ? -1 : 1));
}

async function readText(version: FolderVersion, path: string): Promise<string> {
  const text = decodeUtf8(await version.read(findFile(version, path)));
  if (text === undefined) throw refusal(`${path} is not a text in UTF-8`);
  return text;
}

function writeText(version: FolderVersion, path: string, text: string): Promise<FolderVersion> {
  const old = path === '' || version.entries.has(path) ? findFile(version, path) : undefined;
  return version.commit([
    { path, kind: old?.kind === 'executable' ? 'executable' : 'file', content: Buffer.from(text) },
  ]);
}
