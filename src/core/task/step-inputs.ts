import { fillInput, outputReferences } from './output-reference';
import { type Step, stepNeeds } from './plan';
import { goalFields, withoutGeneratedGoal } from './goal';
import type { Stored } from '../values/stored';
import type { ActRequest, StepInputs } from './activity-payloads';
import { type TaskState, actorOf, stepState } from '../event-log/state';
import { omitUndefined } from '../values/omit-undefined';

/** Returns the data that an agent receives to run or undo a step. */
export function stepInputs(state: TaskState, step: Step): StepInputs {
  const { instruction, input, storedInput, conversation, workspace, call } = step;
  const outputs: Record<string, Stored> = {};
  for (const need of stepNeeds(step)) {
    const needed = stepState(state, need);
    if (needed.kind === 'completed') outputs[need] = needed.output;
  }
  return {
    ...goalFields(state),
    instruction,
    ...omitUndefined({
      input,
      storedInput,
      conversation,
      workspace,
      caller: call?.by,
      untrusted: (call ?? state.mapped ?? state).untrusted,
    }),
    outputs,
  };
}

/**
 * Returns what a person approves: the agent and its input. The `inputHash` of this value identifies the
 * approval.
 */
export function approvalSubject(state: TaskState, step: Step): StepInputs & { readonly agent: string } {
  return { agent: actorOf(state, step), ...stepInputs(state, step) };
}

/** Returns the input for an agent's `act`. `outputs` are the fetched outputs, by step id. */
export function actInput(
  request: Omit<StepInputs, 'outputs'>,
  outputs: Readonly<Record<string, unknown>>,
): unknown {
  const { goal, instruction, input } = withoutGeneratedGoal(request);
  return input === undefined
    ? { goal, instruction, needs: outputs }
    : fillInput(input, new Map(Object.entries(outputs)));
}

/**
 * Placeholder in {@link inputSteps} for an input that workflow code made, because the sources of its data are
 * unknown. No step can have this id.
 */
export const WORKFLOW_CODE = 'workflow code';

/**
 * Returns the steps that contributed outputs to the input for `act`. `undone`: id of the step being undone,
 * if the input describes its outcome or the reason.
 */
export function inputSteps({
  input,
  outputs = {},
  madeByCode,
  untrusted,
  undone,
}: Partial<StepInputs> &
  Pick<ActRequest, 'madeByCode'> & { readonly undone?: string | undefined }): readonly string[] {
  const steps = input === undefined ? Object.keys(outputs) : outputReferences(input);
  const more = [undone, untrusted, madeByCode && WORKFLOW_CODE].filter((origin) => origin !== undefined);
  return more.length === 0 ? steps : [...new Set([...steps, ...more])];
}
