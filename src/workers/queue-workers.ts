/** Decides which Temporal worker polls which task queue, with which activities and workflows. */
import type { WorkerOptions, WorkflowBundleOption } from '@temporalio/worker';
import type { AnyAgent } from '../activities/define-agent';
import { CadreError } from '../core/errors/failures';
import { MAIN, breakersQueue, poolQueue, taskQueue } from '../core/naming/names';
import { builtFunction } from '../util/built-function';
import { limitActivationTime } from '../util/sdk-internals/sdk-worker';
import type { Role } from '../core/team/roles';
import { PREBUILT_BUNDLE } from './build-id';
import type { TemporalExtensions } from '../storage/temporal-extensions';
import { changesBundle } from './extensions/bundle-extensions';
import { ownWorkflowBundle } from './bundle/own-bundle';
import { workflowBundle } from './bundle/workflow-bundle';
import { versioned } from './deployment';
import { makeWakeSink } from './election/wake-sink';
import { slotOptions } from './slots/slot-options';
import { type CadreWorkerOptions, type Settled, resolveStopTimes } from './worker-options';

/** The activities of a worker, by name. */
export interface WorkerActivities {
  readonly all: object;
  /** Those that the queue of a pool needs: the agents and their compensations. */
  readonly ofPools: object;
}

export type Server = WorkerOptions & { readonly taskQueue: string };

/**
 * Maximum number of parallel steps that start eagerly on the worker of their workflow. Other workers poll for
 * the rest.
 */
const EAGER_MAXIMUM = 10;

/**
 * Returns the pools that a worker serves: `wanted`, or by default `main` and all pools of the agents. Throws
 * ConfigInvalid if a wanted pool has no agents.
 */
export function servedPools(agents: readonly AnyAgent[], wanted?: readonly string[]): readonly string[] {
  const pools = new Set(agents.flatMap(({ pool }) => pool ?? []));
  for (const pool of wanted ?? []) {
    if (pool === MAIN || pools.has(pool)) continue;
    const known = [...pools].join(', ') || 'none';
    throw new CadreError(
      'ConfigInvalid',
      `No agent is in the pool "${pool}" (pools of the agents: ${known})`,
    );
  }
  return wanted ?? [MAIN, ...pools];
}

/**
 * Returns the options of one Temporal worker per task queue. Workflows and the agents without a pool share a
 * queue, so that steps can start eagerly. `serve`: the pools that the worker serves.
 */
export function serverOptions(
  options: Settled & Bundled & { readonly roles: readonly Role[] },
  serve: readonly string[],
  { all, ofPools }: WorkerActivities,
): Server[] {
  const { cadre, roles } = options;
  const servers: Server[] = [];
  const code = options.ownBundle ?? { codePath: options.bundle ?? PREBUILT_BUNDLE };
  const workflows = roles.includes('workflows');
  if (workflows || serve.includes(MAIN)) {
    servers.push({
      ...commonOptions(options, taskQueue(cadre)),
      // Local activities run on the worker of their workflow, so every workflow worker needs all agents.
      activities: all,
      enableNonLocalActivities: serve.includes(MAIN),
      ...(workflows ? workflowOptions(code, options) : {}),
      ...(workflows && options.letsElectionSleep && { sinks: makeWakeSink(options) }),
    });
  }
  // Any agent can get a breaker by calling `context.model`.
  if (workflows) {
    servers.push({
      ...commonOptions(options, breakersQueue(cadre)),
      ...workflowOptions(code, options),
      // Workers with the same activities share one worker thread for workflows.
      activities: all,
      enableNonLocalActivities: false,
      workflowThreadPoolSize: 1,
      maxCachedWorkflows: BREAKERS_CACHED,
    });
  }
  for (const pool of serve) {
    if (pool !== MAIN)
      servers.push({ ...commonOptions(options, poolQueue(cadre, pool)), activities: ofPools });
  }
  return servers;
}

function commonOptions(options: Settled, queue: string): Server {
  const { connection, namespace } = options;
  return {
    connection,
    namespace,
    taskQueue: queue,
    ...versioned(options.deployment),
    ...slotOptions(options),
    // Parallel steps up to this number start on the worker of their workflow, without passing through the
    // server's queue. The SDK's default is 3.
    maxEagerActivityReservationsPerWorkflowTask: EAGER_MAXIMUM,
    // Heartbeats also carry cancellations to the agent. By default the SDK
    // sends them only after 0.8 of the heartbeat timeout.
    maxHeartbeatThrottleInterval: HEARTBEAT_INTERVAL,
    shutdownGraceTime: resolveStopTimes(options).grace,
  };
}

const HEARTBEAT_INTERVAL = 500;

const FUNCTION_POLLS = { type: 'simple-maximum', maximum: 10 } as const;

/** Breaker workflows are small, and there is one per provider. */
const BREAKERS_CACHED = 100;

/** The workflow code. Empty if the worker runs no workflows. */
export interface Bundled {
  /** File with Cadre's workflows. */
  readonly bundle?: string;
  /** Code of Cadre's workflows together with the project's own, if it has any. */
  readonly ownBundle?: { readonly code: string };
}

export async function bundles(
  workflowsPath: string | undefined,
  extensions: TemporalExtensions,
): Promise<Bundled> {
  const bundle = await workflowBundle();
  // In a serverless function, the file already contains both.
  return (workflowsPath === undefined && !changesBundle(extensions)) || builtFunction !== undefined
    ? { bundle }
    : { bundle, ownBundle: { code: await ownWorkflowBundle(workflowsPath, extensions) } };
}

function workflowOptions(
  code: WorkflowBundleOption,
  { lifetime }: Pick<CadreWorkerOptions, 'lifetime'>,
): Partial<WorkerOptions> {
  return {
    workflowBundle: code,
    ...freezeAllowance(),
    // After a worker has died, its cached workflows wait this long for it. The default of 10 s would be most
    // of a failover.
    stickyQueueScheduleToStartTimeout: 1000,
    // Each open poll of a frozen process can delay a workflow task by its full timeout. So use only two: one
    // sticky poll and one other.
    workflowTaskPollerBehavior: { type: 'simple-maximum', maximum: 2 },
    // Temporal invokes another function if a workflow task finds no open poll, and the replicas of a task's
    // agents start together. So a function polls more.
    ...(lifetime === undefined
      ? {}
      : { workflowTaskPollerBehavior: FUNCTION_POLLS, nonStickyToStickyPollRatio: 0.8 }),
  };
}

/** The SDK aborts workflow code after 5 s on the clock, even if the process was frozen for most of that time. */
function freezeAllowance(): object {
  // In debug mode, the SDK has no limit.
  const isDebugMode = /^(1|t|true)$/i.test(process.env['TEMPORAL_DEBUG'] ?? '');
  return isDebugMode ? {} : limitActivationTime('2m');
}
