import { join } from 'node:path';
import { Cli, type CliProcess } from '../support/cli';
import { TcpProxy } from '../support/tcp-proxy';
import { TemporaryFolder } from '../support/temporary-folder';
import { type Attempt, readAttempts } from './attempts';
import type { Store } from './stores';
import type { World } from './world';

const CONFIG = join(__dirname, 'cadre.config.ts');
const ATTEMPTS_FILE = 'attempts.jsonl';

export const DEPLOYMENT = 'fleet';
export const STABLE_VERSION = 'stable';

export interface Servers {
  readonly temporal: { readonly address: string; readonly pid: number };
  readonly store: Store;
  readonly world: World;
}

/** A worker with its own folder. It reaches each server through a proxy, so that it can be cut off. */
export class Machine {
  private worker: CliProcess | undefined;
  private earlierOutput = '';

  /** Number of replaced workers that had already ended by themselves. */
  crashes = 0;
  /** The version of the next worker. */
  buildId = STABLE_VERSION;

  private constructor(
    readonly name: string,
    private readonly cli: Cli,
    private readonly store: Store,
    /** The first one leads to Temporal, and the second one to the store. */
    readonly links: readonly TcpProxy[],
  ) {}

  /** The machine has no worker until {@link restart}. */
  static async create(name: string, { temporal, store, world }: Servers): Promise<Machine> {
    const targets = [temporal.address, store.address, world.address, await world.modelFor(name)];
    const links = await Promise.all(targets.map((target) => TcpProxy.listen(target)));
    const [toTemporal = '', , toWorld, toModel] = links.map(({ address }) => address);
    const folder = new TemporaryFolder();
    const cli = new Cli(folder, {
      MACHINE: name,
      ATTEMPTS_FILE: join(folder.path, ATTEMPTS_FILE),
      TMPDIR: folder.path,
      TEMPORAL_ADDRESS: toTemporal,
      WORLD_URL: `http://${toWorld}`,
      OPENAI_BASE_URL: `http://${toModel}/v1`,
      OPENAI_API_KEY: 'scripted-key',
    });
    return new Machine(name, cli, store, links);
  }

  /** The log lines of all workers of this machine. */
  get output(): string {
    return this.earlierOutput + (this.worker?.stderr ?? '');
  }

  /** True if the machine is meant to have a worker. */
  get isInService(): boolean {
    return this.worker !== undefined;
  }

  get isRunning(): boolean {
    return this.worker?.child.exitCode === null && this.worker.child.signalCode === null;
  }

  /** Returns the attempts that the workers of this machine have begun. */
  readAttempts(): Attempt[] {
    return readAttempts(join(this.cli.folder.path, ATTEMPTS_FILE));
  }

  async restart(): Promise<void> {
    this.earlierOutput = this.output;
    const args = ['worker', '--config', CONFIG, '--deployment', DEPLOYMENT, '--build-id', this.buildId];
    this.worker = this.cli.start(args, this.store.environment(this.links[1]?.address ?? ''));
    await this.worker.says(/worker ready/).catch((error: unknown) => {
      this.worker?.kill('SIGKILL');
      throw error;
    });
  }

  /** Stops the worker as a deployment does. */
  async stop(): Promise<void> {
    this.countCrash();
    this.worker?.kill('SIGTERM');
    await this.worker?.ended;
  }

  /** Stops the worker without a replacement. */
  async retire(): Promise<void> {
    await this.stop();
    this.earlierOutput = this.output;
    this.worker = undefined;
  }

  signal(signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void {
    if (signal === 'SIGKILL') this.countCrash();
    this.worker?.kill(signal);
  }

  async close(): Promise<void> {
    await this.cli.stop();
    await Promise.all(this.links.map((link) => link.close()));
    this.cli.folder.remove();
  }

  private countCrash(): void {
    if (!this.isRunning) this.crashes += 1;
  }
}
