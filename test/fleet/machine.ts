import { join } from 'node:path';
import { Cli, type CliProcess } from '../support/cli';
import type { RealS3 } from '../support/real-s3';
import { TcpProxy } from '../support/tcp-proxy';
import { TemporaryFolder } from '../support/temporary-folder';
import { type Attempt, readAttempts } from './attempts';
import type { World } from './world';

const CONFIG = join(__dirname, 'cadre.config.ts');
const ATTEMPTS_FILE = 'attempts.jsonl';

export interface Servers {
  readonly temporal: { readonly address: string; readonly pid: number };
  readonly s3: RealS3;
  readonly world: World;
}

/** A worker with its own folder. It reaches each server through a proxy, so that it can be cut off. */
export class Machine {
  private worker: CliProcess | undefined;
  private earlierOutput = '';

  /** Number of replaced workers that had already ended by themselves. */
  crashes = 0;

  private constructor(
    readonly name: string,
    private readonly cli: Cli,
    /** The first one leads to Temporal. */
    readonly links: readonly TcpProxy[],
  ) {}

  static async start(name: string, { temporal, s3, world }: Servers): Promise<Machine> {
    const targets = [temporal.address, `127.0.0.1:${s3.port}`, world.address, await world.modelFor(name)];
    const links = await Promise.all(targets.map((target) => TcpProxy.listen(target)));
    const [toTemporal = '', toS3 = '', toWorld, toModel] = links.map(({ address }) => address);
    const folder = new TemporaryFolder();
    const cli = new Cli(folder, {
      MACHINE: name,
      ATTEMPTS_FILE: join(folder.path, ATTEMPTS_FILE),
      TMPDIR: folder.path,
      TEMPORAL_ADDRESS: toTemporal,
      WORLD_URL: `http://${toWorld}`,
      OPENAI_BASE_URL: `http://${toModel}/v1`,
      OPENAI_API_KEY: 'scripted-key',
      ...s3.environment('fleet', toS3),
    });
    const machine = new Machine(name, cli, links);
    await machine.restart();
    return machine;
  }

  /** The log lines of all workers of this machine. */
  get output(): string {
    return this.earlierOutput + (this.worker?.stderr ?? '');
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
    this.worker = await this.cli.worker('--config', CONFIG);
  }

  /** Stops the worker as a deployment does. */
  async stop(): Promise<void> {
    this.countCrash();
    this.worker?.kill('SIGTERM');
    await this.worker?.ended;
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
