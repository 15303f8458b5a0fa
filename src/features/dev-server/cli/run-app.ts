/** Runs the command of `cadre dev -- COMMAND`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { EXIT } from '../../../cli-kit/exit';
import { untilAborted } from '../../../cli-kit/interrupt';
import { type CommonFlags, connectionFlags } from '../../../cli-kit/options/connection-options';
import type { Output } from '../../../cli-kit/output';
import { resolveConnection } from '../../../client/connection/connection';
import { inputInvalid } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { readAppVariables } from '../../../util/env/env-file';
import { dataFolder } from '../../../storage/folders';
import { ProcessTree } from './process-tree';

export interface AppFlags extends CommonFlags {
  /** The program and its arguments. Empty if there is no app. */
  readonly command: readonly string[];
}

/**
 * Runs the app until it ends or `signal` aborts, and then ends all its processes. Returns its exit code, or 0
 * after the signal. Without an app, only waits for the signal. Throws InputInvalid if the program cannot start.
 */
export async function runApp(
  flags: AppFlags,
  address: string,
  output: Output,
  signal: AbortSignal,
): Promise<number> {
  const [program, ...args] = flags.command;
  if (program === undefined || signal.aborted) return untilAborted(signal).then(() => EXIT.done);
  const app = spawn(program, args, {
    env: createEnvironment(flags, address),
    stdio: ['inherit', output.json ? 2 : 'inherit', 'inherit'],
    detached: true,
  });
  if (app.pid === undefined) {
    await once(app, 'error');
    throw inputInvalid(
      'the command after --',
      'an executable program in node_modules/.bin or on PATH',
      program,
    );
  }
  const tree = new ProcessTree(app.pid);
  await Promise.race([once(app, 'exit'), untilAborted(signal)]);
  let exitCode: number = EXIT.done;
  if (!signal.aborted) {
    exitCode = app.exitCode ?? 128 + constants.signals[app.signalCode ?? 'SIGKILL'];
    output.line(`${flags.command.join(' ')} has ended with exit code ${exitCode}: stopping the worker.`);
    output.value({ command: flags.command, exitCode });
  }
  await tree.stop();
  return exitCode;
}

function createEnvironment(flags: CommonFlags, address: string): NodeJS.ProcessEnv {
  return {
    ...readAppVariables(),
    PATH: listBinFolders(process.cwd())
      .concat(process.env['PATH'] ?? [])
      .join(delimiter),
    TEMPORAL_ADDRESS: address,
    TEMPORAL_NAMESPACE: resolveConnection(connectionFlags(flags)).namespace,
    ...omitUndefined({ TEMPORAL_PROFILE: flags.profile }),
    CADRE_DATA: dataFolder(),
  };
}

function listBinFolders(folder: string): string[] {
  const parent = dirname(folder);
  return [join(folder, 'node_modules', '.bin'), ...(parent === folder ? [] : listBinFolders(parent))];
}
