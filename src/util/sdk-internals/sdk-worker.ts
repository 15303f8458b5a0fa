/** The private API of Temporal's SDK that workers use. `sdk-client.ts` has the rules of this folder. */
import type { LoadedDataConverter } from '@temporalio/common';
import { type CompiledWorkerOptions, type Logger, Worker } from '@temporalio/worker';
import type { Workflow, WorkflowCreator } from '@temporalio/worker/lib/workflow/interface';
import type { WorkflowBundleWithSourceMapAndFilename as Bundle } from '@temporalio/worker/lib/workflow/workflow-worker-thread/input';

export type { Bundle, Workflow, WorkflowCreator };

/** Replacements for two steps of `Worker.create`. `original` runs the SDK's own step. */
export interface CreationSteps {
  loadBundle(
    options: CompiledWorkerOptions,
    original: () => Promise<Bundle | undefined>,
  ): Promise<Bundle | undefined>;
  startThread(
    bundle: Bundle,
    options: CompiledWorkerOptions,
    original: () => Promise<WorkflowCreator>,
  ): Promise<WorkflowCreator>;
}

export type WorkerClass = typeof Worker & {
  /** Runs both steps without creating a worker. */
  prepare(options: CompiledWorkerOptions, logger: Logger): Promise<void>;
};

/** Returns a class of workers that are created with `steps`. */
export function makeWorkerClass(steps: CreationSteps): WorkerClass {
  return class extends Worker {
    static async prepare(options: CompiledWorkerOptions, logger: Logger): Promise<void> {
      const bundle = await this.getOrCreateBundle(options, logger);
      if (bundle !== undefined) await this.createWorkflowCreator(bundle, options, logger);
    }

    protected static override getOrCreateBundle(
      options: CompiledWorkerOptions,
      logger: Logger,
    ): Promise<Bundle | undefined> {
      return steps.loadBundle(options, () => super.getOrCreateBundle(options, logger));
    }

    protected static override createWorkflowCreator(
      bundle: Bundle,
      options: CompiledWorkerOptions,
      logger: Logger,
    ): Promise<WorkflowCreator> {
      return steps.startThread(bundle, options, () => super.createWorkflowCreator(bundle, options, logger));
    }
  };
}

/** Returns the object that creates the worker's workflows. Undefined if it runs none, or if the SDK lacks the field. */
export function findWorkflowCreator(worker: Worker): WorkflowCreator | undefined {
  return (worker as unknown as { workflowCreator?: WorkflowCreator }).workflowCreator;
}

/** Replaces the converters of a worker before it runs. The SDK loads them only from files, which a built function lacks. */
export function replaceConverter(worker: Worker, converter: LoadedDataConverter): void {
  Object.assign(worker.options.loadedDataConverter, converter);
}

/** Returns the worker option that limits one activation of a workflow. The SDK's public types do not have it. */
export function limitActivationTime(duration: string): object {
  return { isolateExecutionTimeout: duration };
}

/** Returns true if the code of a workflow bundle defines `__TEMPORAL__.importWorkflows`. */
export function definesImportWorkflows({ code }: Pick<Bundle, 'code'>): boolean {
  return /\b__TEMPORAL__\s*=[^=]/.test(code) && /\.importWorkflows\s*=[^=]/.test(code);
}

/** The SDK's state of a running workflow, and the module by which workflow code gets it. */
export interface SampleActivator {
  readonly activator: Readonly<Record<string, unknown>>;
  readonly globals: Readonly<Record<string, unknown>>;
}

/**
 * Creates an activator outside of any workflow, for a worker with one activity. It has the same class as those in the
 * workflow bundle, because the SDK accepts only a bundle with the same version. Returns undefined if the SDK does not allow this.
 */
export function createSampleActivator(activity: string): SampleActivator | undefined {
  try {
    const { Activator } = require('@temporalio/workflow/lib/internals') as {
      Activator: new (options: object) => SampleActivator['activator'];
    };
    const globals = require('@temporalio/workflow/lib/global-attributes') as SampleActivator['globals'];
    const options = { info: {}, now: 0, randomnessSeed: [0], registeredActivityNames: new Set([activity]) };
    return { activator: new Activator(options), globals };
  } catch {
    return undefined;
  }
}
