/**
 * Worker processes that kill themselves with SIGKILL before or after a call is recorded, and the workers that
 * continue their tasks.
 */
import { join } from 'node:path';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { type Cli, ROOT } from './cli';
import { logOf } from './team-processes';

/** Point at which a process dies: once for each record of a model's or a tool's call. */
export type Death = `${'before' | 'after'} ${'model' | 'tool'}`;

/**
 * Returns code for a configuration file in `folder`. The process then dies at the {@link Death} in the
 * environment variable DIES.
 */
export function dyingAtRecords(folder: string): string {
  return `
{
  const { writeFileSync } = require('node:fs');
  const { join } = require('node:path');
  const { FileArtifactStore } = require(${JSON.stringify(join(ROOT, 'dist', 'storage', 'artifact-store.js'))});
  const [when, what] = (process.env.DIES ?? '').split(' ');
  const { record } = FileArtifactStore.prototype;
  // Only records of calls of models have a usage.
  const isMeant = (name, content) =>
    /(^|\\/)calls\\/.*\\/\\d{6}-[0-9a-f]{64}$/.test(name) &&
    what === ('usage' in JSON.parse(Buffer.from(content)) ? 'model' : 'tool');
  const isFirst = (name) => {
    try {
      writeFileSync(join(${JSON.stringify(folder)}, 'died-' + name.replace(/.*calls\\//, '').replaceAll('/', '-')), '', { flag: 'wx' });
      return true;
    } catch {
      return false;
    }
  };
  FileArtifactStore.prototype.record = async function (name, content) {
    const dies = isMeant(name, content) && isFirst(name);
    if (dies && when === 'before') process.kill(process.pid, 'SIGKILL');
    const standing = await record.call(this, name, content);
    if (dies) process.kill(process.pid, 'SIGKILL');
    return standing;
  };
}
`;
}

/**
 * Completes `task` with workers of `cli` that only run agents, and starts a new worker whenever one has died.
 * Stops the last worker with SIGTERM. Returns the number of workers that died.
 */
export async function carriedOut(
  cli: Cli,
  task: TaskHandle,
  environment: Readonly<Record<string, string>> = {},
): Promise<number> {
  const over = task.result().then(
    () => true,
    () => true,
  );
  for (let died = 0; ; died += 1) {
    const worker = cli.start(['worker', '--role', 'agents', '--grace', '0'], environment);
    if (await Promise.race([worker.ended.then(() => false), over])) {
      worker.kill('SIGTERM');
      await worker.ended;
      return died;
    }
    const { signal, stdout, stderr } = await worker.ended;
    if (signal !== 'SIGKILL') throw new Error(`The worker ended by itself:\n${stdout}${stderr}`);
  }
}

/** Returns the evidence of each decision about a repeated call. */
export async function repeatedCalls(task: TaskHandle): Promise<unknown[]> {
  const log = await logOf(task);
  return log
    .flatMap((event) =>
      event.type === 'decisionsRecorded' && 'value' in event.decisions ? event.decisions.value : [],
    )
    .filter(({ type }) => type === 'callRepeated')
    .map(({ evidence }) => evidence);
}
