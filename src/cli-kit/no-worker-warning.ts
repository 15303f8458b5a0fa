/** Warnings for commands whose task or request waits because its team has no worker. */
import { isServerless } from '../client/deployment/awake';
import { WORKER_TIME_LIMIT } from '../client/deployment/no-worker';
import {
  findStoppedVersions,
  formatStoppedVersion,
  workerCommand,
} from '../client/deployment/pinned-version';
import { livePollers } from '../client/deployment/queue';
import { findTeamsWithWorkers } from '../client/deployment/teams-with-workers';
import type { TaskDescription } from '../client/task/task-description';
import { formatTeamsWithWorkers } from '../core/team/format-teams';
import { isOpen } from '../core/event-log/state';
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
  output.warn(`No worker runs for the cadre ${team}: ${consequence}.`);
  output.line('  → npx --no-install cadre worker');
  if (others.length > 0) output.line(`  ${formatTeamsWithWorkers(others)}`);
}

/** Names the versions without workers that the workflows `ids` need. Returns false if there is none. */
export async function warnOfStoppedVersions(
  { client }: Connected,
  ids: readonly string[],
  output: Output,
): Promise<boolean> {
  // The command reports the errors of the server.
  const stopped = await findStoppedVersions(client.temporal, ids).catch(() => []);
  if (stopped.length === 0) return false;
  for (const version of stopped) {
    output.warn(`${formatStoppedVersion(version)}. Start one with the code of that version:`);
    output.line(`  → ${workerCommand(version)}`);
  }
  output.addToResult({
    noWorker: { reasons: stopped.map(formatStoppedVersion), fix: stopped.map(workerCommand).join('\n') },
  });
  return true;
}

export async function warnIfTaskHasNoWorker(
  session: Connected,
  { id, state }: TaskDescription,
  output: Output,
): Promise<void> {
  if (isOpen(state.phase) && (await warnOfStoppedVersions(session, [id], output))) return;
  const team = isOpen(state.phase) ? await findTeamWithoutWorker(session, id) : undefined;
  if (team === undefined) return;
  output.line();
  await warnWithoutWorker(session, output, team, 'the task waits until one starts');
}

/** Explains why an answer or a decision for the task `id` will take a while. */
export async function warnIfAnswerWaits(session: Connected, id: string, output: Output): Promise<void> {
  if (await warnOfStoppedVersions(session, [id], output)) return;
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
