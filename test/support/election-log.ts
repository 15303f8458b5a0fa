import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@temporalio/client';
import { tsToMs } from '@temporalio/common/lib/time';
import { temporal } from '@temporalio/proto';
import { readFacts } from '../../src/client/event-log/history-reader';
import { ElectionProjection } from '../../src/core/election/projection';
import type { ElectionState, TermEnd } from '../../src/core/election/election';
import { isEnvelope } from '../../src/core/attempt/envelope';
import type { HistoryFact } from '../../src/core/event-log/history-facts';
import { candidatesQueue, electionId } from '../../src/core/naming/names';
import { until } from './cli';

/** Interval in ms at which tests check an election. Each check reads its history. */
export const LOOK_INTERVAL = 80;

/** Term of an election, from the server's history. Times are the server's, in ms since 1970. */
export interface LoggedTerm {
  readonly term: number;
  readonly run: string;
  /** Absent if no candidate has taken the term. */
  readonly taken?: number;
  /** Identity of the leader as the server recorded it, not as the leader reported it. */
  readonly takenBy?: string;
  /** Candidates that registered during the term. */
  readonly announced: readonly string[];
  readonly ended?: number;
  readonly how?: TermEnd;
  readonly reason?: string;
}

/**
 * Returns the offered terms of all elections of a team, including ended ones, over all runs that the server
 * has.
 */
export async function termsOf(client: Client, cadre: string): Promise<LoggedTerm[]> {
  const terms: LoggedTerm[] = [];
  for (const run of await runsOf(client, cadre)) terms.push(...(await termsOfRun(client, cadre, run)));
  const last = terms.pop();
  if (last !== undefined) terms.push({ ...last, ...(await presentHolder(client, cadre, last)) });
  return terms;
}

/** Returns the current leader. The history names the leader of a term only when the term is over. */
async function presentHolder(
  client: Client,
  cadre: string,
  { term, run }: LoggedTerm,
): Promise<Partial<LoggedTerm>> {
  const { raw } = await client.workflow.getHandle(electionId(cadre), run).describe();
  const pending = raw.pendingActivities?.find(({ activityId }) => activityId === `term-${term}`);
  if (!pending?.lastStartedTime) return {};
  return { taken: tsToMs(pending.lastStartedTime), takenBy: pending.lastWorkerIdentity ?? '' };
}

/** Returns the number of events in each run, oldest run first. */
export async function runLengths(client: Client, cadre: string): Promise<number[]> {
  const lengths: number[] = [];
  for (const run of await runsOf(client, cadre)) {
    lengths.push((await client.workflow.getHandle(electionId(cadre), run).describe()).historyLength);
  }
  return lengths;
}

/**
 * Reads the state of the election from its history, so no worker has to answer. Undefined if there is no
 * election.
 */
export async function electionState(client: Client, cadre: string): Promise<ElectionState | undefined> {
  try {
    const { runId, status } = await client.workflow.getHandle(electionId(cadre)).describe();
    if (status.name !== 'RUNNING') return undefined;
    const projection = new ElectionProjection();
    for await (const fact of readFacts(client, electionId(cadre), { firstRunId: runId }))
      projection.next(fact);
    return projection.state;
  } catch {
    return undefined;
  }
}

/**
 * Checks the rules of every election: terms increase over all runs, no term is offered or taken twice, and a
 * term is taken only when the previous one is over.
 */
export function expectOneHolderATerm(terms: readonly LoggedTerm[]): void {
  for (const [index, { term, taken, announced }] of terms.entries()) {
    expect(announced.length).toBeLessThanOrEqual(1);
    const before = terms[index - 1];
    if (before === undefined) continue;
    expect(term).toBeGreaterThan(before.term);
    if (taken === undefined || before.taken === undefined) continue;
    // If an election was ended by hand, its open term is over when the next election starts.
    if (before.run === terms[index]?.run) expect(before.ended).toBeLessThanOrEqual(taken);
  }
}

/** Checks that no payload of the election is encrypted, so that a worker with a wrong key cannot block it. */
export async function expectReadableWithoutKey(client: Client, cadre: string): Promise<void> {
  const withoutKey = new Client({ connection: client.connection, namespace: client.options.namespace });
  expect(await termsOf(withoutKey, cadre)).toEqual(await termsOf(client, cadre));
}

/**
 * Waits until a candidate with an identity that starts with `identity` has asked for a term after `since` (ms
 * since 1970).
 */
export async function stands(client: Client, cadre: string, identity: string, since: number): Promise<void> {
  const request = {
    namespace: client.options.namespace,
    taskQueue: { name: candidatesQueue(cadre) },
    taskQueueType: temporal.api.enums.v1.TaskQueueType.TASK_QUEUE_TYPE_ACTIVITY,
  };
  await until(async () => {
    const { pollers } = await client.workflowService.describeTaskQueue(request);
    const asks = (pollers ?? []).some(
      (poller) => poller.identity?.startsWith(identity) === true && tsToMs(poller.lastAccessTime) > since,
    );
    return asks || delay(LOOK_INTERVAL, false);
  });
}

async function runsOf(client: Client, cadre: string): Promise<string[]> {
  const { namespace } = client.options;
  const present = await client.workflow.getHandle(electionId(cadre)).describe();
  const runs = new Map([[present.runId, present.startTime.getTime()]]);
  const query = `WorkflowId = "${electionId(cadre)}"`;
  for await (const { runId, startTime } of client.workflow.list({ query }))
    runs.set(runId, startTime.getTime());
  // The list of runs may be up to a second old, so follow the links from each run to its predecessor.
  for (const runId of runs.keys()) {
    const { history } = await client.workflowService.getWorkflowExecutionHistory({
      namespace,
      execution: { workflowId: electionId(cadre), runId },
      maximumPageSize: 1,
    });
    const before = history?.events?.[0]?.workflowExecutionStartedEventAttributes?.continuedExecutionRunId;
    if (before && !runs.has(before)) {
      runs.set(
        before,
        (await client.workflow.getHandle(electionId(cadre), before).describe()).startTime.getTime(),
      );
    }
  }
  return [...runs].sort(([, a], [, b]) => a - b).map(([runId]) => runId);
}

async function termsOfRun(client: Client, cadre: string, run: string): Promise<LoggedTerm[]> {
  const terms: LoggedTerm[] = [];
  const projection = new ElectionProjection();
  const offeredBy = new Map<number, number>();
  const change = (at: number, fields: Partial<LoggedTerm>): void => {
    const before = terms[at];
    if (before !== undefined) terms[at] = { ...before, ...fields };
  };
  for await (const fact of readFacts(client, electionId(cadre), { firstRunId: run })) {
    if (fact.runId !== run) break;
    const event = projection.next(fact);
    const last = terms.length - 1;
    if (event?.type === 'termOffered') {
      offeredBy.set(fact.eventId, terms.length);
      terms.push({ term: offeredTerm(fact), run, announced: [] });
    }
    if (event?.type === 'leaderElected' && event.term === terms[last]?.term) {
      change(last, { announced: [...new Set([...(terms[last]?.announced ?? []), event.identity])] });
    }
    if (event?.type === 'termEnded') {
      const { time, how, reason } = event;
      change(last, { ended: time, how, ...(reason === undefined ? {} : { reason }) });
    }
    if (fact.kind === 'activityStarted') {
      change(offeredBy.get(fact.scheduledEventId) ?? -1, { taken: fact.time, takenBy: fact.identity });
    }
  }
  return terms;
}

/** Returns the term of an offer. It is read from the offer itself, not from the state of the election. */
function offeredTerm(fact: HistoryFact): number {
  const envelope = fact.kind === 'activityScheduled' ? fact.input[0] : undefined;
  if (!isEnvelope(envelope)) throw new Error('An offer without an envelope');
  return envelope.term;
}
