import { type BatchInput, JUDGE_TASK, keepsTeamKnowledge, rowRoot } from '../core/batch';
import { CadreError } from '../../../core/errors/failures';
import type { TaskEvent } from '../../../core/event-log/event';
import { makeGoal } from '../../../core/task/input';
import { stepNeeds, type Plan, validatePlan } from '../../../core/task/plan';
import type { TaskState } from '../../../core/event-log/state';
import type { AnyAgent } from '../../../activities/define-agent';
import { checkedPolicies } from '../../../activities/saga/pin';
import { type Task, planOf } from '../../../activities/tasks/define-task';
import { taskNamed } from '../../../activities/tasks/tasks-by-name';
import { queueRefused } from '../../../activities/tasks/queue-key';
import { checkColumns } from './check-fields';
import { readRowInput } from './typed-row';
import { planFunction } from '../../../activities/run/function-plan';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { scopeOf } from '../../../core/task/task-scope';
import { pivotInRow } from '../../../core/delegation/call-limits';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { refuseRepeatedWrite } from './refuse-repeated-writes';
import { refuseWritesOfAgents, refuseWritesOfPlan, refuseWritesOfRun } from './refuse-writes';

/** Makes the plans of a batch's rows. */
export class RowPlanner {
  /** Policies of plans that were checked, by their steps without the inputs. */
  private readonly shapes = new Map<string, TaskState['policies']>();

  constructor(
    private readonly batch: BatchInput,
    private readonly root: string,
    private readonly agents: ReadonlyMap<string, AnyAgent>,
    private readonly tasks: ReadonlyMap<string, Task>,
    private readonly artifacts: ArtifactStore,
  ) {}

  /** Returns the first events of a row, as an ordinary task has them. Throws InputInvalid, PlanInvalid. */
  async start(row: number, input: unknown): Promise<TaskEvent[]> {
    const { task: name, version, mapped } = this.batch;
    const task = taskNamed(this.tasks, name);
    const typed = this.typeRow(task, input);
    const plan = await (task.run ? planFunction(task, typed, this.artifacts) : planOf(task, typed));
    if (mapped !== undefined && task.run === undefined) checkUndoable(plan);
    const policies = task.run ? {} : this.policiesOf(plan);
    const goal = { goal: makeGoal(name, typed), ...(version === 1 ? {} : { generatedGoal: true as const }) };
    return [
      {
        type: 'taskStarted',
        root: rowRoot(this.root, row),
        ...goal,
        ...scopeOf(this.batch),
        ...(keepsTeamKnowledge(this.batch) && { keepsTeamKnowledge: true }),
        ...omitUndefined({ mapped }),
      },
      { type: 'planned', plan, policies, by: 'caller', term: 0 },
    ];
  }

  /** Makes the checks that need the team's definitions. They refuse all rows or none. Throws InputInvalid and TaskExists. */
  checkStart(input: unknown): void {
    const { task, fromTable, repeats = [] } = this.batch;
    if (fromTable) checkColumns(taskNamed(this.tasks, task), input, 'the table');
    for (const row of repeats) refuseRepeatedWrite(row, [...this.agents.values()]);
  }

  /** Throws InputInvalid if the batch is read-only, and the row or the judge can write. */
  async refuseWrites(input: unknown): Promise<void> {
    const { task: name, readOnly } = this.batch;
    if (readOnly === undefined) return;
    const team = [...this.agents.values()];
    if (readOnly.judge !== undefined) refuseWritesOfAgents('the judge', [readOnly.judge], team);
    if (name === JUDGE_TASK) return;
    const task = taskNamed(this.tasks, name);
    if (task.run !== undefined) return refuseWritesOfRun(task, team);
    let plan: Plan;
    try {
      plan = await planOf(task, this.typeRow(task, input));
    } catch {
      // `start` fails such a row.
      return;
    }
    refuseWritesOfPlan(name, plan, team);
  }

  private typeRow(task: Task, input: unknown): unknown {
    return this.batch.mapped === undefined ? readRowInput(task, input, this.batch) : input;
  }

  /** Rows have different inputs, but mostly the same steps. They are checked once. */
  private policiesOf(plan: Plan): TaskState['policies'] {
    const shape = JSON.stringify(plan.steps.map((step) => [{ ...step, input: undefined }, stepNeeds(step)]));
    return this.shapes.getOrInsertComputed(shape, () => checkedPolicies(plan, this.agents));
  }

  /** Returns the error if no row can have a plan on this worker. */
  fault(): CadreError | undefined {
    const { task: name } = this.batch;
    if (this.tasks.get(name)?.queue) return queueRefused(name);
    const planned = [...this.tasks.values()].flatMap((task) =>
      task.workflow === undefined ? [task.name] : [],
    );
    if (planned.includes(name)) return undefined;
    const own = planned.filter((one) => one !== JUDGE_TASK);
    const got = this.tasks.has(name) ? 'is workflow code' : 'the worker does not have';
    return new CadreError(
      'InputInvalid',
      `Expected \`task\` to be a task with \`run\` or \`plan\` (${own.join(', ') || 'there is none'}), got "${name}", which ${got}`,
    );
  }
}

/** Throws unless the row of a map can be undone later. Its undo is a task, so the limits of a task's plan apply. */
function checkUndoable(plan: Plan): void {
  const pivot = plan.steps.find(({ kind }) => kind === 'pivot');
  if (pivot !== undefined) throw pivotInRow(pivot);
  validatePlan(plan, undefined);
}
