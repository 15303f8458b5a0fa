import type { Command } from 'commander';
import type { Execute } from '../../../cli-kit/execute';
import { EXIT } from '../../../cli-kit/exit';
import { warnIfAnswerWaits } from '../../../cli-kit/no-worker-warning';
import { withCommonOptions } from '../../../cli-kit/options/connection-options';
import type { Output } from '../../../cli-kit/output';
import { withRepairWorker } from '../../../cli-kit/repair/with-repair-worker';
import { type Session, openSession } from '../../../cli-kit/session';
import { readIdleSince } from '../../../client/task/user-wait';
import { CadreError } from '../../../core/errors/failures';
import { isOpen } from '../../../core/event-log/state';
import { threadKey } from '../../../core/thread/turn';
import { isTurn } from '../../../core/thread/turn-of-task';
import { Transcript } from '../../../storage/thread/thread-store';
import { ThreadQueue } from '../../thread/client/thread-queue';
import type { ConfirmFlags } from '../../undo/cli/confirmation';
import { describeOtherWork, requestDismissal } from '../client/dismiss';
import type { BulkOutcome } from '../core/bulk';
import { refuseSelection, runBySelection, withBulkOptions } from './bulk';

export function dismissCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    withBulkOptions(program.command('dismiss').argument('[id]', 'id of the thread or turn')),
  ).action((id: string | undefined, flags: ConfirmFlags) =>
    execute(flags, (output) =>
      id === undefined ? runBySelection('dismiss', flags, output) : dismissOne(id, flags, output),
    ),
  );
}

async function dismissOne(id: string, flags: ConfirmFlags, output: Output): Promise<number> {
  refuseSelection(id, flags);
  await using session = await openSession(flags);
  const turn = await findOpenTurn(session, id);
  if (turn === undefined) return writeOutcome({ id, status: 'unneeded' }, output);
  const { temporal } = session.client;
  // A worker here would continue a turn that still has work.
  if ((await readIdleSince(temporal, turn)) === undefined)
    return writeOutcome({ id: turn, status: 'failed', ...describeOtherWork(turn) }, output);
  const repair = { ids: [turn], worker: flags.worker };
  const outcome = await withRepairWorker(session, output, repair, async (hasOwnWorker) => {
    if (!hasOwnWorker) await warnIfAnswerWaits(session, turn, output);
    return requestDismissal(temporal, turn);
  });
  return writeOutcome({ id: turn, ...outcome }, output);
}

/** Returns undefined if the turn `id`, or every turn of the thread `id`, has ended. Throws TaskNotFound, InputInvalid. */
async function findOpenTurn({ client }: Session, id: string): Promise<string | undefined> {
  if (isTurn(id)) {
    const { state } = await client.task(id).describe();
    return isOpen(state.phase) ? id : undefined;
  }
  const key = threadKey(client.temporal.options.namespace, client.cadre, id);
  const { turns } = await new ThreadQueue(client, key).read();
  if (turns.length > 0) return turns[0];
  if ((await new Transcript(client.artifacts, key).readId()) !== undefined) return undefined;
  throw new CadreError(
    'InputInvalid',
    `Expected the id of a thread or turn of the team "${client.cadre}", got "${id}". Run \`cadre inbox\` to see the waiting turns`,
  );
}

function writeOutcome(outcome: BulkOutcome, output: Output): number {
  const { id, status, message = '', command } = outcome;
  if (status === 'requested') output.line(`Dismissed ${id}. Its open calls are refused, and its work stays.`);
  else if (status === 'unneeded') output.line(`Nothing waits in ${id}.`);
  else output.fail(`${id} was not dismissed: it ${message}.`);
  if (command !== undefined) output.line(`  → ${command}`);
  output.value(outcome);
  return status === 'requested' || status === 'unneeded' ? EXIT.done : EXIT.failed;
}
