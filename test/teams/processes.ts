/** Workers that are processes of `cadre worker`, with the default grace. */
import { join } from 'node:path';
import { Cli, type CliProcess } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import type { Stop, WorkerSetup, Workers } from './workers';

export class Processes implements Workers {
  readonly stops: Stop[] = [];
  /** The workers that did not exit with code 0 after SIGTERM. */
  readonly problems: string[] = [];
  private cli: Cli | undefined;
  private readonly started: CliProcess[] = [];
  /** The oldest comes first. */
  private running: CliProcess[] = [];
  private ready: Promise<unknown> = Promise.resolve();

  get log(): string {
    return this.started.map(({ pid, stderr }) => `Worker ${pid}:\n${stderr}`).join('\n');
  }

  startServer(): Promise<DevServer> {
    return startDevServer();
  }

  async start({ folder, environment }: WorkerSetup): Promise<void> {
    this.cli = new Cli(folder, environment);
    await this.add();
  }

  async add(): Promise<void> {
    if (this.cli === undefined) throw new Error('The stage has not started');
    const worker = await this.cli.worker('--config', join(__dirname, 'cadre.config.ts'));
    this.started.push(worker);
    this.running.push(worker);
  }

  /** Sends SIGTERM to the oldest worker when `waitForMoment` resolves. Waits for its exit and its replacement. */
  async replaceOldest(waitForMoment: (worker: number) => Promise<unknown>): Promise<void> {
    const oldest = this.running.shift();
    if (oldest === undefined) throw new Error('No worker runs');
    await waitForMoment(oldest.pid);
    oldest.kill('SIGTERM');
    this.stops.push({ worker: oldest.pid, at: Date.now() });
    const [{ code, signal }] = await Promise.all([oldest.ended, this.add()]);
    if (code !== 0) this.problems.push(`Worker ${oldest.pid} ended with ${code ?? signal}`);
  }

  async crash(): Promise<void> {
    const stopped = this.close();
    this.ready = stopped.then(() => this.add());
    await stopped;
  }

  async close(): Promise<void> {
    await this.ready.catch(() => undefined);
    this.running = [];
    await this.cli?.stop();
  }
}
