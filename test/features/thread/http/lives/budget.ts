/** The rules of the daily budget of a user's tenant. */
import { unlessNotFound } from '../../../../../src/client/connection/grpc-status';
import type { AccountState } from '../../../../../src/core/budget/account';
import { budgetId } from '../../../../../src/core/naming/names';
import type { ChatMessage } from '../../../../../src/entries/http';
import { type Life, check } from './life';

const DAY = 24 * 60 * 60_000;

/** A call that is lost in a crash or a termination keeps its reservation, and a budget starts again at midnight. */
export function hasExactBudget({ user, hasKilledWorker, terminated, began }: Life): boolean {
  const isSameDay = Math.floor(began / DAY) === Math.floor(Date.now() / DAY);
  return user.tenant !== undefined && !hasKilledWorker && terminated.size === 0 && isSameDay;
}

/** Returns the account of an idle chat when the worker has reported all calls. Throws BrokenRule. */
export async function readSettledAccount(life: Life): Promise<AccountState> {
  const read = async (): Promise<AccountState> =>
    (await life.stage.client.budgets.read(`tenant.${life.user.tenant}`)).state;
  await life.waitUntil('an idle chat reserves no budget', async () => {
    const { reserved, unseen } = await read();
    return reserved.microUsd + unseen.microUsd === 0;
  });
  return read();
}

/** Throws BrokenRule. */
export async function checkBudget(life: Life, history: readonly ChatMessage[]): Promise<void> {
  if (!hasExactBudget(life)) return;
  const { thread, world, stage } = life;
  const charged = (await readSettledAccount(life)).used.microUsd;
  const cost = (await thread.cost()).total.microUsd;
  check(charged === cost || !hasExactBudget(life), 'a budget is charged the cost of the chat', {
    charged,
    cost,
  });
  const slow = await Promise.all([...world.slowAnswers].map((turn) => thread.answerIds.read(turn)));
  if (history.some(({ id, metadata }) => slow.includes(id) && metadata?.status === 'cancelled'))
    stage.reached.add('Stop during a model call with a budget');
}

/** A daily account stays open, so each later search would read its history again. */
export async function closeAccount({ user: { tenant }, stage: { client } }: Life): Promise<void> {
  if (tenant === undefined) return;
  const account = client.temporal.workflow.getHandle(budgetId(client.cadre, `tenant.${tenant}`));
  await account.terminate().catch(unlessNotFound);
}
