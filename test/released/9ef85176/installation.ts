import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { CadreClient, openArtifacts } from 'cadre/client';
import type { Serving } from '../serving';
import { CLI, Site } from '../site';
import { STORES, type StoreName } from './inputs';
import { reply } from './script';

const ROOT = join(__dirname, '..', '..', '..');
const CONFIG = 'team/cadre.config.ts';
const KEYS = `released:${Buffer.alloc(32, 'a key for tests').toString('base64')}`;
const PRICE = { input: 1, cachedInput: 0.1, output: 2 };
const PRICES = {
  date: '2026-12-30',
  models: { 'anthropic/claude-haiku-5-5': PRICE, 'openai/gpt-6-luna': PRICE },
};

/**
 * The servers and the worker for one entry of {@link STORES}. Workers load the copy of `team` in the project folder.
 * The archive has that copy, because an evaluation continues only if no byte of its source files has changed.
 */
export class Installation extends Site {
  client!: CadreClient;

  constructor(
    folder: string,
    private readonly store: StoreName,
  ) {
    super(folder);
  }

  async startServers(variables: Record<string, string> = {}): Promise<void> {
    const { encrypted } = STORES[this.store];
    this.linkPackages();
    await this.startMocks(reply);
    const address = await this.startTemporal(PRICES, {
      ANTHROPIC_API_KEY: 'any',
      ANTHROPIC_BASE_URL: this.model.url,
      ...(encrypted ? { CADRE_ENCRYPTION_KEYS: KEYS } : {}),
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

  /** Starts `cadre eval`. It has its own team name, so no other worker can continue the evaluation. */
  startEvaluation(id?: string): Serving {
    const command = `eval cases.csv --task greet --at-once 1 --config ${CONFIG} --cadre trial --json`;
    return this.serve(
      [CLI, ...command.split(' '), ...(id === undefined ? [] : ['--id', id, '--allow-writes'])],
      'SIGKILL',
    );
  }

  private linkPackages(): void {
    mkdirSync(this.file('node_modules'), { recursive: true });
    symlinkSync(ROOT, this.file('node_modules/cadre'));
    symlinkSync(join(ROOT, 'node_modules', 'zod'), this.file('node_modules/zod'));
  }
}
