import type { Client } from '@temporalio/client';
import { type AccountState, current, exchange } from '../../core/budget/account';
import { accountStart, readExchange } from '../../core/budget/start';
import { isEnd } from '../../core/history-facts';
import { EXCHANGE_UPDATE } from '../../core/names';
import { accountQuery } from '../../workflows/messages';
import { PRESENT_RUN, readFacts } from './history-reader';

/**
 * Derives the state of a budget account from its current run. Unlike a query, this needs no worker and is not a
 * billed action. Returns undefined if the account has ended. Rejects with the SDK's error if it does not exist.
 */
export async function readAccountHistory(
  client: Client,
  workflowId: string,
): Promise<AccountState | undefined> {
  let state: AccountState | undefined;
  let workflowTime = 0;
  let ended = false;
  for await (const fact of readFacts(client, workflowId, { firstRunId: PRESENT_RUN })) {
    ended = isEnd(fact);
    if (fact.kind === 'workflowStarted') state = accountStart(fact.input);
    if (fact.kind === 'workflowStarted' || fact.kind === 'workflowTaskStarted') workflowTime = fact.time;
    // The time-skipping test server does not record the requests of updates.
    if (fact.kind === 'updateAccepted' && fact.name === '')
      return client.workflow.getHandle(workflowId).query<AccountState>(accountQuery.name);
    if (fact.kind === 'updateAccepted' && fact.name === EXCHANGE_UPDATE && state !== undefined)
      [state] = exchange(state, readExchange(fact.input[0]), workflowTime);
  }
  // The server's clock may be ahead. An earlier day would reset a daily account.
  return state === undefined || ended ? undefined : current(state, Math.max(workflowTime, Date.now()));
}
