import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CadreClient, FileArtifactStore, openArtifacts } from 'cadre/client';
import { LambdaEmulator, ScriptedModel } from 'cadre/testing';
import { S3Server } from '../../support/s3-server';
import { Serving, freePort } from '../serving';
import { clerkScript } from './inputs';

export const CONFIG = join(__dirname, 'team', 'cadre.config.ts');
const CLI = join(__dirname, '..', '..', '..', 'dist', 'cli', 'main.js');
const PRICES = {
  date: '2026-11-22',
  models: { 'openai/gpt-5-mini': { input: 1, cachedInput: 0.1, output: 2 } },
};

/** The servers and workers that make the stored data, and that later continue it. */
export class Installation {
  model!: ScriptedModel;
  bucket!: S3Server;
  /** Client of the team that has a worker and stores its data in files. */
  hotel!: CadreClient;
  /** Client of the team that has a Lambda function and stores its data in the bucket. */
  annex!: CadreClient;
  variables: Record<string, string> = {};
  /** Results or errors of the function's invocations. */
  readonly invocations: unknown[] = [];
  private readonly cleanups: (() => Promise<unknown>)[] = [];

  constructor(private readonly folder: string) {}

  file(name: string): string {
    return join(this.folder, name);
  }

  /** Returns the effects for a guest, in order. */
  effects(guest: string): string[] {
    const lines = readFileSync(this.file('effects.log'), 'utf8').split('\n');
    return lines.filter((line) => line.startsWith(`${guest} `)).map((line) => line.slice(guest.length + 1));
  }

  async startServers(variables: Record<string, string> = {}): Promise<void> {
    this.model = await ScriptedModel.start(clerkScript);
    this.bucket = await S3Server.start();
    this.cleanups.push(() => Promise.all([this.model.close(), this.bucket.close()]));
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
    writeFileSync(this.file('prices.json'), JSON.stringify(PRICES));
    const ports = ['--port', String(port), '--ui-port', String(await freePort())];
    await this.serve([CLI, 'server', ...ports, '--json']).ready();
    const artifacts = new FileArtifactStore(this.file('data/artifacts'));
    this.hotel = await CadreClient.connect({ address, cadre: 'hotel', artifacts });
    this.annex = await CadreClient.connect({
      address,
      cadre: 'annex',
      artifacts: openArtifacts(this.bucketVariables),
    });
    this.cleanups.push(() => Promise.all([this.hotel.close(), this.annex.close()]));
  }

  get bucketVariables(): Record<string, string> {
    return { ...this.variables, ...this.bucket.environment(), CADRE_DATA: this.file('function') };
  }

  /** Starts the worker, and invokes the function repeatedly. On {@link close}, the worker is killed and the function stops gracefully. */
  async startWorkers(): Promise<void> {
    const worker = this.serve([CLI, 'worker', '--config', CONFIG, '--local-ledger', '--json'], 'SIGKILL');
    const handler = join(__dirname, 'team', 'handler.js');
    const emulator = await LambdaEmulator.start({
      functions: { 'annex:1': { handler, timeout: 900, memory: 2048, environment: this.bucketVariables } },
    });
    const stopped = new AbortController();
    const invoke = async (): Promise<void> => {
      while (!stopped.signal.aborted) this.invocations.push(await emulator.invoke('annex:1'));
    };
    void invoke().catch((error: unknown) => this.invocations.push(error));
    this.cleanups.push(() => {
      stopped.abort();
      return emulator.stop({ grace: 10_000 });
    });
    await worker.ready();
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
}
