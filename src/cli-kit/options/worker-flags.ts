/** The options `--worker` and `--no-worker` of commands that repair. */
import type { Command } from 'commander';

export interface WorkerFlags {
  /** True for `--worker`, and false for `--no-worker`. Without either, the command decides. */
  readonly worker?: boolean | undefined;
}

export const WORKER_OPTION = [
  '--worker',
  'start a worker here, even if it takes other work of the team',
] as const;

export function withWorkerOptions(command: Command): Command {
  return command
    .option(...WORKER_OPTION)
    .option('--no-worker', 'start no worker here, and use those that run elsewhere');
}

/** Returns the flag as it was typed, or undefined if there is none. */
export function formatWorkerFlag({ worker }: WorkerFlags): string | undefined {
  if (worker === undefined) return undefined;
  return worker ? '--worker' : '--no-worker';
}
