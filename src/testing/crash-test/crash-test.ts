import { resultOutput } from '../../core/engine/ending';
import { CadreError, inputInvalid } from '../../core/errors/failures';
import type { InputOfTask, TypedTask } from '../../core/team/typed-task';
import { load } from '../../storage/stored-values';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { MemoryArtifacts } from '../memory-artifacts';
import { LocalTask, type LocalTaskOptions, type ResultOrAny } from '../local-task/local-task';
import { outcomeError } from '../local-task/outcome-error';
import { CrashTestError } from './crash-test-error';
import { ModelAnswers } from './model-answers';
import { type Schedule, Schedules, parseSchedule, scheduleName } from './schedule';
import { ScheduleRun } from './schedule-run';
import { tellStory } from './tell-story';
import {
  FIX_ENDLESS,
  FIX_FIRST_RUN,
  FIX_PATH,
  FIX_RESET,
  explainWait,
  recoveryFix,
  usualFix,
} from './usual-fix';
import { TIMER_MAXIMUM } from '../../util/waiting';

/** The end of one schedule, for `check`. `error`: the error with which `task.result()` would reject. */
export type CrashTestEnd<Result = unknown> = { readonly schedule: string } & (
  | { readonly outcome: 'completed'; readonly result: Result; readonly error?: undefined }
  | { readonly outcome: 'failed' | 'cancelled'; readonly result?: undefined; readonly error: Error }
);

/** Options of {@link crashTest}. Only `check` is required. */
export interface CrashTestOptions<Result = unknown> extends LocalTaskOptions {
  /** Runs before each schedule. It must clear everything that the agents change, such as fake services. */
  readonly reset?: () => unknown;
  /** Runs after each schedule in which the task ends. The test fails if it throws or returns false. */
  readonly check: (end: CrashTestEnd<Result>) => unknown;
  /** Name of the only schedule to run, as a failure prints it. Default: all schedules. */
  readonly only?: string;
  /** Outcome of the run without faults. Default `completed`. */
  readonly expectedOutcome?: 'completed' | 'failed';
  /** Longest duration of one schedule in ms. Default 60,000. */
  readonly timeLimit?: number;
}

/** A schedule after which the task waits for a person or a message. */
export interface WaitingSchedule {
  readonly schedule: string;
  readonly description: string;
  readonly advice: string;
}

export interface CrashTestReport {
  /** Number of schedules that passed `check`. */
  readonly passed: number;
  /** Schedules that neither passed nor failed. `check` does not run for them. */
  readonly waiting: readonly WaitingSchedule[];
  /** Schedules whose fault did not happen, because the task took another path than before. */
  readonly unreached: readonly string[];
  /** Schedules that did not run, because the task has too many branches. The option `only` runs one. */
  readonly untried: readonly string[];
  /** Number of requests that went to a model. All other calls reused an answer. */
  readonly modelRequests: number;
}

const TIME_LIMIT = 60_000;
const ENDINGS = {
  completed: 'the task completed',
  failed: 'the task failed',
  cancelled: 'the task ended as cancelled',
};

/**
 * Runs a task once, then with a crash at each fault point, a failure of each step, a cancellation at each
 * step and a timeout of each wait. Calls that only such a fault reaches get their faults too. It needs no server, skips retry intervals and the waits of `run`, and reuses the answers of models.
 * Rejects with a {@link CrashTestError} for the shortest schedule that fails.
 *
 * @example
 * ```ts
 * await crashTest('trip', { city: 'Oslo' }, {
 *   reset: () => bank.clear(),
 *   check: ({ outcome }) => assert.equal(bank.charges.length, outcome === 'completed' ? 1 : 0),
 * });
 * ```
 */
export async function crashTest<Task extends TypedTask>(
  task: Task['name'],
  input: InputOfTask<Task>,
  options: CrashTestOptions<ResultOrAny<Task>>,
): Promise<CrashTestReport> {
  checkOptions(options);
  const only = options.only === undefined ? undefined : parseSchedule(options.only);
  const inputs = new MemoryArtifacts();
  const local = await LocalTask.prepare('crashTest', task, input, inputs, options);
  const test = new CrashTest(task, local, inputs, options);
  return only === undefined ? test.runAll() : test.runOnly(only);
}

class CrashTest<Result> {
  private passed = 0;
  private readonly waiting: WaitingSchedule[] = [];
  private readonly avoidable: WaitingSchedule[] = [];
  private readonly unreached: string[] = [];
  private readonly answers = new ModelAnswers();

  constructor(
    private readonly name: string,
    private readonly task: LocalTask,
    private readonly inputs: MemoryArtifacts,
    private readonly options: CrashTestOptions<Result>,
  ) {}

  async runAll(): Promise<CrashTestReport> {
    const schedules = new Schedules();
    for (const schedule of schedules) {
      const run = this.newRun(schedule);
      const failure = await this.test(run);
      if (failure === undefined) schedules.extend(schedule, run.points);
      else throw (failure.cause !== undefined && (await this.resetFailure(schedule))) || failure;
    }
    if (this.unreached.length > 0 && this.passed + this.waiting.length === 1)
      throw new CadreError('InputInvalid', `The crash test of "${this.name}" reached no fault. ${FIX_PATH}`);
    return this.report(schedules.untried);
  }

  async runOnly(schedule: Schedule): Promise<CrashTestReport> {
    const run = this.newRun(schedule);
    const failure = await this.test(run);
    if (!run.hasAllFaults) throw inputInvalid('`only`', 'a schedule of this task', scheduleName(schedule));
    if (failure !== undefined) throw failure;
    return this.report();
  }

  private newRun(schedule: Schedule): ScheduleRun {
    return new ScheduleRun(this.task, schedule, this.answers, this.inputs);
  }

  /** Runs the task without faults again. If that fails too, earlier schedules have left something behind. */
  private async resetFailure(failed: Schedule): Promise<CrashTestError | undefined> {
    const failure = failed.length === 0 ? undefined : await this.test(this.newRun([]));
    if (failure === undefined) return undefined;
    const { schedule, description, cause } = failure;
    return new CrashTestError({ task: this.name, schedule, description, fix: FIX_RESET }, cause);
  }

  /** Runs and counts a schedule. Returns its failure. */
  private async test(run: ScheduleRun): Promise<CrashTestError | undefined> {
    const { reset, check, expectedOutcome = 'completed', timeLimit = TIME_LIMIT } = this.options;
    const schedule = scheduleName(run.schedule);
    const isFirst = run.schedule.length === 0;
    const failure = (ending: string, fix: string, cause?: unknown): CrashTestError =>
      new CrashTestError(
        { task: this.name, schedule, description: tellStory(run.story, ending), fix },
        cause,
      );
    await reset?.();
    const outcome = await run.execute(timeLimit);
    const { state } = run.log;
    if (outcome === undefined) return failure(String(run.signal.reason), FIX_ENDLESS);
    if (!run.hasAllFaults) this.unreached.push(schedule);
    if (outcome.kind === 'blocked') {
      const error = outcomeError(state, outcome);
      const { ending, advice, isMistake, isAvoidable } = explainWait(run, error);
      if (isMistake) return failure(ending, advice);
      if (isFirst) throw error;
      const waiting = { schedule, description: tellStory(run.story, ending), advice };
      this.waiting.push(waiting);
      if (isAvoidable) this.avoidable.push(waiting);
      return undefined;
    }
    const end: CrashTestEnd<Result> =
      outcome.kind === 'completed'
        ? {
            schedule,
            outcome: 'completed',
            result: (await load(run.artifacts, resultOutput(state))) as Result,
          }
        : {
            schedule,
            // A task that reaches its time limit fails.
            outcome:
              outcome.kind === 'cancelled' && state.cancellation !== 'timeLimit' ? 'cancelled' : 'failed',
            error: outcomeError(state, outcome),
          };
    if (isFirst && end.outcome === 'completed') this.task.checkApprovals(state);
    if (isFirst && end.outcome !== expectedOutcome) {
      const fix = `${FIX_FIRST_RUN} If this outcome is intended, set \`expectedOutcome: '${end.outcome}'\`.`;
      return failure(ENDINGS[end.outcome], fix, end.error);
    }
    try {
      if ((await check(end)) === false) throw new Error('`check` returned false');
    } catch (error) {
      return failure(ENDINGS[end.outcome], usualFix(run), error);
    }
    // `check` usually accepts a task that has failed and was undone.
    if (end.outcome === 'failed' && expectedOutcome === 'completed' && run.mustRecover)
      return failure(ENDINGS.failed, recoveryFix(run), end.error);
    if (run.hasAllFaults) this.passed += 1;
    return undefined;
  }

  private report(untried: readonly string[] = []): CrashTestReport {
    const { passed, waiting, avoidable, unreached } = this;
    const [first] = avoidable;
    if (first !== undefined) {
      const count = `${waiting.length} of ${passed + waiting.length} schedules of "${this.name}"`;
      const message = `${count} end with a wait and were not checked. For example, ${first.description}. ${first.advice}`;
      process.emitWarning(message, { code: 'CADRE_CRASH_TEST' });
    }
    if (unreached.length > 0) {
      const message = `The crash test of "${this.name}" did not reach the faults of ${unreached.length} schedules, such as '${unreached[0]}'. ${FIX_PATH}`;
      process.emitWarning(message, { code: 'CADRE_CRASH_TEST' });
    }
    if (untried.length > 0) {
      const message = `The crash test of "${this.name}" did not try ${untried.length} schedules, such as '${untried[0]}', because the task has too many branches. Test it with a smaller input, or run a schedule with \`only\`.`;
      process.emitWarning(message, { code: 'CADRE_CRASH_TEST' });
    }
    return { passed, waiting, unreached, untried, modelRequests: this.answers.requests };
  }
}

function checkOptions<Result>(options: CrashTestOptions<Result> | undefined): void {
  if (typeof options?.check !== 'function') throw inputInvalid('`check`', 'a function', options?.check);
  refuseUnknownOptions('crashTest', options, {
    reset: true,
    check: true,
    only: true,
    expectedOutcome: true,
    timeLimit: true,
    config: true,
    budget: true,
    context: true,
    tenant: true,
    approvals: true,
    answers: true,
    messages: true,
    knowledge: true,
  });
  const { reset, expectedOutcome = 'completed', timeLimit = TIME_LIMIT } = options;
  if (reset !== undefined && typeof reset !== 'function') throw inputInvalid('`reset`', 'a function', reset);
  if (expectedOutcome !== 'completed' && expectedOutcome !== 'failed')
    throw inputInvalid('`expectedOutcome`', 'completed or failed', expectedOutcome);
  if (!(typeof timeLimit === 'number' && timeLimit >= 1 && timeLimit <= TIMER_MAXIMUM))
    throw inputInvalid('`timeLimit`', `milliseconds from 1 to ${TIMER_MAXIMUM}`, timeLimit);
}
