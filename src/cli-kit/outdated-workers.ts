import { describeQueue, isGone, isOnThisMachine, parseIdentity } from '../client/deployment/queue';
import { CadreError } from '../core/errors/failures';
import { taskQueue } from '../core/naming/names';
import { hasOtherTeam } from '../core/team/same-team';
import { teamHash } from '../workers/hashes/team-hash';
import type { Session } from './session';

/**
 * Throws ConfigInvalid if a worker on this machine has other agents or tasks than the configuration. It was probably
 * forgotten in another terminal. Workers with a version or on other machines are deployed, so they may differ. A worker of
 * `cadre dev` with old code only finishes its steps.
 */
export async function refuseOutdatedWorkers({
  client,
  config,
}: Pick<Session, 'client' | 'config'>): Promise<void> {
  if (config.file === undefined) return;
  const queue = taskQueue(config.cadre);
  const described = await Promise.all([
    describeQueue(client.temporal, queue, 'workflow'),
    describeQueue(client.temporal, queue, 'activity'),
  ]);
  const local = described
    .flatMap(({ pollers }) => pollers)
    .filter(({ identity, version }) => version === undefined && !isGone(identity))
    .flatMap(({ identity }) => parseIdentity(identity) ?? [])
    .filter((worker) => isOnThisMachine(worker) && !worker.isDev);
  if (local.length === 0) return;
  const here = teamHash(config.agents, config.tasks);
  const outdated = local.find(({ team }) => team !== undefined && hasOtherTeam([team], here));
  if (outdated === undefined) return;
  throw new CadreError(
    'ConfigInvalid',
    `The worker in process ${outdated.pid} on this machine has other agents or tasks than ${config.file}, and would do the work: restart it, or add --no-worker to use its code. If it belongs to another project, set another \`cadre\` name here`,
  );
}
