/** `cadre retry` and `cadre accept`, for one task or for a selection. */
import type { Command } from 'commander';
import { readAllCards, readExistingWaits } from '../../../assembly/answer-card';
import type { Execute } from '../../../cli-kit/execute';
import { EXIT } from '../../../cli-kit/exit';
import { withCommonOptions } from '../../../cli-kit/options/connection-options';
import type { Output } from '../../../cli-kit/output';
import { openSession } from '../../../cli-kit/session';
import { sendAnswers } from '../../../cli-kit/task/send-answers';
import { formatAnswerCommand, writeCard } from '../../../cli-kit/task/write-card';
import type { TaskWaits } from '../../../client/task/cards/task-waits';
import type { QuestionCard } from '../../../core/cards/card';
import { CadreError } from '../../../core/errors/failures';
import { mayRetryInBulk } from '../../../core/task/bulk-retry';
import { oneLine } from '../../../core/text/one-line';
import type { ConfirmFlags } from '../../undo/cli/confirmation';
import { refuseSelection, runBySelection, withBulkOptions } from './bulk';

type Decision = 'retry' | 'accept';

interface DecideFlags extends ConfirmFlags {
  readonly note?: string;
  readonly as?: string;
}

const TITLE_LENGTH = 200;

export function retryCommand(program: Command, execute: Execute): void {
  addCommand('retry', program, execute);
}

export function acceptCommand(program: Command, execute: Execute): void {
  addCommand('accept', program, execute);
}

function addCommand(how: Decision, program: Command, execute: Execute): void {
  const command = withBulkOptions(program.command(how).argument('[id]', 'id of the task'))
    .option('--as <name>', 'with an id: name of the person who decides')
    .option('--note <text>', 'with an id: reason, recorded in the log');
  withCommonOptions(command).action((id: string | undefined, flags: DecideFlags) =>
    execute(flags, async (output) => {
      if (id !== undefined) return decideTask(how, id, flags, output);
      if ((flags.as ?? flags.note) !== undefined)
        throw new CadreError('InputInvalid', `--as and --note need the id of one task: cadre ${how} ID`);
      return runBySelection(how, flags, output);
    }),
  );
}

async function decideTask(how: Decision, id: string, flags: DecideFlags, output: Output): Promise<number> {
  refuseSelection(id, flags);
  await using session = await openSession(flags);
  if ((await session.client.openBatch(id)) !== undefined)
    throw new CadreError(
      'InputInvalid',
      `Expected the id of a task, got the batch "${id}". Use \`cadre batch FILE --retry-failed\` for its failed rows, or a selection for those that wait`,
    );
  const task = await readExistingWaits(session.client, id);
  const cards = await readAllCards(session.client, task);
  const [first, ...others] = cards.filter((card) => mayDecide(how, task, card));
  const chosen = first === undefined ? [] : [first, ...others];
  if (how === 'accept') {
    for (const card of chosen) writeCard(card, output);
    if (first !== undefined && !flags.note?.trim())
      throw new CadreError('InputInvalid', 'Expected --note to say why the recorded calls still count');
  }
  if (first === undefined) output.fail(`${id} has nothing to ${how}.`);
  else await sendAnswers(session, [first, ...others], how, flags, output);
  const left = cards.filter((card) => !chosen.includes(card));
  for (const card of left) {
    output.warn(`This needs its own answer: ${oneLine(card.title, TITLE_LENGTH)}`);
    output.line(`  → ${formatAnswerCommand(card)}`);
  }
  output.value({ task: id, answer: how, steps: chosen.map(({ step }) => step), left });
  return first === undefined ? EXIT.failed : EXIT.done;
}

/** A retry that may repeat an effect needs a look at its card, as with a selection. */
function mayDecide(how: Decision, { open }: TaskWaits, { kind, step, answers }: QuestionCard): boolean {
  if (kind !== 'parked' || !answers?.some(({ answer }) => answer === how)) return false;
  return how === 'accept' || open.some(({ question }) => question.step === step && mayRetryInBulk(question));
}
