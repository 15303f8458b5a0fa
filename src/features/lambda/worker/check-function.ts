/** Checks that a bundled function loads without the project's packages. */
import { execFile } from 'node:child_process';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { CadreError } from '../../../core/errors/failures';
import { LOCAL_FUNCTIONS } from '../../../core/naming/names';
import { SHELL_THREAD_FILE, WORKER_THREADS_FILE } from '../../../util/built-function';
import { type FunctionSource, HANDLER_FILE, WORKFLOW_THREAD_FILE } from './bundle-function';
import { type Packages, THIS_PLATFORM, copyPackages } from './copy-packages';

const TIMEOUT_SECONDS = 60;
const MISSING_FILE = /ENOENT|Cannot find (?:module|package)|Module not found/;
/** AWS Lambda disables these features of Node. */
const LAMBDA_FLAGS = ['--no-experimental-require-module', '--no-experimental-detect-module'];
/** Loads the handler and the scripts of its worker threads. */
const PROGRAM = `
const url = (name) => require('node:url').pathToFileURL(process.env.LAMBDA_TASK_ROOT + '/' + name);
process.exitCode = 1;
process.on('uncaughtException', (error) => {
  console.error(String(error));
  process.exit();
});
import(url('${HANDLER_FILE}')).then(async ({ handler }) => {
  if (typeof handler !== 'function') throw new Error('The module has no named export "handler"');
  const thread = new (require('node:worker_threads').Worker)(url('${WORKFLOW_THREAD_FILE}'));
  thread.postMessage({ requestId: 0n, input: { type: 'destroy' } });
  await Promise.all([require('node:events').once(thread, 'message'), import(url('${WORKER_THREADS_FILE}'))]);
  if (require('node:fs').existsSync(url('${SHELL_THREAD_FILE}'))) await import(url('${SHELL_THREAD_FILE}'));
  process.exit(0);
});
`;

/**
 * Copies the scripts in `folder` to an empty folder, adds `packages` with this machine's native code, and
 * loads the function in a new process. Throws ConfigInvalid if that fails. `leftOut`: folders of the optional
 * packages that the deployed function lacks.
 */
export async function checkFunction(
  { project, local }: FunctionSource,
  folder: string,
  packages: Packages,
  leftOut: readonly string[],
): Promise<void> {
  const copy = await mkdtemp(join(tmpdir(), 'cadre-function-'));
  try {
    await cp(folder, copy, { recursive: true });
    await copyPackages(packages, copy, THIS_PLATFORM, leftOut);
    await promisify(execFile)(
      process.execPath,
      [...(local ? [] : LAMBDA_FLAGS), '--no-global-search-paths', '-e', PROGRAM],
      {
        cwd: local ? project : copy,
        env: { ...process.env, [LOCAL_FUNCTIONS]: '1', LAMBDA_TASK_ROOT: copy },
        timeout: TIMEOUT_SECONDS * 1000,
        killSignal: 'SIGKILL',
      },
    ).catch((error: unknown) => rethrow(error, leftOut));
  } finally {
    await rm(copy, { recursive: true, force: true });
  }
}

function rethrow(error: unknown, leftOut: readonly string[]): never {
  const { killed = false, stderr = '' } = error as { killed?: boolean; stderr?: string };
  const reason = killed ? `it took more than ${TIMEOUT_SECONDS} s` : stderr.trim() || 'its process ended';
  const hint = MISSING_FILE.test(reason)
    ? 'A function contains the modules that it imports by a fixed name. Add other files with `cadre build lambda --include PATH`'
    : 'See "What a function contains" in docs/reference/operations.md';
  const lines = [`The built function does not load: ${reason}`, ...leftOut.map(describeLeftOut), hint];
  throw new CadreError('ConfigInvalid', lines.join('\n'));
}

export function describeLeftOut(folder: string): string {
  return `The optional package ${folder} is left out, because it has no native code for the function's platform. To include it, install the packages and build on that platform.`;
}
