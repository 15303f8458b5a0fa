/**
 * A client for Temporal's test server that skips time only while the awaited workflow runs.
 *
 * The SDK's client unlocks the clock until it has the result. Just after a workflow ends, the server therefore
 * jumps to the next timer of any other workflow, such as the end of a daily budget. This client advances the
 * clock in steps, and checks the workflow before each one.
 */
import { setTimeout as delay } from 'node:timers/promises';
import {
  Client,
  type ClientOptions,
  type Connection,
  type TestService,
  type Workflow,
  WorkflowClient,
  type WorkflowResultOptions,
  type WorkflowResultType,
} from '@temporalio/client';
import { addInterceptor } from '../client/extensions/extend-client';
import { CadreError } from '../core/errors/failures';
import { msToTs } from '../core/time/sdk-time';
import { omitUndefined } from '../core/values/omit-undefined';
import { terminateWhenIdle } from './terminate-when-idle';
import type { TestEnvironment } from './test-environment';
import { completeService } from './complete-service';

/** Length in ms. While an activity runs, a step takes this long in real time. */
const SHORTEST_STEP = 100;
/** Length in ms up to which steps double. */
const LONG_STEP = 15 * 60_000;
/** `WORKFLOW_EXECUTION_STATUS_RUNNING` */
const RUNNING = 1;

/** The step in progress on each server. A second one would release the lock of a running activity. */
const steps = new WeakMap<TestService, Promise<number>>();

/** Returns a client with the options of `environment.client`, or that client itself if the server skips no time. */
export function timeSkippingClient({
  client,
  supportsTimeSkipping,
}: Pick<TestEnvironment, 'client' | 'supportsTimeSkipping'>): Client {
  if (!supportsTimeSkipping) return client;
  // The options already have the effects of the plugins.
  const { loadedDataConverter, plugins, ...options } = client.options;
  const stepping = new SteppingClient({
    ...omitUndefined(options),
    connection: Object.create(client.connection, {
      plugins: { value: [] },
      workflowService: { value: completeService(client.connection.workflowService) },
    }) as Connection,
    dataConverter: loadedDataConverter,
  });
  // `extendClient` needs them for a converter that replaces this one.
  Object.assign(stepping.options, { plugins });
  return stepping;
}

class SteppingClient extends Client {
  declare readonly workflow: WorkflowClient;

  constructor(options: ClientOptions) {
    super(options);
    const { workflow: interceptors = [] } = addInterceptor(
      terminateWhenIdle(this),
      this.options.interceptors,
    );
    this.workflow = new SteppingWorkflowClient({
      ...this.workflow.options,
      connection: this.connection,
      interceptors,
    });
  }
}

class SteppingWorkflowClient extends WorkflowClient {
  override async result<T extends Workflow>(
    workflowId: string,
    runId?: string,
    options?: WorkflowResultOptions,
  ): Promise<WorkflowResultType<T>> {
    const result = super.result<T>(workflowId, runId, options);
    const ended = Promise.allSettled([result]).then(() => undefined);
    let skipped = 0;
    for (;;) {
      const isRunning = await this.isRunning(workflowId);
      const step = isRunning ? this.advance(stepAfter(skipped)) : delay(SHORTEST_STEP, 0);
      const advanced = await Promise.race([ended, step]);
      if (advanced === undefined) break;
      skipped += advanced;
    }
    // The step in progress locks the clock again. The limit applies if an activity of another workflow delays it.
    await Promise.race([
      steps.get(this.testService)?.catch(() => undefined),
      delay(10 * SHORTEST_STEP, undefined, { ref: false }),
    ]);
    return result;
  }

  /** Passes on an error that names a limit of the server. The SDK would replace its message. */
  protected override rethrowGrpcError(...args: Parameters<WorkflowClient['rethrowGrpcError']>): never {
    const [error] = args;
    if (error instanceof CadreError && error.type === 'CallInvalid') throw error;
    return super.rethrowGrpcError(...args);
  }

  private get testService(): TestService {
    return (this.connection as Connection).testService as TestService;
  }

  /** Returns false on errors, such as an unknown id. The request for the result reports them. */
  private isRunning(workflowId: string): Promise<boolean> {
    return this.workflowService
      .describeWorkflowExecution({ namespace: this.options.namespace, execution: { workflowId } })
      .then(
        ({ workflowExecutionInfo }) => Number(workflowExecutionInfo?.status) === RUNNING,
        () => false,
      );
  }

  /** Advances the clock by `length` ms, or waits for the step of another caller. Returns the length of the step. */
  private advance(length: number): Promise<number> {
    const { testService } = this;
    const step =
      steps.get(testService) ??
      testService
        .unlockTimeSkippingWithSleep({ duration: msToTs(length) })
        .then(() => length)
        .finally(() => steps.delete(testService));
    steps.set(testService, step);
    return step;
  }
}

/** Returns the length of the next step in ms. The clock can pass the end of the workflow by this much. */
function stepAfter(skipped: number): number {
  return Math.max(SHORTEST_STEP, Math.min(skipped, LONG_STEP), Math.round(skipped / 10));
}
