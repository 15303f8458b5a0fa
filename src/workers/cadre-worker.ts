/**
 * The Temporal workers of one process. Decides which worker polls which task queue. The caller connects to
 * the server, reads the environment and ends the process.
 */
import type { Client } from '@temporalio/client';
import {
  NativeConnection,
  Runtime,
  type Worker,
  type WorkerOptions,
  type WorkflowBundleOption,
} from '@temporalio/worker';
import { agentsByName } from '../activities/agents-by-name';
import { withJudgeTask } from '../activities/evaluation/with-judge-task';
import { rangeActivity } from '../activities/batch/range-activity';
import { createActivities } from '../activities/create-activities';
import { tasksByName } from '../activities/tasks/tasks-by-name';
import { isCancelRequested } from '../client/batch/batch-workflow';
import { TemporalRowTasks } from '../client/batch/temporal-row-tasks';
import type { AnyAgent } from '../activities/define-agent';
import type { Leadership } from '../activities/define-config';
import type { Task } from '../activities/tasks/define-task';
import { openModelAccess } from '../models/frameworks/open-model-access';
import { Breakers } from '../activities/breaker/breakers';
import { Budgets } from '../activities/budget/budgets';
import { Memory } from '../activities/knowledge/memory';
import { DECIDER } from '../client/deployment/queue';
import { TemporalReplicas } from '../client/knowledge/temporal-replicas';
import { TemporalBreakers } from '../client/breaker/breakers';
import { TemporalBudgets } from '../client/budget/budgets';
import { membersOf } from '../core/agent/members';
import { PartWriters } from '../activities/streams/part-writers';
import { TemporalLocks } from '../client/saga/locks';
import type { DailyBudget } from '../core/budget/budget';
import { isLease } from '../core/election/election';
import { CadreError } from '../core/failures';
import {
  DECIDE_ACTIVITY,
  DEFAULT_CADRE,
  MAIN,
  RANGE_ACTIVITY,
  RESOLVE_TASK_ACTIVITY,
  SWEEP_WORKFLOW,
  breakersQueue,
  poolQueue,
  taskQueue,
  validName,
  PASS_ACTIVITY,
} from '../core/names';
import type { ArtifactStore } from '../storage/artifact-store';
import type { EffectLedger } from '../storage/effect-ledger';
import { builtFunction } from '../storage/built-function';
import { warnOfBuckets } from '../storage/s3-check';
import { ROLES, type Role } from '../core/roles';
import { openStreams } from '../storage/streams/open-streams';
import { PREBUILT_BUNDLE, workerIdentity } from './build-id';
import { EXTENSION_FIELDS, type TemporalExtensions } from '../storage/temporal-extensions';
import { changesBundle } from './extensions/bundle-extensions';
import { extendWorker } from './extensions/extend-worker';
import { ownActivities } from './own-activities';
import { ownWorkflowBundle } from './own-bundle';
import { workflowBundle } from './workflow-bundle';
import { WorkflowThreads } from './workflow-threads';
import { Candidate } from './leadership/candidate';
import { StartingLedgerCheck, checkLedgerReach } from './local-ledger';
import { type Deployment, deploymentOf, versioned } from './deployment';
import { decideLocallyActivity } from '../activities/leadership/decide-locally';
import { LeaderWorker, type PresentTerm } from './leadership/leader-worker';
import { checkConnection, checkSdk } from '../client/sdk';
import type { QueueStatus } from '../activities/leadership/roster';
import { electionPrice } from '../client/connection/cloud';
import { workerTarget } from './worker-target';
import { queueStatus } from './queue-status';
import { scheduleCheck } from './schedule-check';
import { isBusy, stopWorker } from './stop-worker';
import { turnActivities } from './thread/turn-activities';
import { StartingSweep, sweep } from './sweep';
import { omitUndefined } from '../core/omit-undefined';
import { resolveTaskActivity } from '../activities/tasks/resolve-task';
import { warnOfIgnored, warnOfUnknown } from '../storage/warn-of-options';
import { passActivity } from '../activities/run/pass-activity';
import { wholeTeam } from '../activities/delegation/whole-team';
import type { TenantBudget } from '../activities/budget/tenant-budget';
import { hookActivities } from '../activities/hooks/hook-activities';
import type { Hooks } from '../activities/hooks/hooks';
import { WorkerTelemetry } from './telemetry/worker-telemetry';

export interface CadreWorkerOptions extends Hooks, TemporalExtensions {
  readonly connection: NativeConnection;
  /** Default: the namespace of `client`, then `TEMPORAL_NAMESPACE` or `temporal.toml`, then `default`. */
  readonly namespace?: string;
  /**
   * Client for leader elections, circuit breakers and replicas of the agents' knowledge. Default: a new
   * client over `connection`. After a temporary server error it waits a second before it retries, while a
   * client from `connect` waits 5 ms.
   */
  readonly client?: Client;
  /** Name of the cadre. Default: `cadre`. */
  readonly cadre?: string;
  /** All agents of the cadre. Every worker must register the same agents. */
  readonly agents: readonly AnyAgent[];
  /** Tasks that clients can start by name. Every worker must register the same tasks. Default: none. */
  readonly tasks?: readonly Task[];
  readonly artifacts: ArtifactStore;
  /** Budget per day (UTC) for all agents of the cadre together. Default: no limit. */
  readonly budget?: DailyBudget;
  /** Daily budget (UTC) of each tenant, or a function of the tenant that returns it. Default: no limit. */
  readonly tenantBudget?: TenantBudget;
  /**
   * Records the effects of agents and the compensated steps. All workers of a cadre must use the same ledger.
   * Default: the result of `openLedger`. Workers on several machines share it only if it is in a
   * bucket.
   */
  readonly ledger?: EffectLedger;
  /**
   * True: accept a ledger in a local file even if workers on other machines run the same agents. An effect
   * that is retried on another machine then happens twice. Default: false.
   */
  readonly localLedger?: boolean;
  /**
   * Deployment version of this worker. Tasks stay on the version on which they started, and new tasks start
   * on the current version. Default: `TEMPORAL_DEPLOYMENT_NAME` and `TEMPORAL_WORKER_BUILD_ID`, or no
   * version.
   */
  readonly deployment?: Deployment;
  /**
   * `elected`: one worker at a time is the leader. `server`: there is no election, and Temporal distributes
   * the leader's work among all workers with the role `leader`. See `CadreConfig.leadership`. Default:
   * `elected`, or `server` with a deployment, because an elected leader would also decide for tasks of other
   * versions.
   */
  readonly leadership?: Leadership;
  /** Time in ms after which a lost leader can be replaced. Default: 1,500. Maximum: 10 minutes. */
  readonly lease?: number;
  /** Roles of this worker: candidate for leader, workflows, agents. Default: all three. */
  readonly roles?: readonly Role[];
  /**
   * Pools whose agents this worker runs. `main` contains the agents without a pool. Default: `main` and all
   * pools of the agents.
   */
  readonly serve?: readonly string[];
  /**
   * Makes this worker the leader of this term without an election. For servers that cannot hold one, such as
   * a time-skipping test server. Use it for at most one worker of a cadre. Default: none.
   */
  readonly term?: number;
  /** Called when this worker starts or stops being the leader of a term. */
  readonly onTerm?: (term: number, leads: boolean) => void;
  /**
   * Identity that Temporal shows for the worker. Default: `pid@host/build/team`, where `team` is a hash of
   * the agents.
   */
  readonly identity?: string;
  /**
   * Path of the module that exports your own workflows. They run next to Cadre's workflows, on the cadre's
   * task queue.
   */
  readonly workflowsPath?: string;
  /**
   * Your own activities by name, such as `import * as activities from './activities'`. They run on the
   * cadre's task queue if `serve` includes `main`. A worker that only runs workflows runs them as local
   * activities.
   */
  readonly activities?: object;
  /** Maximum number of agents that run at once, per task queue. Default: 100. From 1 to 1,000. */
  readonly concurrency?: number;
  /**
   * False: do not look for terminated tasks and stale locks when the worker starts, because something else
   * does. Default: true.
   */
  readonly sweep?: boolean;
  /**
   * Maximum lifetime of this worker in ms, such as the time limit of a serverless function. An attempt that
   * used all of it without recording anything fails as `OutOfTime`. Otherwise it would start again forever.
   * Default: no limit.
   */
  readonly lifetime?: number;
  /**
   * Time in ms that agents have to finish after {@link CadreWorker.shutdown}. Unfinished steps are then
   * handed back to Temporal for another worker. Default: 10,000.
   */
  readonly shutdownGrace?: number;
  /**
   * `PORT` or `HOST:PORT` on which the worker serves `/metrics`, `/healthz` and `/readyz`. Call
   * `installTelemetry` first. Default: none.
   */
  readonly metrics?: number | string;
}

/**
 * A part of the worker that runs until it is stopped or done: a Temporal worker, a candidate for leader, or
 * the first sweep.
 */
interface WorkerPart {
  run(): Promise<void>;
  shutdown(): void;
  /** True while a task is running. */
  busy?(): boolean;
}

/** A worker of a cadre. Create it with {@link CadreWorker.create} and run it once. */
export class CadreWorker {
  private constructor(
    private readonly members: readonly WorkerPart[],
    /**
     * The task queues that this worker polls, except those of the breakers. A candidate polls the leader's
     * queue only while it is the leader.
     */
    readonly queues: readonly string[],
    readonly roles: readonly Role[],
    readonly identity: string,
    readonly leadership: Leadership,
    private readonly breakers: Breakers,
    private readonly budgets: Budgets,
    private readonly streams: PartWriters,
    private readonly telemetry: WorkerTelemetry,
  ) {}

  /** The port of the option `metrics`, until the worker has stopped. */
  get metricsPort(): number | undefined {
    return this.telemetry.port;
  }

  /**
   * Creates a worker. Throws NameInvalid, LedgerNotShared or an error of Temporal. Throws ConfigInvalid if
   * two agents have the same name, a pool has no agents, a workflow or activity has a name that Cadre uses,
   * or the lease is out of range.
   */
  static async create(given: CadreWorkerOptions, threads = new WorkflowThreads()): Promise<CadreWorker> {
    const options = { ...given, agents: wholeTeam(given.agents, given.tasks) };
    const cadre = validName('cadre', options.cadre ?? DEFAULT_CADRE);
    const identity = options.identity ?? workerIdentity(options.agents, options.tasks);
    const roles = ROLES.filter((role) => (options.roles ?? ROLES).includes(role));
    const { lease } = options;
    const { namespace, cloud } = workerTarget(options);
    if (lease !== undefined && !isLease(lease))
      throw new CadreError(
        'ConfigInvalid',
        `Expected \`lease\` as 1,500 to 600,000 ms, got ${JSON.stringify(lease)}`,
      );
    checkSdk();
    checkConnection(options.connection instanceof NativeConnection);
    const { connection, client, artifacts, ledger, extensions } = await extendWorker(options, {
      cadre,
      namespace,
    });
    const telemetry = new WorkerTelemetry(options, client);
    const breakers = new Breakers(options.agents, new TemporalBreakers(client, cadre), (message) =>
      Runtime.instance().logger.warn(message, { cadre }),
    );
    const accounts = new TemporalBudgets(client, cadre);
    const budgets = new Budgets(
      (account, message) => accounts.exchange(account, message),
      options.budget,
      undefined,
      options.tenantBudget,
    );
    const replicas = new TemporalReplicas(client, cadre, membersOf(options.agents));
    const streams = new PartWriters(openStreams(artifacts), (message, error) =>
      Runtime.instance().logger.warn(message, { cadre, error }),
    );
    const deployment = deploymentOf(options.deployment);
    const stopping = new AbortController();
    const settled = {
      ...options,
      ...omitUndefined({ deployment }),
      leadership: options.leadership ?? (deployment === undefined ? 'elected' : 'server'),
      cadre,
      roles,
      identity,
      connection,
      artifacts,
      client,
      breakers,
      budgets,
      replicas,
      streams,
      ledger,
      namespace,
      queueStatus: queueStatus(client, cloud),
      stopping: stopping.signal,
      present: { term: undefined },
    };
    warnOfOptions(options, settled);
    if (cloud) warnOfElectionPrice(settled);
    const bundled = roles.includes('workflows') ? await bundles(options.workflowsPath, extensions) : {};
    const servers: Server[] = serverOptions({ ...settled, ...bundled });
    const queues = servers.map(({ taskQueue: queue }) => queue);
    // Functions start too often for this check; `cadre deploy lambda` runs it.
    if (options.lifetime === undefined) await warnOfBuckets(settled, Runtime.instance().logger);
    const mustShareLedger = roles.includes('agents') && !options.localLedger;
    if (mustShareLedger) await checkLedgerReach(client, ledger, queues);
    await telemetry.open();
    const [leading, serving] = await Promise.all([
      roles.includes('leader') ? leaderMembers(settled) : [],
      Promise.all(servers.map(async (server) => stoppable(await threads.create(server)))),
      breakers.prepare(),
    ]).catch((error: unknown) => telemetry.close().then(() => Promise.reject(error)));
    const sweeps = roles.includes('workflows') && options.sweep !== false;
    const members: WorkerPart[] = [
      telemetry,
      ...leading,
      watching(breakers),
      ...serving,
      { run: () => Promise.resolve(), shutdown: () => stopping.abort() },
      ...(sweeps ? [new StartingSweep(client, cadre)] : []),
      // Functions start too often for this check; `cadre deploy lambda` runs it.
      ...(options.lifetime === undefined && options.tasks !== undefined
        ? [scheduleCheck(client, cadre, options.tasks)]
        : []),
      ...(mustShareLedger ? [new StartingLedgerCheck(client, ledger, queues, identity)] : []),
    ];
    return new CadreWorker(
      members,
      queues.filter((queue) => queue !== breakersQueue(cadre)),
      roles,
      identity,
      settled.leadership,
      breakers,
      budgets,
      streams,
      telemetry,
    );
  }

  /**
   * Runs until {@link shutdown}, then resolves. Rejects if a Temporal worker fails, and with LedgerNotShared
   * if a worker on another machine has started at the same time.
   */
  async run(): Promise<void> {
    const running = this.members.map((member) => member.run());
    try {
      await Promise.all(running);
    } finally {
      // If one part fails, the others must not continue without it.
      this.shutdown();
      await Promise.allSettled(running);
      await Promise.all([this.breakers.settled(), this.budgets.settled(), this.streams.close()]);
      await this.telemetry.close();
    }
  }

  /**
   * Runs the worker during `work` and returns the result of `work`. Rejects if a Temporal worker fails before
   * that.
   */
  async runUntil<Result>(work: () => Promise<Result>): Promise<Result> {
    const running = this.run();
    const brokenDown = new Promise<never>((_resolve, reject) => void running.catch(reject));
    try {
      return await Promise.race([work(), brokenDown]);
    } finally {
      this.shutdown();
      await running;
    }
  }

  /** True while this worker runs a workflow task, an agent or work of the leader. */
  get isBusy(): boolean {
    return this.members.some((member) => member.busy?.() === true);
  }

  /**
   * Stops polling, and resigns if this worker is the leader. {@link run} resolves when all running work is
   * finished or handed back.
   */
  shutdown(): void {
    for (const member of this.members) member.shutdown();
  }
}

function watching(breakers: Breakers): WorkerPart {
  return { run: () => Promise.resolve(breakers.watch()), shutdown: () => breakers.stop() };
}

function stoppable(worker: Worker): WorkerPart {
  return { run: () => worker.run(), shutdown: () => stopWorker(worker), busy: () => isBusy(worker) };
}

type Settled = CadreWorkerOptions & {
  readonly cadre: string;
  readonly identity: string;
  readonly client: Client;
  readonly breakers: Breakers;
  readonly budgets: Budgets;
  readonly replicas: TemporalReplicas;
  readonly streams: PartWriters;
  readonly ledger: EffectLedger;
  readonly namespace: string;
  readonly queueStatus: QueueStatus;
  readonly stopping: AbortSignal;
  readonly present: PresentTerm;
};
type Server = WorkerOptions & { readonly taskQueue: string };

/** Returns the worker for the leader's queue, and the candidate that activates it if it wins an election. */
async function leaderMembers(options: Settled): Promise<WorkerPart[]> {
  const { connection, namespace, cadre, identity, client, agents, tasks, artifacts, term } = options;
  const worker = await LeaderWorker.create(
    {
      connection,
      namespace,
      cadre,
      identity: options.leadership === 'server' ? `${identity}${DECIDER}` : identity,
      agents,
      tasks,
      artifacts,
      queueStatus: options.queueStatus,
      breakers: options.breakers,
      budgets: options.budgets,
      memory: new Memory(options.replicas),
      streams: options.streams,
      concurrency: options.concurrency ?? CONCURRENCY,
      // An elected leader works for tasks of all versions.
      deployment: options.leadership === 'server' ? options.deployment : undefined,
    },
    options.present,
  );
  if (options.leadership === 'server') return [leaderWithoutElection(worker)];
  if (term === undefined) {
    return [
      new Candidate({
        connection,
        client,
        namespace,
        cadre,
        identity,
        poller: worker,
        lease: options.lease,
        onTerm: options.onTerm,
      }),
      worker,
    ];
  }
  worker.lead({ term, held: () => true, over: new AbortController().signal });
  return [worker];
}

/** Runs the leader's work without an election. At shutdown, unfinished work is handed to another worker. */
function leaderWithoutElection(worker: LeaderWorker): WorkerPart {
  const over = new AbortController();
  worker.lead({ held: () => !over.signal.aborted, over: over.signal });
  return {
    run: () => worker.run(),
    busy: () => worker.busy(),
    shutdown: () => {
      over.abort();
      worker.shutdown();
    },
  };
}

const CONCURRENCY = 100;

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
 * queue, so that steps can start eagerly.
 */
function serverOptions(options: Settled & Bundled & { readonly roles: readonly Role[] }): Server[] {
  const { agents, artifacts, cadre, roles, breakers, budgets, replicas, streams, ledger } = options;
  const servers: Server[] = [];
  const serve = roles.includes('agents') ? servedPools(agents, options.serve) : [];
  const locks = serve.includes(MAIN) ? new TemporalLocks(options.client, cadre) : undefined;
  const activities = createActivities({
    agents,
    artifacts,
    ledger,
    locks,
    breakers,
    budgets,
    replicas,
    streams,
    models: openModelAccess,
    lifetime: options.lifetime,
  });
  const own = ownActivities(options.activities, activities);
  const team = { agents: agentsByName(agents), tasks: tasksByName(options.tasks ?? []) };
  const batchTasks = withJudgeTask(team.tasks);
  const all = {
    ...own,
    ...activities,
    ...hookActivities(options, artifacts),
    ...turnActivities({ temporal: options.client, cadre, artifacts, agents: team.agents }),
    [SWEEP_WORKFLOW]: () => sweep(options.client, cadre),
    [RESOLVE_TASK_ACTIVITY]: resolveTaskActivity(options.tasks ?? []),
    [DECIDE_ACTIVITY]: decideLocallyActivity({ ...options, ...team, term: () => options.present.term }),
    [PASS_ACTIVITY]: passActivity({ ...team, tasks: batchTasks, artifacts }),
    [RANGE_ACTIVITY]: rangeActivity({
      ...team,
      tasks: batchTasks,
      rowTasks: new TemporalRowTasks(options.client, cadre, artifacts),
      cadre,
      queueStatus: options.queueStatus,
      artifacts,
      ledger,
      breakers,
      budgets,
      replicas,
      models: openModelAccess,
      lifetime: options.lifetime,
      stopping: options.stopping,
      isCancelled: (batch) => isCancelRequested(options.client, batch),
    }),
  };
  const code = options.ownBundle ?? { codePath: options.bundle ?? PREBUILT_BUNDLE };
  const workflows = roles.includes('workflows');
  if (workflows || serve.includes(MAIN)) {
    servers.push({
      ...commonOptions(options, taskQueue(cadre)),
      // Local activities run on the worker of their workflow, so every workflow worker needs all agents.
      activities: all,
      enableNonLocalActivities: serve.includes(MAIN),
      ...(workflows ? workflowOptions(code, options) : {}),
    });
  }
  // Any agent can get a breaker by calling `context.model`.
  if (workflows) {
    servers.push({
      ...commonOptions(options, breakersQueue(cadre)),
      ...workflowOptions(code, options),
      // Workers with the same activities share one workflow thread.
      activities: all,
      enableNonLocalActivities: false,
      workflowThreadPoolSize: 1,
      maxCachedWorkflows: BREAKERS_CACHED,
    });
  }
  for (const pool of serve) {
    if (pool !== MAIN) servers.push({ ...commonOptions(options, poolQueue(cadre, pool)), activities });
  }
  return servers;
}

function commonOptions(options: Settled, queue: string): Server {
  const { connection, namespace, identity } = options;
  return {
    connection,
    namespace,
    taskQueue: queue,
    identity,
    ...versioned(options.deployment),
    maxConcurrentActivityTaskExecutions: options.concurrency ?? CONCURRENCY,
    // Parallel steps up to this number start on the worker of their workflow, without passing through the
    // server's queue. The SDK's default is 3.
    maxEagerActivityReservationsPerWorkflowTask: EAGER_MAXIMUM,
    // Heartbeats also carry cancellations to the agent. By default the SDK
    // sends them only after 0.8 of the heartbeat timeout.
    maxHeartbeatThrottleInterval: HEARTBEAT_INTERVAL,
    shutdownGraceTime: options.shutdownGrace ?? 10_000,
  };
}

const HEARTBEAT_INTERVAL = 500;

const FUNCTION_POLLS = { type: 'simple-maximum', maximum: 10 } as const;

/** Breaker workflows are small, and there is one per provider. */
const BREAKERS_CACHED = 100;

/** The workflow code. Empty if the worker runs no workflows. */
interface Bundled {
  /** File with Cadre's workflows. */
  readonly bundle?: string;
  /** Code of Cadre's workflows together with the project's own, if it has any. */
  readonly ownBundle?: { readonly code: string };
}

async function bundles(workflowsPath: string | undefined, extensions: TemporalExtensions): Promise<Bundled> {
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

function warnOfElectionPrice({ roles, leadership, term, lease }: Settled): void {
  if (!roles?.includes('leader') || leadership === 'server' || term !== undefined) return;
  const { message, fix } = electionPrice(lease);
  process.emitWarning(`${message}. ${fix}`, { code: 'CADRE_ELECTION_PRICE' });
}

/** Options of a role that this worker lacks cause no warning if all workers share them, such as `workflowsPath`. */
function warnOfOptions(
  options: CadreWorkerOptions,
  { roles, leadership }: Required<Pick<CadreWorkerOptions, 'roles' | 'leadership'>>,
): void {
  warnOfUnknown('CadreWorker.create', options, {
    connection: true,
    namespace: true,
    client: true,
    cadre: true,
    agents: true,
    tasks: true,
    artifacts: true,
    budget: true,
    tenantBudget: true,
    ledger: true,
    localLedger: true,
    deployment: true,
    leadership: true,
    lease: true,
    roles: true,
    serve: true,
    term: true,
    onTerm: true,
    onQuestion: true,
    onEnd: true,
    identity: true,
    workflowsPath: true,
    activities: true,
    concurrency: true,
    sweep: true,
    lifetime: true,
    shutdownGrace: true,
    metrics: true,
    ...EXTENSION_FIELDS,
  });
  if (!roles.includes('agents')) warnOfIgnored('the worker', options, ['serve'], 'add the role `agents`');
  if (leadership === 'server')
    warnOfIgnored('the worker', options, ['lease', 'term'], "the leadership 'server' has no election");
  else if (options.term !== undefined)
    warnOfIgnored('the worker', options, ['lease', 'onTerm'], 'a fixed `term` replaces the election');
}
