import { inlineBytesAt } from '../../core/delegation/call-limits';
import { RUN_STEP } from '../../core/delegation/types';
import type { Plan } from '../../core/task/plan';
import type { ArtifactStore } from '../../storage/artifact-store';
import { inputFields } from '../delegation/prepare-calls';
import type { Task } from '../tasks/define-task';
import { omitUndefined } from '../../core/values/omit-undefined';
import { functionInput } from '../tasks/function-input';

/** Returns the first plan of a task with `run`: one step, which adds the others. Throws InputInvalid. */
export async function planFunction(task: Task, input: unknown, artifacts: ArtifactStore): Promise<Plan> {
  const { input: recorded, ...run } = await functionInput(task, input);
  const fields = await inputFields(artifacts, recorded, inlineBytesAt(0));
  return {
    steps: [{ id: RUN_STEP, agent: task.name, instruction: '', run, ...fields }],
    result: RUN_STEP,
    ...omitUndefined({ sharesKnowledge: task.sharesKnowledge }),
  };
}
