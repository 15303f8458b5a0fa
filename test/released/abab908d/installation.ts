import { join } from 'node:path';
import { CadreClient, openArtifacts } from 'cadre/client';
import type { Script } from 'cadre/testing';
import type { Serving } from '../serving';
import { Site } from '../site';
import { STORES, type StoreName } from './inputs';

export const CONFIG = join(__dirname, 'team', 'cadre.config.ts');
const KEYS = `released:${Buffer.alloc(32, 'a key for tests').toString('base64')}`;
const PRICE = { input: 1, cachedInput: 0.1, output: 2 };
const PRICES = {
  date: '2026-12-26',
  models: { 'anthropic/claude-haiku-5-5': PRICE, 'openai/gpt-6-luna': PRICE },
};

/** The servers and the worker for one entry of {@link STORES}. */
export class Installation extends Site {
  client!: CadreClient;

  constructor(
    folder: string,
    private readonly store: StoreName,
  ) {
    super(folder);
  }

  async startServers(script: Script, variables: Record<string, string> = {}): Promise<void> {
    const { encrypted, inBucket } = STORES[this.store];
    await this.startMocks(script);
    const address = await this.startTemporal(PRICES, {
      ANTHROPIC_API_KEY: 'any',
      ANTHROPIC_BASE_URL: this.model.url,
      ...(encrypted ? { CADRE_ENCRYPTION_KEYS: KEYS } : {}),
      ...(inBucket ? this.bucket.environment() : {}),
      ...variables,
    });
    this.client = await CadreClient.connect({
      address,
      cadre: 'hotel',
      artifacts: openArtifacts(this.variables),
      ...(encrypted ? { encryptionKeys: () => KEYS } : {}),
    });
    this.cleanups.push(() => this.client.close());
  }

  async startWorker(): Promise<Serving> {
    const worker = this.serveWorker(CONFIG);
    await worker.ready();
    return worker;
  }
}
