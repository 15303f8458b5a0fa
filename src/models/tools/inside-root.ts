/**
 * Resolves untrusted paths and keeps them inside one folder, the root.
 *
 * 1. A path is relative, uses `/` as its separator, and does not contain `..`.
 * 2. Links are followed only if they lead to a place inside the root.
 * 3. A file is checked again after it was opened and before any byte is read or written. On Linux, `/proc`
 *    gives the path of the open file, so a link that changes in between cannot lead outside. On other
 *    systems, the path is resolved again and must be the same file. Links that change at exactly the right
 *    moments can deceive this check.
 *
 * Not detected: hard links to files outside the root, and file systems that are mounted inside the root.
 */
import { constants } from 'node:fs';
import { type FileHandle, lstat, open, readlink, realpath } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join, relative, sep } from 'node:path';
import { codeOf } from '../../core/errors/error-code';
import { CadreError } from '../../core/errors/failures';
import { shownJson } from '../../core/values/json';
import { ModelVisibleError } from './model-visible-error';

/**
 * Returns the real path of `path` in the folder `root`, with all links resolved. For a missing file, returns
 * the path that it would have. Use it in your own tools. Links that are created after this call are not
 * detected, so open the file immediately and let no other program write to the folder.
 *
 * Rejects with an Error for the model if `path` is absolute, leads out of the root, or contains `..`, a
 * backslash, a drive letter or NUL. Rejects with CadreError ConfigInvalid if `root` is not a folder.
 */
export async function insideRoot(root: string, path: string): Promise<string> {
  return resolveInside(await realRoot(root), path);
}

/** Returns the real path of the root. Rejects with CadreError ConfigInvalid if it is not a folder. */
export async function realRoot(root: string): Promise<string> {
  try {
    const real = await realpath(root);
    if ((await lstat(real)).isDirectory()) return real;
  } catch (cause) {
    throw new CadreError('ConfigInvalid', `The folder ${root} of a tool cannot be used (${codeOf(cause)})`, {
      cause,
    });
  }
  throw new CadreError('ConfigInvalid', `Expected the root of a tool to be a folder, but ${root} is a file`);
}

/** Works like {@link insideRoot}, but requires the real path of the root as `top`. */
export async function resolveInside(top: string, path: string): Promise<string> {
  try {
    return await placeOf(top, partsOf(path), path);
  } catch (error) {
    throw toModelError(path, error);
  }
}

/** Opens the file at `path` for reading and closes it after `use`. */
export async function withOpened<Result>(
  top: string,
  path: string,
  use: (handle: FileHandle, real: string) => Promise<Result>,
): Promise<Result> {
  const real = await resolveInside(top, path);
  const handle = await openAt(real, constants.O_RDONLY | constants.O_NONBLOCK, path);
  try {
    await checkOpened(top, { handle, real, path });
    return await use(handle, real);
  } catch (error) {
    throw toModelError(path, error);
  } finally {
    await handle.close();
  }
}

/**
 * Opens the folder with the real path `real`. `use` gets a path that keeps pointing to this folder even if
 * another one replaces it, if the system supports that.
 */
export async function withFolder<Result>(
  top: string,
  { real, path }: ResolvedPath,
  use: (anchor: string) => Promise<Result>,
): Promise<Result> {
  const handle = await openAt(real, constants.O_RDONLY | constants.O_DIRECTORY, path);
  try {
    const known = await checkOpened(top, { handle, real, path });
    return await use(known ? handlePath(handle) : real);
  } catch (error) {
    throw toModelError(path, error);
  } finally {
    await handle.close();
  }
}

/** Real path of a file, and the path that the model used for it. */
export interface ResolvedPath {
  readonly real: string;
  readonly path: string;
}

/**
 * Throws if the open file is not inside the root. Returns true if the system reported the path of the open
 * file.
 */
export async function checkOpened(
  top: string,
  { handle, real, path }: ResolvedPath & { readonly handle: FileHandle },
): Promise<boolean> {
  const known = await readlink(handlePath(handle)).catch(() => undefined);
  const inside = known === undefined ? await isStill(real, handle) : isInside(top, known);
  if (!inside) throw leadsOut(path);
  return known !== undefined;
}

/**
 * Converts a system error to a message for the model. It contains the path that the model used, but not the
 * root.
 */
function toModelError(path: string, error: unknown): Error {
  if (typeof (error as NodeJS.ErrnoException).syscall !== 'string') return error as Error;
  const code = codeOf(error);
  return new ModelVisibleError(`${shownJson(path)} ${SYSTEM_WORDS[code] ?? `cannot be used (${code})`}`);
}

const SYSTEM_WORDS: Readonly<Record<string, string>> = {
  ENOENT: 'does not exist',
  ENOTDIR: 'is not a folder, or not in one',
  EISDIR: 'is a folder',
  EACCES: 'cannot be accessed',
  EPERM: 'cannot be accessed',
  ENAMETOOLONG: 'is too long',
  ELOOP: 'is a broken link',
};

function partsOf(path: string): readonly string[] {
  const wrong = (why: string): Error => new ModelVisibleError(`${shownJson(path)} cannot be used: ${why}`);
  if (typeof path !== 'string') throw wrong('a path is a string');
  if (path.includes('\0')) throw wrong('it contains a NUL character');
  if (path.includes('\\')) throw wrong('the parts of a path are separated by "/"');
  if (path.startsWith('/') || /^[A-Za-z]:/.test(path)) {
    throw wrong('a path is relative to the folder, such as "notes/today.md"');
  }
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  if (parts.includes('..')) throw wrong('it contains ".."');
  return parts;
}

/** Returns the real path. For a missing file, returns the path that it would have. */
async function placeOf(top: string, parts: readonly string[], path: string): Promise<string> {
  const whole = join(top, ...parts);
  const real = await realpath(whole).catch(ifMissing);
  if (real !== undefined) {
    if (!isInside(top, real)) throw leadsOut(path);
    return real;
  }
  if ((await lstat(whole).catch(ifMissing)) !== undefined) {
    throw new ModelVisibleError(`${shownJson(path)} is a broken link`);
  }
  // The recursion ends at the root, which exists.
  return join(await placeOf(top, parts.slice(0, -1), path), basename(whole));
}

/** Returns undefined if the file does not exist. Throws other errors. */
export function ifMissing(error: unknown): undefined {
  if (codeOf(error) !== 'ENOENT') throw error;
}

async function openAt(real: string, flags: number, path: string): Promise<FileHandle> {
  try {
    return await open(real, flags | constants.O_NOFOLLOW);
  } catch (error) {
    throw toModelError(path, error);
  }
}

function handlePath(handle: FileHandle): string {
  return `/proc/self/fd/${handle.fd}`;
}

function isInside(top: string, real: string): boolean {
  const way = relative(top, real);
  return way !== '..' && !way.startsWith(`..${sep}`) && !isAbsolute(way);
}

async function isStill(real: string, handle: FileHandle): Promise<boolean> {
  if ((await realpath(dirname(real))) !== dirname(real)) return false;
  const [there, opened] = await Promise.all([lstat(real), handle.stat()]);
  return there.dev === opened.dev && there.ino === opened.ino;
}

function leadsOut(path: string): Error {
  return new ModelVisibleError(`${shownJson(path)} cannot be used: it leads out of the folder`);
}
