/** Checks of `cadre doctor` on the Temporal server and the workers. */
import type { Client } from '@temporalio/client';
import { isServerless } from '../../../client/deployment/awake';
import {
  currentCommand,
  TASKS_SHOWN,
  type VersionReport,
  readVersions,
} from '../../../client/deployment/versions';
import { hasAttentionAttribute } from '../../../client/task/attention-attribute';
import { type ResolvedConnection, connect } from '../../../client/connection/connection';
import { GRPC_STATUS, hasStatus } from '../../../client/connection/grpc-status';
import { CadreError } from '../../../core/errors/failures';
import { type LeaderReport, readLeader, sleepsWell } from '../../../client/election/leader';
import { NEXT_DECISION_ELECTS } from '../../../core/election/details';
import { IDLE_TIME, heartbeatsPerMonth } from '../../../core/election/election';
import { NEEDS_ATTENTION_ATTRIBUTE, agentQueue, taskQueue } from '../../../core/naming/names';
import { GENERATION } from '../../../core/team/generation';
import { openLedger } from '../../../storage/ledger/open-ledger';
import { buildId } from '../../../workers/build-id';
import type { LoadedConfig } from '../../../assembly/config';
import { checkLedgerReach } from '../../../workers/checks/local-ledger';
import { describeQueue, livePollers, parseIdentity } from '../../../client/deployment/queue';
import { electionPrice, isCloud } from '../../../client/connection/cloud';
import { decidersText } from '../../status-format';
import { type Finding, attempt, ok } from './finding';

export async function checkServer(at: ResolvedConnection, add: (finding: Finding) => void): Promise<Client> {
  const client = await connect(at);
  const { serverVersion } = await client.workflowService.getSystemInfo({});
  add(
    ok('server', `Temporal ${serverVersion ?? ''} at ${at.address}${at.configured ? ', as configured' : ''}`),
  );
  return client;
}

/** Checks the cadre on its server: namespace, workers, versions and leader. */
export async function checkCadre(
  client: Client,
  config: LoadedConfig,
  { address }: ResolvedConnection,
  add: (finding: Finding) => void,
): Promise<void> {
  await attempt('namespace', add, () => checkNamespace(client, isCloud(address), add));
  await attempt('worker', add, () => checkWorkers(client, config, add));
  await attempt('version', add, async () => {
    const versions = await readVersions(client, config.cadre);
    const someIsCurrent = versions.some(({ current }) => current);
    for (const version of versions) add(versionFinding(version, someIsCurrent));
  });
  await attempt('leader', add, async () => {
    const report = await readLeader(client, config.cadre);
    add(leaderFinding(report));
    if (report.leader !== undefined) add(idleFinding(isCloud(address), config));
  });
}

async function checkNamespace(
  client: Client,
  cloud: boolean,
  add: (finding: Finding) => void,
): Promise<void> {
  const { namespace } = client.options;
  const { config } = await client.workflowService.describeNamespace({ namespace }).catch((cause: unknown) => {
    if (hasStatus(cause, GRPC_STATUS.notFound)) return { config: undefined };
    if (!hasStatus(cause, GRPC_STATUS.permissionDenied)) throw cause;
    throw new CadreError('AccessDenied', `The credentials have no access to the namespace "${namespace}"`, {
      cause,
    });
  });
  if (config === undefined) {
    const fix = cloud
      ? 'Set TEMPORAL_NAMESPACE to NAME.ACCOUNT, as the Web UI of Temporal Cloud shows it.'
      : `Create it with \`temporal operator namespace create ${namespace}\`, or choose another with --namespace.`;
    add({ check: 'namespace', kind: 'failed', message: `there is no namespace "${namespace}"`, fix });
    return;
  }
  const days = Number(config?.workflowExecutionRetentionTtl?.seconds ?? 0) / 86_400;
  add(ok('namespace', `"${namespace}" keeps the history of ended tasks for ${days} days`));
  add(attributeFinding(namespace, await hasAttentionAttribute(client), cloud));
}

function attributeFinding(namespace: string, registered: boolean, cloud: boolean): Finding {
  const { name } = NEEDS_ATTENTION_ATTRIBUTE;
  const check = 'attribute';
  if (registered) return ok(check, `${name} is registered: the Web UI finds what waits for a person`);
  const message = `no search attribute ${name}: only \`cadre list --needs-attention\` finds what waits for a person`;
  const command = `temporal operator search-attribute create --namespace ${namespace} --name ${name} --type Keyword`;
  const how = cloud ? 'as a Keyword in the Web UI of Temporal Cloud' : `with \`${command}\``;
  return { check, kind: 'warning', message, fix: `Optional: register it ${how}.` };
}

async function checkWorkers(
  client: Client,
  { cadre, agents }: LoadedConfig,
  add: (finding: Finding) => void,
): Promise<void> {
  const pollers = await livePollers(client, taskQueue(cadre));
  const functions = await isServerless(client, cadre);
  if (functions) add(ok('worker', 'functions, which Temporal invokes when there is work'));
  else if (pollers.length === 0) {
    const message = `no worker polls the queue "${taskQueue(cadre)}": tasks wait`;
    add({
      check: 'worker',
      kind: 'warning',
      message,
      fix: 'Start one with `cadre worker`; `cadre run` starts its own.',
    });
  }
  for (const { identity, version } of pollers) {
    add(version === undefined ? pollerFinding(identity) : ok('worker', `${identity}, version ${version}`));
  }
  await attempt('ledger', add, () => checkLedgerReach(client, openLedger(), [taskQueue(cadre)]));
  const pools = new Set(
    agents.filter(({ pool }) => pool !== undefined).map((agent) => agentQueue(cadre, agent)),
  );
  for (const queue of pools) {
    const status = await describeQueue(client, queue, 'activity');
    const pool = queue.slice(queue.lastIndexOf('.') + 1);
    if (status.pollers.length > 0) add(ok('pool', `"${pool}" has ${status.pollers.length} workers`));
    else
      add({
        check: 'pool',
        kind: 'warning',
        message: `no worker serves the pool "${pool}"`,
        fix: `Start \`cadre worker --pool ${pool}\`.`,
      });
  }
}

function leaderFinding(report: LeaderReport): Finding {
  const { leader, term, candidates, deciders } = report;
  if (deciders !== undefined) return ok('leader', decidersText(deciders.length));
  if (leader !== undefined) return ok('leader', `${leader.identity} leads in term ${term}`);
  if (sleepsWell(report)) return ok('leader', `idle: ${NEXT_DECISION_ELECTS}`);
  const message =
    candidates.length === 0
      ? 'no leader and no candidates: tasks wait for a plan'
      : 'no leader yet, but there are candidates';
  return {
    check: 'leader',
    kind: 'warning',
    message,
    fix: 'Start a candidate with `cadre worker`; `cadre run` starts its own.',
  };
}

function versionFinding(version: VersionReport, someIsCurrent: boolean): Finding {
  const { deployment, current, polled, functions, tasks } = version;
  const check = 'version';
  const name = `${deployment} ${version.buildId}`;
  if (current) return ok(check, `${name} is current: new tasks begin on it`);
  if (!someIsCurrent && polled) {
    const message = `${name} is not current, and no other version is: new tasks wait`;
    return { check, kind: 'failed', message, fix: `Make it current with \`${currentCommand(version)}\`.` };
  }
  if (tasks.length === 0) return ok(check, `${name} is not current and has no task: its workers may stop`);
  const more = tasks.length === TASKS_SHOWN ? ' and perhaps more' : '';
  const message = `${name} is not current, and needed by ${tasks.join(', ')}${more}`;
  if (functions) return ok(check, `${message}: Temporal invokes its function`);
  if (polled) return ok(check, message);
  const fix = `Start a worker with \`--deployment ${deployment} --build-id ${version.buildId}\` until these tasks have ended: other versions cannot continue them.`;
  return { check, kind: 'failed', message, fix };
}

/** Returns what an elected leader costs while the team is idle. */
function idleFinding(
  billed: boolean,
  { leadership, lease }: Pick<LoadedConfig, 'leadership' | 'lease'>,
): Finding {
  const heartbeats = `${(heartbeatsPerMonth(lease) / 1_000_000).toFixed(1)} million heartbeats per month`;
  if (leadership !== 'elected') {
    const sleeps = `the election sleeps after ${IDLE_TIME / 1000} s without a decision`;
    return ok('idle', `${sleeps}; if it never sleeps, its leader sends Temporal ${heartbeats}`);
  }
  const message = `an elected leader sends Temporal ${heartbeats}, even while it is idle`;
  return billed ? { check: 'idle', kind: 'warning', ...electionPrice(lease) } : ok('idle', message);
}

export function pollerFinding(identity: string): Finding {
  const { build, generation = 0 } = parseIdentity(identity) ?? {};
  if (build === buildId()) return ok('worker', identity);
  if (build !== undefined && generation < GENERATION) {
    const fix = 'Deploy the workers of this release, and stop this one. They then continue its tasks.';
    return { check: 'worker', kind: 'warning', message: `${identity} is of an earlier release`, fix };
  }
  const message = `${identity} is ${build === undefined ? 'not a worker of Cadre' : `of another build than ${buildId()}`}`;
  const fix =
    'Stop it, or choose another name for this cadre with --cadre: other builds may not be able to continue your tasks.';
  return { check: 'worker', kind: 'warning', message, fix };
}
