import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Script, ScriptedModel } from 'cadre/testing';
import { S3Server } from '../support/s3-server';
import { removeTimers } from './remove-timers';
import { Serving, freePort } from './serving';

export const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');

/** A project folder with its servers and workers. It makes the stored data of a release, and later continues it. */
export class Site {
  model!: ScriptedModel;
  bucket!: S3Server;
  variables: Record<string, string> = {};
  protected readonly cleanups: (() => Promise<unknown>)[] = [];

  constructor(private readonly folder: string) {}

  file(name: string): string {
    return join(this.folder, name);
  }

  /** Returns the effects for a guest, in order. */
  effects(guest: string): string[] {
    const lines = readFileSync(this.file('effects.log'), 'utf8').split('\n');
    return lines.filter((line) => line.startsWith(`${guest} `)).map((line) => line.slice(guest.length + 1));
  }

  /** Fills the bucket with the objects of the stored data. */
  loadBucket(): void {
    const objects = JSON.parse(readFileSync(this.file('bucket.json'), 'utf8')) as [string, string][];
    for (const [key, text] of objects) this.bucket.objects.set(key, Buffer.from(text, 'latin1'));
  }

  /** Starts a program that gets `signal` on {@link close}. */
  serve(args: readonly string[], signal?: NodeJS.Signals): Serving {
    const program = new Serving(this.folder, args);
    this.cleanups.push(() => program.stop(signal));
    return program;
  }

  async close(): Promise<void> {
    for (const cleanup of this.cleanups.toReversed()) await cleanup();
  }

  protected async startMocks(script: Script): Promise<void> {
    this.model = await ScriptedModel.start(script);
    this.bucket = await S3Server.start();
    this.cleanups.push(() => Promise.all([this.model.close(), this.bucket.close()]));
  }

  /** Writes `.env`, starts Temporal's server, and returns its address. */
  protected async startTemporal(prices: object, variables: Record<string, string>): Promise<string> {
    const port = await freePort();
    const address = `127.0.0.1:${port}`;
    this.variables = {
      CADRE_DATA: this.file('data'),
      CADRE_PRICES: this.file('prices.json'),
      EFFECTS: this.file('effects.log'),
      OPENAI_API_KEY: 'any',
      OPENAI_BASE_URL: this.model.url,
      TEMPORAL_ADDRESS: address,
      ...variables,
    };
    const lines = Object.entries(this.variables).map(([name, value]) => `${name}=${value}\n`);
    writeFileSync(this.file('.env'), lines.join(''));
    writeFileSync(this.file('prices.json'), JSON.stringify(prices));
    this.stopHistoryScanner();
    const ports = ['--port', String(port), '--ui-port', String(await freePort())];
    await this.serve([CLI, 'server', ...ports, '--json']).ready();
    return address;
  }

  /** Starts a worker that is killed on {@link close}. */
  protected serveWorker(config: string): Serving {
    return this.serve([CLI, 'worker', '--config', config, '--local-ledger', '--json'], 'SIGKILL');
  }

  /**
   * Removes the timer of Temporal's history scanner from a stored database. `cadre server` sets the retention back to
   * 30 days, so after some months the scanner would delete the closed workflows that the tests need.
   */
  private stopHistoryScanner(): void {
    const file = this.file('data/temporal.db');
    if (existsSync(file)) removeTimers(file, 'temporal-sys-history-scanner');
  }
}
