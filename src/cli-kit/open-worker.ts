/** Opens the long-lived worker of `cadre worker` and `cadre dev`. */
import { NativeConnection } from '@temporalio/worker';
import { explainTransportError } from '../client/connection/lost-server';
import { CadreError } from '../core/errors/failures';
import { taskQueue } from '../core/naming/names';
import { ROLES, type Role } from '../core/team/roles';
import { loadPrices } from '../models/cost/prices';
import { openArtifacts } from '../storage/open-artifacts';
import { openLedger } from '../storage/ledger/open-ledger';
import { CadreWorker } from '../assembly/cadre-worker';
import { servedPools } from '../workers/queue-workers';
import { type LoadedConfig, workerOptions } from '../assembly/config';
import { installRuntime } from '../workers/runtime';
import { livePollers } from '../client/deployment/queue';
import type { CommonFlags } from './options/connection-options';
import { logLevel } from './options/log-level';
import type { Output } from './output';
import { isOtherRelease } from '../workers/admission/other-releases';
import { warnOfOtherBuilds } from './with-worker';
import { connectToServer, namesTeam } from './session';
import { deploymentOf } from '../workers/deployment';
import { warnModelConfig, writeModel } from './task/model-lines';
import { omitUndefined } from '../core/values/omit-undefined';
import { installTelemetry } from '../workers/telemetry/install-telemetry';
import { listOwnAgents } from './own-agents';
import type { WorkflowThreads } from '../workers/bundle/workflow-worker-threads';
import { NEXT_DECISION_ELECTS } from '../core/election/details';
import type { TermChange } from '../workers/election/candidate';

export interface OpenWorkerFlags extends CommonFlags {
  readonly role?: readonly Role[];
  readonly pool?: readonly string[];
  readonly concurrency?: number;
  readonly grace: number;
  readonly localLedger?: boolean;
  readonly deployment?: string;
  readonly buildId?: string;
  readonly metrics?: string;
}

/** In seconds. */
export const DEFAULT_GRACE = 10;

type OpenWorker = Awaited<ReturnType<typeof connectToServer>> & { readonly worker: CadreWorker };

/** Connects to the server, and calls `run` with a new worker. Then closes the connections. */
export async function openWorker<Result>(
  flags: OpenWorkerFlags & { readonly threads?: WorkflowThreads; readonly isDev?: true },
  config: LoadedConfig,
  output: Output,
  run: (opened: OpenWorker) => Promise<Result>,
): Promise<Result> {
  const { metrics } = flags;
  const roles = flags.role ?? ROLES;
  if (flags.pool !== undefined && !roles.includes('agents')) {
    throw new CadreError(
      'InputInvalid',
      '--pool only applies to agents: add --role agents, or leave --pool out',
    );
  }
  // Report unreadable prices now, not at the first call that costs money.
  loadPrices();
  writeModel(config, output);
  warnModelConfig(config, output);
  const deployment = deploymentOf({
    ...omitUndefined({ name: flags.deployment, buildId: flags.buildId }),
  });
  const serving = servedPools(config.agents, flags.pool);
  if (metrics === undefined) installRuntime(logLevel('WARN'));
  else await installTelemetry({ logLevel: logLevel('WARN') });
  const { at, temporal } = await connectToServer(flags, config);
  const connection = await NativeConnection.connect(at);
  try {
    const { cadre } = config;
    const worker = await CadreWorker.create(
      {
        connection,
        client: temporal,
        namespace: at.namespace,
        ...workerOptions(config),
        artifacts: openArtifacts(),
        ledger: openLedger(),
        ignoresRecord: !namesTeam(config, flags),
        ...omitUndefined({ deployment, metrics, concurrency: flags.concurrency, isDev: flags.isDev }),
        localLedger: flags.localLedger === true,
        shutdownGrace: flags.grace * 1000,
        roles,
        ...(roles.includes('agents') ? { serve: serving } : {}),
        logTerm: (term, change) => output.line(formatTermChange(term, change)),
      },
      flags.threads,
    );
    // The worker does not poll next to another release, and reports its wait itself.
    const pollers = await livePollers(temporal, taskQueue(cadre));
    const rivals = pollers.filter(({ identity }) => !namesTeam(config, flags) || !isOtherRelease(identity));
    warnOfOtherBuilds(rivals, taskQueue(cadre), output);
    return await run({ worker, at, temporal });
  } catch (error) {
    throw await explainTransportError(error, temporal);
  } finally {
    await connection.close();
    await temporal.connection.close();
  }
}

/** Writes the line "worker ready" when the worker has reached its store. `url` is the link to the workbench, if this process serves it. */
export function reportReady(
  worker: CadreWorker,
  config: LoadedConfig,
  address: string,
  output: Output,
  url?: string,
): void {
  const names = config.agents.map(({ name }) => name);
  const { queues, roles, metricsPort } = worker;
  if (metricsPort !== undefined)
    output.line(`Serving /metrics, /healthz and /readyz on port ${metricsPort}.`);
  worker.onReady(() => {
    output.confirm(
      `worker ready at ${address} as ${rolesText(worker)}: ${listOwnAgents(config.agents).join(', ')}`,
    );
    output.value({
      ready: true,
      identity: worker.identity,
      roles,
      queues,
      agents: names,
      ...omitUndefined({ metricsPort, url }),
    });
  });
}

function formatTermChange(term: number, change: TermChange): string {
  if (change === 'began') return `Leads in term ${term}.`;
  if (change === 'ended') return `No longer leads (term ${term}).`;
  return `Idle after term ${term}: ${NEXT_DECISION_ELECTS}.`;
}

/** Describes the worker's roles and task queues. */
function rolesText({ roles, queues, leadership }: CadreWorker): string {
  const leads = leadership === 'server' ? 'decisions' : 'candidate for leader';
  const parts = roles.map((role) => (role === 'leader' ? leads : role));
  return queues.length === 0 ? parts.join(', ') : `${parts.join(', ')} on ${queues.join(', ')}`;
}
