/**
 * The threads that run workflows, and the workflow code that they load.
 *
 * 1. Temporal workers with the same workflow code share a thread, because each thread costs 0.25 s of CPU
 *    time and 40 MB.
 * 2. A thread ends with the last worker that uses it. If threads are kept, it ends in
 *    {@link WorkflowThreads.close}.
 * 3. Sharing needs the SDK's private API. Without it, each worker has its own thread.
 */
import { readFile } from 'node:fs/promises';
import { url as debuggerUrl } from 'node:inspector';
import {
  type CompiledWorkerOptions,
  DefaultLogger,
  type Worker,
  type WorkerOptions,
} from '@temporalio/worker';
import {
  type Bundle,
  type Workflow,
  type WorkflowCreator,
  definesImportWorkflows,
  makeWorkerClass,
} from '../../util/sdk-internals/sdk-worker';
import { reportMissingMembers } from '../checks/check-sdk-members';
import { withStackTracesIfDebugging } from './stack-traces';
import { createInstrumented } from '../telemetry/instrument';

interface SharedWorkerThread {
  readonly creator: Promise<WorkflowCreator>;
  users: number;
}

/** The values from which the SDK creates a thread, as JSON. */
export interface ThreadSettings
  extends Pick<
    CompiledWorkerOptions,
    'workflowThreadPoolSize' | 'isolateExecutionTimeoutMs' | 'reuseV8Context'
  > {
  readonly codePath: string;
  readonly activityNames: readonly string[];
}

export class WorkflowThreads {
  /** @internal Settings of the first thread, if another process can {@link prepare} one like it. */
  settings: ThreadSettings | undefined;
  /** The bundles, by file or code. */
  private readonly bundles = new Map<string, Promise<Bundle | undefined>>();
  private readonly threads = new Map<string, SharedWorkerThread>();
  private readonly workers = makeWorkerClass({
    loadBundle: (options, original) => this.loadBundle(options, original),
    startThread: (bundle, options, original) => {
      this.settings ??= readSettings(options);
      return this.share([bundle.filename, ...options.activities.keys()].join('\n'), () => {
        checkBundle(bundle);
        return original();
      });
    },
  });

  /** `keep`: true to keep threads for later workers after their last worker has ended. */
  constructor(private readonly keep = false) {}

  /** Creates a Temporal worker whose workflows run in a shared thread. */
  create(options: WorkerOptions): Promise<Worker> {
    return createInstrumented(this.workers, options);
  }

  /** @internal Starts a thread for a later worker with the same code and activities. It runs until {@link close}. */
  async prepare({ codePath, activityNames, ...rest }: ThreadSettings): Promise<void> {
    // A thread gets only the names of the activities.
    const activities = new Map(activityNames.map((name) => [name, () => Promise.resolve()]));
    const options: Partial<CompiledWorkerOptions> = { ...rest, activities, workflowBundle: { codePath } };
    await this.workers.prepare(options as CompiledWorkerOptions, new DefaultLogger('WARN'));
    this.settings = undefined;
  }

  /** Ends all kept threads. */
  async close(): Promise<void> {
    const threads = [...this.threads.values()];
    this.threads.clear();
    // Ignore threads that have failed, because they cannot be ended.
    await Promise.allSettled(threads.map(async ({ creator }) => (await creator).destroy()));
  }

  private loadBundle(
    { workflowBundle }: CompiledWorkerOptions,
    original: () => Promise<Bundle | undefined>,
  ): Promise<Bundle | undefined> {
    const { codePath, code }: { codePath?: string; code?: string } = workflowBundle ?? {};
    const name = codePath ?? code;
    if (name === undefined) return original();
    // The SDK's own method also prepares the code for a debugger, which doubles the time.
    const isPlain = codePath !== undefined && debuggerUrl() === undefined;
    return this.bundles.getOrInsertComputed(name, () => (isPlain ? readBundle(codePath) : original()));
  }

  private async share(name: string, make: () => Promise<WorkflowCreator>): Promise<WorkflowCreator> {
    const thread = this.threads.getOrInsertComputed(name, () => ({ creator: make(), users: 0 }));
    thread.users += 1;
    const creator = await thread.creator.catch((error: unknown) => {
      this.threads.delete(name);
      throw error;
    });
    return {
      createWorkflow: (options): Promise<Workflow> => creator.createWorkflow(options),
      destroy: async () => {
        thread.users -= 1;
        if (thread.users > 0 || this.keep) return;
        this.threads.delete(name);
        await creator.destroy();
      },
    };
  }
}

/** Warns if workflow code cannot list the workflows of its bundle. */
function checkBundle(bundle: Bundle): void {
  if (definesImportWorkflows(bundle)) return;
  const effect = 'tasks that are started by name may fail at their start';
  reportMissingMembers([{ name: '__TEMPORAL__.importWorkflows', effect, isRequired: false }]);
}

function readSettings(options: CompiledWorkerOptions): ThreadSettings | undefined {
  const { workflowBundle, workflowThreadPoolSize, isolateExecutionTimeoutMs, reuseV8Context } = options;
  if (options.debugMode || workflowBundle === undefined || !('codePath' in workflowBundle)) return undefined;
  const activityNames = [...options.activities.keys()];
  return {
    codePath: workflowBundle.codePath,
    activityNames,
    workflowThreadPoolSize,
    isolateExecutionTimeoutMs,
    reuseV8Context,
  };
}

const SOURCE_MAP = '//# sourceMappingURL=data:';
const BASE64 = 'base64,';

/** Reads a bundle that the SDK's bundler made: code followed by its source map. */
async function readBundle(filename: string): Promise<Bundle> {
  const code = withStackTracesIfDebugging(await readFile(filename, 'utf8'));
  const map = code.indexOf(BASE64, code.lastIndexOf(SOURCE_MAP)) + BASE64.length;
  const sourceMap = JSON.parse(Buffer.from(code.slice(map), 'base64').toString()) as Bundle['sourceMap'];
  return { code, sourceMap, filename };
}
