/** Runs the real range activity on workers that fail, and retries it as Temporal's server would. */
import { type Context, asyncLocalStorage } from '@temporalio/activity';
import { ApplicationFailure, CancelledFailure, noopMetricMeter } from '@temporalio/common';
import { rangeActivity } from '../../src/features/batch/worker/range-activity';
import { Budgets } from '../../src/activities/budget/budgets';
import { Memory } from '../../src/activities/crdt/memory';
import { type LocalTeamOptions, localTeam } from '../../src/activities/local-run/local-team';
import { FunctionCache } from '../../src/activities/run/function-cache';
import type { Replicas } from '../../src/core/crdt/replicas/replicas';
import type { RangeOutcome, RangeRequest } from '../../src/features/batch/core/batch';
import type { RowTasks } from '../../src/features/batch/core/row-tasks';
import {
  type AccountExchange,
  type AccountReply,
  exchange,
  newAccount,
  plus,
} from '../../src/core/budget/account';
import { taskAccount } from '../../src/core/budget/budget';
import { readExchange } from '../../src/core/budget/start';
import type { Operation } from '../../src/core/crdt/replica';
import { failureInfo } from '../../src/core/errors/failure-info';
import type { TaskState } from '../../src/core/event-log/state';
import type { ArtifactStore } from '../../src/storage/artifact-store';
import { MemoryLedger } from '../../src/storage/ledger/memory-ledger';
import type { Random } from '../support/random';
import { FaultPoints } from '../../src/testing/fault-points';
import type { Scenario } from './scenario';
import { SCRIPTED_TASKS, scriptedAgents } from './scripted-team';
import { SimulatedTask } from './simulated-task';
import { sleep } from './virtual-clock';
import type { World } from './world';

/** `fail`: the write throws. `stall`: the worker is replaced, but continues. `shutdown`: it stops in order. */
export const FAULTS = ['crash', 'fail', 'stall', 'shutdown'] as const;
export type Fault = (typeof FAULTS)[number];

export const BATCH_ID = 'batch';
const RANGE_ATTEMPTS = 30;
/** Time in ms until the server rejects a heartbeat of a replaced worker. */
const ZOMBIE_LIFETIME = 5000;
const ignore = (): undefined => undefined;
const SILENT = { trace: ignore, debug: ignore, info: ignore, warn: ignore, error: ignore, log: ignore };

type RangeEnd = RangeOutcome | 'cancelled' | 'budgetReached';

export class Cluster {
  /** Names of the fault points that the workers have passed. */
  readonly passed: string[] = [];
  readonly tasks = new Map<string, SimulatedTask>();
  /** Messages that the replicas have accepted, by replica and id. */
  readonly learned = new Map<string, readonly Operation[]>();
  /** The activities of replaced workers. */
  readonly zombies: Promise<unknown>[] = [];
  /** The batch's account. */
  account = newAccount(taskAccount(BATCH_ID));
  private readonly ledger = new MemoryLedger();
  private stop: 'cancelled' | 'budgetReached' | undefined;
  private cancelActivity: () => void = ignore;

  /** `faults` and `scenario.cancel` refer to fault points by their position in {@link passed}. */
  constructor(
    private readonly world: World,
    private readonly artifacts: ArtifactStore,
    private readonly random: Random,
    private readonly faults: ReadonlyMap<number, Fault>,
    private readonly scenario: Scenario,
  ) {}

  async runRange(request: RangeRequest): Promise<RangeEnd> {
    for (let attempt = 1; attempt <= RANGE_ATTEMPTS; attempt += 1) {
      await sleep(1);
      const end = await this.runOnNewWorker(request, attempt);
      const { stop } = this;
      this.stop = undefined;
      if (stop !== undefined && !request.stop && !request.batch.undo) return stop;
      if (end !== undefined) return end;
    }
    throw new Error(`The range failed ${RANGE_ATTEMPTS} times`);
  }

  /** Resolves to undefined if the range needs another attempt. */
  private runOnNewWorker(request: RangeRequest, attempt: number): Promise<RangeEnd | undefined> {
    const { world, random } = this;
    world.trace(`new worker${request.stop ? ' (stop)' : request.batch.undo ? ' (undo)' : ''}`);
    const [stopping, cancellation] = [new AbortController(), new AbortController()];
    const host = hostContext(attempt, cancellation.signal);
    const abort = (why: 'cancelRequested' | 'workerShutdown' | 'notFound'): void => {
      if (!cancellation.signal.aborted) Object.assign(host, { cancellationDetails: { [why]: true } });
      if (why === 'workerShutdown') stopping.abort();
      cancellation.abort(new CancelledFailure(why));
    };
    this.cancelActivity = request.stop ? ignore : () => abort('cancelRequested');
    return new Promise((resolve, reject) => {
      const points: FaultPoints = new FaultPoints(async (point) => {
        // Latency varies the order of concurrent writes.
        const latency = random.oneOf([0, 0, 0, 1, 4]);
        if (latency > 0) await sleep(latency);
        const fault = points.isDead ? undefined : this.faultAt(point);
        if (fault === 'shutdown') abort('workerShutdown');
        if (fault === 'crash') points.crash();
        if (fault === 'crash' || fault === 'stall') resolve(undefined);
        if (fault === 'crash') die();
        if (fault === 'stall') {
          setTimeout(() => abort('notFound'), ZOMBIE_LIFETIME);
          this.zombies.push(Promise.race([running, death]));
          await sleep(random.oneOf([2, 10, 40, 200]));
        }
        return fault === 'fail' ? fault : undefined;
      });
      let die: () => void = ignore;
      const death = new Promise<void>((died) => (die = died));
      const activity = rangeActivity({
        ...this.teamOptions(points),
        rowTasks: this.rowTasks(points),
        replicas: this.replicas(points),
        stopping: stopping.signal,
      });
      const running: Promise<void> = asyncLocalStorage
        .run(host, activity, request)
        .then(resolve, (error: unknown) => {
          const { type, message } = failureInfo(error);
          world.trace(`range failed: ${type}: ${message}`);
          const isRetried = error instanceof ApplicationFailure && !error.nonRetryable;
          if (type === 'BudgetReached') resolve('budgetReached');
          else if (cancellation.signal.aborted || (isRetried && world.hasLostWork)) resolve(undefined);
          else reject(error);
        });
    });
  }

  private faultAt(point: string): Fault | undefined {
    const { world } = this;
    const number = this.passed.push(point) - 1;
    const fault = this.faults.get(number);
    world.trace(`  ${number} ${point} ${fault ?? ''}${number === this.scenario.cancel?.at ? ' cancel' : ''}`);
    world.hasLostWork ||= fault !== undefined && fault !== 'shutdown';
    world.hasZombie ||= fault === 'stall';
    if (number === this.scenario.cancel?.at) {
      this.stop = 'cancelled';
      this.cancelActivity();
    }
    return fault;
  }

  private teamOptions(points: FaultPoints): LocalTeamOptions {
    return {
      cadre: 'simulation',
      tasks: new Map(SCRIPTED_TASKS.map((task) => [task.name, task])),
      functions: new FunctionCache(this.scenario.caches ? Infinity : 0),
      agents: new Map(scriptedAgents(() => this.world, points).map((agent) => [agent.name, agent])),
      artifacts: points.artifacts(this.artifacts),
      ledger: points.ledger(this.ledger),
      budgets: new Budgets((_, message) => points.write('budget', () => this.charge(message)), undefined),
      queueStatus: async () => ({}),
    };
  }

  private charge(message: AccountExchange): AccountReply {
    const [after, reply] = exchange(this.account, readExchange(message), Date.now());
    this.account = after;
    const { calls } = plus(after.used, after.reserved);
    this.world.charged = calls;
    this.world.checkCharged();
    this.world.blocks += message.operations.filter((one) => one.do === 'reserve' && one.isBlock).length;
    return reply;
  }

  private replicas(points: FaultPoints): Replicas {
    return {
      remember: (member, { id, operations }) =>
        points.write('knowledge', () => {
          if (!this.learned.has(`${member} ${id}`)) this.learned.set(`${member} ${id}`, operations);
        }),
      confirm: (member, id) =>
        points.request(async () => (this.learned.has(`${member} ${id}`) ? { id, reversals: [] } : undefined)),
      catchUp: async () => undefined,
      ensure: async () => undefined,
      hasLeft: async () => false,
      report: async () => undefined,
      read: () => Promise.reject(new Error('Scripted agents only add to their knowledge')),
    };
  }

  private rowTasks(points: FaultPoints): RowTasks {
    const { tasks } = this;
    return {
      start: (id, state, handOver, deadline) =>
        points.write('task.start', () => {
          if (Date.now() >= deadline) throw new Error('The deadline has passed');
          this.startTask(id, state, handOver);
        }),
      status: (id) =>
        points.request(async () => {
          const task = tasks.get(id);
          return task && { id, handOver: task.handOver, kind: task.kind };
        }),
      state: (id) => points.request(async () => (tasks.get(id) as SimulatedTask).log.snapshot()),
      grantSlot: (id) => points.request(async () => tasks.get(id)?.grantSlot()),
      stop: (id) => points.write('task.stop', () => tasks.get(id)?.stop()),
    };
  }

  private startTask(task: string, state: TaskState, handOver: string): void {
    if ((this.tasks.get(task)?.kind ?? 'ended') !== 'ended') return;
    this.world.trace(`start task ${task}`);
    const points = new FaultPoints(async () => undefined);
    const team = localTeam({ ...this.teamOptions(points), memory: new Memory(this.replicas(points)) });
    const host = hostContext(1, new AbortController().signal);
    const onBudgetReached = (): void => void (this.stop ??= 'budgetReached');
    this.tasks.set(task, new SimulatedTask(state, handOver, { host, team, task }, onBudgetReached));
  }
}

/** Returns the parts of an activity's context that a range uses. */
function hostContext(attempt: number, cancellationSignal: AbortSignal): Context {
  const workflowExecution = { workflowId: BATCH_ID, runId: 'run' };
  return {
    info: {
      namespace: 'default',
      taskQueue: 'simulation',
      attempt,
      workflowExecution,
      currentAttemptScheduledTimestampMs: Date.now(),
    },
    cancellationSignal,
    cancelled: new Promise(ignore),
    heartbeat: ignore,
    log: SILENT,
    metricMeter: noopMetricMeter,
  } as unknown as Context;
}
