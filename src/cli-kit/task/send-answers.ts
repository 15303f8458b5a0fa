import type { QuestionCard } from '../../core/cards/card';
import { displayStep } from '../../core/naming/display-names';
import { resumeId } from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';
import { warnIfAnswerWaits } from '../no-worker-warning';
import type { WorkerFlags } from '../options/worker-flags';
import type { Output } from '../output';
import { withRepairWorker } from '../repair/with-repair-worker';
import type { Session } from '../session';

interface AnswerFlags extends WorkerFlags {
  readonly note?: string;
  readonly as?: string;
}

/** Gives the same answer to cards of one task. A repair may start a worker here, and a question does so only with `--worker`. */
export async function sendAnswers(
  session: Session,
  cards: readonly [QuestionCard, ...QuestionCard[]],
  answer: string,
  flags: AnswerFlags,
  output: Output,
): Promise<void> {
  const [{ task, kind }] = cards;
  const continued = kind === 'blocksQueue' ? resumeId(task) : task;
  const isRepair = kind === 'parked' || kind === 'blocksQueue';
  const repair = {
    ids: [continued],
    ...(kind === 'blocksQueue' && { ended: [task] }),
    worker: flags.worker ?? (isRepair ? undefined : false),
  };
  await withRepairWorker(session, output, repair, async (hasOwnWorker) => {
    if (!hasOwnWorker) await warnIfAnswerWaits(session, task, output);
    for (const card of cards) {
      await session.client.answer(card, answer, omitUndefined({ by: flags.as, note: flags.note }));
      output.confirm(
        `${displayStep(card.step)} ${formatAnswered(card, answer)} See cadre show ${continued}.`,
      );
    }
  });
}

function formatAnswered({ kind }: QuestionCard, answer: string): string {
  if (kind === 'question') return 'has its answer.';
  if (kind === 'approval') return answer === 'yes' ? 'may run on this input.' : 'does not run.';
  return `has the answer ${answer}.`;
}
