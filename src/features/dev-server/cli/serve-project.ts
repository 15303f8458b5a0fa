import type { CadreWorker } from '../../../assembly/cadre-worker';
import type { LoadedConfig } from '../../../assembly/config';
import { DEFAULT_GRACE, openWorker, reportReady } from '../../../cli-kit/open-worker';
import type { CommonFlags } from '../../../cli-kit/options/connection-options';
import type { Output } from '../../../cli-kit/output';
import { configOf, createClient, openSession } from '../../../cli-kit/session';
import { findOperatorWaits } from '../../../models/tools/operator-waits';
import { WorkflowThreads } from '../../../workers/bundle/workflow-worker-threads';
import { openPage } from '../../workbench/cli/page';
import { listWorkflowModules } from './workflow-modules';
import type { PageAccess, WorkerReport } from './worker-messages';

/** Interval in ms at which the process looks for newly loaded modules. */
const MODULES_INTERVAL = 1000;

/** The workflow threads of this process. */
export const threads: WorkflowThreads = new WorkflowThreads();

/** Loads the configuration, serves the workbench, and calls `run` with a new worker. */
export async function serveProject(
  flags: CommonFlags,
  access: PageAccess,
  output: Output,
  run: (worker: CadreWorker) => Promise<void>,
): Promise<void> {
  const config = await configOf(flags);
  reportModules(config);
  // A plugin may change the settings of a thread.
  const options = { ...flags, grace: DEFAULT_GRACE, ...(config.plugins === undefined && { threads }) };
  await openWorker({ ...options, isDev: true }, config, output, async ({ worker, at, temporal }) => {
    const client = createClient(temporal, config, flags);
    const page = await openPage({ client, config, at }, { ...access, port: 0 });
    reportReady(worker, config, at.address, output, page.link());
    report({ type: 'ready', pagePort: page.port, thread: threads.settings });
    report({ type: 'trust', warnings: findOperatorWaits(config.agents) });
    try {
      await run(worker);
    } finally {
      await page.close();
    }
  });
}

/** Loads the configuration, and serves the workbench without a worker until `run` has ended. */
export async function serveWorkbench(
  flags: CommonFlags,
  access: PageAccess,
  run: () => Promise<void>,
): Promise<void> {
  await using session = await openSession(flags);
  const page = await openPage(session, { ...access, port: 0 });
  report({ type: 'ready', pagePort: page.port, thread: threads.settings });
  try {
    await run();
  } finally {
    await page.close();
  }
}

/** The parent cannot find workflow modules and computed imports without running the project. */
function reportModules(config: LoadedConfig): void {
  let count = 0;
  const update = (): void => {
    const files = [...Object.keys(require.cache), ...listWorkflowModules(config)];
    if (files.length !== count) report({ type: 'modules', files });
    count = files.length;
  };
  update();
  setInterval(update, MODULES_INTERVAL).unref();
}

function report(message: WorkerReport): void {
  // The callback ignores the error if the parent has already disconnected.
  process.send?.(message, () => undefined);
}
