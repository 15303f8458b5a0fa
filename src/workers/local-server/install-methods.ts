import { access, constants, mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { CadreError } from '../../core/errors/failures';
import type { Environment } from './run-command';

/** A way to get a program. */
export interface InstallMethod {
  /** Shown in the error if no way works. */
  readonly name: string;
  /** Resolves to the program's path. Rejects with an Error whose message is a one-line reason. */
  readonly attempt: () => Promise<string>;
}

/**
 * Returns the path from the first way that works. Throws ServerUnavailable with the reason for each, or the
 * signal's reason if aborted. `atHand`: true if the ways fetch nothing. The error then names the command that
 * does.
 */
export async function firstThatWorks(
  what: string,
  ways: readonly InstallMethod[],
  {
    signal,
    atHand = false,
  }: { readonly signal?: AbortSignal | undefined; readonly atHand?: boolean | undefined },
): Promise<string> {
  const reasons: string[] = [];
  for (const { name, attempt } of ways) {
    signal?.throwIfAborted();
    try {
      return await attempt();
    } catch (error) {
      signal?.throwIfAborted();
      reasons.push(`${name}: ${error instanceof Error ? error.message : String(error)}`);
    }
  }
  const tried = reasons.map((reason) => `\n  - ${reason}`).join('');
  throw new CadreError(
    'ServerUnavailable',
    atHand
      ? `Found no ${what}. Run \`npx --no-install cadre server --fetch\` once to install it. Looked in:${tried}`
      : `Found no ${what}, and could not install one. Tried:${tried}`,
    {
      details: { tried: reasons },
    },
  );
}

/** Returns the full path of a command. Throws if it is not on PATH. */
export async function findOnPath(command: string, environment: Environment): Promise<string> {
  for (const folder of (environment['PATH'] ?? '').split(delimiter)) {
    const path = join(folder, command);
    if (folder !== '' && (await isExecutable(path))) return path;
  }
  throw new Error('not found on PATH');
}

export async function isExecutable(path: string): Promise<boolean> {
  return access(path, constants.X_OK).then(
    () => true,
    () => false,
  );
}

/**
 * Installs a file or folder at `target` atomically. `make` creates it in a temporary folder next to `target`
 * and returns its path. Returns `target`.
 */
export async function installAt(target: string, make: (folder: string) => Promise<string>): Promise<string> {
  await mkdir(dirname(target), { recursive: true });
  const folder = await mkdtemp(`${target}.new-`);
  try {
    await rename(await make(folder), target);
    return target;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
