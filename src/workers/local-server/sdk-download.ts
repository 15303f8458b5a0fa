import { chmod, readdir } from 'node:fs/promises';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { sdkVersion } from '../../client/sdk';
import { type SdkServer, makeDownloadArguments } from '../../util/sdk-internals/sdk-ephemeral-server';
import { type Environment, runCommand } from './run-command';
import { installAt } from './install-methods';

export interface SdkDownloadOptions {
  readonly environment: Environment;
  readonly signal?: AbortSignal | undefined;
}

const NO_PROGRESS = 15_000;
const LONGEST = 600_000;

/**
 * Downloads a server to `target` with the SDK. Gives up after 15 s without progress. Throws an Error with a
 * one-line reason.
 */
export async function downloadWithSdk(
  kind: SdkServer,
  target: string,
  options: SdkDownloadOptions,
): Promise<string> {
  return installAt(target, async (folder) => {
    // In this process, the download could not be cancelled, and would configure the SDK's runtime.
    const args = makeDownloadArguments(kind, folder, sdkVersion());
    const watch = { interval: 500, check: progressOf(folder) };
    try {
      await runCommand(process.execPath, args, { ...options, timeout: LONGEST, watch });
    } catch (error) {
      throw new Error(shortReason(error), { cause: error });
    }
    const [name] = (await readdir(folder)).filter((entry) => !entry.endsWith('.downloading'));
    if (name === undefined) throw new Error('the SDK downloaded no file');
    await chmod(join(folder, name), 0o755);
    return join(folder, name);
  });
}

/** Returns a `watch` function that stops a download if its folder has not grown for a while. */
function progressOf(folder: string): (elapsed: number) => string | undefined {
  let [size, since] = [0, 0];
  return (elapsed) => {
    const now = sizeOf(folder);
    if (now !== size) [size, since] = [now, elapsed];
    return elapsed - since > NO_PROGRESS ? `no data for ${NO_PROGRESS / 1000} s` : undefined;
  };
}

function sizeOf(folder: string): number {
  return readdirSync(folder).reduce(
    (sum, name) => sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  );
}

/** Returns the two innermost messages of a nested SDK error, which contain the actual reason. */
function shortReason(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  return message.split(': ').slice(-2).join(': ');
}
