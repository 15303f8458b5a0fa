/** The default sandbox: `just-bash` interprets commands in a worker thread, which can be killed. It starts no program. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as piscina from 'piscina';
import { codeOf } from '../../../core/errors/error-code';
import { CadreError } from '../../../core/errors/failures';
import { SHELL_THREAD_FILE, builtFunction } from '../../../util/built-function';
import { DIST } from '../../../util/package-folders';
import { PEER_RANGES, checkPeerVersion } from '../../../util/peer-version';
import type { ShellRequest, ShellResult } from './just-bash-thread';
import { type LocalFolders, LocalSession } from './local-session';
import type { Sandbox, SandboxCommand } from './sandbox';

const ENTRY =
  builtFunction === undefined
    ? join(DIST, 'models', 'workspace', 'sandboxes', 'just-bash-thread.js')
    : join(__dirname, SHELL_THREAD_FILE);
/** Further commands wait for a thread. */
const THREADS_MAXIMUM = 16;
const HEAP_MAXIMUM_MIB = 1024;
const IDLE_MILLISECONDS = 30_000;
/** Time that a stopped command gets to return its output, before its thread is killed. */
const GRACE_MILLISECONDS = 3000;
/** The exit code of a command after SIGKILL. */
const KILLED = 137;

let pool: piscina.Piscina<ShellRequest, ShellResult> | undefined;

export const justBash: Sandbox = () => LocalSession.open(run);

/** Throws ConfigInvalid. A function's build checks this. */
export function checkJustBash(agent: string): void {
  if (builtFunction !== undefined) return;
  checkPeerVersion('just-bash', `The workspace of agent "${agent}"`, 'ConfigInvalid');
  try {
    createRequire(ENTRY).resolve('just-bash');
  } catch (cause) {
    const message = `The workspace of agent "${agent}" needs a sandbox: run \`npm install just-bash@${PEER_RANGES['just-bash']}\`, or set \`workspace.sandbox\``;
    throw new CadreError('ConfigInvalid', message, { cause });
  }
}

/** Throws InputInvalid or InputTooLarge if the changes of the command must be dropped. */
async function run(
  { files, home }: LocalFolders,
  { command, signal, onOutput }: SandboxCommand,
): Promise<number> {
  const { Piscina } = require('piscina') as typeof piscina;
  pool ??= new Piscina({
    filename: ENTRY,
    minThreads: 0,
    maxThreads: THREADS_MAXIMUM,
    idleTimeout: IDLE_MILLISECONDS,
    atomics: 'disabled',
    env: {},
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MAXIMUM_MIB },
  });
  if (signal.aborted) return KILLED;
  const [stop, kill] = [new Uint8Array(new SharedArrayBuffer(1)), new AbortController()];
  let timer: NodeJS.Timeout | undefined;
  const onAbort = (): void => {
    Atomics.store(stop, 0, 1);
    timer = setTimeout(() => kill.abort(), GRACE_MILLISECONDS);
  };
  signal.addEventListener('abort', onAbort);
  try {
    const request = { files, home, command, stop };
    const { exitCode, output, damaged } = await pool.run(request, { name: 'runShell', signal: kill.signal });
    if (damaged !== undefined)
      throw new CadreError(
        'InputInvalid',
        `This shell may have changed the encoding of the text for ${damaged}. Use edit_file for UTF-8, or give the file's name to sed, awk or grep, without a pipe and in a separate command`,
      );
    onOutput(output);
    return exitCode;
  } catch (error) {
    const isOutOfMemory = codeOf(error) === 'ERR_WORKER_OUT_OF_MEMORY';
    if (!isOutOfMemory && !kill.signal.aborted) throw error;
    // A killed thread cannot report damage, so its changes are refused too.
    const reason = isOutOfMemory ? 'Out of memory' : 'The shell had to be killed';
    throw new CadreError('InputTooLarge', `${reason}, so the output is lost too. Work on less data at once`, {
      cause: error,
    });
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', onAbort);
  }
}

/** Stops the threads. Without this call, they stop after 30 s without a command. */
export async function closeShellThreads(): Promise<void> {
  const closing = pool;
  pool = undefined;
  await closing?.destroy();
}
