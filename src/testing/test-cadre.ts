import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { NativeConnection } from '@temporalio/worker';
import type { AnyAgent } from '../activities/define-agent';
import type { Task } from '../activities/tasks/define-task';
import { CadreClient } from '../assembly/cadre-client';
import type { StepQuestion } from '../client/task/step-question';
import type { TaskHandle } from '../assembly/task-handle';
import type { DailyBudget } from '../core/budget/budget';
import type { TaskInput } from '../core/task/input';
import { awaitedMessages, canContinue } from '../core/delegation/call-results';
import { isClosed } from '../core/delegation/call-tree';
import { isWaiting } from '../core/delegation/waits';
import { type TaskState, isOpen, planStep, stepState } from '../core/event-log/state';
import { FileArtifactStore } from '../storage/artifact-store';
import { cacheFolder } from '../storage/folders';
import { MemoryLedger } from '../storage/ledger/memory-ledger';
import { CadreWorker } from '../assembly/cadre-worker';
import { installTestRuntime } from '../workers/runtime';
import { fetchTestServerBinary } from '../workers/local-server';
import { omitUndefined } from '../core/values/omit-undefined';
import type { TenantBudget } from '../activities/budget/tenant-budget';
import type { Hooks } from '../activities/hooks/hooks';
import { type TemporalExtensions, extensionsIn } from '../storage/temporal-extensions';
import { orderBallots } from './ballot-order';
import { KEEP_TIMERS } from './keep-timers';
import { withPlugins } from '../client/extensions/extend-client';
import type { TestEnvironment } from './test-environment';
import { timeSkippingClient } from './time-skipping-client';
import { startTimeSkippingServer } from './time-skipping-server';
import { resolveConfig, workerOptions } from '../assembly/config';
import { pollUntil } from '../util/waiting';
import { fixedLeaders } from '../client/election/leader';
import type { PresentTerm } from '../workers/election/leader-worker';
import { testHooks } from '../workers/test-hooks';
import { resolveLeadership } from '../workers/worker-options';
import { TimedArtifactStore } from './timed-artifact-store';
import { FixedLeader } from './fixed-leader';
import { workerIdentity } from '../workers/build-id';
import { testClocks } from '../client/clock';

export interface TestCadreOptions extends Hooks, TemporalExtensions {
  /** Agents of the team under test. */
  readonly agents: readonly AnyAgent[];
  /** Tasks that `client.start` can start by name. Default: none. */
  readonly tasks?: readonly Task[];
  /**
   * Existing environment, such as a `TestWorkflowEnvironment` of `@temporalio/testing`. The test must tear it down.
   * Default: a new one that skips waiting times.
   */
  readonly environment?: TestEnvironment;
  /** Budget of all agents together per day (UTC). Default: no limit. */
  readonly budget?: DailyBudget;
  /** Daily budget (UTC) of each tenant, or a function of the tenant that returns it. Default: no limit. */
  readonly tenantBudget?: TenantBudget;
  /** Names of the collections in `knowledge` that all tenants share with the team. Default: each tenant has its own. */
  readonly sharedKnowledge?: readonly string[];
  /** Module with your own workflows; see CadreWorkerOptions. */
  readonly workflowsPath?: string;
  /** Your own activities by name; see CadreWorkerOptions. */
  readonly activities?: object;
}

/** Interval in ms. */
const POLL_INTERVAL = 20;

/**
 * A team for tests: a Temporal server that skips waiting times, a worker with the agents, and a client. Use
 * one per test file, and close it at the end.
 */
export class TestCadre {
  private constructor(
    readonly environment: TestEnvironment,
    readonly client: CadreClient,
    private readonly tearDown: () => Promise<void>,
  ) {}

  /**
   * Starts the server and the worker. Throws ServerUnavailable if the test server is not installed; install
   * it with `npx --no-install cadre server --fetch`.
   *
   * It also takes the result of `defineTeam`, but does not use its name or `lease`, and holds no election.
   */
  static async create(given: TestCadreOptions): Promise<TestCadre> {
    const { environment: existing, ...team } = given;
    const options = resolveTeam(team);
    const extensions = extensionsIn(options);
    const environment = existing ?? (await timeSkippingEnvironment());
    const folder = await mkdtemp(join(tmpdir(), 'cadre-test-'));
    const artifacts = environment.supportsTimeSkipping
      ? new TimedArtifactStore(folder, environment)
      : new FileArtifactStore(folder);
    const cadre = `test-${randomBytes(4).toString('hex')}`;
    const {
      agents,
      tasks = [],
      budget,
      tenantBudget,
      workflowsPath,
      activities,
      onQuestion,
      onEnd,
      onTurnEnd,
    } = options;
    const ofWorker = {
      connection: workerConnection(environment),
      namespace: environment.namespace ?? 'default',
      cadre,
      identity: workerIdentity(agents, tasks),
      agents,
      tasks,
      artifacts,
      ledger: new MemoryLedger(),
      shutdownGrace: 1000,
      // A fixed term replaces the election. Leading is an activity, and the server skips no waiting time
      // while an activity runs.
      term: 1,
      ...withOrderedBallots(extensions, environment),
      ...omitUndefined({ budget, tenantBudget, workflowsPath, activities, onQuestion, onEnd, onTurnEnd }),
      ...omitUndefined({ sharedKnowledge: options.sharedKnowledge }),
    };
    const present: PresentTerm = { term: undefined };
    testHooks.set(ofWorker, { present, skipsTime: environment.supportsTimeSkipping });
    const worker = await CadreWorker.create(ofWorker);
    const client = new CadreClient(timeSkippingClient(environment), { cadre, artifacts, ...extensions });
    const now = (): Promise<number> => environment.currentTimeMs();
    const isElected = resolveLeadership(options).leadership === 'elected';
    const leading = { cadre, identity: ofWorker.identity, isElected, present, now };
    fixedLeaders.set(client.temporal, new FixedLeader(leading, await now()));
    if (artifacts instanceof TimedArtifactStore) testClocks.set(client.temporal, artifacts);
    const running = worker.run();
    return new TestCadre(environment, client, async () => {
      worker.shutdown();
      await running;
      if (existing === undefined) await environment.teardown();
      await rm(folder, { recursive: true, force: true });
    });
  }

  /** Starts a task and waits for its result, skipping waiting times. */
  async run(input: TaskInput): Promise<{ task: TaskHandle; outputs: Record<string, unknown> }> {
    const task = await this.client.start(input);
    return { task, outputs: await task.result() };
  }

  /**
   * Waits until `step` asks a person, and returns the question. Skips only a `sleep` of an otherwise idle task, so the
   * question cannot expire during the wait. Rejects with NotAsked if the task ends without a question.
   */
  async asked<Result>(task: TaskHandle<Result>, step: string): Promise<StepQuestion> {
    const isAskedOrOver = async (): Promise<boolean> => {
      const { state } = await task.describe();
      const { kind } = stepState(state, step);
      if (kind === 'asking' || kind === 'awaitingApproval' || !isOpen(state.phase)) return true;
      await this.skipSleep(state);
      return false;
    };
    await pollUntil(isAskedOrOver, { interval: POLL_INTERVAL });
    return task.question(step);
  }

  private async skipSleep(state: TaskState): Promise<void> {
    const { environment } = this;
    const open = (state.plan?.steps ?? []).filter(
      ({ id, call }) => call && !isClosed(state, id) && !waitsForCalls(state, id),
    );
    const isIdle = open.every(({ id, wait }) => wait !== undefined && isWaiting(state, id));
    const sleeps = open.some(({ wait }) => wait?.message === undefined);
    if (
      !environment.supportsTimeSkipping ||
      !isIdle ||
      !sleeps ||
      open.some((one) => awaitedMessages(state, [one]).length > 0)
    )
      return;
    const left =
      Math.min(...open.map(({ wait }) => wait?.until ?? Infinity)) - (await environment.currentTimeMs());
    if (left > 0) await environment.sleep(left);
  }

  async close(): Promise<void> {
    await this.tearDown();
  }
}

/** Adds the plugin that an environment lacks if the test has created it. A worker applies each plugin once. */
function workerConnection({ nativeConnection, supportsTimeSkipping }: TestEnvironment): NativeConnection {
  if (!supportsTimeSkipping) return nativeConnection;
  return withPlugins(nativeConnection, [...nativeConnection.plugins, KEEP_TIMERS]);
}

function withOrderedBallots(
  extensions: TemporalExtensions,
  { client, supportsTimeSkipping }: TestEnvironment,
): TemporalExtensions {
  if (!supportsTimeSkipping) return extensions;
  const activity = [orderBallots(client), ...(extensions.interceptors?.activity ?? [])];
  return { ...extensions, interceptors: { ...extensions.interceptors, activity } };
}

/** Checks the options as a configuration. Throws ConfigInvalid. */
function resolveTeam({
  workflowsPath,
  ...team
}: Omit<TestCadreOptions, 'environment'>): ReturnType<typeof workerOptions> {
  const config = { ...team, ...omitUndefined({ workflows: workflowsPath }) };
  return workerOptions(resolveConfig(config, process.cwd()));
}

/**
 * Starts a Temporal test server that skips waiting times. Never downloads it, since that would exceed the
 * time limit of a test.
 */
async function timeSkippingEnvironment(): Promise<TestEnvironment> {
  const path = await fetchTestServerBinary({
    cacheFolder: cacheFolder(),
    say: () => undefined,
    atHand: true,
  });
  quieten();
  return startTimeSkippingServer(path);
}

/** Reduces the SDK's logs, unless the process has already installed a runtime. */
function quieten(): void {
  try {
    installTestRuntime();
  } catch {
    // The runtime can be installed only once per process. Keep the existing log level.
  }
}

function waitsForCalls(state: TaskState, step: string): boolean {
  const caller = planStep(state, step);
  return (
    caller !== undefined &&
    !caller.wait &&
    stepState(state, step).kind === 'suspended' &&
    !canContinue(state, caller, false)
  );
}
