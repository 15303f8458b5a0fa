/**
 * Tools that let a model read, list and write the files of one folder. `inside-root.ts` keeps them inside the
 * folder.
 */
import { randomUUID } from 'node:crypto';
import { type BigIntStats, constants, lstatSync, renameSync } from 'node:fs';
import { lstat, mkdir, open, readdir, rm } from 'node:fs/promises';
import { basename, dirname, join, normalize, posix, relative, sep } from 'node:path';
import type * as zod from 'zod';
import { byCodeUnit } from '../../core/values/by-code-unit';
import { codeOf } from '../../core/errors/error-code';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { warnOnce } from '../../util/warn-of-options';
import { fieldError } from '../../core/errors/failures';
import { shownJson } from '../../core/values/json';
import { checkEncoding } from '../../util/files/decode-text';
import { encodeFile, readTextPart, refuseUndecodable } from './file-text';
import type { ModelTool } from './model-tools';
import {
  type ResolvedPath,
  checkOpened,
  ifMissing,
  realRoot,
  resolveInside,
  withFolder,
  withOpened,
} from './inside-root';
import { ModelVisibleError } from './model-visible-error';
import { markBuiltIn } from '../../activities/definition/built-in-mark';
import { isWithheld, readInclude } from '../../storage/folder/secret-files';
import { fixedWording, wording } from '../../util/wording';

export interface FileToolOptions {
  /** The folder. The model can read its files, except secret ones such as `.env`, and nothing outside. */
  readonly root: string;
  /** Paths of secret files that the model may use anyway, such as `['.env.test']`. Default: none. */
  readonly include?: readonly string[];
  /** Adds the tool `writeFile`. Default false. */
  readonly write?: boolean;
  /** Maximum number of bytes that one call reads or writes: 1 byte to 16 MiB. Default 64 KiB. */
  readonly maxBytes?: number;
  /**
   * Encoding in which the tools write, and read files without a byte-order mark, such as `windows-1252`. Default UTF-8.
   * The tools neither read nor replace a file in another encoding.
   */
  readonly encoding?: string;
}

export interface ReadFileInput {
  readonly path: string;
  readonly from?: number | undefined;
}

export interface ListFilesInput {
  readonly path?: string | undefined;
}

export interface WriteFileInput {
  readonly path: string;
  readonly text: string;
}

export interface FileTools {
  /**
   * Returns `{ text, bytes, next?, encoding? }`. `bytes` is the size of the whole file. `next` is the
   * position of the next byte if there is more. `encoding` is set if the file is not UTF-8.
   */
  readonly readFile: ModelTool<ReadFileInput>;
  /**
   * Returns `{ entries: { name, kind, bytes? }[], more? }`, sorted by name. `more` is the number of entries
   * that are not listed. A secret file has the kind `withheld`.
   */
  readonly listFiles: ModelTool<ListFilesInput>;
}

export interface WritingFileTools extends FileTools {
  /**
   * Replaces the whole file and creates missing folders. Returns `{ bytes }`. Fails if the file has changed
   * since the model read it, or cannot be decoded.
   */
  readonly writeFile: ModelTool<WriteFileInput>;
}

const KIBIBYTE = 1024;
const BYTES_MAXIMUM = 16 * KIBIBYTE * KIBIBYTE;
const ENTRIES_MAXIMUM = 1000;

/**
 * Creates tools for `modelAgent({ tools })` that can access one folder: `readFile` and `listFiles`, and with
 * `write: true` also `writeFile`. They do not follow links out of the folder. File contents are untrusted
 * text. If a path is invalid, the model gets the error.
 *
 * The files stay on this machine: they do not follow a step to another worker, and are not undone. For files
 * that an agent changes, use the option `workspace` of `modelAgent`.
 *
 * Throws CadreError ConfigInvalid for invalid options.
 */
export function fileTools(options: FileToolOptions & { readonly write: true }): WritingFileTools;
export function fileTools(options: FileToolOptions): FileTools;
export function fileTools(options: FileToolOptions): FileTools {
  refuseUnknownOptions('fileTools', options, {
    root: true,
    include: true,
    write: true,
    maxBytes: true,
    encoding: true,
  });
  const { root, write = false, maxBytes = 64 * KIBIBYTE, encoding } = options;
  check(typeof root === 'string' && root.trim() !== '', 'root', 'the path of a folder', root);
  check(typeof write === 'boolean', 'write', 'true or false', write);
  const fits = Number.isInteger(maxBytes) && maxBytes >= 1 && maxBytes <= BYTES_MAXIMUM;
  check(fits, 'maxBytes', `a whole number from 1 to ${BYTES_MAXIMUM}`, maxBytes);
  checkEncoding('ConfigInvalid', '`encoding` of fileTools', encoding);
  const include = readInclude('ConfigInvalid', 'fileTools', options.include);
  const reading: FileTools = {
    readFile: markBuiltIn(readTool(root, include, maxBytes, encoding), 'readFile', options),
    listFiles: markBuiltIn(listTool(root, include), 'listFiles', options),
  };
  if (!write) return reading;
  const writing: WritingFileTools = {
    ...reading,
    writeFile: markBuiltIn(writeTool(root, include, maxBytes, encoding), 'writeFile', options),
  };
  return writing;
}

function readTool(
  root: string,
  include: readonly string[],
  maxBytes: number,
  encoding?: string,
): ModelTool<ReadFileInput> {
  const z = schemas();
  return {
    description: fixedWording(
      `Reads a text file of the folder, up to ${maxBytes} bytes a call. Paths are relative to the folder, with "/". Where the result has \`next\`, there is more: read on with it as \`from\`.`,
      { maxBytes },
    ),
    input: z.object({ path: z.string(), from: z.number().int().min(0).optional() }),
    effect: 'read',
    // `maxBytes` already limits the result.
    maxResultBytes: Infinity,
    run: async ({ path, from = 0 }, { files }) => {
      const top = await realRoot(root);
      return withOpened(top, path, async (handle, real) => {
        refuseSecret(top, { real, path }, include);
        const status = await handle.stat({ bigint: true });
        if (!status.isFile()) throw new ModelVisibleError(`${shownJson(path)} is not a file`);
        const size = Number(status.size);
        const part = await readTextPart({ handle, path, size, encoding }, from, maxBytes);
        files?.set(normalize(path), versionOf(status));
        const { text, ...more } = part;
        return { text, bytes: size, ...more };
      });
    },
  };
}

function listTool(root: string, include: readonly string[]): ModelTool<ListFilesInput> {
  const z = schemas();
  return {
    description: fixedWording(
      `Lists the files and folders in a folder, up to ${ENTRIES_MAXIMUM}. Without a path, those of the topmost one.`,
    ),
    input: z.object({ path: z.string().optional() }),
    effect: 'read',
    run: async ({ path = '.' }) => {
      const top = await realRoot(root);
      const real = await resolveInside(top, path);
      refuseSecret(top, { real, path }, include, true);
      const withholds = (name: string, isFolder: boolean): boolean =>
        isWithheld(posix.join(pathIn(top, real), name), isFolder, include);
      return withFolder(top, { real, path }, async (anchor) => {
        const found = (await readdir(anchor)).sort(byCodeUnit);
        const listed = found.slice(0, ENTRIES_MAXIMUM);
        const entries = await Promise.all(listed.map((name) => entryOf(anchor, name, withholds)));
        const more = found.length - listed.length;
        return { entries, ...(more === 0 ? {} : { more }) };
      });
    },
  };
}

function writeTool(
  root: string,
  include: readonly string[],
  maxBytes: number,
  encoding?: string,
): ModelTool<WriteFileInput> {
  const z = schemas();
  return {
    description: fixedWording(
      `Writes a text file of the folder, up to ${maxBytes} bytes, in place of the one that is there. Paths are relative to the folder, with "/"; folders that are missing are made.`,
      { maxBytes },
    ),
    input: z.object({ path: z.string(), text: z.string() }),
    effect: 'write',
    repeatable: true,
    trusted: true,
    run: async ({ path, text }, { files }) => {
      const content = encodeFile(path, text, encoding);
      const bytes = content.length;
      if (bytes > maxBytes) {
        throw new ModelVisibleError(`The text is too long: it has ${bytes} bytes, ${maxBytes} are allowed`);
      }
      const top = await realRoot(root);
      const real = await resolveInside(top, path);
      refuseSecret(top, { real, path }, include);
      if (real === top) throw new ModelVisibleError(`${shownJson(path)} is a folder`);
      await makeFolder(top, { real: dirname(real), path });
      const known = files?.get(normalize(path));
      const written = await replaceFile(top, { real, path }, content, { known, encoding });
      files?.set(normalize(path), written);
      return { bytes };
    },
  };
}

function pathIn(top: string, real: string): string {
  return relative(top, real).replaceAll(sep, '/');
}

/** Checks both names, because a link may lead to a secret file, or have the name of one. */
function refuseSecret(
  top: string,
  { real, path }: ResolvedPath,
  include: readonly string[],
  isFolder = false,
): void {
  const names = [pathIn(top, real), posix.join(path, '.')];
  const secret = names.find((name) => isWithheld(name, isFolder, include));
  if (secret === undefined) return;
  warnOnce(
    `fileTools has withheld ${shownJson(secret)} in ${top} from a model, because it may have secrets. To allow a file, name it in \`include\``,
    'CADRE_FILE_WITHHELD',
  );
  throw new ModelVisibleError(
    wording(`${shownJson(path)} is withheld, because it may have secrets`, { withheld: path }),
  );
}

/** Describes an entry of a folder. Links are not followed here, but checked when they are opened. */
async function entryOf(
  anchor: string,
  name: string,
  withholds: (name: string, isFolder: boolean) => boolean,
): Promise<object> {
  const status = await lstat(join(anchor, name)).catch(() => undefined);
  if (withholds(name, status?.isDirectory() === true)) return { name, kind: 'withheld' };
  if (status?.isFile() === true) return { name, kind: 'file', bytes: status.size };
  if (status?.isDirectory() === true) return { name, kind: 'folder' };
  return { name, kind: status?.isSymbolicLink() === true ? 'link' : 'other' };
}

async function makeFolder(top: string, { real, path }: ResolvedPath): Promise<void> {
  if ((await lstat(real).catch(ifMissing)) !== undefined) return;
  const above = { real: dirname(real), path };
  await makeFolder(top, above);
  await withFolder(top, above, (anchor) => mkdir(join(anchor, basename(real))).catch(ifThere));
}

/**
 * Writes a temporary file and renames it to the target. So a file is never half written, and a hard link
 * elsewhere keeps the old content. Returns the new version. Throws if the file is no longer at version
 * `known`, which the model has read.
 */
async function replaceFile(
  top: string,
  { real, path }: ResolvedPath,
  content: Buffer,
  { known, encoding }: { readonly known: string | undefined; readonly encoding: string | undefined },
): Promise<string> {
  const folder = { real: dirname(real), path };
  return withFolder(top, folder, async (anchor) => {
    const target = join(anchor, basename(real));
    const before = await lstat(target).catch(ifMissing);
    if (before?.isFile() === false) throw new ModelVisibleError(`${shownJson(path)} is not a file`);
    if (before !== undefined) await refuseUndecodable(target, path, encoding);
    const name = `.${randomUUID()}.tmp`;
    const temporary = join(anchor, name);
    const handle = await open(temporary, NEW_FILE);
    try {
      await checkOpened(top, { handle, real: join(folder.real, name), path });
      if (before !== undefined) await handle.chmod(before.mode & 0o777);
      await handle.writeFile(content);
      await handle.sync();
      const written = versionOf(await handle.stat({ bigint: true }));
      // Check and rename synchronously, so that no other agent of this process can write in between.
      if (known !== undefined) checkUnchanged(target, known, path);
      renameSync(temporary, target);
      return written;
    } catch (error) {
      await rm(temporary, { force: true });
      throw error;
    } finally {
      await handle.close();
    }
  });
}

/** Returns a string that differs after each change of the file. */
function versionOf({ ino, size, mtimeNs }: BigIntStats): string {
  return `${ino}-${size}-${mtimeNs}`;
}

function checkUnchanged(target: string, known: string, path: string): void {
  const status = lstatSync(target, { bigint: true, throwIfNoEntry: false });
  if (status !== undefined && versionOf(status) === known) return;
  throw new ModelVisibleError(
    `${shownJson(path)} has changed since you read it, so nothing was written: read it again and write it with both changes`,
  );
}

const NEW_FILE = constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW;

function ifThere(error: unknown): void {
  if (codeOf(error) !== 'EEXIST') throw error;
}

/** Loads zod when a tool is created, so that other processes start faster. */
function schemas(): typeof zod.z {
  return (require('zod') as typeof zod).z;
}

function check(fits: boolean, field: string, expected: string, got: unknown): void {
  if (fits) return;
  throw fieldError('ConfigInvalid', `\`${field}\` of fileTools`, expected, got);
}
