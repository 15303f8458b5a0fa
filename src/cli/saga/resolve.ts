import { Argument, type Command } from 'commander';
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
        .description('retry, skip or fail a step (or its compensation) that has run out of attempts')
        .argument('<id>', 'id of the task or saga')
        .argument('<step>', 'id of the step that failed or could not be undone')
        .addArgument(
          new Argument('<how>', 'try it again, continue without it, or undo the steps before it').choices(
            RESOLUTIONS,
          ),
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
    await session.client.task(id).resolve(step, how, flags.note);
    output.confirm(`${displayStep(step)} ${THEN[how]}. See cadre saga show ${id}.`);
  });
  output.value({ task: id, step, how, note: flags.note });
  return EXIT.done;
}

const WHY = {
  skip: 'the step stays as it is',
  fail: 'the step certainly had no effect',
} as const satisfies Record<Exclude<Resolution, 'retry'>, string>;

const THEN = {
  retry: 'is tried again',
  skip: 'is skipped; the other steps continue',
  fail: 'fails; the steps before it are undone',
} as const satisfies Record<Resolution, string>;
