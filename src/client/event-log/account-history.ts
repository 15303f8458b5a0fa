import type { Client } from '@temporalio/client';
import { type AccountState, current, exchange, isDaily } from '../../core/budget/account';
import { LOAD_ACCOUNT_ACTIVITY, STORE_ACCOUNT_ACTIVITY } from '../../core/budget/closed-account';
import { accountStart, readExchange, readSettlements } from '../../core/budget/start';
import { type HistoryFact, isEnd } from '../../core/event-log/history-facts';
import { EXCHANGE_UPDATE, SETTLE_SIGNAL } from '../../core/naming/names';
import { accountQuery } from '../../workflows/messages';
import { queryAwake } from '../deployment/query-awake';
import { PRESENT_RUN, readFacts } from './history-reader';

export interface AccountHistory {
  readonly running: boolean;
  /** Absent if the run has not loaded its state yet, or has ended without storing it. */
  readonly state?: AccountState;
}

/**
 * Derives the state of a budget account from its last run. Unlike a query, this needs no worker and is not a
 * billed action. Rejects with the SDK's error if the account does not exist.
 */
export async function readAccountHistory(client: Client, workflowId: string): Promise<AccountHistory> {
  const facts: HistoryFact[] = [];
  for await (const fact of readFacts(client, workflowId, { firstRunId: PRESENT_RUN })) facts.push(fact);
  const running = !facts.some(isEnd);
  const isClosed =
    facts.some(({ kind }) => kind === 'workflowCompleted') &&
    resultOf(facts, STORE_ACCOUNT_ACTIVITY) === true;
  let state = running || isClosed ? findFirstState(facts) : undefined;
  if (state === undefined) return { running };
  // The time-skipping test server does not record the requests of updates.
  if (facts.some((fact) => fact.kind === 'updateAccepted' && fact.name === '')) {
    if (!running) return { running };
    return { running, state: await queryAwake<AccountState>(client, workflowId, accountQuery.name) };
  }
  let workflowTime = 0;
  for (const fact of facts) {
    if (fact.kind === 'workflowStarted' || fact.kind === 'workflowTaskStarted') workflowTime = fact.time;
    if (fact.kind === 'updateAccepted' && fact.name === EXCHANGE_UPDATE)
      [state] = exchange(state, readExchange(fact.input[0]), workflowTime);
    if (fact.kind !== 'signalled' || fact.name !== SETTLE_SIGNAL) continue;
    const settlements = readSettlements(fact.input[0]);
    if (settlements !== undefined) [state] = exchange(state, settlements, workflowTime);
  }
  // The server's clock may be ahead. An earlier day would reset a daily account.
  return { running, state: current(state, Math.max(workflowTime, Date.now())) };
}

/** Returns the state before the run's first message, or undefined while the run may still load one. */
function findFirstState(facts: readonly HistoryFact[]): AccountState | undefined {
  const [start] = facts;
  if (start?.kind !== 'workflowStarted') return undefined;
  const state = accountStart(start.input);
  const loaded = resultOf(facts, LOAD_ACCOUNT_ACTIVITY) as AccountState | null | undefined;
  if (loaded !== undefined) return loaded ?? state;
  // Runs of earlier versions answer without loading.
  const hasAnswered = facts.some(({ kind }) => kind === 'updateCompleted');
  return isDaily(state.account) || state.revision >= 0 || hasAnswered ? state : undefined;
}

function resultOf(facts: readonly HistoryFact[], activity: string): unknown {
  return facts
    .flatMap((fact) => (fact.kind === 'localActivityCompleted' && fact.activityType === activity ? fact : []))
    .at(-1)?.result;
}
