import { Argument, type Command } from 'commander';
import { waitsAtLimit } from '../../core/delegation/full-task';
import { CadreError } from '../../core/errors/failures';
import { RESOLUTIONS, type Resolution } from '../../core/saga/compensation-stack';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import { type WorkerFlags, withWorkerOptions } from '../../cli-kit/options/worker-flags';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import type { Output } from '../../cli-kit/output';
import { warnIfAnswerWaits } from '../../cli-kit/no-worker-warning';
import { withRepairWorker } from '../../cli-kit/repair/with-repair-worker';
import { openSession } from '../../cli-kit/session';
import { displayStep } from '../../core/naming/display-names';

interface ResolveFlags extends CommonFlags, WorkerFlags {
  readonly note: string;
}

export function sagaResolveCommand(saga: Command, execute: Execute): void {
  withCommonOptions(
    withWorkerOptions(
      saga
        .command('resolve')
        .description('decide about a step (or its compensation) that cannot continue')
        .argument('<id>', 'id of the task or saga')
        .argument('<step>', 'id of the step that failed or could not be undone')
        .addArgument(
          new Argument(
            '<how>',
            'try it again, continue without it, undo the steps before it, accept its reworded calls, or release the writes that wait for its late undo',
          ).choices(RESOLUTIONS),
        )
        .option('--note <text>', 'reason, recorded in the log', ''),
    ),
  ).action((id: string, step: string, how: Resolution, flags: ResolveFlags) =>
    execute(flags, (output) => resolve({ id, step, how }, flags, output)),
  );
}

async function resolve(
  { id, step, how }: { id: string; step: string; how: Resolution },
  flags: ResolveFlags,
  output: Output,
): Promise<number> {
  await using session = await openSession(flags);
  if (flags.note.trim() === '' && how !== 'retry') {
    throw new CadreError('InputInvalid', `Expected --note to say why ${WHY[how]}`);
  }
  await withRepairWorker(session, output, { ids: [id], worker: flags.worker }, async (hasOwnWorker) => {
    if (!hasOwnWorker) await warnIfAnswerWaits(session, id, output);
    const task = session.client.task(id);
    const keeps = how === 'skip' && waitsAtLimit((await task.describe()).state, step);
    await task.resolve(step, how, flags.note);
    const then = keeps ? 'ends without a result; the completed steps stay' : THEN[how];
    output.confirm(`${displayStep(step)} ${then}. See cadre saga show ${id}.`);
  });
  output.value({ task: id, step, how, note: flags.note });
  return EXIT.done;
}

const WHY = {
  skip: 'the step stays as it is',
  fail: 'the step certainly had no effect',
  release: 'the undo cannot overwrite the waiting writes',
  accept: 'the recorded calls still count',
} as const satisfies Record<Exclude<Resolution, 'retry'>, string>;

const THEN = {
  retry: 'is tried again',
  skip: 'is skipped; the other steps continue',
  fail: 'fails; the steps before it are undone',
  release: 'is still being undone; the waiting writes start',
  accept: 'continues with the results of its recorded calls',
} as const satisfies Record<Resolution, string>;
