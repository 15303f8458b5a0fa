/** The Temporal server, the workers and the store on which all teams play. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { CadreClient } from '../../src/assembly/cadre-client';
import { taskAccount } from '../../src/core/budget/budget';
import { taskRoot } from '../../src/core/event-log/start-events';
import { forkId } from '../../src/core/naming/names';
import { listWarnings } from '../../src/core/task/warnings';
import { openArtifacts } from '../../src/storage/open-artifacts';
import { PostgresServer } from '../support/postgres-server';
import { TemporaryFolder } from '../support/temporary-folder';
import { startGateway } from './gateway';
import { BOARD_PREFIX } from './ledger';
import type { Outcome } from './outcome';
import { type Team, findFirstCall } from './team';
import type { TimedRequest } from './traffic';
import type { Workers } from './workers';
import { World } from './world';

/** Time in ms after which a task counts as hung. */
const PATIENCE = Number(process.env['CADRE_TEST_PATIENCE'] ?? 300_000);
const SETTLE_PATIENCE = 60_000;

export interface Stage {
  readonly client: CadreClient;
  /** Runs the task of a team to its end. */
  play(team: Team): Promise<Outcome>;
  countRunning(): number;
  /** Returns the model calls and writes of all tasks so far. */
  listRequests(): TimedRequest[];
  close(): Promise<void>;
}

export interface StageOptions {
  readonly usesPostgres?: boolean;
  /** The service sends a mail for each request, whatever its idempotency key is. */
  readonly ignoresKeys?: boolean;
}

export async function startStage(
  workers: Workers,
  { usesPostgres = false, ignoresKeys = false }: StageOptions,
): Promise<Stage> {
  const worlds = new Map<string, World>();
  const running = new Set<World>();
  const gateway = await startGateway(worlds);
  const folder = new TemporaryFolder();
  const server = await workers.startServer();
  const postgres = usesPostgres ? await PostgresServer.start() : undefined;
  const store = { CADRE_ARTIFACTS: (await postgres?.createDatabase()) ?? join(folder.path, 'store') };
  const client = await CadreClient.connect({ address: server.address, artifacts: openArtifacts(store) });
  const environment = {
    ...store,
    ...gateway.environment,
    ...(postgres && { CADRE_LEDGER: store.CADRE_ARTIFACTS }),
    ...(ignoresKeys && { WORLD_IGNORES_KEYS: '1' }),
    TEMPORAL_ADDRESS: server.address,
  };
  await workers.start({ folder, environment, temporal: client.temporal }).catch(async (error: unknown) => {
    await close();
    throw error;
  });

  async function killWorker(): Promise<void> {
    const affected = [...running];
    await workers.crash();
    for (const { ledger } of [...affected, ...running]) ledger.hasCrashed = true;
  }

  async function play(team: Team): Promise<Outcome> {
    const id = `${team.board ? BOARD_PREFIX : 'seed'}${team.seed}-${worlds.size}`;
    const world = new World(team, client, killWorker, ignoresKeys);
    worlds.set(id, world);
    running.add(world);
    let forking: Promise<World> | undefined;
    const startOnce = (): Promise<World> => (forking ??= startFork(team, world, id));
    if (team.fork === 'open') world.beforeSecondAnswer = startOnce;
    const task = await startTask(client, team, id);
    const failure = await waitForEnd(task, world);
    const forked = typeof team.fork === 'number' && failure === undefined ? await startOnce() : await forking;
    const fork = forked && {
      failure: await waitForEnd(client.task(forkId(id, 1)), forked),
      ledger: forked.ledger,
    };
    const { ledger } = world;
    const saved = ledger.notes.length === 0 ? { set: [], register: [] } : await readKnowledge(id);
    // The account of a chat belongs to its thread. The lives of a chat check it.
    const hasAccount =
      team.budget !== undefined && team.host !== 'chat' && ledger.modelCalls.length > 0 && !ledger.hasCrashed;
    const reserved = hasAccount ? await readReserved(id) : 0;
    const warnings = failure === undefined ? listWarnings((await task.describe()).state) : [];
    return { team, task, failure, warnings, ledger, requests: world.traffic.requests, saved, reserved, fork };
  }

  /** Returns the failure of a task, if it has one. */
  async function waitForEnd(task: Outcome['task'], world: World): Promise<string | undefined> {
    const ended = task.result().then(
      (result) => {
        world.recordResult(result);
        return undefined;
      },
      (error: Error & { type?: string }) => `${error.type ?? error.name}: ${error.message}`,
    );
    const failure = await Promise.race([ended, delay(PATIENCE, 'Hung', { ref: false })]);
    running.delete(world);
    return failure;
  }

  async function startFork({ killAt: _killAt, ...team }: Team, original: World, id: string): Promise<World> {
    const world = new World(team, client, killWorker, ignoresKeys, original);
    worlds.set(forkId(id, 1), world);
    const events = await Array.fromAsync(client.task(id).log.events());
    // A fork is refused before the plan, and after the last step has completed.
    const first = events.findIndex(({ type }) => type === 'planned');
    const last = events.findLastIndex(({ type }) => type === 'stepCompleted');
    const index = typeof team.fork === 'number' ? first + Math.floor(team.fork * (last - first)) : -1;
    await client.fork(id, { at: { number: events.at(index)?.number ?? 0 } });
    return world;
  }

  /** Waits for the last reports of the worker to arrive. */
  async function readReserved(id: string): Promise<number> {
    const { raw } = await client.temporal.workflow.getHandle(id).describe();
    const name = taskAccount(taskRoot(id, raw.workflowExecutionInfo?.firstRunId ?? ''));
    const deadline = Date.now() + SETTLE_PATIENCE;
    for (;;) {
      const account = await client.budgets.read(name);
      const calls =
        account.state.revision < 0 ? undefined : account.rows.find(({ unit }) => unit === 'calls');
      // The reservations of an ended task count as unseen.
      const reserved = calls && calls.reserved + calls.unseen;
      if (reserved === 0) return 0;
      if (Date.now() < deadline) await delay(500);
      else if (reserved === undefined) throw new Error(`The task ${id} has no account`);
      else return reserved;
    }
  }

  async function readKnowledge(id: string): Promise<Outcome['saved']> {
    const task = await client.start('read', { id });
    return (await task.result()) as Outcome['saved'];
  }

  async function close(): Promise<void> {
    await workers.close();
    await Promise.all([client.close(), gateway.close()]);
    await Promise.all([server.stop(), postgres?.close()]);
    folder.remove();
  }

  return {
    client,
    play,
    close,
    countRunning: () => running.size,
    listRequests: () => [...worlds.values()].flatMap(({ traffic }) => traffic.requests),
  };
}

async function startTask(
  client: CadreClient,
  { script, host, killAt, budget: calls }: Team,
  id: string,
): Promise<Outcome['task']> {
  const budget = calls === undefined ? {} : { budget: { calls } };
  if (host === 'map') return client.start('mapped', { world: id, script }, { id, ...budget });
  if (host !== 'chat')
    return client.start('job', { ...script, rewords: killAt !== undefined }, { id, ...budget });
  const { agent, id: move } = findFirstCall(script);
  const thread = client.thread(id, { agent, ...budget });
  const deadline = Date.now() + PATIENCE;
  for (;;) {
    try {
      return await thread.send(`${id} ${move}`, { id });
    } catch (error) {
      // On a busy machine, a restart can take longer than `send` waits. The id makes the repeat safe.
      if ((error as { type?: string }).type !== 'NoWorker' || Date.now() > deadline) throw error;
    }
  }
}
