/** The options of a worker, and warnings about those without effect. */
import type { Client } from '@temporalio/client';
import type { NativeConnection } from '@temporalio/worker';
import type { AnyAgent } from '../activities/define-agent';
import type { Leadership } from '../activities/team/cadre-config';
import type { Task } from '../activities/tasks/define-task';
import type { Breakers } from '../activities/breaker/breakers';
import type { Throttles } from '../activities/throttle';
import type { Budgets } from '../activities/budget/budgets';
import type { TemporalReplicas } from '../client/crdt/temporal-replicas';
import type { PartWriters } from '../activities/streams/part-writers';
import type { DailyBudget } from '../core/budget/budget';
import type { ArtifactStore } from '../storage/artifact-store';
import type { EffectLedger } from '../storage/ledger/effect-ledger';
import type { Role } from '../core/team/roles';
import { EXTENSION_FIELDS, type TemporalExtensions } from '../storage/temporal-extensions';
import type { Deployment } from './deployment';
import type { PresentTerm } from './election/leader-worker';
import type { StoreGate } from './outages/store-gate';
import type { QueueStatus } from '../activities/election/roster';
import type { TermChange } from './election/candidate';
import { electionPrice } from '../client/connection/cloud';
import { refuseUnknownOptions } from '../core/errors/ignored-options';
import { warnOfIgnored } from '../util/warn-of-options';
import type { TenantBudget } from '../activities/budget/tenant-budget';
import type { Hooks } from '../activities/hooks/hooks';
import { needsElection } from '../activities/team/needs-election';
import { warnOfNoElection } from './election/warn-of-no-election';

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
  /** Names of the collections in `knowledge` that all tenants share with the team. Default: each tenant has its own. */
  readonly sharedKnowledge?: readonly string[];
  /**
   * Records the effects of agents and the compensated steps. All workers of a cadre must use the same ledger.
   * Default: the result of `openLedger`. Workers on several machines share it only if it is in
   * PostgreSQL or in a bucket.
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
   * the leader's work among all workers with the role `leader`. See `CadreConfig.leadership`.
   *
   * Default: `server`, unless the worker has a leader agent, a `lease`, a `term` or `onTerm`. With a deployment, the
   * default is always `server`, because an elected leader would also decide for tasks of other versions.
   */
  readonly leadership?: Leadership;
  /** Time in ms after which a lost leader can be replaced. Default: 4,000. From 1,500 to 10 minutes. */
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
  /**
   * Called when this worker starts or stops being the leader of a term. It keeps the election awake while the
   * team is idle.
   */
  readonly onTerm?: (term: number, leads: boolean) => void;
  /** @internal Like `onTerm`, but the election may sleep. */
  readonly logTerm?: (term: number, change: TermChange) => void;
  /**
   * Identity that Temporal shows for the worker. The default names its process, machine, build, store, agents and
   * generation. The next release of Cadre does not wait for a worker with another identity.
   */
  readonly identity?: string;
  /** @internal True if `cadre dev` replaces the worker after each change. */
  readonly isDev?: true;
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
  /**
   * Maximum number of agents that run at once, per task queue. From 1 to 1,000. Default: up to 1,000 model
   * agents, but only 100 other agents or agents with a workspace, and fewer while the event loop is late.
   * With a `lifetime`, the default is 100.
   */
  readonly concurrency?: number;
  /**
   * False: do not look for terminated tasks and stale locks when the worker starts, because something else
   * does. Default: true.
   */
  readonly sweep?: boolean;
  /** @internal True: neither write nor check the team's record. */
  readonly ignoresRecord?: boolean;
  /**
   * Time in ms after which you stop this worker, as in a serverless function. An attempt that used nearly all of it
   * and of `shutdownGrace` without recording anything fails as `OutOfTime`. Otherwise it would start again forever.
   * Default: no limit.
   */
  readonly lifetime?: number;
  /**
   * Time in ms that agents have to finish after {@link CadreWorker.shutdown}. Unfinished steps are then
   * handed back to Temporal for another worker. Choose more than your longest call. Default: 10,000.
   */
  readonly shutdownGrace?: number;
  /**
   * `PORT` or `HOST:PORT` on which the worker serves `/metrics`, `/healthz` and `/readyz`. Call
   * `installTelemetry` first. Default: none.
   */
  readonly metrics?: number | string;
}

/** The options with their defaults, and the services that the worker's parts share. */
export type Settled = CadreWorkerOptions & {
  readonly cadre: string;
  readonly client: Client;
  readonly breakers: Breakers;
  readonly throttles: Throttles;
  readonly budgets: Budgets;
  readonly replicas: TemporalReplicas;
  readonly streams: PartWriters;
  readonly ledger: EffectLedger;
  readonly namespace: string;
  readonly queueStatus: QueueStatus;
  readonly stopping: AbortSignal;
  readonly present: PresentTerm;
  /** False for the worker of `TestCadre`. */
  readonly grantsExtraAttempts: boolean;
  readonly storeGate: StoreGate;
  /** See {@link resolveLeadership}. */
  readonly letsElectionSleep: boolean;
};

export const CONCURRENCY = 100;

const DEFAULT_GRACE = 10_000;

/** Returns the worker's grace, and the longest time that an attempt can have on it. Both are in ms. */
export function resolveStopTimes({ lifetime, shutdownGrace: grace = DEFAULT_GRACE }: CadreWorkerOptions): {
  grace: number;
  lifetime: number | undefined;
} {
  return { grace, lifetime: lifetime === undefined ? undefined : lifetime + grace };
}

/**
 * Returns the worker's leadership. Only an election by default may sleep: a program that asks for an election may fence
 * rows with its terms, and one with `onTerm` may have its own duties for the leader.
 */
export function resolveLeadership(
  options: Pick<CadreWorkerOptions, 'agents' | 'leadership' | 'lease' | 'term' | 'onTerm' | 'deployment'>,
): {
  leadership: Leadership;
  letsElectionSleep: boolean;
} {
  const { leadership, onTerm, term, deployment } = options;
  if (leadership !== undefined) return { leadership, letsElectionSleep: false };
  if (deployment !== undefined) return { leadership: 'server', letsElectionSleep: false };
  if (onTerm !== undefined || term !== undefined) return { leadership: 'elected', letsElectionSleep: false };
  const isElected = needsElection(options);
  return { leadership: isElected ? 'elected' : 'server', letsElectionSleep: isElected };
}

export function warnOfElectionPrice({ roles, leadership, term, lease, letsElectionSleep }: Settled): void {
  if (!roles?.includes('leader') || leadership === 'server' || term !== undefined) return;
  if (letsElectionSleep) return;
  const { message, fix } = electionPrice(lease);
  process.emitWarning(`${message}. ${fix}`, { code: 'CADRE_ELECTION_PRICE' });
}

/** Options of a role that this worker lacks cause no warning if all workers share them, such as `workflowsPath`. */
export function warnOfOptions(
  options: CadreWorkerOptions,
  { roles, leadership }: Required<Pick<CadreWorkerOptions, 'roles' | 'leadership'>>,
): void {
  refuseUnknownOptions('CadreWorker.create', options, {
    connection: true,
    namespace: true,
    client: true,
    cadre: true,
    agents: true,
    tasks: true,
    artifacts: true,
    budget: true,
    tenantBudget: true,
    sharedKnowledge: true,
    ledger: true,
    localLedger: true,
    deployment: true,
    leadership: true,
    lease: true,
    roles: true,
    serve: true,
    term: true,
    onTerm: true,
    logTerm: true,
    onQuestion: true,
    onEnd: true,
    onTurnEnd: true,
    identity: true,
    isDev: true,
    workflowsPath: true,
    activities: true,
    concurrency: true,
    sweep: true,
    ignoresRecord: true,
    lifetime: true,
    shutdownGrace: true,
    metrics: true,
    ...EXTENSION_FIELDS,
  });
  if (!roles.includes('agents')) warnOfIgnored('the worker', options, ['serve'], 'add the role `agents`');
  if (leadership === 'server' && options.leadership === undefined)
    warnOfNoElection(options.agents, 'versions');
  if (leadership === 'server')
    warnOfIgnored('the worker', options, ['lease', 'term'], "the leadership 'server' has no election");
  else if (options.term !== undefined)
    warnOfIgnored('the worker', options, ['lease', 'onTerm'], 'a fixed `term` replaces the election');
}
