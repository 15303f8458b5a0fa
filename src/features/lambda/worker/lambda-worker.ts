/**
 * A worker of a cadre as an AWS Lambda function. Decides when an invocation ends.
 *
 * 1. An invocation polls all task queues of the worker. It ends when there has been no work for a few
 *    seconds, and leaves nothing running.
 * 2. It also ends before the function's time limit and at SIGTERM. Unfinished steps are handed back and
 *    continue in the next invocation. `invocation-times.ts` divides the time limit.
 * 3. If it cannot reach its bucket, it waits for a while, and then fails with the reason.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Duration } from '@temporalio/common';
import { NativeConnection } from '@temporalio/worker';
import type { CadreConfig } from '../../../activities/team/cadre-config';
import { durationMs } from '../../../activities/definition/policy-fields';
import { resolveConnection, withConnectionPlugins } from '../../../client/connection/connection';
import { CadreError } from '../../../core/errors/failures';
import type { Role } from '../../../core/team/roles';
import { CONFIGURATIONS } from '../../../util/built-function';
import { openArtifacts } from '../../../storage/open-artifacts';
import { openLedger } from '../../../storage/ledger/open-ledger';
import { CadreWorker } from '../../../assembly/cadre-worker';
import type { CadreWorkerOptions } from '../../../workers/worker-options';
import { type LoadedConfig, resolveConfig, workerOptions } from '../../../assembly/config';
import type { Deployment } from '../../../workers/deployment';
import { installRuntime } from '../../../workers/runtime';
import { shieldListeners } from '../../../workers/stray-rejections';
import { WorkflowThreads } from '../../../workers/bundle/workflow-worker-threads';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import { warnOfIgnored } from '../../../util/warn-of-options';
import { flushTraces } from '../../../workers/telemetry/tracing';
import { FLUSH_TIME_LIMIT } from '../../../workers/telemetry/worker-telemetry';
import { researchTeam } from '../../research/worker/research-team';
import { warnOfNoElection } from '../../../workers/election/warn-of-no-election';
import { COOL_OFF, divideTimeLimit } from '../core/invocation-times';
import { checkFunctionStores } from './function-stores';

export interface LambdaWorkerOptions {
  /** Time without work after which an invocation ends. It polls for at least 2 s in any case. Default: 3 s. */
  idle?: Duration;
  /**
   * Time before the function's time limit in which it takes no new work, and running calls can finish. Choose
   * more than your longest call. Default: a sixth of the time limit, and at least 3 s.
   */
  grace?: Duration;
  /** Roles of the function, as in `CadreWorker`. Default: all. */
  roles?: readonly Role[];
  /** Pools whose agents the function runs, as in `CadreWorker`. Default: all. */
  serve?: readonly string[];
  /** Maximum number of agents that run at once. Default: 100. */
  concurrency?: number;
}

/** Result of an invocation. It is only visible if you invoke the function yourself. */
export interface ServedInvocation {
  /** `idle`: there was no more work. `timeLimit`: the function's time was up. */
  readonly ended: 'idle' | 'timeLimit';
  /** Time until the worker polled for work, in ms. */
  readonly ready: number;
  /** Total time in ms. */
  readonly duration: number;
}

/** The fields of Lambda's context that the handler uses. */
export interface InvocationContext {
  readonly functionVersion: string;
  readonly getRemainingTimeInMillis: () => number;
}

export type LambdaHandler = (event: unknown, context: InvocationContext) => Promise<ServedInvocation>;

/** Interval in which the handler checks for work, in ms. */
const LOOK_INTERVAL = 100;
/** Longest wait for the bucket while no step runs, in ms. */
const STORE_WAIT = 30_000;

/**
 * Returns the handler of a function that runs a cadre. `config` is the configuration that `cadre.config.ts`
 * exports. Default: the research team.
 *
 * The function needs the variables `TEMPORAL_ADDRESS`, `TEMPORAL_NAMESPACE` and `TEMPORAL_API_KEY`, and a
 * bucket for artifacts (`CADRE_ARTIFACTS=s3://BUCKET/PREFIX`). Throws ConfigInvalid if the configuration is
 * wrong or the artifacts are not in a bucket. The function then does not start.
 */
export function lambdaWorker(
  config: CadreConfig = { agents: researchTeam() },
  options: LambdaWorkerOptions = {},
): LambdaHandler {
  const loaded = resolveConfig(config, process.env['LAMBDA_TASK_ROOT'] ?? process.cwd());
  refuseUnknownOptions('lambdaWorker', options, {
    idle: true,
    grace: true,
    roles: true,
    serve: true,
    concurrency: true,
  });
  if (loaded.leadership !== 'server') warnOfNoElection(loaded.agents, 'function');
  if (loaded.leadership === 'elected')
    warnOfIgnored('the configuration', loaded, ['leadership'], "functions always use 'server'");
  const idle = milliseconds('idle', options.idle ?? 3000);
  const chosenGrace = options.grace === undefined ? undefined : milliseconds('grace', options.grace);
  const { [CONFIGURATIONS]: building } = globalThis as { [CONFIGURATIONS]?: LoadedConfig[] };
  if (building !== undefined) {
    building.push(loaded);
    return () => Promise.reject(new Error('The function is being built'));
  }
  checkFunctionStores();
  const artifacts = openArtifacts();
  const ledger = openLedger();
  installRuntime('WARN', 'console');
  // Keep the worker threads, so that the next invocation in this process starts faster.
  const workerThreads = new WorkflowThreads(true);
  return async (_event, context) => {
    const began = performance.now();
    shieldListeners();
    const { lifetime, grace, deadline } = divideTimeLimit(context.getRemainingTimeInMillis(), chosenGrace);
    const timeLeft = (): number => Math.max(0, began + deadline - performance.now());
    const at = withConnectionPlugins(resolveConnection(), loaded);
    const terminated = new AbortController();
    const terminate = (): void => terminated.abort();
    const connection = await NativeConnection.connect(at);
    process.once('SIGTERM', terminate);
    try {
      const settings: CadreWorkerOptions = {
        ...workerOptions(loaded),
        connection,
        namespace: at.namespace,
        artifacts,
        ledger,
        localLedger: true,
        deployment: versionOf(loaded.cadre, context),
        leadership: 'server',
        sweep: false,
        lifetime,
        shutdownGrace: grace,
        ...chosen(options),
      };
      const worker = await CadreWorker.create(settings, workerThreads);
      worker.timeLeft = timeLeft;
      const ready = performance.now() - began;
      const ended = await worker.runUntil(() => untilIdle(worker, idle, began + lifetime, terminated.signal));
      return { ended, ready: Math.round(ready), duration: Math.round(performance.now() - began) };
    } catch (error) {
      // One of the worker threads may have failed, so do not reuse them.
      await workerThreads.close();
      throw error;
    } finally {
      process.off('SIGTERM', terminate);
      // Lambda freezes the process when the handler returns.
      await flushTraces(Math.min(FLUSH_TIME_LIMIT, timeLeft()));
      await connection.close();
    }
  };
}

/**
 * Resolves when `worker` has had no work for `idle` ms, when {@link performance.now} reaches `end`, or when
 * `terminated` aborts. Throws ArtifactsUnavailable.
 */
async function untilIdle(
  worker: CadreWorker,
  idle: number,
  end: number,
  terminated: AbortSignal,
): Promise<ServedInvocation['ended']> {
  let lastReached = performance.now();
  // Work that arrives during the cool-off invokes no function, so this one must take it.
  const earliestEnd = lastReached + COOL_OFF;
  for (let lastBusy = lastReached; ;) {
    await delay(Math.max(0, Math.min(LOOK_INTERVAL, end - performance.now())));
    const now = performance.now();
    const { storeProblem } = worker;
    if (storeProblem === undefined) lastReached = now;
    else if (!worker.isBusy && now >= Math.min(end, lastReached + STORE_WAIT))
      throw new CadreError('ArtifactsUnavailable', storeProblem);
    if (now >= end || terminated.aborted) return 'timeLimit';
    if (worker.isBusy || storeProblem !== undefined) lastBusy = now;
    else if (now - lastBusy >= idle && now >= earliestEnd) return 'idle';
  }
}

/**
 * Returns the deployment version of the worker. By default its build id is the function's published version,
 * as in `cadre deploy lambda`. Environment variables can set another one.
 */
function versionOf(cadre: string, { functionVersion }: InvocationContext): Deployment {
  const { TEMPORAL_DEPLOYMENT_NAME: name, TEMPORAL_WORKER_BUILD_ID: buildId } = process.env;
  return { name: name || cadre, buildId: buildId || functionVersion };
}

function chosen({ roles, serve, concurrency }: LambdaWorkerOptions): Partial<CadreWorkerOptions> {
  return {
    ...omitUndefined({ roles, serve, concurrency }),
  };
}

function milliseconds(field: string, value: Duration): number {
  const result = durationMs(value);
  if (result >= 0 && result <= 15 * 60_000) return result;
  throw new CadreError(
    'ConfigInvalid',
    `Expected \`${field}\` of lambdaWorker to be up to 15 minutes, got ${JSON.stringify(value)}`,
  );
}
