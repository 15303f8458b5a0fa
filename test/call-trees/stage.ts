/** A team on a real server, with one worker process that is replaced if it dies. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { CadreClient } from '../../src/assembly/cadre-client';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { openArtifacts } from '../../src/storage/open-artifacts';
import { Cli } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';
import type { Views } from './collections';
import { Journal } from './journal';
import { pack } from './part';
import type { Outcome } from './rules';
import type { Tree } from './tree';

/** Time in ms after which a task counts as hung. */
const PATIENCE = Number(process.env['CADRE_TEST_PATIENCE'] ?? 300_000);
const AMPLE_BUDGET = { calls: 1000 };

export class Stage {
  /** The number of workers that have died. */
  kills = 0;
  private readonly journal: Journal;
  private plays = 0;
  private isClosed = false;
  private ready: Promise<void> = Promise.resolve();

  private constructor(
    private readonly cadre: string,
    private readonly cli: Cli,
    private readonly client: CadreClient,
  ) {
    this.journal = new Journal(cli.folder.path);
  }

  /** `cadre`: a new name for the team, so that its knowledge starts empty. */
  static async start(address: string, cadre: string): Promise<Stage> {
    const folder = new TemporaryFolder();
    const store = { CADRE_ARTIFACTS: join(folder.path, 'store') };
    const cli = new Cli(folder, { ...store, TEMPORAL_ADDRESS: address, JOURNAL_FOLDER: folder.path });
    const client = await CadreClient.connect({ address, cadre, artifacts: openArtifacts(store) });
    const stage = new Stage(cadre, cli, client);
    await stage.startWorker().catch(async (error: unknown) => {
      await stage.close();
      throw error;
    });
    return stage;
  }

  /** Runs a tree to its end. `killAt`: the id of the change after which the worker gets SIGKILL. */
  async play(tree: Tree, killAt?: number): Promise<Outcome> {
    this.plays += 1;
    const name = `${this.cadre}-seed${tree.seed}-${this.plays}`;
    if (killAt !== undefined) this.journal.planKill(name, killAt);
    const context = { user: name } as never;
    // The knowledge of a tenant has the same rules as the team's.
    const scope = { context, ...(tree.seed % 2 === 1 && { tenant: 'acme' }) };
    const budget = tree.budget === undefined ? {} : { budget: { calls: tree.budget } };
    const task = await this.client.start('task', pack(name, 0, tree), { id: name, ...scope, ...budget });
    let failure = await findFailure(task);
    const wasResumed = failure?.startsWith('BudgetReached') === true;
    if (wasResumed) failure = await findFailure(await task.resume({ budget: AMPLE_BUDGET }));
    const inspection = await this.client.start('inspect', { tree: name }, scope);
    const saved = (await inspection.result()) as Views;
    return {
      tree,
      reads: this.journal.list(name),
      saved,
      wasResumed,
      ...(failure !== undefined && { failure }),
    };
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await this.ready;
    await this.cli.stop();
    await this.client.close();
    this.cli.folder.remove();
  }

  private async startWorker(): Promise<void> {
    const worker = await this.cli.worker(
      '--config',
      join(__dirname, 'cadre.config.ts'),
      '--cadre',
      this.cadre,
    );
    void worker.ended.then(({ signal, stderr }) => {
      if (this.isClosed) return;
      if (signal !== 'SIGKILL') throw new Error(`The worker has ended unexpectedly:\n${stderr}`);
      this.kills += 1;
      this.ready = this.startWorker();
    });
  }
}

/** Waits for the end of a task. Returns nothing if it has completed. */
async function findFailure(task: TaskHandle<unknown>): Promise<string | undefined> {
  const ended = task.result().then(
    () => undefined,
    (error: Error & { type?: string }) => `${error.type ?? error.name}: ${error.message}`,
  );
  const hung = delay(PATIENCE, 'Hung', { ref: false });
  const failure = await Promise.race([ended, hung]);
  if (failure !== 'Hung') return failure;
  const { state } = await task.describe();
  const open = Object.entries(state.steps).filter(([, { kind }]) => kind !== 'completed');
  return `Hung: ${open.map(([id, { kind }]) => `${id} is ${kind}`).join(', ')}`;
}
