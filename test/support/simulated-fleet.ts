/**
 * Simulation of workers, their network, the shared breaker and an agent, without Temporal and without real
 * time. It is a queue of events with times. The workers use the real code of a breaker, each with its own
 * clock.
 *
 * 1. Every event is reported as a {@link Fact} before the tested code receives it.
 * 2. All random choices come from the seed.
 * 3. Faults happen only up to a certain time. After that, the agent works, all messages arrive in time, and
 *    no worker dies.
 */
import { Breakers } from '../../src/activities/breaker/breakers';
import type { Guard } from '../../src/activities/breaker/guard';
import type { Admission } from '../../src/activities/breaker/local-breaker';
import { type AnyAgent, defineAgent } from '../../src/activities/define-agent';
import { type BreakerState, newBreaker } from '../../src/core/breaker/breaker';
import {
  type BreakerReply,
  type BreakerReport,
  foldBreaker,
  readReport,
  replyTo,
  reportEvents,
} from '../../src/core/breaker/report';
import type { BreakerSettings } from '../../src/core/breaker/settings';
import { breakerStart } from '../../src/core/breaker/start';
import type { Outcome } from '../../src/core/errors/outcome';
import type { OpenBreaker } from '../../src/core/attempt/policy';
import type { Random } from './random';

export type Admitted = Admission & { kind: 'admitted' };
export type Refused = Admission & { kind: 'refused' };

/**
 * Event of the simulation. `local`: time on the worker's own clock, in ms. An exchange is a report and its
 * answer.
 */
export type Fact =
  | { readonly type: 'workerBegan'; readonly worker: number }
  | { readonly type: 'workerDied'; readonly worker: number }
  | {
      readonly type: 'told';
      readonly worker: number;
      readonly local: number;
      readonly exchange: number;
      readonly report: BreakerReport;
    }
  | {
      readonly type: 'applied';
      readonly worker: number;
      readonly report: BreakerReport;
      readonly before: BreakerState;
      readonly after: BreakerState;
    }
  | {
      readonly type: 'answered';
      readonly worker: number;
      readonly local: number;
      readonly exchange: number;
      readonly reply: BreakerReply;
    }
  | { readonly type: 'unanswered'; readonly worker: number; readonly exchange: number }
  | { readonly type: 'offered'; readonly worker: number; readonly task: number }
  | {
      readonly type: 'admitted';
      readonly worker: number;
      readonly local: number;
      readonly task: number;
      readonly waited: boolean;
      readonly asked: boolean;
      readonly admission: Admitted;
    }
  | {
      readonly type: 'refused';
      readonly worker: number;
      readonly local: number;
      readonly task: number;
      readonly waited: boolean;
      readonly asked: boolean;
      readonly admission: Refused;
    }
  | {
      readonly type: 'ended';
      readonly worker: number;
      readonly local: number;
      readonly task: number;
      readonly admission: Admitted;
      readonly outcome: Outcome | 'success';
      readonly slow: boolean;
    }
  /** A probe has failed, so its task must wait like any other call. */
  | {
      readonly type: 'sentBack';
      readonly worker: number;
      readonly task: number;
      readonly admission: Refused;
    }
  | { readonly type: 'taskBegan'; readonly task: number }
  | {
      readonly type: 'taskEnded';
      readonly task: number;
      readonly how: 'completed' | 'failed';
      readonly spent: number;
    }
  | { readonly type: 'calmed' };

/**
 * Checks each event of a fleet. Returns the problem if something is wrong. `at`: time on the server's clock,
 * in ms.
 */
export type Watch = (at: number, fact: Fact) => string | undefined;

type Weather = 'good' | 'lossy' | 'away';
type Mood = 'up' | 'down' | 'hanging' | 'slow' | 'flaky' | 'pacing';

/** Properties of a simulated fleet. Durations are in ms. */
export interface FleetPlan {
  readonly settings: BreakerSettings;
  readonly workers: number;
  /** Maximum number of concurrent calls of a worker. */
  readonly slots: number;
  /** Time limit of a call. A longer call fails. */
  readonly timeLimit: number;
  /** Duration of the faults. 0: no faults. */
  readonly trouble: number;
}

export const ATTEMPTS = 3;
export const DEADLINE = 500;
/** Maximum delay of a message without faults, in ms. */
export const LATENCY = 200;
/** Maximum duration of a call while the agent works, in ms. Such calls are never slow. */
export const CALL_TIME = 150;
/** Every fleet must finish within this time after the faults, in ms. */
const TOO_LONG = 10 * 60 * 1000;
/** Interval in ms at which a worker checks for breakers that are not closed. */
const LOOK_INTERVAL = 5000;
const EPOCH = 1_700_000_000_000;
const KEY = 'a key';

export function planFleet(random: Random): FleetPlan {
  const whole = (minimum: number, maximum: number): number =>
    Math.floor(random.between(minimum, maximum + 1));
  const window = random.oneOf<BreakerSettings['window']>([
    { calls: whole(1, 30) },
    { seconds: whole(1, 20) },
  ]);
  const cooldown = whole(100, 4000);
  return {
    settings: {
      failureRate: random.oneOf([0.1, 0.25, 0.5, 0.5, 0.8, 1]),
      slowCallRate: random.oneOf([0.3, 0.6, 1]),
      slowCallDuration: whole(CALL_TIME + 50, 800),
      window,
      minimumCalls: 'calls' in window ? whole(1, window.calls) : whole(1, 10),
      cooldown,
      cooldownMax: cooldown * whole(1, 8),
      probes: random.oneOf([1, 1, 2, 3]),
      maxProbeTime: whole(300, 4000),
    },
    workers: whole(1, 8),
    slots: whole(1, 5),
    timeLimit: whole(800, 3000),
    trouble: random.between(0, 20) < 1 ? 0 : whole(3000, 20_000),
  };
}

interface Task {
  readonly id: number;
  waited: boolean;
  /** Number of attempts used so far. */
  spent: number;
}

interface WorkerProcess {
  readonly id: number;
  readonly now: () => number;
  readonly guard: () => Guard;
  /** Tasks that the worker has, with their calls. */
  readonly at: Map<Task, Admitted | undefined>;
  alive: boolean;
  /** True if the shared breaker has answered the worker's last report. */
  answered: boolean;
}

export class SimulatedFleet {
  /** Time on the server's clock, in ms since the start of the simulation. */
  private now = 0;
  private readonly timeline = new Timeline();
  private readonly workers: WorkerProcess[] = [];
  private readonly waiting: Task[] = [];
  private state: BreakerState = newBreaker();
  private mood: Mood = 'up';
  private weather: Weather = 'good';
  private calm = false;
  private promised = false;
  private processes = 0;
  private exchanges = 0;
  private tasks = 0;
  /** Number of scheduled checks. */
  private looks = 0;
  private wrong: string | undefined;
  private readonly agent: AnyAgent;

  constructor(
    private readonly plan: FleetPlan,
    private readonly random: Random,
    private readonly watch: Watch,
  ) {
    this.agent = agentOf(plan.settings);
  }

  /** Runs until all tasks have ended. Resolves to the first problem, or undefined. */
  async run(): Promise<string | undefined> {
    for (let index = 0; index < this.plan.workers; index += 1) this.beginWorker();
    this.later(this.plan.trouble, () => this.calmDown());
    if (this.plan.trouble > 0) {
      this.changeMood();
      this.changeWeather();
      this.strike();
    }
    this.arrive();
    for (let next = this.timeline.next(); next !== undefined; next = this.timeline.next()) {
      // Workers never stop checking, so these events do not count.
      if (this.timeline.size < this.looks) return undefined;
      this.now = next.at;
      if (this.now > this.plan.trouble + TOO_LONG) return 'it does not come to an end';
      next.work();
      // Only code that waits for an answer continues by itself.
      if (this.promised) await settled();
      this.promised = false;
      if (this.wrong !== undefined) return this.wrong;
    }
    return undefined;
  }

  private tell(fact: Fact): void {
    this.wrong ??= this.watch(this.now, fact);
  }

  private later(wait: number, work: () => void): void {
    this.timeline.add(this.now + wait, work);
  }

  private chance(share: number): boolean {
    return this.random.between(0, 1) < share;
  }

  private calmDown(): void {
    this.calm = true;
    this.mood = 'up';
    this.weather = 'good';
    this.tell({ type: 'calmed' });
  }

  private changeMood(): void {
    if (this.calm) return;
    this.mood = this.random.oneOf<Mood>(['up', 'up', 'down', 'down', 'hanging', 'slow', 'flaky', 'pacing']);
    this.later(this.random.between(200, 6000), () => this.changeMood());
  }

  private changeWeather(): void {
    if (this.calm) return;
    this.weather = this.random.oneOf<Weather>(['good', 'good', 'good', 'lossy', 'away']);
    this.later(this.random.between(300, 5000), () => this.changeWeather());
  }

  /** Kills a random worker now and then, at any moment. */
  private strike(): void {
    this.later(this.random.between(1000, 15_000), () => {
      if (this.calm) return;
      const living = this.workers.filter(({ alive }) => alive);
      if (living.length > 0) this.kill(this.random.oneOf(living));
      this.strike();
    });
  }

  private beginWorker(): void {
    const id = this.processes;
    this.processes += 1;
    const [began, offset] = [this.now, this.random.between(0, 1e6)];
    const rate = this.random.between(0.999, 1.001);
    const around = {
      id: `worker ${id}`,
      now: () => offset + (this.now - began) * rate,
      random: () => this.random.between(0, 1),
      later: (work: () => void, wait: number) => this.later(wait / rate, () => worker.alive && work()),
    };
    const breakers = new Breakers(
      [this.agent],
      { report: (_key, report) => this.report(worker, report), notClosed: () => this.notClosed(worker) },
      () => undefined,
      around,
    );
    const worker: WorkerProcess = {
      id,
      now: around.now,
      guard: () => found(breakers.findGuard(this.agent)),
      at: new Map(),
      alive: true,
      answered: true,
    };
    this.workers.push(worker);
    this.look(worker, breakers);
    this.tell({ type: 'workerBegan', worker: id });
    this.dispatch();
  }

  private look(worker: WorkerProcess, breakers: Breakers): void {
    if (!worker.alive) return;
    this.promised = true;
    void breakers.check();
    this.looks += 1;
    this.later(LOOK_INTERVAL, () => {
      this.looks -= 1;
      this.look(worker, breakers);
    });
  }

  /** Kills a worker. Other workers get its tasks when the server has noticed. */
  private kill(worker: WorkerProcess): void {
    if (this.calm || !worker.alive) return;
    worker.alive = false;
    this.workers.splice(this.workers.indexOf(worker), 1);
    this.tell({ type: 'workerDied', worker: worker.id });
    for (const task of worker.at.keys()) this.later(this.random.between(500, 2000), () => this.spend(task));
    this.later(this.random.between(100, 3000), () => this.beginWorker());
  }

  private arrive(): void {
    if (this.isOver()) return;
    const task = { id: this.tasks, waited: false, spent: 0 };
    this.tasks += 1;
    this.tell({ type: 'taskBegan', task: task.id });
    this.queue(task);
    this.later(this.random.between(20, 400), () => this.arrive());
  }

  /** True when all reports about the faults have been sent and the breaker is closed again. */
  private isOver(): boolean {
    const { trouble, timeLimit } = this.plan;
    const told = this.workers.every(({ answered }) => answered);
    return this.now > trouble + timeLimit + 1000 && told && this.state.phase.kind === 'closed';
  }

  private queue(task: Task): void {
    this.waiting.push(task);
    this.dispatch();
  }

  private dispatch(): void {
    for (;;) {
      const free = this.workers.filter(({ at }) => at.size < this.plan.slots);
      const task = free.length === 0 ? undefined : this.waiting.shift();
      if (task === undefined) return;
      this.attempt(this.random.oneOf(free), task);
    }
  }

  private attempt(worker: WorkerProcess, task: Task): void {
    worker.at.set(task, undefined);
    const guard = worker.guard();
    this.tell({ type: 'offered', worker: worker.id, task: task.id });
    const admission = guard.breaker.admit(task.waited);
    if (!(admission instanceof Promise)) return this.decided(worker, task, admission, false);
    void admission.then((one) => {
      if (worker.alive) this.decided(worker, task, one, true);
    });
  }

  private decided(worker: WorkerProcess, task: Task, admission: Admission, asked: boolean): void {
    const said = { worker: worker.id, local: worker.now(), task: task.id, waited: task.waited, asked };
    if (admission.kind === 'admitted') {
      this.tell({ type: 'admitted', ...said, admission });
      this.call(worker, task, admission);
    } else {
      this.tell({ type: 'refused', ...said, admission });
      this.hold(worker, task, admission.retryAfter);
    }
  }

  /** Lets the task wait, as its workflow does. */
  private hold(worker: WorkerProcess, task: Task, wait: number): void {
    task.waited = true;
    this.later(Math.ceil(wait), () => this.queue(task));
    this.leave(worker, task);
  }

  private leave(worker: WorkerProcess, task: Task): void {
    worker.at.delete(task);
    this.dispatch();
  }

  private call(worker: WorkerProcess, task: Task, admission: Admitted): void {
    worker.at.set(task, admission);
    const [time, outcome] = this.answer();
    if (admission.probe !== undefined && this.chance(0.15)) {
      this.later(this.random.between(0, time), () => this.kill(worker));
    }
    this.later(time, () => {
      if (!worker.alive) return;
      const slow = worker.now() - admission.beganAt > this.plan.settings.slowCallDuration;
      const said = { worker: worker.id, local: worker.now(), task: task.id };
      this.tell({ type: 'ended', ...said, admission, outcome, slow });
      worker.guard().breaker.record(admission, outcome, outcome === 'failure' ? 'HTTP 500' : undefined);
      if (typeof outcome === 'object') return this.hold(worker, task, outcome.paced);
      if (outcome === 'failure' && admission.probe !== undefined) return this.sendBack(worker, task);
      if (outcome === 'success') this.end(task, 'completed');
      else this.spend(task);
      this.leave(worker, task);
    });
  }

  private sendBack(worker: WorkerProcess, task: Task): void {
    this.promised = true;
    void worker
      .guard()
      .breaker.afterProbe()
      .then((admission) => {
        if (!worker.alive) return;
        this.tell({ type: 'sentBack', worker: worker.id, task: task.id, admission });
        this.hold(worker, task, admission.retryAfter);
      });
  }

  /** Returns the duration and the outcome of a call that arrives now. */
  private answer(): [number, Outcome | 'success'] {
    const { timeLimit, settings } = this.plan;
    const quick = this.random.between(5, CALL_TIME);
    const slow = settings.slowCallDuration * this.random.between(1, 2);
    const answers = {
      up: [quick, 'success'],
      down: [quick, 'failure'],
      hanging: [timeLimit, 'failure'],
      slow: slow > timeLimit ? [timeLimit, 'failure'] : [slow, 'success'],
      flaky: [quick, this.random.oneOf(['success', 'failure', 'ignored'])],
      pacing: [quick, { paced: Math.floor(this.random.between(1000, 4000)) }],
    } satisfies Record<Mood, [number, Outcome | 'success']>;
    return answers[this.mood];
  }

  private spend(task: Task): void {
    task.spent += 1;
    if (task.spent >= ATTEMPTS) return this.end(task, 'failed');
    this.later(200 * 2 ** task.spent, () => this.queue(task));
  }

  private end({ id, spent }: Task, how: 'completed' | 'failed'): void {
    this.tell({ type: 'taskEnded', task: id, how, spent });
  }

  private report(worker: WorkerProcess, report: BreakerReport): Promise<BreakerReply> {
    const exchange = this.exchanges;
    this.exchanges += 1;
    this.tell({ type: 'told', worker: worker.id, local: worker.now(), exchange, report });
    worker.answered = false;
    // Copy the report, because the sender may change it later.
    const message = JSON.stringify(report);
    return new Promise((resolve, reject) => {
      let open = true;
      const close = (work: () => void): void => {
        if (!open || !worker.alive) return;
        open = false;
        this.promised = true;
        work();
      };
      const fail = (): void => {
        this.tell({ type: 'unanswered', worker: worker.id, exchange });
        reject(new Error('The breaker does not answer'));
      };
      this.later(DEADLINE, () => close(fail));
      const silent = this.send(() => {
        const reply = this.apply(worker, JSON.parse(message));
        this.send(() =>
          close(() => {
            worker.answered = true;
            this.tell({ type: 'answered', worker: worker.id, local: worker.now(), exchange, reply });
            resolve(reply);
          }),
        );
      });
      if (silent && this.chance(0.5)) this.later(this.random.between(1, 20), () => close(fail));
    });
  }

  /** Delivers a message or loses it. Returns true if it was lost at once. */
  private send(arrive: () => void): boolean {
    const lost = this.weather === 'away' || (this.weather === 'lossy' && this.chance(0.3));
    const most = this.weather === 'lossy' ? 1.5 * DEADLINE : LATENCY;
    if (!lost) this.later(this.random.between(1, most), () => this.weather !== 'away' && arrive());
    return lost;
  }

  private apply(worker: WorkerProcess, message: unknown): BreakerReply {
    if (this.chance(0.05) && this.state.phase.kind !== 'halfOpen') this.continueAsNew();
    const report = readReport(message);
    const before = this.state;
    const now = EPOCH + Math.floor(this.now);
    this.state = foldBreaker(before, reportEvents(report, before, now, this.random.between(0, 1)));
    this.tell({ type: 'applied', worker: worker.id, report, before, after: this.state });
    return JSON.parse(JSON.stringify(replyTo(before, this.state, now))) as BreakerReply;
  }

  private continueAsNew(): void {
    const snapshot: unknown = JSON.parse(JSON.stringify({ key: KEY, state: this.state }));
    this.state = breakerStart({ snapshot }).state;
  }

  /** Returns the server's list of breakers, which may be up to a second old. */
  private notClosed(worker: WorkerProcess): Promise<readonly OpenBreaker[]> {
    const { kind } = this.state.phase;
    const open = kind === 'closed' ? [] : [{ key: KEY, kind }];
    return new Promise((resolve) => {
      this.later(this.random.between(10, 1000), () => {
        if (!worker.alive || this.weather === 'away') return;
        this.promised = true;
        resolve(open);
      });
    });
  }
}

/** Converts a time of the simulation to the server's clock. */
export function serverTime(at: number): number {
  return EPOCH + Math.floor(at);
}

function agentOf(settings: BreakerSettings): AnyAgent {
  const anything = {
    '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) },
  } as const;
  return defineAgent({
    name: 'caller',
    description: 'Calls.',
    input: anything,
    output: anything,
    policy: { breaker: { key: KEY, ...settings } },
    act: () => undefined,
  });
}

function found<Value>(value: Value | undefined): Value {
  if (value === undefined) throw new TypeError('Expected the agent to have a guard');
  return value;
}

function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

interface Scheduled {
  readonly at: number;
  readonly work: () => void;
}

/**
 * Future events ordered by time, as a binary heap. Events with the same time keep the order in which they
 * were added.
 */
class Timeline {
  private readonly heap: (Scheduled & { readonly order: number })[] = [];
  private added = 0;

  add(at: number, work: () => void): void {
    this.added += 1;
    const item = { at, work, order: this.added };
    let index = this.heap.length;
    this.heap.push(item);
    while (index > 0) {
      const parent = (index - 1) >> 1;
      const above = this.heap[parent];
      if (above === undefined || !isEarlier(item, above)) break;
      this.heap[index] = above;
      index = parent;
    }
    this.heap[index] = item;
  }

  get size(): number {
    return this.heap.length;
  }

  next(): Scheduled | undefined {
    const [first] = this.heap;
    const last = this.heap.pop();
    if (first !== undefined && last !== undefined && this.heap.length > 0) this.sink(last);
    return first;
  }

  private sink(item: Scheduled & { readonly order: number }): void {
    let index = 0;
    for (;;) {
      const left = this.heap[2 * index + 1];
      const right = this.heap[2 * index + 2];
      const isRight = left !== undefined && right !== undefined && isEarlier(right, left);
      const child = isRight ? right : left;
      if (child === undefined || !isEarlier(child, item)) break;
      this.heap[index] = child;
      index = 2 * index + (isRight ? 2 : 1);
    }
    this.heap[index] = item;
  }
}

function isEarlier(
  a: { readonly at: number; readonly order: number },
  b: { readonly at: number; readonly order: number },
): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}
