import { existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import * as chat from 'cadre/chat';
import { CadreClient, openArtifacts } from 'cadre/client';
import { type ChatMessage, chatHandler } from 'cadre/http';
import type { Script } from 'cadre/testing';
import { PostgresServer, runSql } from '../support/postgres-server';
import type { Serving } from './serving';
import { Site } from './site';
import { type Handler, Tab } from './tab';

const ROOT = join(__dirname, '..', '..');
const KEYS = `released:${Buffer.alloc(32, 'a key for tests').toString('base64')}`;
const PRICE = { input: 1, cachedInput: 0.1, output: 2 };
const PRICES = {
  date: '2026-12-30',
  models: { 'anthropic/claude-haiku-5-5': PRICE, 'openai/gpt-6-luna': PRICE },
};

interface ChatSiteOptions {
  readonly encrypted: boolean;
  readonly postgres: boolean;
  readonly script: Script;
  /** The `built-chat.js` of the last release. Default: today's `cadre/chat`. */
  readonly builtChat?: object;
  /** Returns the options of a thread. */
  readonly chooseOptions: (
    thread: string,
  ) => NonNullable<Parameters<CadreClient['thread']>[1]> & { agent: string };
}

/** The servers, the worker and the chat handler for one archive. Workers load the archive's copy of `team`. */
export class ChatSite extends Site {
  client!: CadreClient;
  readonly handler = chatHandler({
    client: () => this.client,
    authorize: (_request, { chatId }) => ({
      ...this.options.chooseOptions(chatId),
      thread: chatId,
      approver: 'ada',
      undo: true,
    }),
  });

  constructor(
    folder: string,
    private readonly options: ChatSiteOptions,
  ) {
    super(folder);
  }

  async startServers(variables: Record<string, string> = {}): Promise<void> {
    const { encrypted, postgres, script } = this.options;
    this.linkPackages();
    await this.startMocks(script);
    await this.startTemporal(PRICES, {
      ANTHROPIC_API_KEY: 'any',
      ANTHROPIC_BASE_URL: this.model.url,
      ...(encrypted ? { CADRE_ENCRYPTION_KEYS: KEYS } : {}),
      ...(postgres ? { CADRE_ARTIFACTS: await this.startPostgres() } : {}),
      ...variables,
    });
    this.client = await this.connect();
  }

  async connect(artifacts = openArtifacts(this.variables)): Promise<CadreClient> {
    const client = await CadreClient.connect({
      address: this.variables['TEMPORAL_ADDRESS'] ?? '',
      cadre: 'hotel',
      artifacts,
      ...(this.options.encrypted ? { encryptionKeys: () => KEYS } : {}),
    });
    this.cleanups.push(() => client.close());
    return client;
  }

  async startWorker(config = 'team/cadre.config.ts'): Promise<Serving> {
    const worker = this.serveWorker(config);
    await worker.ready();
    return worker;
  }

  thread(id: string): ReturnType<CadreClient['thread']> {
    return this.client.thread(id, this.options.chooseOptions(id));
  }

  openTab(id: string, messages?: ChatMessage[], handler: Handler = this.handler): Tab {
    const tab = new Tab(this.options.builtChat ?? chat, handler, id, messages);
    this.cleanups.push(() => {
      tab.unfollow();
      return tab.stop();
    });
    return tab;
  }

  /** Returns the address of a new database. Loads the dump if the folder has one. */
  private async startPostgres(): Promise<string> {
    const server = await PostgresServer.start();
    this.cleanups.push(() => server.close());
    const address = await server.createDatabase();
    if (existsSync(this.file('postgres.sql'))) {
      await runSql(address, readFileSync(this.file('postgres.sql'), 'utf8'));
      await runSql(address, "UPDATE cadre_store.streams SET expires_at = now() + interval '1 day'");
    }
    return address;
  }

  private linkPackages(): void {
    mkdirSync(this.file('node_modules'), { recursive: true });
    symlinkSync(ROOT, this.file('node_modules/cadre'));
    for (const name of ['@modelcontextprotocol', 'ai', 'zod'])
      symlinkSync(join(ROOT, 'node_modules', name), this.file(`node_modules/${name}`));
  }
}
