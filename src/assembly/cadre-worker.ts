/** Creates, runs and stops the Temporal workers of one process. The caller connects to the server and ends the process. */
import { NativeConnection, Runtime } from '@temporalio/worker';
import type { Leadership } from '../activities/team/cadre-config';
import { Breakers, makeBreakerDependencies } from '../activities/breaker/breakers';
import { Budgets } from '../activities/budget/budgets';
import { TemporalReplicas } from '../client/crdt/temporal-replicas';
import { TemporalBreakers } from '../client/breaker/breakers';
import { TemporalBudgets } from '../client/budget/budgets';
import { membersOf } from '../core/crdt/replicas/members';
import { checkRuntime } from '../activities/run/check-runtime';
import { PartWriters } from '../activities/streams/part-writers';
import { loadDeferredImports } from '../util/deferred-imports';
import { isLease } from '../core/election/election';
import { CadreError } from '../core/errors/failures';
import { DEFAULT_CADRE, MAIN, breakersQueue, validName } from '../core/naming/names';
import { reportToThrottle } from '../features/throttle/client/report-to-throttle';
import { WorkerThrottles } from '../features/throttle/worker/worker-throttles';
import { findUncallableTasks } from '../models/delegation/uncallable-tasks';
import { retiredModels } from '../models/retired-models';
import { ClosedAccounts } from '../storage/closed-accounts';
import { StartingBucketCheck } from '../storage/s3/s3-check';
import { ROLES, type Role } from '../core/team/roles';
import { openStreams } from '../storage/streams/open-streams';
import { describeWorker } from '../workers/build-id';
import { formatIdentity, shortenStoreId } from '../client/deployment/queue';
import { extendWorker } from '../workers/extensions/extend-worker';
import { WorkflowThreads } from '../workers/bundle/workflow-worker-threads';
import { StartingLedgerCheck, checkLedgerReach } from '../workers/checks/local-ledger';
import { containStrayRejections } from '../workers/stray-rejections';
import { deploymentOf } from '../workers/deployment';
import { checkConnection, checkSdk } from '../client/sdk';
import { keyringOf } from '../client/extensions/extend-client';
import { checkNodeMembers, checkWorkflowMembers } from '../workers/checks/check-sdk-members';
import { workerTarget } from '../workers/worker-target';
import { queueStatus } from '../workers/queue-status';
import { scheduleCheck } from '../workers/checks/schedule-check';
import { StartingSweep } from '../workers/saga/sweep';
import { omitUndefined } from '../core/values/omit-undefined';
import { wholeTeam } from '../activities/delegation/whole-team';
import { resolveAgents } from '../activities/team/define-team';
import { WorkerTelemetry } from '../workers/telemetry/worker-telemetry';
import {
  type CadreWorkerOptions,
  resolveLeadership,
  warnOfElectionPrice,
  warnOfOptions,
} from '../workers/worker-options';
import { type WorkerPart, watching, stopAfter, stoppable, leaderMembers } from '../workers/worker-parts';
import { type Server, bundles, servedPools, serverOptions } from '../workers/queue-workers';
import { StoreGate } from '../workers/outages/store-gate';
import { TemporalWatch } from '../workers/outages/temporal-watch';
import { WaitingParts } from '../workers/outages/waiting-parts';
import { assembleActivities } from './worker-activities';
import { withOwners } from '../storage/copies/owned-store';
import { findRunningOwner } from '../workers/running-owner';
import { within } from '../util/waiting';
import { createKnowledgeWarning } from './knowledge-warning';
import { recordsAllWork } from '../activities/definition/model-agent-mark';
import { DeathWatches } from '../workers/deaths/death-watches';
import { MemoryLedger } from '../storage/ledger/memory-ledger';
import { Admission } from '../workers/admission/admission';
import { refuseDefaultFolder } from '../workers/admission/default-folder';
import { testHooks } from '../workers/test-hooks';
import { readSharedNames } from '../core/crdt/tenant-knowledge';
import { refuseOtherReleases } from '../workers/checks/agent-release';
import { refuseNamesakes } from '../activities/team/check-names';

interface WorkerStart {
  readonly storeGate: StoreGate;
  isReady: boolean;
  onReady?: () => void;
}

/** A worker of a cadre. Create it with {@link CadreWorker.create} and run it once. */
export class CadreWorker {
  /** @internal Returns the time in ms until the deadline of the worker's function. It limits the last reports. */
  timeLeft = (): number => Infinity;
  /** @internal Reports why the worker waits before its first poll. */
  onWait = (reason: string): void => Runtime.instance().logger.warn(reason);

  private constructor(
    private readonly members: readonly WorkerPart[],
    /**
     * The task queues that this worker polls, except those of the breakers. A candidate polls the leader's
     * queue only while it is the leader.
     */
    readonly queues: readonly string[],
    readonly roles: readonly Role[],
    private readonly identify: () => string,
    readonly leadership: Leadership,
    private readonly breakers: Breakers,
    private readonly throttles: WorkerThrottles,
    private readonly budgets: Budgets,
    private readonly streams: PartWriters,
    private readonly telemetry: WorkerTelemetry,
    private readonly start: WorkerStart,
    private readonly deaths: DeathWatches,
  ) {}

  /** The identity that Temporal shows. The default one gains the id of the store when the worker is ready. */
  get identity(): string {
    return this.identify();
  }

  /** @internal Calls `listener` when the worker has reached its store and the record has accepted it, or at once. */
  onReady(listener: () => void): void {
    if (this.start.isReady) listener();
    else this.start.onReady = listener;
  }

  /** @internal The reason why the worker cannot use its store now. */
  get storeProblem(): string | undefined {
    return this.start.storeGate.problem;
  }

  /** The port of the option `metrics`, until the worker has stopped. */
  get metricsPort(): number | undefined {
    return this.telemetry.port;
  }

  /**
   * Creates a worker. Throws NameInvalid, LedgerNotShared or an error of Temporal. Throws ConfigInvalid if
   * two agents have the same name, a pool has no agents, a workflow or activity has a name that Cadre uses,
   * the lease is out of range, or the store is the default folder while Temporal is on another machine. Throws
   * StoreMismatch, EncryptionKeyMissing or ReleaseOutdated if the worker disagrees with the team's record.
   */
  static async create(given: CadreWorkerOptions, threads = new WorkflowThreads()): Promise<CadreWorker> {
    loadDeferredImports();
    const { present = { term: undefined }, skipsTime = false } = testHooks.get(given) ?? {};
    const options = withWholeTeam(given);
    const cadre = validName('cadre', options.cadre ?? DEFAULT_CADRE);
    const named = options.identity ?? describeWorker(options.agents, options.tasks);
    const roles = ROLES.filter((role) => (options.roles ?? ROLES).includes(role));
    const { lease } = options;
    const { namespace, address, cloud } = workerTarget(options);
    if (lease !== undefined && !isLease(lease))
      throw new CadreError(
        'ConfigInvalid',
        `Expected \`lease\` as 1,500 to 600,000 ms, got ${JSON.stringify(lease)}`,
      );
    const usesRecord = options.ignoresRecord !== true && !testHooks.has(given);
    if (usesRecord) refuseDefaultFolder(options.artifacts, address);
    checkSdk();
    checkNodeMembers();
    // The main pool runs the tasks of a batch's rows.
    const servesMain = roles.includes('agents') && (options.serve?.includes(MAIN) ?? true);
    if (roles.includes('workflows') || servesMain) checkRuntime(options.tasks ?? []);
    checkConnection(options.connection instanceof NativeConnection);
    const { connection, client, artifacts, ledger, extensions } = await extendWorker(options, {
      cadre,
      namespace,
    });
    const hasHooks = options.onQuestion !== undefined || options.onEnd !== undefined;
    if (roles.includes('workflows')) checkWorkflowMembers(keyringOf(client) !== undefined || hasHooks);
    const storeGate = new StoreGate(
      [artifacts, ledger],
      Runtime.instance().logger,
      options.lifetime === undefined,
    );
    const telemetry = new WorkerTelemetry(options, client, storeGate);
    const breakers = new Breakers(
      options.agents,
      new TemporalBreakers(client, cadre, skipsTime),
      (message) => Runtime.instance().logger.warn(message, { cadre }),
      { ...makeBreakerDependencies(), skipsTime },
    );
    const accounts = new TemporalBudgets(client, cadre, artifacts);
    const throttles = new WorkerThrottles(
      options.agents,
      (key, report) => reportToThrottle(client, cadre, key, report),
      (message, error) => Runtime.instance().logger.warn(message, { cadre, error }),
    );
    const budgets = new Budgets(
      (account, message) => accounts.exchange(account, message),
      options.budget,
      undefined,
      options.tenantBudget,
      (account) => new ClosedAccounts(artifacts, namespace, cadre).read(account),
      (account) => accounts.isUnserved(account),
    );
    const sharedNames = readSharedNames(options.sharedKnowledge);
    const replicas = new TemporalReplicas(client, cadre, membersOf(options.agents), sharedNames);
    replicas.usesRecord = usesRecord;
    replicas.onSave = createKnowledgeWarning((message) => Runtime.instance().logger.warn(message, { cadre }));
    const streams = new PartWriters(openStreams(artifacts), (message, error) =>
      Runtime.instance().logger.warn(message, { cadre, error }),
    );
    const { deployment: version, ...unversioned } = options;
    const deployment = deploymentOf(version);
    const stopping = new AbortController();
    stopping.signal.addEventListener('abort', () =>
      budgets.beginStop((account, message) => accounts.post(account, message)),
    );
    const settled = {
      ...unversioned,
      ...omitUndefined({ deployment }),
      ...resolveLeadership({ ...unversioned, ...omitUndefined({ deployment }) }),
      cadre,
      roles,
      connection,
      artifacts: withOwners(artifacts, () => findRunningOwner(artifacts, cadre)),
      client,
      breakers,
      throttles,
      budgets,
      replicas,
      streams,
      ledger,
      namespace,
      queueStatus: queueStatus(client, cloud),
      stopping: stopping.signal,
      present,
      grantsExtraAttempts: !testHooks.has(given),
      storeGate,
    };
    const admission = new Admission(settled);
    const identify = (): string => {
      if (typeof named === 'string') return named;
      const store = admission.store && shortenStoreId(admission.store);
      return formatIdentity({ ...named, ...omitUndefined({ store, isDev: options.isDev }) });
    };
    warnOfOptions(options, settled);
    for (const { message, fix } of retiredModels(options.agents)) {
      Runtime.instance().logger.warn(`${message}. ${fix}`, { cadre });
    }
    for (const warning of findUncallableTasks(options.agents, options.tasks))
      Runtime.instance().logger.warn(warning, { cadre });
    if (cloud) warnOfElectionPrice(settled);
    const checked = storeGate.check();
    const bundled = roles.includes('workflows') ? await bundles(options.workflowsPath, extensions) : {};
    const serve = roles.includes('agents') ? servedPools(options.agents, options.serve) : [];
    const deaths = new DeathWatches(client, artifacts, { address, namespace, cadre });
    const servers: Server[] = serverOptions(
      { ...settled, ...bundled },
      serve,
      assembleActivities({ ...settled, ...bundled }, serve, deaths),
    );
    const queues = servers.map(({ taskQueue: queue }) => queue);
    const buckets = new StartingBucketCheck(settled, Runtime.instance().logger);
    // Functions start too often for this check; `cadre deploy lambda` runs it.
    if (options.lifetime === undefined) await buckets.run();
    const mustShareLedger = roles.includes('agents') && !options.localLedger;
    if (mustShareLedger) await checkLedgerReach(client, ledger, queues);
    await telemetry.open();
    const sweeps = roles.includes('workflows') && options.sweep !== false;
    const start: WorkerStart = { isReady: false, storeGate };
    const reportReady = (): void => {
      if (start.isReady) return;
      start.isReady = true;
      start.onReady?.();
    };
    const runsModelAgents = roles.includes('agents') && options.agents.some(recordsAllWork);
    // The work of a test ends with its process.
    const isTest = options.ledger instanceof MemoryLedger;
    const watchesDeaths = options.lifetime === undefined && runsModelAgents && !isTest;
    const makeParts = async (): Promise<WorkerPart[]> => {
      if (watchesDeaths) deaths.openRemote();
      const identity = identify();
      const [leading, serving] = await Promise.all([
        roles.includes('leader') ? leaderMembers(settled, identity) : [],
        Promise.all(servers.map(async (server) => stoppable(await threads.create({ ...server, identity })))),
        breakers.prepare(),
      ]);
      // Throttles run on the queue of the breakers, and must renew the permits of agents during the grace.
      const ofThrottles = serving[queues.indexOf(breakersQueue(cadre))];
      const ofAgents = serving.filter((part) => part !== ofThrottles);
      reportReady();
      return [
        telemetry,
        ...leading,
        watching(breakers),
        ...(options.lifetime === undefined ? [new TemporalWatch(client)] : []),
        ...ofAgents,
        ...(ofThrottles === undefined ? [] : [stopAfter(ofThrottles, ofAgents)]),
        ...(sweeps ? [new StartingSweep(client, cadre)] : []),
        // Functions start too often for this check; `cadre deploy lambda` runs it.
        ...(options.lifetime === undefined && options.tasks !== undefined
          ? [scheduleCheck(client, cadre, options.tasks)]
          : []),
        ...(mustShareLedger ? [new StartingLedgerCheck(client, ledger, queues, identity)] : []),
      ];
    };
    await checked;
    const admit = async (): Promise<void> => {
      await buckets.finish(stopping.signal);
      if (!usesRecord) return;
      await admission.wait(stopping.signal, (reason) => {
        worker.onWait(reason);
        // A rolling deployment stops the old workers only when the new ones are ready.
        void telemetry.run();
        reportReady();
      });
    };
    const startParts = async (): Promise<WorkerPart[]> => {
      const hasStore = storeGate.isOpen && buckets.hasPassed;
      const mayPoll = hasStore && (!usesRecord || (await admission.request()).length === 0);
      // Temporal prepares the retries of a dead worker's attempts while the workflow thread starts.
      if (watchesDeaths) await deaths.openLocal();
      return mayPoll ? makeParts() : [new WaitingParts(storeGate, admit, makeParts)];
    };
    const parts = await startParts().catch(async (error: unknown) => {
      await deaths.close();
      await telemetry.close();
      throw error;
    });
    const members: WorkerPart[] = [
      storeGate,
      ...parts,
      { run: () => Promise.resolve(), shutdown: () => stopping.abort() },
    ];
    const worker: CadreWorker = new CadreWorker(
      members,
      queues.filter((queue) => queue !== breakersQueue(cadre)),
      roles,
      identify,
      settled.leadership,
      breakers,
      throttles,
      budgets,
      streams,
      telemetry,
      start,
      deaths,
    );
    return worker;
  }

  /**
   * Runs until {@link shutdown}, then resolves. Takes no work before it has reached its database or bucket, and
   * before the workers of an older release have stopped. After such a wait, it rejects like {@link create} if it disagrees
   * with the team's record, or if its bucket is unsafe. Rejects if a Temporal worker fails, and with LedgerNotShared if a worker on another machine
   * has started at the same time.
   */
  async run(): Promise<void> {
    const stopContaining = containStrayRejections();
    const running = this.members.map((member) => member.run());
    try {
      await Promise.all(running);
    } finally {
      // If one part fails, the others must not continue without it.
      this.shutdown();
      await Promise.allSettled(running);
      stopContaining();
      const closing = Promise.all([
        this.deaths.close(),
        this.breakers.settled(),
        this.throttles.close(),
        this.budgets.close(this.timeLeft()),
        this.streams.close(),
      ]);
      await within(closing, this.timeLeft()).finally(() => this.start.storeGate.close());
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
   * Stops polling. A leader resigns when its open decisions have ended. {@link run} resolves when all running
   * work is finished or handed back.
   */
  shutdown(): void {
    for (const member of this.members) member.shutdown();
  }
}

/** Adds the delegates. Throws ConfigInvalid for an agent of another release, or with an unknown option. */
function withWholeTeam(given: CadreWorkerOptions): CadreWorkerOptions {
  // The options may be a loaded configuration, which also has its file.
  const { file: _file, ...options }: CadreWorkerOptions & { readonly file?: string } = given;
  refuseOtherReleases(wholeTeam(given.agents));
  const agents = resolveAgents(given.agents);
  refuseNamesakes(agents);
  return { ...options, agents: wholeTeam(agents, given.tasks) };
}
