/** Reads the first events of a task's run from its input. */
import { type SagaOptions, sagaOptionProblems, storedSagaOptions } from '../saga/compensation-stack';
import type { TaskEvent } from './event';
import { findResume } from '../task/resume';
import { type SagaInput, sagaPlan, sagaProblems } from '../saga/saga-input';
import { type TaskBudget, readBudget, readParent, taskBudget } from '../budget/budget';
import type { HistoryFact } from './history-facts';
import { isRecord, valueAt } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';
import type { WorkflowSettings } from '../task/workflow-settings';
import { type TaskScope, readScope, scopeOf } from '../task/task-scope';

/**
 * Returns a run's first events. The workflow and the log share this function. If the input is invalid, the
 * events have the fields that can be read. `runStart`: start of the run, in ms since 1970. `own`: the settings
 * of a user's workflow, in whose input `budget`, `parent`, `context` and `tenant` have no special meaning.
 */
export function startEvents(
  input: unknown,
  runRoot: string,
  runStart: number,
  own?: WorkflowSettings,
): TaskEvent[] {
  const resume = own?.resume ?? findResume(input);
  if (resume !== undefined)
    return [{ type: 'taskResumed', origin: resume.origin, snapshot: resume.snapshot }];
  const { root, at } = own?.firstRun ?? { root: runRoot, at: runStart };
  const fields = isRecord(input) ? input : {};
  const given: Record<string, unknown> = { ...fields, ...own };
  const { goal, name, docs, encoding } = given;
  const options = readStartOptions(given);
  const title = goal ?? name;
  const budget = makeStartBudget(own ?? given, root, at);
  const deadline = earliest(
    options?.timeLimit === undefined ? undefined : at + options.timeLimit,
    budget?.until,
  );
  const untrusted = valueAt(own ?? given, ['parent', 'untrusted']);
  const gated = valueAt(own ?? given, ['parent', 'gatedAgents']);
  const begun: TaskEvent = {
    type: 'taskStarted',
    root,
    goal: typeof title === 'string' ? title : '',
    ...(given['generatedGoal'] === true ? { generatedGoal: true } : {}),
    ...(typeof docs === 'string' ? { docs } : {}),
    ...(typeof docs === 'string' && typeof encoding === 'string' && { encoding }),
    ...omitUndefined({ options, deadline, budget }),
    ...startScope(own ?? given),
    ...(typeof untrusted === 'string' && { untrusted }),
    ...(Array.isArray(gated) && { gatedAgents: gated.filter((agent) => typeof agent === 'string') }),
  };
  const { budget: _budget, parent: _parent, context: _context, tenant: _tenant, ...saga } = fields;
  if (!Array.isArray(given['steps']) || sagaProblems(own === undefined ? saga : fields).length > 0)
    return [begun];
  const plan = sagaPlan(given as unknown as SagaInput);
  return [begun, { type: 'planned', plan, policies: {}, by: 'caller', term: 0 }];
}

function makeStartBudget(
  { budget, parent }: { readonly budget?: unknown; readonly parent?: unknown },
  root: string,
  at: number,
): TaskBudget | undefined {
  if (budget === undefined && parent === undefined) return undefined;
  try {
    return taskBudget(root, at, {
      budget: budget === undefined ? undefined : readBudget(budget),
      parent: parent === undefined ? undefined : readParent(parent),
    });
  } catch {
    return undefined;
  }
}

function startScope(start: Pick<WorkflowSettings, 'context' | 'tenant' | 'parent'>): TaskScope {
  try {
    return readScope(scopeOf(start, start.parent));
  } catch {
    return {};
  }
}

/** Returns the earlier of two times that may be absent. */
export function earliest(a: number | undefined, b: number | undefined): number | undefined {
  return a === undefined ? b : Math.min(a, b ?? a);
}

function readStartOptions(input: Record<string, unknown>): SagaOptions | undefined {
  if (sagaOptionProblems(input).length > 0) return undefined;
  const options = storedSagaOptions(input);
  return Object.keys(options).length === 0 ? undefined : options;
}

/** Returns the `root` of a task's envelopes. It is readable and stays unique if a workflow id is reused. */
export function taskRoot(workflowId: string, firstRunId: string, continuedFrom?: string): string {
  return `${workflowId}/${firstRunId}${continuedFrom === undefined ? '' : `~${continuedFrom}`}`;
}

/** Returns the root of an execution from its first history fact. */
export function makeRoot(fact: HistoryFact & { kind: 'workflowStarted' }): string {
  const { workflowId, firstRunId, continuedFrom, input, settings } = fact;
  return (
    findResume(input)?.snapshot.root ??
    settings?.firstRun?.root ??
    taskRoot(workflowId, firstRunId, continuedFrom)
  );
}
