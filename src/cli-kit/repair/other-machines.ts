/** Finds workers of a team that run, or have run, on other machines. */
import type { Client } from '@temporalio/client';
import { QUEUE_TYPES, formatMachine, isOnThisMachine, parseIdentity } from '../../client/deployment/queue';
import { readEvents } from './raw-workflows';

/** The first worker of a workflow appears within this number of events, unless many signals came first. */
const FIRST_EVENTS = 20;

/** Returns the other machines among the pollers of `queues`. Temporal remembers a poller for five minutes. */
export async function findPollingMachines(
  { workflowService, options: { namespace } }: Client,
  queues: readonly string[],
): Promise<string[]> {
  const described = await Promise.all(
    queues.flatMap((name) =>
      Object.values(QUEUE_TYPES).map((taskQueueType) =>
        workflowService.describeTaskQueue({ namespace, taskQueue: { name }, taskQueueType }),
      ),
    ),
  );
  return otherMachines(described.flatMap(({ pollers }) => pollers.map(({ identity }) => identity ?? '')));
}

/** Returns the other machines that have begun the workflows `ids`. A history outlasts the list of pollers. */
export async function findRecordedMachines(client: Client, ids: readonly string[]): Promise<string[]> {
  const identities = await Promise.all(ids.map((id) => readFirstWorker(client, id)));
  return otherMachines(identities.filter((identity) => identity !== undefined));
}

async function readFirstWorker(client: Client, id: string): Promise<string | undefined> {
  for await (const event of readEvents(client, id, FIRST_EVENTS)) {
    const started = event.workflowTaskStartedEventAttributes;
    if (started) return started.identity ?? '';
  }
  return undefined;
}

/** An identity that names no host counts as another machine. */
function otherMachines(identities: readonly string[]): string[] {
  const machines = identities.map(
    (identity) => parseIdentity(identity) ?? { host: /^\d+@([^/ ]+)/.exec(identity)?.[1] ?? identity },
  );
  return [...new Set(machines.filter((machine) => !isOnThisMachine(machine)).map(formatMachine))].sort();
}
