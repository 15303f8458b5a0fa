/**
 * Runs one step of an agent to its end: asks for approval, calls the agent, and waits for a person if the
 * agent asks a question or the step is parked. Every change is recorded as an event, at the point where
 * history records the same fact.
 */
import { CancellationScope, condition, isCancellation, workflowInfo } from '@temporalio/workflow';
import { APPROVAL_VALID_FOR, inputHash } from '../../core/task/approval';
import { isQuestionFailure, readQuestionFailure } from '../../core/task/questions';
import { actRequest } from '../../core/engine/requests';
import { type StepAction, stepAction, isShielded } from '../../core/engine/step-action';
import { type Refusal, afterRefusal, isRefusal, isWakeable } from '../../core/breaker/refusal';
import {
  failureDetails,
  failureInfo,
  recordedOfFailure,
  usageOfCancellation,
} from '../../core/errors/failure-info';
import { type FailureInfo, isHandedBack, type FailureType } from '../../core/errors/failures';
import type { AgentStep } from '../../core/task/plan';
import { approvalSubject } from '../../core/task/step-inputs';
import type { ActOutcome, ActRequest } from '../../core/task/activity-payloads';
import { outcomeEvents, failureEvent, refusalEvents } from '../../core/event-log/step-events';
import { type HandedBack, hasProgressed, readHandedBack } from '../../core/attempt/handed-back';
import {
  type TaskState,
  agentOf,
  approvalOf,
  mustComplete,
  planStep,
  stepState,
} from '../../core/event-log/state';
import { usageField } from '../../core/budget/usage';
import { formatActSummary } from '../../core/task/step-notes';
import { callAgent } from './agent-call';
import type { HumanInput } from './human-input';
import { sleepAfterRefusal } from '../breaker/sleep-after-refusal';
import type { TaskRecord } from '../event-log/task-record';
import { withRecheck } from '../run/timers';
import { carriesWaits, isDraining } from './draining';
import { callsOf } from '../../core/delegation/call-tree';
import { waitsAtLimit } from '../../core/delegation/full-task';
import { jsonBytes } from '../../core/values/json';
import { separatesAgents } from '../../core/task/replacement';
import { patched } from '../patches';
import type { EarlyUndos } from '../saga/early-undos';
import { flattensHandoffs } from '../../core/delegation/handoff-limits';

/** A step whose question and checkpoint are larger keeps its slot. This limits the size of the state. */
const SLOTLESS_MAXIMUM_BYTES = 2048;

/** Slots for steps in flight. A step that waits for a breaker or a person frees its slot. */
export interface StepSlots {
  free(): void;
  /** Takes a slot if one is free. */
  tryTake(): boolean;
  /** Takes a slot without waiting, even above the limit. Only for a step that starts no more activities. */
  take(): void;
  /** Waits until the batch of a row has a slot for it. Returns undefined if there is nothing to wait for. */
  ofBatch(): Promise<void> | undefined;
  /** Counts an open question of a step without a slot. Returns false if there are too many, unless `always`. */
  tryAsk(always: boolean): boolean;
  endAsk(): void;
  /** Lets the scheduler decide again. */
  notify(): void;
}

/** The fields of an attempt that both its event and its request have. */
type AttemptRules = Pick<ActRequest, 'separatesAgents' | 'flattensHandoffs'>;

interface Approval {
  /** Hash of the approved input. */
  readonly hash: string;
  /** Time at which the approval expires, in ms since 1970. */
  readonly until: number;
}

export class StepRun {
  /** The output, if the state has only a reference to it and the agent was asked to return the value too. */
  returned: unknown;
  /** The last approval. */
  private approved: Approval | undefined;
  /** Data to pass to the next attempt, such as the checkpoint of a worker that stopped. */
  private handedBack: HandedBack | undefined;
  /** The last refusal for which the step has waited. */
  private heldBy: Refusal | undefined;

  /** Outputs larger than `inlineMaximum` bytes are kept in the artifact store. */
  constructor(
    private readonly task: TaskRecord,
    private readonly humanInput: HumanInput,
    private readonly undos: EarlyUndos,
    private readonly step: AgentStep,
    private readonly inlineMaximum: number,
    /** Extra request fields for a step of workflow code, which is in no plan. */
    private readonly inWorkflowCode?: Pick<ActRequest, 'added' | 'returnMaximum' | 'madeByCode'>,
    /** Absent if the number of parallel steps has no limit. */
    private readonly slots?: StepSlots,
    /**
     * Assigns the step to another agent after a failure. Returns false if there is none. Default: no
     * reassignment.
     */
    private readonly reassign?: (failure: FailureInfo) => Promise<boolean>,
  ) {
    // A refusal from an earlier run: try again at once, because the breaker knows how much of the wait is
    // left. A throttle wakes the step instead, unless the task has resumed under another id.
    const now = this.now();
    const hasSameId = workflowInfo().continuedFromExecutionRunId !== undefined;
    if (now.kind === 'refused' && !(isWakeable(now) && hasSameId)) this.heldUntilNow(now);
  }

  /**
   * Runs the step. Resolves to undefined if it has completed, is suspended or was cancelled, and to the failure if it has
   * run out of attempts. Rejects with the cancellation if the step had not begun.
   */
  async execute(): Promise<FailureInfo | undefined> {
    for (;;) {
      const now = this.now();
      const action = this.action();
      if (now.kind === 'failed') {
        const mayReassign = action?.kind === 'reassign';
        const isReassigned = await (mayReassign && this.reassign?.(now.failure));
        if (!isReassigned) return now.failure;
        continue;
      }
      if (action === undefined || action.kind === 'pass') return undefined;
      if ('handedBack' in now) this.handedBack = now.handedBack;
      const waitsForPerson = action.kind === 'waitForResolution' || action.kind === 'waitForAnswer';
      const slots = waitsForPerson ? this.beginWait() : undefined;
      if (slots !== undefined) {
        await this.waitForPerson(slots, action);
        // The next run resumes here.
        if (this.leaves()) return undefined;
      } else if (action.kind === 'waitForResolution') {
        await this.shieldPastPivot(() => this.resolution());
        // Rechecks of a caller may continue for a long time.
        if (this.task.state.calls !== undefined && this.continuesInNextRun()) return undefined;
      } else if (action.kind === 'waitForAnswer') {
        const isAnswered = await this.uncancellable(() => this.answered(action.until));
        // The next run resumes here.
        if (!isAnswered) return undefined;
      } else if (action.kind === 'waitForBreaker' && this.heldBy !== action.refusal) {
        // Wait once per refusal. The state still shows it in the next round, which tries again.
        await this.uncancellable(() => this.hold(action.refusal));
        // The next run resumes here.
        if (this.continuesInNextRun()) return undefined;
      } else if (this.isHeld()) {
        await this.uncancellable(() => this.waitForUndo());
        // The next run resumes here.
        if (this.leaves()) return undefined;
      } else {
        const needsApproval = this.step.approval !== undefined;
        if (needsApproval) {
          const mayStart = await this.uncancellable(() => this.obtainApproval());
          if (!mayStart) {
            // The next run resumes here.
            if (this.leaves()) return undefined;
            // The next round reads the answer from the state.
            continue;
          }
        }
        const slot = this.slots?.ofBatch();
        if (slot !== undefined) {
          // The approval may expire during the wait, so check it again.
          await slot;
          continue;
        }
        // A pass may have become due while the approval was checked.
        if (this.task.waitRules.rechecksStart && this.action() === undefined) return undefined;
        // Other work may have failed during the approval.
        if (needsApproval && this.isHeld()) continue;
        // The attempt of a pivot ignores cancellations. So check here for one that arrived while another
        // agent was being assigned.
        if (this.isCancelled()) await CancellationScope.current().cancelRequested;
        const { before, historyLength, rules } = this.begin();
        try {
          this.succeeded(await this.shieldPastPivot(() => this.call(rules)));
          if (this.now().kind === 'suspended') return undefined;
        } catch (error) {
          this.ended(error, before, historyLength);
        }
      }
    }
  }

  private action(): StepAction | undefined {
    return stepAction(
      this.task.state,
      this.step,
      this.reassign !== undefined,
      this.task.waitRules.pivotYields,
    );
  }

  /**
   * Begins a wait for a person, and returns the slots if the step frees its slot meanwhile. Returns undefined for a
   * step of workflow code, which has none, and under the rules of earlier releases.
   */
  private beginWait(): StepSlots | undefined {
    return this.slots !== undefined && this.task.waitRules.beginWait() === 'freesSlot'
      ? this.slots
      : undefined;
  }

  /** Waits without a slot for an answer or a resolution, or until the task must continue as new. */
  private waitForPerson(slots: StepSlots, action: StepAction): Promise<void> {
    const wait = (): Promise<unknown> =>
      action.kind === 'waitForAnswer'
        ? this.humanInput.answered(this.step.id, action.until, () => this.leaves())
        : this.resolution();
    const run = async (): Promise<void> => {
      if (jsonBytes(this.now()) > SLOTLESS_MAXIMUM_BYTES || !slots.tryAsk(false)) await wait();
      else await this.withoutSlot(slots, () => wait().finally(() => slots.endAsk()));
    };
    return action.kind === 'waitForAnswer' ? this.uncancellable(run) : this.shieldPastPivot(run);
  }

  /** Starts the undo of failed work. Returns true if the next attempt must wait for it. */
  private isHeld(): boolean {
    this.undos.advance();
    return this.undos.holds(this.step);
  }

  /** Waits without a slot, because a late undo may need a person. */
  private waitForUndo(): Promise<void> {
    const wait = (): Promise<void> => condition(() => !this.undos.holds(this.step) || this.leaves());
    const slots = this.beginWait();
    return slots === undefined ? wait() : this.withoutSlot(slots, wait);
  }

  /** Asks for approval without a slot. If too many questions are open, it first waits until one is answered. */
  private requestApproval(slots: StepSlots, hash: string): Promise<void> {
    const { id, approval, kind } = this.step;
    return this.withoutSlot(slots, async () => {
      let asks = slots.tryAsk(kind === 'pivot');
      if (!asks)
        await condition(() => this.leaves() || this.action() === undefined || (asks = slots.tryAsk(false)));
      if (!asks) return;
      try {
        const answered = this.humanInput.approval(id, hash, approval?.answerWithin, () => this.leaves());
        // The task's function may have results that it could not get while the pivot was due.
        if (kind === 'pivot') slots.notify();
        await answered;
      } finally {
        slots.endAsk();
      }
    });
  }

  /** Frees the slot during `wait`. Afterwards, waits for a slot if the step can start. */
  private async withoutSlot(slots: StepSlots, wait: () => Promise<unknown>): Promise<void> {
    slots.free();
    let entered = false;
    try {
      await wait();
      await condition(() => this.leaves() || this.action()?.kind !== 'start' || (entered = slots.tryTake()));
    } finally {
      if (!entered) slots.take();
    }
  }

  /** Returns true if the next run must continue a step that waits, or has waited, for a person. */
  private leaves(): boolean {
    if (!this.task.waitRules.movesToNextRun || !this.continuesInNextRun()) return false;
    const now = this.now();
    if (now.kind === 'asking') return true;
    // The state lacks the checkpoint of a worker that has stopped.
    const isRecorded = this.handedBack === undefined || 'handedBack' in now || now.kind === 'refused';
    return isRecorded && carriesWaits(this.task);
  }

  /** Waits for a person. A caller that its code has parked also continues after a deployment. */
  private resolution(): Promise<void> {
    const now = this.now();
    const wait = (): Promise<void> => this.humanInput.resolution(this.step.id, () => this.leaves());
    const hasChanged = now.kind === 'parked' && now.failure.type === ('CodeChanged' satisfies FailureType);
    const mayRecover = this.step.run !== undefined && !waitsAtLimit(this.task.state, this.step.id);
    return hasChanged || mayRecover ? withRecheck(this.task, this.step, wait) : wait();
  }

  private now() {
    return stepState(this.task.state, this.step.id);
  }

  /**
   * Runs `work` uncancellable if the step is a pivot or comes after one. An interrupted pivot could be
   * neither undone nor completed safely.
   */
  private shieldPastPivot<Result>(work: () => Promise<Result>): Promise<Result> {
    const forward = isShielded(this.task.state, this.step);
    return forward ? CancellationScope.nonCancellable(work) : work();
  }

  /** Runs `work` uncancellable once the pivot may have taken effect. */
  private uncancellable<Result>(work: () => Promise<Result>): Promise<Result> {
    return mustComplete(this.task.state) ? CancellationScope.nonCancellable(work) : work();
  }

  private isCancelled(): boolean {
    return CancellationScope.current().consideredCancelled && !mustComplete(this.task.state);
  }

  /** Waits until the breaker may allow the step again, or until the task must continue as new. */
  private async hold(refused: Refusal): Promise<void> {
    this.heldUntilNow(refused);
    // A waiting step with a checkpoint keeps its slot. This limits the number of checkpoints in the state.
    const slots = refused.checkpoint === undefined ? this.slots : undefined;
    slots?.free();
    let entered = false;
    const timer = new CancellationScope();
    try {
      await timer.run(() =>
        Promise.race([sleepAfterRefusal(this.step.id, refused), condition(() => this.continuesInNextRun())]),
      );
      timer.cancel();
      if (slots !== undefined && !this.continuesInNextRun()) {
        await condition(() => (entered = slots.tryTake()));
      }
    } finally {
      if (!entered) slots?.take();
    }
  }

  /**
   * Marks the refusal as waited for, and keeps its data for the next attempt. An approval may be asked for in
   * between.
   */
  private heldUntilNow(refused: Refusal): void {
    this.heldBy = refused;
    this.handedBack = afterRefusal(refused);
  }

  /** Waits for the answer to the agent's question, or until the task must continue as new. */
  private answered(until: number | undefined): Promise<boolean> {
    return this.humanInput.answered(this.step.id, until, () => this.continuesInNextRun());
  }

  private continuesInNextRun(): boolean {
    return this.inWorkflowCode === undefined && isDraining(this.task);
  }

  /** Asks for approval unless the step has a valid one. Resolves to true if the step may start now. */
  private async obtainApproval(): Promise<boolean> {
    const { id, approval } = this.step;
    if (approval === undefined) return true;
    this.addToPlan();
    const hash = inputHash(approvalSubject(this.task.state, this.step));
    if (this.isApproved(hash)) return true;
    const validFor = approval.validFor ?? APPROVAL_VALID_FOR;
    // A suspended caller has started with an approval, and only renews it.
    if (this.now().kind !== 'suspended') {
      const slots = this.beginWait();
      if (slots !== undefined) {
        this.approved = this.readApproval(hash, validFor) ?? this.approved;
        if (this.isApproved(hash)) return true;
        // The next round of `execute` reads the answer from the state.
        await this.requestApproval(slots, hash);
        return false;
      }
      if (!(await this.humanInput.approval(id, hash, approval.answerWithin))) return false;
    }
    this.approved = { hash, until: Date.now() + validFor };
    return true;
  }

  private isApproved(hash: string): boolean {
    return this.approved?.hash === hash && Date.now() < this.approved.until;
  }

  /** Returns the state's approval of the input with this `hash`. It may be from an earlier run, and may have expired. */
  private readApproval(hash: string, validFor: number): Approval | undefined {
    const { state } = this.task;
    const given = approvalOf(state, this.step.id);
    if (given?.hash !== hash) return undefined;
    // A caller renews its approval each time it continues, which the state does not show.
    const isRenewed = this.approved === undefined && callsOf(state, this.step.id).length > 0;
    return { hash, until: (isRenewed ? Date.now() : given.at) + validFor };
  }

  private agent(): string {
    return agentOf(this.task.state, this.step) ?? this.step.agent;
  }

  /** Adds the step to the plan if it is not there yet, so that the log contains its definition. */
  private addToPlan(): void {
    if (planStep(this.task.state, this.step.id) === undefined) {
      this.task.record({ type: 'stepAdded', step: this.step });
    }
  }

  /** Records the start of an attempt. Returns the previous state, the length of the history, and the attempt's rules. */
  private begin(): { before: TaskState; historyLength: number; rules: AttemptRules } {
    const before = this.task.before(this.step.id);
    this.addToPlan();
    const separates = separatesAgents(this.task.state, this.step) && patched('separates-agents');
    const flattens = flattensHandoffs(this.task.state, this.step) && patched('flattens-handoffs');
    const rules: AttemptRules = {
      ...(separates && { separatesAgents: true }),
      ...(flattens && { flattensHandoffs: true }),
    };
    this.task.record({
      type: 'stepScheduled',
      step: this.step.id,
      agent: this.agent(),
      term: this.task.state.term,
      ...rules,
    });
    return { before, historyLength: workflowInfo().historyLength, rules };
  }

  private call(rules: AttemptRules): Promise<ActOutcome> {
    const { id } = this.step;
    const agent = this.agent();
    const limit = this.task.clocks.remainingLimit(this.task.state, id, Date.now());
    const step =
      limit.scheduleToClose === undefined
        ? this.step
        : { ...this.step, policy: { ...this.step.policy, ...limit } };
    return callAgent(this.task, step, {
      agent,
      envelope: this.task.envelope(id, 'act'),
      activityId: id,
      instruction: formatActSummary(this.task.state, this.step),
      request: { ...this.request(), ...rules },
    });
  }

  private succeeded(outcome: ActOutcome): void {
    this.returned = outcome.returned;
    for (const event of outcomeEvents(this.task.state, this.step.id, outcome)) this.task.record(event);
  }

  /** Records why an attempt ended without an output. Throws the cancellation if the attempt never began. */
  private ended(error: unknown, before: TaskState, historyLength: number): void {
    const { id } = this.step;
    const failure = failureInfo(error);
    const asked = isQuestionFailure(failure) ? readQuestionFailure(failureDetails(error)) : undefined;
    if (asked !== undefined) this.humanInput.ask(id, { agent: this.agent(), asked, ...usageField(failure) });
    else if (isHandedBack(failure)) {
      const why = hasProgressed(failureDetails(error)) ? ({ progressed: true } as const) : {};
      this.task.record({ type: 'stepHandedBack', step: id, ...why });
      this.handedBack = readHandedBack(failureDetails(error));
    } else if (isRefusal(failure)) {
      const details = failureDetails(error);
      for (const event of refusalEvents(this.task.state, id, this.agent(), failure, details)) {
        this.task.record(event);
      }
    } else if (!isCancellation(error)) {
      this.task.record(failureEvent(this.task.state, id, failure, recordedOfFailure(error)));
    } else if (workflowInfo().historyLength === historyLength) {
      // The step was cancelled in the workflow task that scheduled it. It was never sent to Temporal, so
      // remove it from the state.
      this.task.restore(id, before);
      throw error;
    } else this.task.record({ type: 'stepCancelled', step: id, ...usageOfCancellation(error) });
  }

  private request(): ActRequest {
    const { handedBack } = this;
    this.handedBack = undefined;
    return {
      ...actRequest(this.task.state, this.step, this.inlineMaximum, handedBack, this.reassign !== undefined),
      ...this.inWorkflowCode,
      ...(this.undos.holdsWritesOf(this.step) && { writesWait: true }),
    };
  }
}
