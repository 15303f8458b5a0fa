/**
 * Worker process of `cadre dev`. It runs a worker and serves the workbench, both with one version of the
 * configuration. It ends when its parent has disconnected and its agents have finished.
 */
import type { CadreWorker } from '../../../assembly/cadre-worker';
import { keepCompiled } from '../../../cli-kit/compile-cache';
import { untilAborted } from '../../../cli-kit/interrupt';
import { Output } from '../../../cli-kit/output';
import { assertNever } from '../../../core/values/json';
import { loadDeferredImports } from '../../../util/deferred-imports';
import type { WorkerCommand } from './worker-messages';

const draining = new AbortController();
const disconnected = new AbortController();
let preloaded: Promise<void> | undefined;
let isWorking = false;

function drain(): void {
  if (!isWorking) process.exit();
  draining.abort();
}

function end(): void {
  drain();
  disconnected.abort();
}

async function start({ role, flags, page }: Extract<WorkerCommand, { type: 'start' }>): Promise<void> {
  const output = new Output(flags.json ?? false);
  try {
    await preloaded;
    const { serveProject, serveWorkbench } = await import('./serve-project.js');
    const run = async (worker?: CadreWorker): Promise<void> => {
      isWorking = true;
      if (worker !== undefined) {
        await worker.runUntil(() => untilAborted(draining.signal));
        output.line('Stopped. The next worker continues the unfinished steps.');
      }
      await untilAborted(disconnected.signal);
    };
    await (role === 'worker' ? serveProject(flags, page, output, run) : serveWorkbench(flags, page, run));
  } catch (error) {
    const { reportError } = await import('../../../cli-kit/report-error.js');
    process.exitCode = reportError(error, output);
  }
  process.stdout.write('', () => process.exit());
}

keepCompiled();
// A spare process loads its code before it is needed.
loadDeferredImports();
// Agents may finish after the terminal has closed.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
for (const event of ['disconnect', 'SIGINT', 'SIGTERM']) process.once(event, end);
process.on('message', (command: WorkerCommand) => {
  switch (command.type) {
    case 'preload':
      // If an error matters, the start reports it.
      preloaded = import('./preload.js').then(({ preload }) => preload(command)).catch(() => undefined);
      return;
    case 'start':
      return void start(command);
    case 'drain':
      return drain();
    default:
      assertNever(command);
  }
});
