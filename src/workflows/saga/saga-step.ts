/** The types of a step that workflow code gives to a `Saga`. */
import type { StepOutcome } from '../../core/saga/compensation-stack';
import type { FailureInfo } from '../../core/errors/failures';
import type { AgentStep } from '../../core/task/plan';
import type { AgentInput, AgentName } from '../../core/team/team';

/** A step of a `Saga`. */
export interface SagaStep<Team, Name extends AgentName<Team>>
  extends Omit<AgentStep, 'id' | 'agent' | 'instruction' | 'needs' | 'input' | 'compensate'> {
  readonly agent: Name;
  /** Description of the work, shown next to the step. Default: none. */
  readonly instruction?: string;
  readonly input: AgentInput<Team, Name>;
  /**
   * True if the input contains no untrusted text. A model that receives it may then use tools that write.
   * Default: false, because the input may contain outputs of other steps.
   */
  readonly trusted?: boolean;
  /**
   * The undo of the step. By default, the `compensate` function of its agent undoes it, if there is one.
   * `false`: the step is never undone. With a `SagaCompensation`, another agent undoes it, and its input can
   * be computed. If the workflow was terminated, that code cannot run. The agent then gets
   * `{ input, outcome, output?, reason }`, as it does if no input is given.
   */
  readonly compensate?: false | SagaCompensation;
}

/** Another agent, whose `act` undoes a step. */
export interface SagaCompensation {
  readonly agent: string;
  readonly input?: unknown;
  readonly inputOf?: (undo: CompensationContext) => unknown;
}

/** Data from which the input of a compensation can be computed. */
export interface CompensationContext {
  readonly input: unknown;
  /** `unknown`: the step failed, timed out or was interrupted, and may have had its effect. */
  readonly outcome: StepOutcome;
  /** Present if the outcome is `completed`. */
  readonly output?: unknown;
  /** Why the step is undone. */
  readonly reason: FailureInfo;
}
