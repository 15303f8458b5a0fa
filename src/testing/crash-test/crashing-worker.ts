/**
 * One worker of a schedule. It runs the task on `LocalRun`, with fault points around agents and stores.
 *
 * 1. After its crash, the worker records nothing, and no request of an agent returns.
 * 2. `execute` ends only when the user's code on this worker has ended or is blocked.
 */
import { CancelledFailure } from '@temporalio/common';
import type { AgentContext } from '../../activities/agent-context';
import type { SendToAccount } from '../../activities/budget/local-account';
import type { AnyAgent } from '../../activities/define-agent';
import type { LocalOutcome, LocalRun } from '../../activities/local-run/local-run';
import type { LocalAgent, LocalTeam } from '../../activities/local-run/local-team';
import { RefusedSteps } from '../../activities/local-run/refused-steps';
import type { RunRecord } from '../../activities/local-run/run-record';
import type { Work } from '../../activities/local-run/work';
import { rebindModels } from '../../activities/attempt/attempt-models';
import { FunctionCache } from '../../activities/run/function-cache';
import { RUN_STEP } from '../../core/delegation/types';
import { orAborted } from '../../core/time/or-aborted';
import { FaultPoints } from '../fault-points';
import { executeRun } from '../local-task/execute-run';
import type { LocalTask } from '../local-task/local-task';
import { racingTimers } from './early-timers';
import { withLaterDate } from './later-date';
import type { ModelAnswers } from './model-answers';
import { RunningCode } from './running-code';
import { type Place, APPROVAL, LIMIT, QUESTION, TIMER } from './schedule';
import type { AttemptScope } from '../../activities/attempt/scope';
import type { AgentStores } from '../../activities/attempt/run-attempt';
import type { AgentStep } from '../../core/task/plan';
import { planStep, policyOf } from '../../core/event-log/state';
import type { Envelope } from '../../core/attempt/envelope';
import type { TaskEvent } from '../../core/event-log/event';
import type { MemoryRecord } from '../local-task/memory-record';

/** The data that outlives a worker, and the schedule that decides its faults. */
export interface Surroundings extends AgentStores {
  readonly task: LocalTask;
  readonly log: MemoryRecord;
  readonly accounts: SendToAccount;
  readonly answers: ModelAnswers;
  /** The timers that a fault has ended. */
  readonly earlyTimers: ReadonlySet<string>;
  /** Aborts when the schedule gives up. */
  readonly signal: AbortSignal;
  /** Called at each fault point. An error fails the attempt. */
  onPoint(name: string, place: Place): void;
  /** Called when an agent starts. */
  onStart(place: Place, attempt: number): void;
  /** Called when an agent or its compensation throws. */
  onError(place: Place, error: unknown): void;
  /** Called when the attempt of an agent has ended on a live worker. */
  onEnd(place: Place): void;
}

const FUNCTIONS = 1;
/** The prefix of the effects of a tool call. */
const TOOL_CALL_ID = /^[\da-f]{16}-\d+\./;

export class CrashingWorker {
  readonly run: LocalRun;
  private readonly death = new AbortController();
  private readonly code = new RunningCode();
  private readonly refused = new SkippedWaits();
  private readonly points = new FaultPoints(
    async (name) => {
      const { place } = this.code;
      if (place !== undefined) this.dependencies.onPoint(name, place);
      // A cancellation reaches the agent's signal before the agent continues.
      if (name.startsWith('act:')) await new Promise((resolve) => setImmediate(resolve));
      return undefined;
    },
    () => this.code.block(),
  );

  constructor(
    private readonly dependencies: Surroundings,
    private readonly isRestart: boolean,
  ) {
    const { log, task, accounts } = dependencies;
    const untilCrash = (record: RunRecord, onEvent: (event: TaskEvent) => void): RunRecord => ({
      get state() {
        return record.state;
      },
      attemptsOf: (key) => record.attemptsOf(key),
      record: (change) => {
        if (this.points.isDead) return;
        record.record(change);
        for (const event of change.events ?? []) onEvent(event);
      },
      durable: () => record.durable(),
    });
    this.run = task.newRun(
      untilCrash(log, (event) => this.onEvent(event)),
      {
        recordOfRow: (name) => untilCrash(log.rowOf(name), (event) => this.onCompleted(event, `${name}.`)),
        full: true,
        artifacts: this.points.artifacts(dependencies.artifacts),
        ledger: this.points.ledger(dependencies.ledger),
        accounts,
        // Only a crash causes a replay, so a clock in `run` fails the same schedule each time.
        functions: new FunctionCache(FUNCTIONS),
        wrapAgent: (agent) => this.agent(agent),
        wrapTeam: (team) => this.team(team),
      },
    );
  }

  /** Continues the task. Resolves to undefined if the worker has crashed. */
  async execute(): Promise<LocalOutcome | undefined> {
    const { log, signal } = this.dependencies;
    const crash = (): void => this.crash();
    signal.addEventListener('abort', crash);
    try {
      const outcome = await executeRun(this.run, log.state, true);
      return this.points.isDead ? undefined : outcome;
    } catch (error) {
      if (this.points.isDead) return undefined;
      throw error;
    } finally {
      signal.removeEventListener('abort', crash);
      // An attempt may outlive its task, for example after a timeout.
      this.crash();
      await this.code.drain(signal);
    }
  }

  crash(): void {
    const reason = new CancelledFailure('The worker died');
    this.points.crash();
    this.run.interrupt(reason, true);
    this.death.abort(reason);
  }

  private onEvent(event: TaskEvent): void {
    this.onCompleted(event, '');
    if (event.type === 'approvalRequested' && this.stepOf(event.step)?.approval?.answerWithin !== undefined)
      this.dependencies.onPoint(APPROVAL, { step: event.step });
    if (event.type === 'stepSuspended' && this.stepOf(event.step)?.run !== undefined)
      for (const step of racingTimers(this.dependencies.log.state, event.step))
        this.dependencies.onPoint(TIMER, { step });
  }

  private onCompleted(event: TaskEvent, prefix: string): void {
    if (event.type === 'stepCompleted' && event.step !== RUN_STEP)
      this.dependencies.onPoint('recorded', { step: prefix + event.step });
  }

  /** Returns the id of a step, or a name such as `map.3.book` for a step of a mapped row. */
  private nameOf({ root, step }: Envelope): string {
    const [row] = [...this.dependencies.log.rows].find(([, { state }]) => state.root === root) ?? [];
    return row === undefined ? step : `${row}.${step}`;
  }

  private stepOf(id: string): AgentStep | undefined {
    return planStep(this.dependencies.log.state, id) as AgentStep | undefined;
  }

  private hasTimeLimit(id: string): boolean {
    const step = this.stepOf(id);
    const ofAgent = step && policyOf(this.dependencies.log.state, step.agent);
    return (step?.policy?.scheduleToClose ?? ofAgent?.scheduleToClose) !== undefined;
  }

  /** Lets the run end at a crash, although the activities of the team never return. */
  private team(team: LocalTeam): LocalTeam {
    const untilDeath = <Result>(work: Promise<Result>): Promise<Result> => orAborted(work, this.death.signal);
    const attempt = <Result>(place: Place, activity: () => Promise<Result>): Promise<Result> => {
      return this.refused.during(untilDeath(this.code.run(place, activity))).finally(() => {
        if (!this.points.isDead) this.dependencies.onEnd(place);
      });
    };
    // An attempt waits for its budget only within a share of its time limit. Without time, the step waits instead.
    const hurried = (scope: AttemptScope): AttemptScope => ({ ...scope, timeLimit: 1 });
    const wrapped = ({ act, compensate }: LocalAgent): LocalAgent => ({
      act: (scope, envelope, request) =>
        attempt({ step: this.nameOf(envelope), undoes: request.undoes?.outcome }, async () => {
          const step = this.nameOf(envelope);
          if (envelope.kind === 'act' && this.hasTimeLimit(step)) this.dependencies.onPoint(LIMIT, { step });
          return act(hurried(scope), envelope, request);
        }),
      compensate: (scope, envelope, request) =>
        attempt({ step: this.nameOf(envelope), undoes: request.outcome }, () =>
          compensate(hurried(scope), envelope, request),
        ),
    });
    return {
      ...team,
      agents: new Map([...team.agents].map(([name, agent]) => [name, wrapped(agent)])),
      pass: (given) => {
        // The messages of a test are there from the start. They come late if a timer is to win.
        const isEarly = given.ended.some(({ id }) => this.dependencies.earlyTimers.has(id));
        const request = isEarly ? { ...given, messages: [] } : given;
        const pass = (): ReturnType<LocalTeam['pass']> => untilDeath(team.pass(request));
        return this.isRestart ? withLaterDate(pass) : pass();
      },
      assign: (...given) => untilDeath(team.assign(...given)),
      recordedUsage: (...given) => untilDeath(team.recordedUsage(...given)),
      refused: this.refused,
    };
  }

  private agent(agent: AnyAgent): AnyAgent {
    const started = <Result>(
      context: AgentContext,
      run: (context: AgentContext) => Promise<Result> | Result,
    ): Promise<Result> => {
      const { place } = this.code;
      return this.points.write(place?.undoes === undefined ? 'act' : 'undo', () => {
        if (place !== undefined) this.dependencies.onStart(place, context.attempt);
        return this.points
          .request(async () => run(this.context(context, agent.name)))
          .catch((error: unknown) => {
            if (place !== undefined && !this.points.isDead) this.dependencies.onError(place, error);
            throw error;
          });
      });
    };
    const act: AnyAgent['act'] = (input, context) => started(context, (own) => agent.act(input, own));
    if (agent.compensate === undefined) return { ...agent, act };
    return {
      ...agent,
      act,
      compensate: (undo, context) => started(context, (own) => agent.compensate?.(undo, own)),
    };
  }

  private context(context: AgentContext, agent: string): AgentContext {
    const calls = this.dependencies.answers.reusing(context.calls, `${context.idempotencyKey} ${agent}`);
    return rebindModels({
      ...context,
      ask: async (question) => {
        const { place } = this.code;
        if (place !== undefined && place.undoes === undefined && question?.answerWithin !== undefined)
          this.dependencies.onPoint(QUESTION, place);
        return context.ask(question);
      },
      once: (name, run, options) =>
        this.request(`the effect \`${shownName(name)}\``, () => {
          const reconcile = options?.reconcile && this.callback(options.reconcile);
          const effect = typeof run === 'function' ? this.callback(run) : run;
          return context.once(name, effect, reconcile ? { ...options, reconcile } : options);
        }),
      calls: {
        ...calls,
        run: (call) =>
          this.request(`the ${call.kind} \`${call.name}\``, () =>
            calls.run({ ...call, run: this.callback(call.run) }),
          ),
      },
    });
  }

  /** Sends a request of an agent. After a crash it neither returns nor throws, so `catch` and `finally` do not run. */
  private request<Result>(subject: string, send: () => Promise<Result>): Promise<Result> {
    const { code, points } = this;
    return code.request(subject, async () => {
      try {
        return await points.request(send);
      } finally {
        await points.request(() => Promise.resolve());
      }
    });
  }

  /** Returns a function of the user that is tracked, and does not start after a crash. */
  private callback<Given extends unknown[], Result>(
    run: (...given: Given) => Promise<Result> | Result,
  ): (...given: Given) => Promise<Result> {
    const { code, points } = this;
    const { place } = code;
    return (...given) =>
      points.request(async () => (place ? code.run(place, () => run(...given)) : run(...given)));
  }
}

/** Accepts any value, because `once` checks the name later. */
function shownName(effect: unknown): string {
  return String(effect).replace(TOOL_CALL_ID, '');
}

/** Ends the waits for a budget as soon as no attempt runs, because nothing can release a reservation then. */
class SkippedWaits extends RefusedSteps {
  private attempts = 0;
  private readonly works = new Set<Work>();

  override async wait(_agent: string, ms: number, work: Work): Promise<void> {
    if (this.attempts === 0) return;
    this.works.add(work);
    await work.pause(ms);
    this.works.delete(work);
  }

  async during<Result>(attempt: Promise<Result>): Promise<Result> {
    this.attempts += 1;
    try {
      return await attempt;
    } finally {
      if ((this.attempts -= 1) === 0) for (const work of this.works) work.wake();
    }
  }
}
