/** Warnings for commands whose task or request waits because its team has no worker. */
import { isServerless } from '../client/deployment/awake';
import { WORKER_TIME_LIMIT } from '../client/deployment/no-worker';
import { livePollers } from '../client/deployment/queue';
import { findTeamsWithWorkers } from '../client/deployment/teams-with-workers';
import type { TaskDescription } from '../client/task/task-description';
import { formatTeamsWithWorkers } from '../core/format-teams';
import { isOpen } from '../core/task/state';
import type { Output } from './output';
import type { Session } from './session';

type Connected = Pick<Session, 'client'>;

/** Warns that no worker runs for `team`, shows how to start one, and names the teams that have workers. */
export async function warnWithoutWorker(
  { client }: Connected,
  output: Output,
  team: string = client.cadre,
  consequence = 'the request waits until one starts',
): Promise<void> {
  const others = await findTeamsWithWorkers(client.temporal, team);
  output.line(`${output.paint('yellow', '!')} No worker runs for the cadre ${team}: ${consequence}.`);
  output.line('  → npx --no-install cadre worker');
  if (others.length > 0) output.line(`  ${formatTeamsWithWorkers(others)}`);
}

export async function warnIfTaskHasNoWorker(
  session: Connected,
  { id, state }: TaskDescription,
  output: Output,
): Promise<void> {
  const team = isOpen(state.phase) ? await findTeamWithoutWorker(session, id) : undefined;
  if (team === undefined) return;
  output.line();
  await warnWithoutWorker(session, output, team, 'the task waits until one starts');
}

/** Explains why an answer or a decision for the task `id` will take a while. */
export async function warnIfAnswerWaits(session: Connected, id: string, output: Output): Promise<void> {
  const team = await findTeamWithoutWorker(session, id);
  if (team !== undefined)
    await warnWithoutWorker(session, output, team, `waiting up to ${WORKER_TIME_LIMIT / 1000} s for one`);
}

/** Returns the team of the running task `id` if it has no worker. The task may belong to another team than the session. */
async function findTeamWithoutWorker(
  { client: { temporal } }: Connected,
  id: string,
): Promise<string | undefined> {
  try {
    const { status, taskQueue: team } = await temporal.workflow.getHandle(id).describe();
    if (status.name !== 'RUNNING' || (await livePollers(temporal, team)).length > 0) return undefined;
    return (await isServerless(temporal, team)) ? undefined : team;
  } catch {
    // The command reports the errors of the server.
    return undefined;
  }
}
