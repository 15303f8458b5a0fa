/** The users who start, undo and edit jobs, and answer questions. They repeat a request that fails during an outage. */
import { setTimeout as delay } from 'node:timers/promises';
import type { FailureInfo, QuestionEvent } from 'cadre';
import type { CadreClient } from '../../src/assembly/cadre-client';
import type { TaskHandle } from '../../src/assembly/task-handle';
import type { CrdtStatus } from '../../src/client/crdt/knowledge-status';
import { resumeId } from '../../src/core/naming/names';
import { isTurn } from '../../src/core/thread/turn-of-task';
import { type Chat, type Job, flatten } from './program';
import type { World } from './world';

/** Errors that say that a server or the workers did not answer. */
const OUTAGES = ['ServerUnreachable', 'NoWorker', 'ArtifactsUnavailable'];
/** Time in ms for which a user waits without progress in any case. */
const PATIENCE = 6 * 60_000;
/** Number of jobs that end within {@link PATIENCE} on two idle cores. A busy machine needs longer for them. */
const PATIENCE_IN_JOBS = 160;
/** Time in ms after which a job is lost even if it seems to make progress. It may be in a loop. */
const DURATION_MAXIMUM = 60 * 60_000;
/** Time in ms within which a request fails during an outage. If a request was open for longer, its outage is new. */
const ERROR_TIME = 60_000;
/** Time in ms between two looks at a task with a budget. */
const LOOK_INTERVAL = 60_000;

export interface Ended {
  readonly job: Job;
  /** Id of the job's task. */
  readonly task: string;
  readonly start: number;
  readonly end: number;
  /** The ids that `run` or the model returned. Absent if the job has failed. */
  readonly used?: readonly string[];
  /** The failure of the step, or of the job if no step has failed. */
  readonly failure?: FailureInfo;
  /** The steps that failed with `TimedOut`. Present if the job has failed with it. */
  readonly timedOut?: readonly string[];
}

export class People {
  /** Events that a user would not expect. */
  readonly problems: string[] = [];
  /** Number of interrupted effects about which a person has decided. */
  decided = 0;
  private readonly asked = new Map<string, Promise<void>>();
  private readonly resolutions = new Map<string, number>();
  /** Times at which jobs have ended, in order. */
  private readonly ends: number[] = [];

  constructor(
    private readonly client: CadreClient,
    private readonly world: World,
  ) {
    world.onQuestion = (event) => {
      const report = (error: Error): void => void this.problems.push(`${event.task}: ${error.stack}`);
      const { idempotencyKey: key } = event;
      if (!this.asked.has(key)) this.asked.set(key, this.answer(event).catch(report));
    };
  }

  /** Starts the tasks or sends the messages in order, without waiting for their results in between. */
  async run(jobs: readonly Job[]): Promise<Ended[]> {
    const ended: Promise<Ended>[] = [];
    for (const [index, job] of jobs.entries()) {
      this.world.open(job);
      const start = Date.now();
      const task = await this.repeat(() => this.start(job)).catch((error: Error) => {
        this.problems.push(`${job.id}: ${error.stack}`);
        return this.client.task(job.id);
      });
      const watch =
        job.calls === undefined ? undefined : setInterval(() => this.cancelIfHeld(task), LOOK_INTERVAL);
      // A job also waits for the jobs ahead of it in its queue or thread.
      const following = this.follow(task, jobs.slice(0, index + 1)).finally(() => clearInterval(watch));
      ended.push(
        following.then(async (outcome) => {
          const end = Date.now();
          if (outcome.failure?.type !== 'Lost') this.ends.push(end);
          this.noteSaved(job, await this.readCustomer(job.customer));
          const ending = { job, task: task.id, start, end, ...outcome };
          if (outcome.failure?.type !== 'TimedOut') return ending;
          return { ...ending, timedOut: await this.repeat(() => listTimedOut(task)) };
        }),
      );
    }
    const all = await Promise.all(ended);
    for (const one of all) {
      if (one.job.undoneBy === undefined || one.used === undefined) continue;
      await this.undo(one, jobs).catch((error: Error) => this.problems.push(`${one.job.id}: ${error.stack}`));
    }
    return all;
  }

  async settled(): Promise<void> {
    await Promise.all(this.asked.values());
  }

  /** Adds the knowledge of the customers and of the team to the dossiers, after all jobs have ended. */
  async readKnowledge(jobs: readonly Job[]): Promise<void> {
    const { crdts: team } = await this.repeat(() => this.client.knowledge.read('desk'));
    for (const customer of new Set(jobs.map((job) => job.customer))) {
      const crdts = await this.readCustomer(customer);
      for (const job of jobs.filter((one) => one.customer === customer)) {
        this.noteSaved(job, crdts);
        this.world.dossier(job.id).teamCount = findCount(team, job);
      }
    }
  }

  /** Adds the notices of background jobs to the dossiers. It avoids `thread.jobs()`, which would repair a lost one. */
  async readNotices(ended: readonly Ended[]): Promise<void> {
    const deadline = Date.now() + PATIENCE;
    for (const { job, task } of ended) {
      if (job.startedIn === undefined) continue;
      const thread = this.client.thread(job.startedIn);
      const dossier = this.world.dossier(job.id);
      for (; ; await delay(1000)) {
        const open = await this.repeat(() => thread.openTurns());
        const messages = await this.repeat(() => thread.messages());
        dossier.notices = messages.flatMap(({ notice }) => (notice?.job === task ? [notice.status] : []));
        if ((open.length === 0 && dossier.notices.length > 0) || Date.now() > deadline) break;
      }
    }
  }

  private async readCustomer(customer: string): Promise<readonly CrdtStatus[]> {
    return (await this.repeat(() => this.client.knowledge.per('customer', customer).read())).crdts;
  }

  private noteSaved(job: Job, crdts: readonly CrdtStatus[]): void {
    const all = crdts.flatMap(({ type, value }) => (type === 'orSet' ? (value as string[]) : []));
    const facts = all.filter((fact) => fact.includes(`/${job.id}/`));
    this.world.dossier(job.id).saved.push({ facts, count: findCount(crdts, job) });
  }

  private async start(job: Job): Promise<TaskHandle<unknown>> {
    const { id, turn, parts, calls, customer, isolatesSteps, queue, startedIn } = job;
    const context = { user: { id }, customer };
    if (turn !== undefined) {
      const thread = this.client.thread(turn.thread, { agent: 'desk', context });
      return thread.send(`request:${id}/${(parts[0] as Chat).id}`, { id, ...turn.edit });
    }
    if (startedIn !== undefined) {
      const thread = this.client.thread(startedIn, { agent: 'dispatcher', context });
      const starter = await thread.send(`start:${id}`, { id });
      await this.orLost(starter.result(), [job], undefined);
      const [started, ...more] = (await thread.jobs()).filter((one) => one.turn === starter.id);
      if (started === undefined || more.length > 0)
        throw new Error(`Expected one job of ${starter.id}, got ${started ? more.length + 1 : 0}`);
      return this.client.task(started.id);
    }
    const options = { id, context, ...(calls === undefined ? {} : { budget: { calls } }) };
    const name = queue ? 'queued-program' : isolatesSteps ? 'isolated-program' : 'program';
    await this.client.start(name, job, options).catch(ignore('TaskExists'));
    const task = this.client.task(id);
    // The next job starts when this one has its place, so that their order is known.
    if (queue) for await (const { type } of task.events({ follow: true })) if (type.endsWith('queued')) break;
    return task;
  }

  /** Undoes a completed job, or waits for the undo that its edit has started. */
  private async undo({ job, task }: Ended, jobs: readonly Job[]): Promise<void> {
    const result = this.repeat(async () => {
      const undo =
        job.undoneBy === 'user' ? await this.client.task(task).undo() : this.client.task(resumeId(task));
      return undo.result();
    });
    // A job without effects is refused. The rules find a refusal that leaves an effect in place.
    const outcome = await this.orLost(result.catch(ignore('UndoRefused')), jobs, 'lost');
    if (outcome === 'lost') throw new Error(`The undo of ${task} did not end`);
  }

  /**
   * Returns `lost` if `jobs` have had no effect or model call for {@link PATIENCE}, and either many other jobs have ended
   * meanwhile, or none ends any more. Also returns it after {@link DURATION_MAXIMUM}.
   */
  private async orLost<Result, Lost>(
    work: Promise<Result>,
    jobs: readonly Job[],
    lost: Lost,
  ): Promise<Result | Lost> {
    const start = Date.now();
    const isLost = (): boolean => {
      const seen = jobs
        .map(({ id }) => this.world.dossier(id))
        .flatMap(({ effects, calls }) => [...effects, ...calls]);
      const since = Math.max(start, ...seen.map(({ at }) => at));
      const late = Date.now() - PATIENCE;
      return (
        since < late && ((this.ends.at(-PATIENCE_IN_JOBS) ?? 0) > since || (this.ends.at(-1) ?? 0) < late)
      );
    };
    const over = new AbortController();
    const giveUp = async (): Promise<Lost> => {
      while (!isLost() && Date.now() < start + DURATION_MAXIMUM)
        await delay(1000, undefined, { signal: over.signal, ref: false });
      return lost;
    };
    return Promise.race([work, giveUp()]).finally(() => over.abort());
  }

  /** At its limit, a task waits 10 minutes for the reservation of an interrupted call. Its user does not. */
  private cancelIfHeld(task: TaskHandle<unknown>): void {
    const look = async (): Promise<void> => {
      const { steps } = (await task.describe()).state;
      if (Object.values(steps).some((step) => step.kind === 'refused' && step.why === 'setAside'))
        await task.cancel();
    };
    // After an outage, the next look follows.
    look().catch(() => undefined);
  }

  private async follow(
    task: TaskHandle<unknown>,
    jobs: readonly Job[],
  ): Promise<Pick<Ended, 'used' | 'failure'>> {
    const lost = { failure: { type: 'Lost', message: `${task.id} did not end` } };
    try {
      const result = this.repeat(() => task.result()).then((used) => ({ used: [used].flat() as string[] }));
      return await this.orLost(result, jobs, lost);
    } catch (error) {
      const { name, type = name, message, details } = error as Error & Partial<FailureInfo>;
      return { failure: (details as { failed?: Ended } | undefined)?.failed?.failure ?? { type, message } };
    }
  }

  private async answer({ task: taskId, step, question, context }: QuestionEvent): Promise<void> {
    const task = this.client.task(taskId);
    const dossier = this.world.dossier(context.user.id);
    // The id of a step in a called task has a prefix.
    const own = step.replace(/^section\./, '');
    // A late undo ends automatically after the fault.
    if (question.kind === 'parked' && question.options.join() === 'release') return;
    // The service refuses requests after an undo, so the first undo has covered a frozen attempt that returns later.
    if (question.kind === 'parked' && question.text.includes('The step returned after its undo'))
      return this.repeat(() => task.resolve(step, 'skip', 'asked the service').catch(ignore('NotParked')));
    if (question.kind === 'parked') {
      if (!question.text.includes('It is unknown whether the effect') || question.undoing)
        throw new Error(`${step} is parked: ${JSON.stringify(question)}`);
      const resolutions = (this.resolutions.get(`${taskId} ${step}`) ?? 0) + 1;
      this.resolutions.set(`${taskId} ${step}`, resolutions);
      this.decided += 1;
      const how = dossier.fence({ id: own, what: 'done', attempt: 0, resolutions }) ? 'skip' : 'retry';
      return this.repeat(() => task.resolve(step, how, 'asked the service').catch(ignore('NotParked')));
    }
    // The contestants of a job's race are async functions, and only the winner's result is used.
    if (step.endsWith('race-losers'))
      return this.repeat(() => task.answer(step, 'undo', { hash: question.hash }).catch(ignore('NotAsked')));
    // After a notice, the trust rule asks before the next background job starts.
    if (dossier.job.startedIn !== undefined && isTurn(taskId))
      return this.repeat(() => task.answer(step, 'yes', { hash: question.hash }).catch(ignore('NotAsked')));
    const id = question.kind === 'approval' ? own : (question.about as { input: Job }).input.id;
    const part = dossier.job.parts.flatMap(flatten).find((one) => 'approval' in one && one.id === id);
    const { approval } = part as { approval: 'yes' | 'no' };
    if (approval === 'yes' && !dossier.approved.has(id)) dossier.approved.set(id, Date.now());
    return this.repeat(() => task.answer(step, approval, { hash: question.hash }).catch(ignore('NotAsked')));
  }

  private async repeat<Result>(request: () => Promise<Result>): Promise<Result> {
    for (let deadline = Date.now() + PATIENCE; ; await delay(1000)) {
      const sentAt = Date.now();
      try {
        return await request();
      } catch (error) {
        const { name, type } = error as Error & Partial<FailureInfo>;
        if (Date.now() - sentAt > ERROR_TIME) deadline = Date.now() + PATIENCE;
        if (name === 'TaskFailedError' || !OUTAGES.includes(type ?? name) || Date.now() > deadline)
          throw error;
      }
    }
  }
}

async function listTimedOut(task: TaskHandle<unknown>): Promise<string[]> {
  const steps: string[] = [];
  for await (const event of task.events())
    if (event.type === 'stepFailed' && event.failure.type === 'TimedOut') steps.push(event.step);
  return steps;
}

function findCount(crdts: readonly CrdtStatus[], { id }: Job): number {
  return Number(crdts.find(({ name }) => name === id)?.value ?? 0);
}

/** Ignores the error that says that an earlier request has arrived, or that the job has moved on. */
function ignore(type: string): (error: FailureInfo) => void {
  return (error) => {
    if (error.type !== type) throw error;
  };
}
