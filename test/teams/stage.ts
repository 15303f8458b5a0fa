/** The Temporal server, the worker process and the store on which all teams play. */
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { CadreClient } from '../../src/assembly/cadre-client';
import { openArtifacts } from '../../src/storage/open-artifacts';
import { addressOf, listen } from '../../src/testing/loopback';
import { ScriptedModel } from '../../src/testing/scripted-model';
import { Cli } from '../support/cli';
import { startDevServer } from '../support/dev-server';
import { PostgresServer } from '../support/postgres-server';
import { TemporaryFolder } from '../support/temporary-folder';
import type { Actor, Given, Report } from './ledger';
import type { Outcome } from './outcome';
import type { Team } from './team';
import { World } from './world';

/** Time in ms after which a task counts as hung. */
const PATIENCE = Number(process.env['CADRE_TEST_PATIENCE'] ?? 300_000);
const SETTLE_PATIENCE = 60_000;

export interface Stage {
  /** Runs the task of a team to its end. */
  play(team: Team): Promise<Outcome>;
  close(): Promise<void>;
}

export async function startStage(usesPostgres: boolean): Promise<Stage> {
  const worlds = new Map<string, World>();
  const running = new Set<World>();
  const findWorld = (task: string): World => worlds.get(task) as World;

  const service = await listen();
  service.keepAliveTimeout = 0;
  service.on('request', (request, response) => {
    void json(request)
      .then((report) => findWorld(request.url?.slice(1) ?? '').serve(report as Report))
      .then(
        (reply) => response.end(JSON.stringify(reply)),
        (error: Error) => response.writeHead(500).end(error.message),
      );
  });
  const model = await ScriptedModel.start((request) => {
    const actor = JSON.parse(request.system.split('\n')[0] ?? '') as Actor;
    return findWorld(actor.task).answerModel(actor, request);
  });

  const folder = new TemporaryFolder();
  const server = await startDevServer();
  const postgres = usesPostgres ? await PostgresServer.start() : undefined;
  const store = { CADRE_ARTIFACTS: (await postgres?.createDatabase()) ?? join(folder.path, 'store') };
  const client = await CadreClient.connect({ address: server.address, artifacts: openArtifacts(store) });
  const cli = new Cli(folder, {
    ...store,
    ...(postgres && { CADRE_LEDGER: store.CADRE_ARTIFACTS }),
    TEMPORAL_ADDRESS: server.address,
    WORLD_URL: addressOf(service),
    OPENAI_BASE_URL: model.url,
    OPENAI_API_KEY: 'scripted-key',
  });
  const startWorker = (): Promise<unknown> => cli.worker('--config', join(__dirname, 'cadre.config.ts'));
  let ready = startWorker();

  async function killWorker(): Promise<void> {
    for (const { ledger } of running) ledger.hasCrashed = true;
    const stopped = ready.then(() => cli.stop());
    ready = stopped.then(startWorker);
    await stopped;
  }

  async function play(team: Team): Promise<Outcome> {
    await ready;
    const id = `seed${team.seed}-${worlds.size}`;
    const world = new World(team, client, killWorker);
    worlds.set(id, world);
    running.add(world);
    const budget = team.budget === undefined ? {} : { budget: { calls: team.budget } };
    const task = await client.start('job', team.script, { id, ...budget });
    const ended = task.result().then(
      (finishers) => {
        world.recordLosers(finishers as Given[]);
        return undefined;
      },
      (error: Error & { type?: string }) => `${error.type ?? error.name}: ${error.message}`,
    );
    const failure = await Promise.race([ended, delay(PATIENCE, 'Hung', { ref: false })]);
    running.delete(world);
    const { ledger } = world;
    const saved = ledger.notes.length === 0 ? { set: [], register: [] } : await readKnowledge(id);
    const hasAccount = team.budget !== undefined && ledger.modelCalls.length > 0 && !ledger.hasCrashed;
    return { team, task, failure, ledger, saved, reserved: hasAccount ? await readReserved(id) : 0 };
  }

  /** Waits for the last reports of the worker to arrive. */
  async function readReserved(id: string): Promise<number> {
    const deadline = Date.now() + SETTLE_PATIENCE;
    for (;;) {
      const account = (await client.budgets.list()).find(({ task }) => task?.id === id);
      const calls = account?.rows.find(({ unit }) => unit === 'calls');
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
    await ready.catch(() => undefined);
    await cli.stop();
    service.close().closeAllConnections();
    await Promise.all([client.close(), model.close()]);
    await Promise.all([server.stop(), postgres?.close()]);
    folder.remove();
  }

  return { play, close };
}
