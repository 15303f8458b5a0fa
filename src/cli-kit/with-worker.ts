import { setTimeout } from 'node:timers/promises';
import type { CadreClient } from '../assembly/cadre-client';
import { isServerless } from '../client/deployment/awake';
import { type Poller, currentVersion, livePollers, parseIdentity } from '../client/deployment/queue';
import { currentCommand, readVersions } from '../client/deployment/versions';
import { taskQueue } from '../core/naming/names';
import { buildId } from '../workers/build-id';
import type { LoadedConfig } from '../assembly/config';
import { teamHash } from '../workers/hashes/team-hash';
import type { CadreWorker } from '../assembly/cadre-worker';
import { warnWithoutWorker } from './no-worker-warning';
import type { Output } from './output';
import type { Repair } from './repair/repair';
import type { Session } from './session';
import { isSameTeam } from '../core/team/same-team';
import { readLeader } from '../client/election/leader';

const LOOK_INTERVAL = 2000;

/** Requirements of `work` on the workers. */
export interface WorkerNeeds {
  /** True if the work needs a leader. In that case, a warning appears if there is no candidate. */
  readonly leader: boolean;
  /**
   * True if the work only starts a task. In that case, no worker is started here, and a warning appears if
   * none runs.
   */
  readonly detached?: boolean;
  /** Present if the work is a repair. In that case, a worker starts here only if it would take no other work. */
  readonly repair?: Repair | undefined;
  /** True for `--worker`, which starts a worker here in any case. */
  readonly isForced?: boolean;
  /** True to write nothing about the workers that run already. */
  readonly isQuiet?: boolean;
}

/**
 * Runs `work` with the workers that run already, or with functions that Temporal invokes. If there is
 * neither, or if the last worker stops during `work`, starts a worker in this process. `setWorker` gets that
 * worker, and undefined if it stops before the end of `work`.
 */
export async function withWorker<Result>(
  session: Session,
  output: Output,
  setWorker: (worker: CadreWorker | undefined) => void,
  work: () => Promise<Result>,
  needs: WorkerNeeds,
): Promise<Result> {
  const { client, config } = session;
  const { detached, repair, isQuiet } = needs;
  let working: Promise<Result> | undefined;
  const begin = (): Promise<Result> => (working ??= work());
  // Loading the worker library takes most of the start time, so load it only if it is needed.
  const runHere = async (): Promise<Result> =>
    (await import('./with-worker-here.js')).withWorkerHere(session, output, setWorker, begin);
  if (needs.isForced && !detached) return runHere();
  const queue = taskQueue(config.cadre);
  if (await isServerless(client.temporal, config.cadre)) {
    if (!isQuiet) output.confirm('Temporal invokes a function for the work');
    return work();
  }
  const others = await livePollers(client.temporal, queue);
  if (others.length > 0) {
    if (!isQuiet) await writeOthers(others, session, needs, output);
    if (detached || !(await othersGone(begin(), () => livePollers(client.temporal, queue)))) return begin();
    output.line(`The other worker has stopped${repair === undefined ? '; starting one here' : ''}.`);
  } else if (detached) {
    await warnWithoutWorker(session, output);
    return work();
  }
  if (repair === undefined) return runHere();
  const { withCheckedWorker } = await import('./repair/with-checked-worker.js');
  return withCheckedWorker(session, output, setWorker, begin, repair);
}

/** Names the workers that run already, and warns if they cannot do the work as expected. */
async function writeOthers(
  others: readonly Poller[],
  { client, config }: Session,
  { leader }: WorkerNeeds,
  output: Output,
): Promise<void> {
  const names = others.map(({ identity }) => identity).join(', ');
  output.confirm(`worker already running: ${names}`);
  warnOfOtherBuilds(others, taskQueue(config.cadre), output);
  if (leader) await warnOfNoCandidate(client, output);
  if (others.every(({ version }) => version !== undefined)) await warnOfNoVersion(client, output);
  // Loading the agents here takes a moment. The running worker can already start the task.
  setImmediate(() => warnOfOtherAgents(others, config, output));
}

/**
 * Returns true if a worker runs for the cadre, or if Temporal can invoke one. `except`: a worker that does not
 * count.
 */
export async function hasWorker(
  { client, config }: Pick<Session, 'client' | 'config'>,
  except?: Pick<CadreWorker, 'identity'>,
): Promise<boolean> {
  const { temporal } = client;
  const pollers = await livePollers(temporal, taskQueue(config.cadre));
  return (
    pollers.some(({ identity }) => identity !== except?.identity) || isServerless(temporal, config.cadre)
  );
}

/**
 * Warns if there is no candidate for leader. Workers that only run agents and workflows would wait for ever.
 */
async function warnOfNoCandidate(client: CadreClient, output: Output): Promise<void> {
  const { candidates, deciders = [], cadre } = await readLeader(client.temporal, client.cadre);
  if (candidates.length + deciders.length > 0) return;
  output.warn(
    `${cadre} has no candidate for leader: the task waits until one starts (\`cadre worker --role leader\`).`,
  );
}

/** Warns if no version is current. Workers with versions then get no new tasks. */
async function warnOfNoVersion({ temporal, cadre }: CadreClient, output: Output): Promise<void> {
  if ((await currentVersion(temporal, taskQueue(cadre))) !== undefined) return;
  const versions = await readVersions(temporal, cadre);
  const [first] = versions;
  if (first === undefined || versions.some(({ current }) => current)) return;
  output.warn(`No version of the deployment ${first.deployment} is current: new tasks wait until one is.`);
  output.line(`  → ${currentCommand(first)}`);
}

/** Returns false when `working` has ended. Returns true if the last other worker stops before that. */
async function othersGone(
  working: Promise<unknown>,
  look: () => Promise<readonly Poller[]>,
): Promise<boolean> {
  const ended = working.then(
    () => true,
    () => true,
  );
  for (;;) {
    const pause = setTimeout(LOOK_INTERVAL, false, { ref: false });
    if (await Promise.race([ended, pause])) return false;
    if ((await look().catch(() => [undefined])).length === 0) return true;
  }
}

/**
 * Warns if a running worker has other agents. It may belong to another project with the same name, or run old
 * code.
 */
function warnOfOtherAgents(pollers: readonly Poller[], config: LoadedConfig, output: Output): void {
  const here = teamHash(config.agents, config.tasks);
  const others = pollers.filter(({ identity }) => !isSameTeam(parseIdentity(identity)?.team ?? here, here));
  if (others.length === 0) return;
  const names = others.map(({ identity }) => identity).join(', ');
  output.warn(
    `${names} has other agents or tasks than ${config.file ?? 'the embedded team here'}, and will do the work.`,
  );
  output.line(
    '  → Restart it if it runs old code (`cadre dev` does so automatically). If it belongs to another project, set another `cadre` name here.',
  );
}

/** Warns if workers of other builds run. They may not be able to continue each other's workflows. */
export function warnOfOtherBuilds(pollers: readonly Poller[], queue: string, output: Output): void {
  const build = buildId();
  for (const { identity, version } of pollers) {
    // Versioned workers only get tasks of their own version.
    if (version !== undefined) continue;
    const other = parseIdentity(identity)?.build;
    if (other === build) continue;
    const what =
      other === undefined ? 'which is not a Cadre worker' : `of build ${other}; this one is ${build}`;
    output.warn(`${queue} is also polled by ${identity}, ${what}. Stop one of them.`);
  }
}
