import type { Command } from 'commander';
import type { Budget } from '../../core/budget/budget';
import { BUDGET_FLAG, BUDGET_HELP, budgetOf } from '../../cli-kit/options/budget-flag';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import { type WorkerFlags, withWorkerOptions } from '../../cli-kit/options/worker-flags';
import type { Execute } from '../../cli-kit/execute';
import { withTeam, writeTask } from '../../cli-kit/task/follow';
import { webUiLink } from '../../cli-kit/links';
import type { Output } from '../../cli-kit/output';
import type { Session } from '../../cli-kit/session';
import { followToEnd } from '../task/task-end';

interface ResumeFlags extends CommonFlags, WorkerFlags {
  readonly budget?: string;
  readonly detach?: boolean;
  readonly follow?: boolean;
  readonly reports: string;
}

export function resumeCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    withWorkerOptions(
      program
        .command('resume')
        .argument('<id>', 'id of the task')
        .option(BUDGET_FLAG, `new limits in total, ${BUDGET_HELP}`)
        .option('--follow', 'print every event and the text of models as they happen')
        .option('--detach', 'resume the task, print its new id, and do not wait'),
    ).option('--reports <folder>', 'folder for the report', 'reports'),
  ).action((id: string, flags: ResumeFlags) =>
    execute(flags, (output) => {
      const more = flags.budget === undefined ? {} : budgetOf(flags.budget);
      return withTeam(
        flags,
        output,
        (session, signal) => resume(id, more, session, { flags, output, signal }),
        { repair: () => ({ ids: [id] }) },
      );
    }),
  );
}

interface Run {
  readonly flags: ResumeFlags;
  readonly output: Output;
  readonly signal: AbortSignal;
}

async function resume(id: string, more: Budget, session: Session, run: Run): Promise<number> {
  const began = Date.now();
  const task = await session.client.task(id).resume({ budget: more });
  const link = webUiLink(session.at, task.id);
  const { output } = run;
  output.line(`  resumes ${id}`);
  writeTask(task, link, output);
  return followToEnd(task, { session, link, began, ...run });
}
