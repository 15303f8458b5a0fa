import type { JSX } from 'preact';
import type { TaskSummary } from '../../../../client/task/list-tasks';
import { displayAgent, displayMessage } from '../../../../core/naming/display-names';
import { totalOf } from '../../../../core/budget/usage';
import { formatRows } from '../../../batch/format/rows';
import { duration } from '../../../../format/units';
import { formatCost } from '../../../../format/usage';
import { taskPath } from '../data/route';
import { GoalTitle } from './task-title';
import { Link } from './link';
import { ShortTime } from './short-time';
import { Badge, type Tone, summaryLook } from './tone';
import { countOf } from '../../../../core/text/count-of';

export function TaskList({ tasks }: { readonly tasks: readonly TaskSummary[] }): JSX.Element {
  return (
    <ul class="tasks">
      {tasks.map((task) => (
        <li key={task.runId}>
          <TaskRow task={task} />
        </li>
      ))}
    </ul>
  );
}

function TaskRow({ task }: { readonly task: TaskSummary }): JSX.Element {
  const { id, goal, kind, startedAt, endedAt, rows, usage = [], unreadable, error, warnings } = task;
  const { agents = [], owner, tenant, thread } = task;
  const labels = {
    [agents.length > 1 ? 'agents' : 'agent']: agents.map((name) => displayAgent(name)).join(', '),
    owner,
    tenant,
    thread,
  };
  const { microUsd } = totalOf(usage);
  return (
    <Link to={taskPath(id)} class="task-row">
      <Badge {...rowLook(task)} />
      <span class="goal">
        <GoalTitle goal={goal || id} />
      </span>
      <span class="faint id">
        {error && (
          <span class="task-error">
            <strong>{error.type}</strong> {displayMessage(error.message, kind === 'batch' ? undefined : id)}
          </span>
        )}
        {warnings !== undefined && <span class="task-warnings warning">{countOf(warnings, 'warning')}</span>}
        <span class="task-labels">
          {Object.entries(labels).map(
            ([name, value]) =>
              value && (
                <span key={name}>
                  {name} <bdi>{value}</bdi>
                </span>
              ),
          )}
          <span>
            {kind === 'task' ? '' : `${kind} · `}
            {id}
            {rows !== undefined && ` · ${formatRows(rows)}`}
            {unreadable !== undefined && ` · ${unreadable.type}`}
          </span>
        </span>
      </span>
      <span class="faint cost">{microUsd === 0 ? '' : formatCost(usage)}</span>
      <span class="faint took">{duration((endedAt ?? Date.now()) - startedAt)}</span>
      <ShortTime at={startedAt} />
    </Link>
  );
}

/** Marks a completed task or batch that has warnings. */
function rowLook(task: TaskSummary): { tone: Tone; text: string } {
  const look = summaryLook(task, task.rows?.failed);
  const hasWarnings = task.warnings !== undefined || task.rows?.warnings !== undefined;
  return look.tone === 'done' && hasWarnings ? { ...look, tone: 'partial' } : look;
}
