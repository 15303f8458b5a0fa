/** The steps of a `Saga`: checks each one, runs it, and keeps its output. */
import { CancelledFailure } from '@temporalio/common';
import { CancellationScope, proxyLocalActivities } from '@temporalio/workflow';
import { deepCopy } from '../../core/values/deep-copy';
import { rootCause } from '../../core/engine/ending';
import { toApplicationFailure } from '../../core/errors/failure-info';
import { CadreError, type FailureInfo } from '../../core/errors/failures';
import { jsonBytes } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type Stored, isArtifactReference } from '../../core/values/stored';
import type { UndoneStep } from '../../core/task/activity-payloads';
import {
  type AgentStep,
  type Step,
  INLINE_BUDGET_BYTES,
  INLINE_MINIMUM_BYTES,
  PLAN_MAXIMUM_STEPS,
  kindProblem,
  addedStepProblem,
  stepNeeds,
} from '../../core/task/plan';
import {
  type TaskState,
  isGivenUp,
  isUnwinding,
  pivotPassed,
  planStep,
  stepState,
} from '../../core/event-log/state';
import type { AnyTeam } from '../../core/team/team';
import type { HumanInput } from '../task/human-input';
import type { CompensationContext, SagaCompensation, SagaStep } from './saga-step';
import { StepRun } from '../task/step-run';
import type { TaskRecord } from '../event-log/task-record';
import { describeUnknownOption } from '../../core/errors/ignored-options';
import { StepScheduler } from '../task/step-scheduler';
import { callsOf, subtreeOf } from '../../core/delegation/call-tree';
import { LOAD_ACTIVITY } from '../../core/naming/names';
import { patched } from '../patches';
import { EarlyUndos } from './early-undos';
import { isUndoneHalfway } from '../../core/saga/failed-work';

/** Larger outputs cannot enter a workflow: Temporal's limit is 2 MB. */
const OUTPUT_MAXIMUM_BYTES = 1024 * 1024;
/** Limit for all steps together, so that a later run can receive them and undo them. */
const STEPS_MAXIMUM_BYTES = 512 * 1024;
/** Largest output that is kept in the state while there is room for all. */
const INLINE_BYTES = 8 * 1024;

const GIVEN_UP: FailureInfo = { type: 'Cancelled', message: 'An earlier run has cancelled and undone it' };

export class SagaSteps {
  readonly undos: EarlyUndos;
  /** The kinds of the running steps, by id. */
  private readonly open = new Map<string, AgentStep['kind']>();
  /** The ids of this run's steps. */
  private readonly used = new Set<string>();
  /** Outputs of this run's steps that the state has only as a reference. */
  private readonly outputs = new Map<string, unknown>();
  /** Size of each step in bytes, by id. */
  private readonly sizes = new Map<string, number>();
  private outputBytes: number;
  private readonly inputsOf = new Map<string, (undo: CompensationContext) => unknown>();

  /** `ready` resolves when steps may start; `isClosing` is true once none may. */
  constructor(
    private readonly task: TaskRecord,
    private readonly humanInput: HumanInput,
    private readonly ready: () => Promise<void>,
    private readonly isClosing: () => boolean,
  ) {
    this.undos = new EarlyUndos(task, humanInput, false, (step, undoes) =>
      this.compensationInput(step.id, undoes),
    );
    const { plan, steps } = task.state;
    for (const step of plan?.steps ?? []) this.sizes.set(step.id, jsonBytes(step));
    this.outputBytes = jsonBytes(steps);
  }

  /** The ids of the running steps. */
  get running(): readonly string[] {
    return [...this.open.keys()];
  }

  /** Runs a step and returns its output. A step that an earlier run completed is not run again. */
  async run(id: string, given: SagaStep<AnyTeam, string>): Promise<unknown> {
    if (this.isClosing()) throw tooLate(id);
    if (this.used.has(id)) throw refused(`Two steps have the id "${id}": give each a different id`);
    if (stepState(this.task.state, id).kind !== 'completed') this.checkPivotRunsAlone(id, given.kind);
    // The code may change the input after this call, which must not change what a person approves.
    const step = given.approval === undefined || patched('copy-step') ? deepCopy(given) : given;
    this.used.add(id);
    this.open.set(id, given.kind);
    try {
      await this.ready();
      if (this.isClosing()) throw tooLate(id);
      return deepCopy(await this.carryOut(id, step));
    } finally {
      this.open.delete(id);
      if (planStep(this.task.state, id) === undefined) {
        this.used.delete(id);
        this.sizes.delete(id);
      }
    }
  }

  /** Computes the input of a compensation with the workflow's code. An error in that code is thrown as such, not as a failure. */
  async compensationInput(step: string, undoes: UndoneStep): Promise<unknown> {
    const make = this.inputsOf.get(step);
    if (make === undefined) return undefined;
    const { input, outcome, output, reason } = undoes;
    const known = output === undefined ? {} : { output: await this.valueOf(step, output) };
    try {
      const made = deepCopy(make(deepCopy({ input, outcome, ...known, reason })));
      const bytes = jsonBytes(made);
      if (bytes > OUTPUT_MAXIMUM_BYTES)
        throw new TypeError(`it has ${bytes} bytes, the limit is ${OUTPUT_MAXIMUM_BYTES}`);
      if (made === undefined || bytes > 0) return made;
      throw new TypeError('it is not JSON');
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : String(cause);
      throw new Error(`Cannot compute the input of the compensation of step "${step}": ${why}`, { cause });
    }
  }

  /** Returns undefined for an output that no artifact store has any more. */
  private async valueOf(step: string, output: Stored): Promise<unknown> {
    if (this.outputs.has(step)) return this.outputs.get(step);
    if (isArtifactReference(output) && output.bytes > OUTPUT_MAXIMUM_BYTES) return undefined;
    return loadStored(output, `output of ${step}`).catch(() => undefined);
  }

  private async carryOut(id: string, given: SagaStep<AnyTeam, string>): Promise<unknown> {
    const { compensate } = given;
    if (compensate && compensate.inputOf !== undefined) this.inputsOf.set(id, compensate.inputOf);
    if (stepState(this.task.state, id).kind === 'completed') return this.outputOf(id);
    const { compensate: _compensate, instruction = '', trusted = false, ...rest } = given;
    const { agent, input, ...added } = { ...rest, ...serialisable(compensate) };
    const step: AgentStep = { id, agent, instruction, ...omitUndefined({ input }), ...added };
    if (planStep(this.task.state, id) === undefined) this.check(step);
    const made = input === undefined || trusted ? {} : { madeByCode: true as const };
    const own = { added, returnMaximum: OUTPUT_MAXIMUM_BYTES, ...made };
    if (isUndoneHalfway(this.task.state, step)) throw stepFailed(step, GIVEN_UP, this.task.state);
    this.undos.giveUp((this.task.state.plan?.steps ?? []).filter((one) => this.isGivenUp(one)));
    const run = new StepRun(this.task, this.humanInput, this.undos, step, this.inlineMaximum(), own);
    let failure = await run.execute();
    if (callsOf(this.task.state, id).length > 0) failure = await this.runCalls(step, run);
    if (failure !== undefined) throw stepFailed(step, failure, this.task.state);
    if (run.returned !== undefined) this.outputs.set(id, run.returned);
    this.outputBytes += jsonBytes(stepState(this.task.state, id));
    return this.outputOf(id);
  }

  /** Returns true if the step has failed or was cancelled. A step that a budget has stopped may continue later. */
  private isGivenUp(step: Step): boolean {
    const { state } = this.task;
    const { id, call } = step;
    if (call !== undefined || this.open.has(id) || stepState(state, id).kind === 'completed') return false;
    const states = [step, ...subtreeOf(state, id)].map((one) => stepState(state, one.id));
    if (states.some((now) => now.kind === 'failed' && now.failure.short !== undefined)) return false;
    return this.used.has(id) || isGivenUp(state, id) || isUndoneHalfway(state, step);
  }

  /** Runs the calls of a step, and the step again, until it ends. Returns its failure. */
  private async runCalls(step: AgentStep, run: StepRun): Promise<FailureInfo | undefined> {
    const scheduler = new StepScheduler(this.task, this.humanInput, {
      reassigns: false,
      undos: this.undos,
      within: { step, run },
    });
    try {
      await CancellationScope.cancellable(() => scheduler.runSteps({ steps: [step] }));
    } catch (error) {
      throw toApplicationFailure(error);
    }
    const now = stepState(this.task.state, step.id);
    return now.kind === 'failed' ? now.failure : undefined;
  }

  /**
   * Returns the size limit for outputs in the state. It keeps the state small enough to be the input of a
   * later run.
   */
  private inlineMaximum(): number {
    const free = INLINE_BUDGET_BYTES - this.outputBytes - this.open.size * INLINE_BYTES;
    return free > 0 ? INLINE_BYTES : INLINE_MINIMUM_BYTES;
  }

  /** A pivot runs alone: once it is done, a step next to it could no longer be undone. */
  private checkPivotRunsAlone(id: string, kind: AgentStep['kind']): void {
    const pivot = [...this.open].find(([, one]) => one === 'pivot');
    const [other] = kind === 'pivot' ? this.open.keys() : [];
    if (pivot !== undefined) {
      throw refused(`Step "${id}" cannot start while the pivot "${pivot[0]}" runs: await the pivot first`);
    }
    if (other !== undefined)
      throw refused(`The pivot "${id}" cannot start while step "${other}" runs: await the step first`);
  }

  /** Refuses a step that would be invalid in a plan at this point. */
  private check(step: AgentStep): void {
    const { policies, plan } = this.task.state;
    const problem = addedStepProblem(step, new Set(Object.keys(policies)));
    const wrong = problem ?? kindProblem({ steps: [step] }, policies);
    if (wrong !== undefined) {
      const type = wrong.code === 'UnknownAgent' ? 'AgentUnknown' : 'PlanInvalid';
      throw toApplicationFailure(new CadreError(type, wrong.message));
    }
    const open = stepNeeds(step).find((need) => stepState(this.task.state, need).kind !== 'completed');
    if (open !== undefined)
      throw refused(`Step "${step.id}" refers to step "${open}", which has not completed`);
    if (isUnwinding(this.task.state))
      throw refused(`Step "${step.id}" cannot start: the saga is being undone`);
    const undone = step.kind === 'compensable' || Boolean(step.compensate);
    if (pivotPassed(this.task.state) && (step.kind === 'pivot' || undone)) {
      throw refused(
        `Step "${step.id}" comes after the pivot and can never be undone: set its kind to "retryable"`,
      );
    }
    if (/^\d+$/.test(step.id)) {
      throw refused(
        `The step id "${step.id}" has only digits, like the ids of your own activities: add a letter`,
      );
    }
    const count = plan?.steps.length ?? 0;
    if (count >= PLAN_MAXIMUM_STEPS) {
      throw refused(`Cannot add step "${step.id}": a saga has at most ${PLAN_MAXIMUM_STEPS} steps`);
    }
    this.sizes.set(step.id, jsonBytes(step));
    const bytes = [...this.sizes.values()].reduce((sum, size) => sum + size, 0);
    if (bytes > STEPS_MAXIMUM_BYTES) {
      throw refused(
        `With step "${step.id}" the steps have ${bytes} bytes, and a saga's limit is ${STEPS_MAXIMUM_BYTES}: pass large inputs by reference, such as an artifact of context.artifacts or a path`,
      );
    }
  }

  private outputOf(id: string): unknown {
    const state = stepState(this.task.state, id);
    if (state.kind === 'cancelled') throw new CancelledFailure(`Step "${id}" was cancelled`);
    if (state.kind !== 'completed')
      throw toApplicationFailure(new CadreError('StepFailed', `Step "${id}" has no output`));
    const { output } = state;
    if (!isArtifactReference(output)) return output.value;
    if (this.outputs.has(id)) return this.outputs.get(id);
    // The output is from an earlier run.
    if (output.bytes <= OUTPUT_MAXIMUM_BYTES) return loadStored(output, `output of ${id}`);
    const message = `The output of step "${id}" has ${output.bytes} bytes, and a workflow's limit is ${OUTPUT_MAXIMUM_BYTES}: let its agent store the data in context.artifacts and return the reference`;
    throw toApplicationFailure(new CadreError('AgentOutputInvalid', message));
  }
}

/** The serialisable part of a compensation. */
function serialisable(compensate: false | SagaCompensation | undefined): Pick<AgentStep, 'compensate'> {
  if (compensate === undefined || compensate === false) return compensate === false ? { compensate } : {};
  checkOptionNames('`compensate` in a Saga', compensate, { agent: true, input: true, inputOf: true });
  const { agent, input } = compensate;
  return { compensate: { agent, ...omitUndefined({ input }) } };
}

function stepFailed(own: AgentStep, ownFailure: FailureInfo, state: TaskState): unknown {
  const { step, failure } = rootCause(state, { kind: 'failed', step: own, failure: ownFailure });
  const { id, agent = 'vote' } = step;
  // Code that runs without a task budget expects StepFailed, also if a daily budget is reached.
  const short = (state.budget ?? state.tenant) === undefined ? undefined : failure.short;
  return toApplicationFailure(
    new CadreError(
      short === undefined ? 'StepFailed' : 'BudgetReached',
      `Step "${id}" (${agent}) failed: ${failure.message}`,
      {
        details: { ...short, failed: { step: id, agent, failure } },
      },
    ),
  );
}

function tooLate(id: string): unknown {
  return refused(`Step "${id}" cannot start: the saga is ending`);
}

export function refused(message: string): unknown {
  return toApplicationFailure(new CadreError('InputInvalid', message));
}

/** Refuses an unknown option, except in the replay of a run that has ignored it. */
export function checkOptionNames(owner: string, given: object, known: object): void {
  const message = describeUnknownOption(owner, given, known);
  if (message !== undefined && patched('refuses-unknown-options')) throw refused(message);
}

type LoadActivities = { [LOAD_ACTIVITY](stored: Stored): Promise<unknown> };

/**
 * Returns a stored value. Loads it with a local activity if the state has only a reference. Fails as
 * ArtifactMissing if no store has it after 5 attempts. Waits while the store is down.
 */
async function loadStored(stored: Stored, what: string): Promise<unknown> {
  if ('value' in stored) return stored.value;
  const { [LOAD_ACTIVITY]: load } = proxyLocalActivities<LoadActivities>({
    startToCloseTimeout: '10 seconds',
    retry: { initialInterval: 100, maximumInterval: '10 seconds' },
    localRetryThreshold: '5 seconds',
    summary: what,
  });
  return load(stored);
}
