/**
 * Starts a task in workflow code by its name. Clients do not know which tasks are workflows, so they start the
 * workflow `task`. It continues as new with the type of the task's workflow.
 */
import { ActivityFailure } from '@temporalio/common';
import {
  CancellationScope,
  type WorkflowInboundCallsInterceptor,
  makeContinueAsNewFunc,
  workflowInfo,
} from '@temporalio/workflow';
import { toApplicationFailure } from '../../core/errors/failure-info';
import { isRecord } from '../../core/values/json';
import { BUILT_IN_WORKFLOWS } from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';
import { parseTaskInput } from '../../core/task/input';
import { withSettings } from '../../core/task/workflow-settings';
import { takeSignals } from '../early-messages';
import { resolveTask } from './resolve-task';
import { thisRun } from '../this-run';
import { listBundledWorkflows } from '../sdk-activator';
import { patched } from '../patches';

export const startByName: WorkflowInboundCallsInterceptor = {
  execute(input, runPlanned) {
    const [start] = input.args;
    if (!isRecord(start) || typeof start['task'] !== 'string' || !mayBeWorkflow()) return runPlanned(input);
    return continueIfWorkflow(start['task'], start).then(() => runPlanned(input));
  },
};

/** Projects without workflows skip the look-up. A replay follows the patch marker, even if the bundle has changed. */
function mayBeWorkflow(): boolean {
  return (workflowInfo().unsafe.isReplaying || hasOwnWorkflows()) && patched('start-by-name');
}

function hasOwnWorkflows(): boolean {
  return listBundledWorkflows().some((name) => name !== 'Saga' && !BUILT_IN_WORKFLOWS.includes(name));
}

async function continueIfWorkflow(task: string, start: unknown): Promise<void> {
  const next = await nextRun(task, start).catch((error: unknown) => {
    throw toApplicationFailure(error instanceof ActivityFailure ? error.cause : error);
  });
  // The next run would not receive this cancellation.
  const scope = CancellationScope.current();
  if (scope.consideredCancelled) await scope.cancelRequested;
  if (next !== undefined) await makeContinueAsNewFunc({ workflowType: next.workflow })(...next.args);
}

async function nextRun(
  task: string,
  start: unknown,
): Promise<{ workflow: string; args: unknown[] } | undefined> {
  const { goal, generatedGoal, input, docs, budget, parent, context, tenant, lock, timeLimit, unwinding } =
    parseTaskInput(start);
  const resolved = await resolveTask({ task, input });
  if (resolved === null) return undefined;
  const args = withSettings([resolved.input], {
    ...(generatedGoal ? {} : { goal }),
    ...omitUndefined({ docs, budget, parent, context, tenant, lock, timeLimit, unwinding }),
    ...omitUndefined({ dates: resolved.dates }),
    firstRun: thisRun(),
    signals: takeSignals(),
  });
  return { workflow: resolved.workflow, args };
}
