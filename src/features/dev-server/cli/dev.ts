import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import type { Command } from 'commander';
import { resolveConnection } from '../../../client/connection/connection';
import type { TemporalServer } from '../worker';
import { connectionFlags, withCommonOptions } from '../../../cli/options/connection-options';
import type { Execute } from '../../../cli/execute';
import { EXIT } from '../../../cli/exit';
import { serverLine } from '../../../cli/task/follow';
import { onInterrupt } from '../../../cli/interrupt';
import type { Output } from '../../../cli/output';
import { startServer } from '../../../cli/session';
import { type WatchFlags, watchProject } from './watch-project';
import { wholeNumber } from '../../../cli/options/whole-number';
import { useDevelopmentEnvFiles } from '../../../storage/env-file';

interface DevFlags extends WatchFlags {
  readonly serverless?: boolean;
  readonly lambdaPort?: number;
}

export function devCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('dev')
      .description('run a worker that restarts when a source file of the project changes, until stopped')
      .option(
        '--watch <path>',
        'also restart when this file, or any file of this folder, changes (repeatable)',
        collect,
      )
      .option(
        '--serverless',
        'run the team in emulated AWS Lambda functions, which Temporal invokes when there is work',
      )
      .option(
        '--lambda-port <port>',
        'with --serverless: port of the emulator, for a Temporal server that you start',
        wholeNumber(1, 65_535),
      ),
  )
    .hook('preAction', useDevelopmentEnvFiles)
    .action((flags: DevFlags) =>
      execute(flags, async (output) => {
        if (!flags.serverless) return dev(flags, output);
        const { devServerless } = await import('../../lambda/cli/dev-serverless.js');
        return devServerless(flags, output);
      }),
    );
}

async function dev(flags: DevFlags, output: Output): Promise<number> {
  const workers = new Workers(flags, output);
  let server: TemporalServer | undefined;
  const interrupt = onInterrupt(
    () => {
      output.line('Stopping: running agents may finish. Press Ctrl-C again to stop at once.');
      workers.stop();
    },
    () => {
      workers.kill();
      server?.kill();
    },
  );
  server = await startServer(resolveConnection(connectionFlags(flags)), output, interrupt.signal);
  try {
    output.line(serverLine(server, output));
    workers.onModules = watchProject(flags, (file) => workers.restart(file));
    workers.start();
    await workers.stopped;
  } finally {
    await server.stop();
    interrupt.release();
  }
  return EXIT.done;
}

/** The current process of the worker, and earlier ones whose agents are still running. */
class Workers {
  readonly stopped: Promise<void>;
  /** Receives the files of the modules that a worker uses. */
  onModules: (files: readonly string[]) => void = () => undefined;
  private readonly running = new Set<ChildProcess>();
  private current: ChildProcess | undefined;
  private isStopping = false;
  private end: () => void = () => undefined;

  constructor(
    private readonly flags: DevFlags,
    private readonly output: Output,
  ) {
    this.stopped = new Promise((end) => (this.end = end));
  }

  start(): void {
    if (this.isStopping) return;
    // The worker has its own process group, so Ctrl-C only reaches it through this process.
    const worker = spawn(process.execPath, [join(__dirname, 'dev-worker.js'), ...argumentsOf(this.flags)], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      detached: true,
    });
    this.current = worker;
    this.running.add(worker);
    worker.on('message', (files) => {
      if (Array.isArray(files)) this.onModules(files.map(String));
    });
    worker.once('exit', () => {
      this.running.delete(worker);
      if (this.isStopping) this.endIfIdle();
      else if (worker === this.current)
        this.output.line('Waiting for a change of a file to start the worker again.');
    });
  }

  restart(file: string): void {
    if (this.isStopping) return;
    this.output.line(`${file} has changed: restarting the worker.`);
    this.output.value({ changed: file });
    release(this.current);
    this.start();
  }

  stop(): void {
    this.isStopping = true;
    for (const worker of this.running) release(worker);
    this.endIfIdle();
  }

  kill(): void {
    for (const worker of this.running) worker.kill('SIGKILL');
  }

  private endIfIdle(): void {
    if (this.running.size === 0) this.end();
  }
}

/** Tells a worker to take no new work, and to end when its agents have finished. */
function release(worker: ChildProcess | undefined): void {
  if (worker?.connected) worker.disconnect();
}

/** Returns the arguments for `cadre worker` with the same options. */
function argumentsOf({ address, namespace, profile, cadre, config, json }: DevFlags): string[] {
  const options = Object.entries({ address, namespace, profile, cadre, config }).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}=${value}`],
  );
  return ['worker', ...options, ...(json ? ['--json'] : [])];
}

function collect(value: string, before: readonly string[] | undefined): readonly string[] {
  return [...(before ?? []), value];
}
