import type { Command } from 'commander';
import { rowLog } from '../../features/batch/client/row-log';
import type { TaskLineage } from '../../client/task/task-lineage';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { warnOfFlag } from '../../cli-kit/options/ignored-flags';
import { onInterrupt } from '../../cli-kit/interrupt';
import { openLog, writeProblems } from './log-source';
import { type LogFilter, filterOf, writeEvents } from './log-format';
import type { Output } from '../../cli-kit/output';
import { openSession } from '../../cli-kit/session';
import { reportFailedHooks } from '../../cli-kit/failed-hooks';
import { formatUndo } from '../../format/undo';
import { findUndo } from '../../client/task/undo-status';

interface LogFlags extends CommonFlags, LogFilter {
  readonly follow?: boolean;
  readonly tree?: boolean;
}

export function logCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('log')
      .argument('<id>', 'id of the task or saga, or a file of `cadre export`')
      .option('--follow', 'print new events until the task ends')
      .option('--agent <name>', 'only events of this agent')
      .option('--type <types>', 'only events of these types, separated by commas')
      .option('--step <id>', 'only events of this step')
      .option(
        '--tree',
        'show related tasks instead: the original, the forks, and the tasks that resumed them',
      ),
  ).action((id: string, flags: LogFlags) =>
    execute(flags, (output) => (flags.tree ? showFamily(id, flags, output) : showLog(id, flags, output))),
  );
}

async function showLog(id: string, flags: LogFlags, output: Output): Promise<number> {
  const isWanted = filterOf(flags);
  const opened = await openLog(id, flags);
  const interrupt = flags.follow ? onInterrupt(() => undefined) : undefined;
  try {
    const signal = interrupt === undefined ? {} : { signal: interrupt.signal };
    const row = opened.session && (await rowLog(opened.session.client, id));
    if (row !== undefined && flags.follow) warnOfFlag('--follow', 'on a row that is not in a task');
    if (row?.length === 0) output.line(`${id} has not started.`);
    const events = row ?? opened.log.events({ follow: flags.follow ?? false, ...signal });
    try {
      await writeEvents(events, isWanted, output);
    } catch (error) {
      if (!interrupt?.signal.aborted) throw error;
    }
    const undo = opened.session && (await findUndo(opened.session.client.temporal, id));
    if (undo !== undefined) output.line(`${id} is ${formatUndo(undo.status)}: see cadre log ${undo.id}`);
    if (opened.session !== undefined) await reportFailedHooks(opened.session.client, id, output);
    writeProblems(opened.problems(), output);
    return EXIT.done;
  } finally {
    interrupt?.release();
    await opened.close();
  }
}

async function showFamily(id: string, flags: LogFlags, output: Output): Promise<number> {
  await using session = await openSession(flags);
  const eldest = await session.client.family(id);
  output.value(eldest);
  if (!output.json) writeRelative(eldest, { of: id, depth: 0 }, output);
  return EXIT.done;
}

function writeRelative(one: TaskLineage, at: { of: string; depth: number }, output: Output): void {
  const { id, status, forkedAt, resumes, undoes, children } = one;
  const how = resumes
    ? `, ${undoes ? 'undoes' : 'resumes'} it`
    : forkedAt === undefined
      ? ''
      : `, forked at #${forkedAt}`;
  const name = id === at.of ? output.paint('bold', id) : id;
  output.line(`${'  '.repeat(at.depth)}${name}  ${status}${how}`);
  for (const child of children) writeRelative(child, { ...at, depth: at.depth + 1 }, output);
}
