import type { Command } from 'commander';
import { TaskFailedError } from '../../client/task/task-failed-error';
import type { TaskHandle } from '../../assembly/task-handle';
import type { FailureType } from '../../core/errors/failures';
import { safeToResumeAt } from '../../core/saga/saga-resume';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import { type WorkerFlags, withWorkerOptions } from '../../cli-kit/options/worker-flags';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { follow, withTeam, writeTask } from '../../cli-kit/task/follow';
import { webUiLink } from '../../cli-kit/links';
import { type Output, duration } from '../../cli-kit/output';
import { reportError } from '../../cli-kit/report-error';
import type { Session } from '../../cli-kit/session';
import { formatUndone } from './undone';
import { writeFirstWarnings } from '../../cli-kit/task/write-warnings';

interface ResumeFlags extends CommonFlags, WorkerFlags {
  readonly detach?: boolean;
  readonly follow?: boolean;
}

export function sagaResumeCommand(saga: Command, execute: Execute): void {
  const resume = saga
    .command('resume')
    .description('undo a terminated or timed-out saga, or complete it if its pivot was passed')
    .argument('<id>', 'id of the terminated task, saga or workflow with sagas')
    .option('--follow', 'print every event and the text of models as they happen')
    .option('--detach', 'resume the saga, print its new id, and do not wait');
  withCommonOptions(withWorkerOptions(resume)).action((id: string, flags: ResumeFlags) =>
    execute(flags, (output) =>
      withTeam(flags, output, (session, signal) => run(id, session, { flags, output, signal }), {
        leader: false,
        repair: () => ({ ended: [id] }),
      }),
    ),
  );
}

interface Run {
  readonly flags: ResumeFlags;
  readonly output: Output;
  readonly signal: AbortSignal;
}

async function run(id: string, session: Session, { flags, output, signal }: Run): Promise<number> {
  const task = await session.client.resumeSaga(id);
  const link = webUiLink(session.at, task.id);
  output.line(`  resumes ${id}`);
  writeTask(task, link, output);
  const wait = (await quietTimeOf(task)) - Date.now();
  if (wait > 0) {
    output.line(
      `  waits   ${duration(wait)}, the time limit of the steps that were running when it was terminated`,
    );
  }
  const code = await follow(task, flags, link, output, signal);
  if (code !== undefined) return code;
  const webUi = link === undefined ? {} : { webUi: link };
  const writeUndone = async (): Promise<number> => {
    const { compensations = [] } = (await task.describe()).state;
    output.confirm(`${id}: ${formatUndone(compensations)} (cadre saga show ${task.id})`);
    output.value({ task: task.id, resumed: id, status: 'undone', compensations, ...webUi });
    return EXIT.done;
  };
  try {
    const outputs = await task.result();
    const { state, warnings } = await task.describe();
    if (state.takenBack) return await writeUndone();
    output.confirm(`${id} had passed its pivot, so its steps are now complete.`);
    writeFirstWarnings(task.id, warnings ?? [], output);
    output.value({ task: task.id, resumed: id, status: 'completed', outputs, warnings, ...webUi });
    return EXIT.done;
  } catch (error) {
    if (!(error instanceof TaskFailedError)) throw error;
    if (error.type !== ('TerminatedBefore' satisfies FailureType)) {
      return reportError(error, output, { task: task.id, resumed: id, status: 'failed' });
    }
    return writeUndone();
  }
}

/** Returns the time in ms since 1970 until which nothing is undone, because steps may still be running. */
async function quietTimeOf(task: TaskHandle): Promise<number> {
  for await (const event of task.events()) {
    return event.type === 'taskResumed' ? safeToResumeAt({ ...event, overrides: {} }) : 0;
  }
  return 0;
}
