import { join } from 'node:path';
import { CadreClient, FileArtifactStore, openArtifacts } from 'cadre/client';
import { LambdaEmulator } from 'cadre/testing';
import { Site } from '../site';
import { clerkScript } from './inputs';

export const CONFIG = join(__dirname, 'team', 'cadre.config.ts');
const PRICES = {
  date: '2026-11-22',
  models: { 'openai/gpt-5-mini': { input: 1, cachedInput: 0.1, output: 2 } },
};

/** The servers and workers that make the stored data, and that later continue it. */
export class Installation extends Site {
  /** Client of the team that has a worker and stores its data in files. */
  hotel!: CadreClient;
  /** Client of the team that has a Lambda function and stores its data in the bucket. */
  annex!: CadreClient;
  /** Results or errors of the function's invocations. */
  readonly invocations: unknown[] = [];

  async startServers(variables: Record<string, string> = {}): Promise<void> {
    await this.startMocks(clerkScript);
    const address = await this.startTemporal(PRICES, variables);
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
    const worker = this.serveWorker(CONFIG);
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
}
