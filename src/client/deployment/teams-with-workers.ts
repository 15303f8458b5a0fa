/** Finds the teams of a namespace that have workers. A wrong team name is a common reason why a task waits. */
import type { Client } from '@temporalio/client';
import { DEFAULT_CADRE } from '../../core/naming/names';
import { mapConcurrently } from '../../util/map-concurrently';
import { livePollers, parseIdentity } from './queue';

const PAGE_SIZE = 200;
const CANDIDATES_MAXIMUM = 50;
const READS_AT_ONCE = 5;
const TIME_LIMIT = 5000;

/**
 * Returns the teams other than `team` whose workflows a worker polls for, sorted. The server cannot list task queues,
 * so the candidates are the queues of the workers that it knows and of its latest workflows. Never rejects.
 */
export function findTeamsWithWorkers(client: Client, team: string): Promise<string[]> {
  return client.withDeadline(Date.now() + TIME_LIMIT, async () => {
    const lists = await Promise.allSettled([listWorkerQueues(client), listWorkflowQueues(client, team)]);
    const queues = lists.flatMap((list) => (list.status === 'fulfilled' ? list.value : []));
    // Other queues of a team have names such as `TEAM.leader`.
    const names = new Set([DEFAULT_CADRE, ...queues.map((queue) => queue?.split('.')[0] ?? '')]);
    const candidates = [...names].filter((name) => name !== '' && name !== team).slice(0, CANDIDATES_MAXIMUM);
    const teams = await mapConcurrently(candidates, READS_AT_ONCE, async (name) => {
      const pollers = await livePollers(client, name).catch(() => []);
      return pollers.some(({ identity }) => parseIdentity(identity) !== undefined) ? [name] : [];
    });
    return teams.flat().sort();
  });
}

type Queues = (string | null | undefined)[];

async function listWorkerQueues({ workflowService, options: { namespace } }: Client): Promise<Queues> {
  const { workers, workersInfo } = await workflowService.listWorkers({ namespace, pageSize: PAGE_SIZE });
  // Older servers fill only `workersInfo`.
  return [...workers, ...workersInfo.map((one) => one.workerHeartbeat)].map((one) => one?.taskQueue);
}

async function listWorkflowQueues({ workflowService, options }: Client, team: string): Promise<Queues> {
  const { executions } = await workflowService.listWorkflowExecutions({
    namespace: options.namespace,
    query: `TaskQueue != ${JSON.stringify(team)}`,
    pageSize: PAGE_SIZE,
  });
  return executions.map(({ taskQueue }) => taskQueue);
}
