import { inlineBytesAt } from '../../core/delegation/call-limits';
import { RUN_STEP } from '../../core/delegation/types';
import type { Plan } from '../../core/task/plan';
import type { ArtifactStore } from '../../storage/artifact-store';
import { inputFields } from '../delegation/prepare-calls';
import { type Task, checkedTaskInput } from '../tasks/define-task';
import { isJson } from '../../core/json';
import { omitUndefined } from '../../core/omit-undefined';

/**
 * Returns the first plan of a task with `run`: one step, which adds the others. Throws InputInvalid. The step has
 * the parsed input, so that generated defaults stay the same. If JSON cannot hold that, each replay parses again.
 */
export async function planFunction(task: Task, input: unknown, artifacts: ArtifactStore): Promise<Plan> {
  const parsed = await checkedTaskInput(task, input);
  const run = isJson(parsed) ? {} : { parses: true as const };
  const fields = await inputFields(artifacts, run.parses ? input : parsed, inlineBytesAt(0));
  return {
    steps: [{ id: RUN_STEP, agent: task.name, instruction: '', run, ...fields }],
    result: RUN_STEP,
    ...omitUndefined({ sharesKnowledge: task.sharesKnowledge }),
  };
}
