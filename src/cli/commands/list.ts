import { type Command, Option } from 'commander';
import type { TaskSummary } from '../../client/task/list-tasks';
import { formatRows } from '../../features/batch/format/rows';
import { formatUnreadable } from '../../format/unreadable';
import { resumeId } from '../../core/names';
import { type CommonFlags, withCommonOptions } from '../options/connection-options';
import type { Execute } from '../execute';
import { EXIT } from '../exit';
import { type Output, duration, stamp, table } from '../output';
import { openSession } from '../session';
import { wholeNumber } from '../options/whole-number';
import { formatUndo } from '../../format/undo';
import { writeThreads } from '../../features/thread/cli/thread-list';

interface ListFlags extends CommonFlags {
  readonly limit: number;
  readonly needsAttention?: boolean;
  readonly owner?: string;
}

export function listCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('list')
      .description('list the tasks of the cadre: running ones first, then the latest')
      .option('--needs-attention', 'only tasks that wait for a person (see cadre inbox)')
      .addOption(
        new Option('--owner <user>', 'list the threads of this owner instead').conflicts('needsAttention'),
      )
      .option('--limit <n>', 'maximum number of tasks, from 1 to 10,000', wholeNumber(1, 10_000), 20),
  ).action((flags: ListFlags) => execute(flags, (output) => list(flags, output)));
}

async function list(flags: ListFlags, output: Output): Promise<number> {
  const session = await openSession(flags);
  try {
    if (flags.owner !== undefined)
      return await writeThreads(session.client, flags.owner, flags.limit, output);
    const rows: string[][] = [];
    const tasks: TaskSummary[] = [];
    for await (const task of session.client.list({
      limit: flags.limit,
      needsAttention: flags.needsAttention ?? false,
    })) {
      output.value(task);
      tasks.push(task);
      const took = duration((task.endedAt ?? Date.now()) - task.startedAt);
      const status =
        task.needsAttention === undefined
          ? (formatUndo(task.undo) ?? task.status)
          : `waits: ${task.needsAttention}`;
      rows.push([task.id, status, stamp(task.startedAt), took, formatGoal(task)]);
    }
    if (rows.length === 0) {
      const which = flags.needsAttention ? 'No task waits for a person' : 'No tasks';
      output.line(`${which} in the cadre "${session.config.cadre}" (namespace "${session.at.namespace}").`);
    } else {
      for (const line of table([['TASK', 'STATUS', 'STARTED (UTC)', 'TOOK', 'GOAL'], ...rows]))
        output.line(line);
      const warning = formatUnreadable(
        tasks.flatMap(({ id, unreadable }) => (unreadable ? [{ id, ...unreadable }] : [])),
      );
      if (warning !== undefined) output.line(`\n${output.paint('yellow', '!')} ${warning}`);
      if (tasks.some((task) => isLeftOver(task, tasks))) {
        output.line();
        output.line('  → Terminated tasks may have steps to undo: cadre saga sweep finds and undoes them.');
      }
    }
    return EXIT.done;
  } finally {
    await session.close();
  }
}

/** Returns the goal, and for a batch the rows that have ended. */
function formatGoal({ goal, rows }: TaskSummary): string {
  return rows === undefined ? goal : `${goal} (${formatRows(rows)})`;
}

/** Returns true if a task was cut off, and none of `tasks` has resumed it. */
function isLeftOver({ id, status }: TaskSummary, tasks: readonly TaskSummary[]): boolean {
  const cutOff = status === 'terminated' || status === 'timedOut';
  return cutOff && !tasks.some((task) => task.id === resumeId(id));
}
