/**
 * Questions that a task asks people. An open question is in the state and in the memo, where clients find it.
 * It is also in the search attribute if the task was started with that attribute. An answer is a workflow
 * update.
 */
import {
  CancellationScope,
  condition,
  sleep,
  upsertMemo,
  upsertSearchAttributes,
  workflowInfo,
} from '@temporalio/workflow';
import { type HumanAnswer, readHumanAnswer } from '../../core/task/approval';
import { withApplicationFailure } from '../../core/errors/failure-info';
import { CadreError, inputInvalid } from '../../core/errors/failures';
import { canonicalJson } from '../../core/values/json';
import {
  HAS_ATTRIBUTE,
  NEEDS_ATTENTION,
  NEEDS_ATTENTION_ATTRIBUTE,
  WAITING_TENANT_MEMO,
} from '../../core/naming/names';
import { hashParking, waitId } from '../../core/task/bulk-retry';
import { type Question, openQuestions } from '../../core/task/details';
import { type TaskPhase, isUnwinding, pivotPassed, stepState, planStep } from '../../core/event-log/state';
import {
  ASKED_MEMO,
  type AttemptWithQuestion,
  type HumanDecision,
  answerEvents,
  answerTimer,
  askedMemo,
  checkAnswer,
  isParked,
  questionAskedEvent,
  readHumanDecision,
  resolvedEvents,
  timerEvents,
  withdrawnEvent,
} from '../../core/task/human-input';
import { omitUndefined } from '../../core/values/omit-undefined';
import { dismissalEvents, waitsOnlyForUser } from '../../core/thread/dismissal';
import { isTurn } from '../../core/thread/turn-of-task';
import type { TaskRecord } from '../event-log/task-record';
import { QuestionHook } from '../hooks/question-hook';
import { hasFailedUndo } from '../../core/saga/compensation-stack';
import { checkLateUndoDecision } from '../../core/saga/late-undos';
import { findAcceptObstacle, hashChanges } from '../../core/delegation/acceptance';
import { findRunningStep, waitsAtLimit } from '../../core/delegation/full-task';

export class HumanInput {
  /** Number of waits for a person, a timer or a message that have ended in this run. */
  waitsEnded = 0;
  readonly hook: QuestionHook;
  /** Deadlines of the open questions, by step, in ms since 1970. */
  private readonly deadlines = new Map<string, number>();
  /** Present during {@link showOnceAfter}. */
  private deferred: { isDue: boolean } | undefined;

  /**
   * `own`: true for a saga in workflow code. Its log does not know a step before it starts, so the question
   * describes the step.
   */
  constructor(
    private readonly task: TaskRecord,
    private readonly options: { readonly own?: boolean } = {},
  ) {
    this.hook = new QuestionHook(task);
  }

  /** Resolves when a person has resolved the parked step or compensation, or `later` returns true. */
  async resolution(step: string, later = (): boolean => false): Promise<void> {
    this.show();
    try {
      await condition(() => !isParked(this.task.state, step) || later());
    } finally {
      this.waitsEnded += 1;
      this.show();
    }
  }

  /**
   * Asks for approval of `step` with the input that has this `hash`. Resolves to true if a person approves.
   * Waits like {@link answered}.
   */
  approval(
    step: string,
    hash: string,
    answerWithin: number | undefined,
    later?: () => boolean,
  ): Promise<boolean> {
    const until = untilOf(answerWithin);
    this.task.record({ type: 'approvalRequested', step, hash, ...omitUndefined({ until }) });
    return this.answered(step, until, later);
  }

  /** Records the question that the agent of `step` asks a person. */
  ask(step: string, ended: AttemptWithQuestion): void {
    this.task.record(questionAskedEvent(step, ended, untilOf(ended.asked.answerWithin)));
    this.show();
  }

  /**
   * Waits until the question of `step` is answered or `until` (in ms since 1970) has passed. Resolves to true
   * if the step may run. Resolves to false as soon as `later` returns true, and leaves the question open.
   * Withdraws the question if the wait is cancelled.
   */
  async answered(step: string, until: number | undefined, later = (): boolean => false): Promise<boolean> {
    this.show();
    const { kind: asks } = stepState(this.task.state, step);
    const asking = (): boolean => stepState(this.task.state, step).kind === asks;
    const timer = new CancellationScope();
    if (until !== undefined) {
      this.deadlines.set(step, until);
      void timer.run(() => this.limit(step, until)).catch(() => undefined);
    }
    try {
      await condition(() => !asking() || later());
    } catch (error) {
      if (asking()) this.task.record(withdrawnEvent(this.task.state, step));
      // Lets the other cancelled steps withdraw their questions too, so that the memo is written once.
      if (this.task.waitRules.sharesMemoWrite) await Promise.resolve();
      throw error;
    } finally {
      this.waitsEnded += 1;
      timer.cancel();
      this.deadlines.delete(step);
      this.show();
    }
    return stepState(this.task.state, step).kind === 'waiting';
  }

  /**
   * Throws InputInvalid if `candidate` is not a resolution, and NotParked if its step does not wait for one.
   */
  checkResolving(candidate: unknown): HumanDecision {
    return withApplicationFailure(() => {
      const resolving = readHumanDecision(candidate);
      const { state } = this.task;
      const { step, how } = resolving;
      checkLateUndoDecision(state, step, how);
      if (how === 'release') return resolving;
      if (!isParked(state, step)) {
        const parked = openQuestions(state).filter(({ kind }) => kind === 'parked');
        const others =
          parked.length === 0 ? 'no step does' : `${parked.map((one) => one.step).join(', ')} does`;
        throw new CadreError('NotParked', `The step "${step}" does not wait for a person; ${others}`);
      }
      const isAboutStep = state.parkedSave === undefined && !hasFailedUndo(state, step);
      if (how === 'accept') {
        const obstacle = isAboutStep ? findAcceptObstacle(state, step) : 'no call has changed';
        if (obstacle !== undefined) throw inputInvalid('`how`', `another decision, since ${obstacle}`, how);
      }
      if (how === 'skip' && isAboutStep && waitsAtLimit(state, step)) return resolving;
      if (state.parkedSave !== undefined && how === 'fail')
        throw inputInvalid('`how`', 'retry or skip, since only the knowledge is left', how);
      if (state.parkedSave !== undefined) return resolving;
      if (how === 'fail' && (isUnwinding(state) || pivotPassed(state))) {
        throw inputInvalid('`how`', 'retry or skip, since the task can no longer fail', how);
      }
      if (how === 'fail' && hasFailedUndo(state, step))
        throw inputInvalid('`how`', 'retry or skip, since the undo of the step has failed', how);
      if (how === 'skip' && planStep(state, step)?.run !== undefined && !pivotPassed(state)) {
        throw inputInvalid('`how`', 'retry or fail, since the task would end without its result', how);
      }
      return resolving;
    });
  }

  /**
   * Validates an update like {@link checkResolving}. Also refuses a decision about an earlier wait, and one that keeps
   * unfinished work. A replay must not make these checks, because histories of 0.3.0 can have such a retry.
   */
  validateResolving(candidate: unknown): void {
    const { step, how, wait, hash } = this.checkResolving(candidate);
    const { state } = this.task;
    const identify = (one: Question): string | undefined =>
      how === 'accept' && one.kind === 'parked' ? hashChanges(one.failure) : waitId(state, one);
    const isShown = (one: Question): boolean => one.step === step && identify(one) === wait;
    const isOnCard = (one: Question): boolean => one.kind === 'parked' && hashParking(state, one) === hash;
    withApplicationFailure(() => {
      if (hash !== undefined && !openQuestions(state).some(isOnCard))
        throw new CadreError('NotParked', `The step "${step}" was parked again. Read its new question`);
      if (wait !== undefined && !openQuestions(state).some(isShown))
        throw new CadreError('NotParked', `The step "${step}" has failed again since the preview`);
      const keeps = how === 'skip' && waitsAtLimit(state, step) && !hasFailedUndo(state, step);
      const running = keeps ? findRunningStep(state, step) : undefined;
      if (running !== undefined)
        throw new CadreError(
          'NotParked',
          `The step "${running}" is still running, and \`skip\` would undo its work. Decide again when it has ended`,
        );
    });
  }

  /** Resolves a parked step or compensation. */
  resolve(candidate: unknown): HumanDecision {
    const resolving = this.checkResolving(candidate);
    for (const event of resolvedEvents(this.task.state, resolving)) this.task.record(event);
    return resolving;
  }

  /**
   * Throws InputInvalid if `candidate` is not a valid answer, and NotAsked if it does not answer the current
   * question.
   */
  checkAnswering(candidate: unknown): HumanAnswer {
    return withApplicationFailure(() => {
      const answering = readHumanAnswer(candidate);
      const { step } = answering;
      // If the timer has fired, its event comes first in history. A question from an earlier run may not have
      // a timer yet, so the deadline is checked here too.
      const asks = stepState(this.task.state, step);
      const until = this.deadlines.get(step) ?? ('until' in asks ? asks.until : undefined);
      if (until !== undefined && Date.now() >= until) {
        throw new CadreError('NotAsked', `The question of step "${step}" has expired`);
      }
      checkAnswer(this.task.state, answering);
      return answering;
    });
  }

  /** Answers the open question of a step. */
  answer(candidate: unknown): HumanAnswer {
    const answering = this.checkAnswering(candidate);
    for (const event of answerEvents(this.task.state, answering, Date.now())) this.task.record(event);
    return answering;
  }

  /** Throws NotAsked unless the task is a turn that waits only for approvals or browser calls. */
  validateDismissal(): void {
    // The state does not show a timer that has fired in this workflow task, but history has it before the update.
    const hasExpired = [...this.deadlines.values()].some((until) => Date.now() >= until);
    if (isTurn(workflowInfo().workflowId) && waitsOnlyForUser(this.task.state) && !hasExpired) return;
    withApplicationFailure(() => {
      throw new CadreError(
        'NotAsked',
        'The task is not a turn that waits only for approvals or browser calls',
      );
    });
  }

  /** Refuses the open questions of a turn, and skips its unfinished steps. Returns false if it has other work. */
  dismiss(): boolean {
    const events = dismissalEvents(this.task.state, Date.now());
    for (const event of events) this.task.record(event);
    return events.length > 0;
  }

  /** Runs `work`, and writes the questions that it opens to the memo together. */
  showOnceAfter(work: () => void): void {
    const deferred = (this.deferred = { isDue: false });
    try {
      work();
    } finally {
      this.deferred = undefined;
    }
    if (deferred.isDue) this.show();
  }

  private async limit(step: string, until: number): Promise<void> {
    const summary = answerTimer(step);
    await sleep(Math.max(0, until - Date.now()), { summary });
    for (const event of timerEvents(this.task.state, summary)) this.task.record(event);
  }

  /** Updates the memo and the search attribute, and starts `onQuestion`, if the open questions have changed. */
  show(): void {
    if (this.deferred !== undefined && this.task.waitRules.sharesMemoWrite) {
      this.deferred.isDue = true;
      return;
    }
    this.hook.update();
    const { phase } = this.task.state;
    const waits = isWaiting(phase) ? phase.step : null;
    const asked = askedMemo(this.task.state, this.options);
    const { memo = {} } = workflowInfo();
    const changes = {
      ...((memo[NEEDS_ATTENTION] ?? null) === waits ? {} : { [NEEDS_ATTENTION]: waits }),
      ...(canonicalJson(memo[ASKED_MEMO] ?? {}) === canonicalJson(asked) ? {} : { [ASKED_MEMO]: asked }),
    };
    if (Object.keys(changes).length === 0) return;
    upsertMemo(
      waits === null ? changes : { ...changes, [WAITING_TENANT_MEMO]: this.task.state.tenant ?? '' },
    );
    if (memo[HAS_ATTRIBUTE] !== true) return;
    const value = isWaiting(phase) ? phase.kind : 'no';
    upsertSearchAttributes([{ key: NEEDS_ATTENTION_ATTRIBUTE, value }]);
  }
}

/** Returns the deadline for an answer, in ms since 1970. */
function untilOf(within: number | undefined): number | undefined {
  return within === undefined ? undefined : Date.now() + within;
}

/** True if a step waits for a person. */
function isWaiting(phase: TaskPhase): phase is Extract<TaskPhase, { kind: (typeof WAITING)[number] }> {
  return WAITING.some((kind) => kind === phase.kind);
}

const WAITING = ['needsAttention', 'awaitingApproval', 'awaitingAnswer'] as const;
