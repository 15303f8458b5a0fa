/** The default sandbox: `just-bash` interprets commands in a worker thread, which can be killed. It starts no program. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as piscina from 'piscina';
import { codeOf } from '../../../core/error-code';
import { CadreError } from '../../../core/failures';
import { SHELL_THREAD_FILE, builtFunction } from '../../../util/built-function';
import { DIST } from '../../../util/package-folders';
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
/** The exit code of a command after SIGKILL. */
const KILLED = 137;

let pool: piscina.Piscina<ShellRequest, ShellResult> | undefined;

export const justBash: Sandbox = () => LocalSession.open(run);

/** Throws ConfigInvalid. A function's build checks this. */
export function checkJustBash(agent: string): void {
  try {
    if (builtFunction === undefined) createRequire(ENTRY).resolve('just-bash');
  } catch (cause) {
    const message = `The workspace of agent "${agent}" needs a sandbox: run \`npm install just-bash\`, or set \`workspace.sandbox\``;
    throw new CadreError('ConfigInvalid', message, { cause });
  }
}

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
  try {
    const { exitCode, output } = await pool.run({ files, home, command }, { name: 'runShell', signal });
    onOutput(output);
    return exitCode;
  } catch (error) {
    if (codeOf(error) === 'ERR_WORKER_OUT_OF_MEMORY') onOutput('Out of memory\n');
    else if (!signal.aborted) throw error;
    return KILLED;
  }
}

/** Stops the threads. Without this call, they stop after 30 s without a command. */
export async function closeShellThreads(): Promise<void> {
  const closing = pool;
  pool = undefined;
  await closing?.destroy();
}
