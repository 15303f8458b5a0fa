/** Worker processes that share PostgreSQL and Temporal but no data folder, as pods do. */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CadreClient } from '../../src/assembly/cadre-client';
import { openArtifacts } from '../../src/storage/open-artifacts';
import { ScriptedModel } from '../../src/testing/scripted-model';
import { type CliProcess, ROOT, until } from '../support/cli';
import { CliStage } from '../support/cli-stage';
import { PostgresServer, runSql } from '../support/postgres-server';

/** No test lasts as long as the heartbeat timeout, so only a proof of death can cause a retry. */
const TEAM = `
const { appendFileSync } = require('node:fs');
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const { defineTask, defineTeam, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const book = {
  description: 'Books', effect: 'write', input: z.object({ hangs: z.boolean() }),
  run: ({ hangs }) => {
    appendFileSync('bookings', (hangs ? 'open' : 'done') + '\\n');
    return hangs ? new Promise(() => {}) : 'Booked.';
  },
};
const clerk = modelAgent({
  name: 'clerk', description: 'Books', model: 'compatible/scripted', instructions: 'Book.', tools: { book },
  policy: { startToClose: '20 minutes', heartbeatTimeout: '10 minutes' },
});
const order = defineTask({ name: 'order', description: 'Orders', input: z.string(), run: (text, { call }) => call(clerk, text) });
module.exports = defineTeam({ agents: [clerk], tasks: [order] });
`;

/** The tasks. The first model call after a booking, or before a late one, waits for `release`. */
type Order = 'book-then-think' | 'think-then-book' | 'keep-booking';

export class TwoMachines {
  /** The model calls, as the order and the number of the answer. */
  readonly calls: string[] = [];
  private readonly released = Promise.withResolvers<void>();
  private readonly keys = `one:${randomBytes(32).toString('base64')}`;
  private model!: ScriptedModel;
  private client!: CadreClient;
  private machines = 0;

  private constructor(
    readonly postgres: PostgresServer,
    readonly address: string,
    private readonly cli: CliStage,
  ) {}

  static async start(): Promise<TwoMachines> {
    const [postgres, cli] = await Promise.all([PostgresServer.start(), CliStage.start()]);
    const stage = new TwoMachines(postgres, await postgres.createDatabase(), cli);
    cli.folder.write('cadre.config.js', TEAM);
    stage.model = await ScriptedModel.start(async ({ messages, turn }) => {
      const order = /[a-z]+(-[a-z]+)+/.exec(messages[0]?.text ?? '')?.[0];
      const call = `${order} ${turn}`;
      const isFirst = !stage.calls.includes(call);
      stage.calls.push(call);
      if (isFirst && ['book-then-think 2', 'think-then-book 1'].includes(call)) await stage.released.promise;
      const toolCalls = [{ name: 'book', input: { hangs: order === 'keep-booking' } }];
      return turn === 1 ? { kind: 'answer', toolCalls } : 'Done.';
    });
    const artifacts = openArtifacts({ CADRE_ARTIFACTS: stage.address });
    const { temporal } = await cli.client();
    stage.client = new CadreClient(temporal, { artifacts, encryptionKeys: stage.keys });
    return stage;
  }

  get bookings(): string[] {
    const file = join(this.cli.folder.path, 'bookings');
    return existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n').sort() : [];
  }

  async startWorker(address = this.address): Promise<CliProcess> {
    this.machines += 1;
    const worker = this.cli.start(['worker'], {
      CADRE_MODEL_URL: this.model.url,
      CADRE_ARTIFACTS: address,
      CADRE_ENCRYPTION_KEYS: this.keys,
      CADRE_DATA: join(this.cli.folder.path, `machine-${this.machines}`),
    });
    await worker.says(/worker ready/);
    return worker;
  }

  async order(order: Order): Promise<{ result(): Promise<unknown> }> {
    return this.client.start('order', order, { id: order });
  }

  /** Resolves when the model has received `call`, and a note is stored. */
  async waitForNote(call: string): Promise<void> {
    await until(() => this.calls.includes(call));
    await until(async () => (await this.listRows('bytes > 0')).length > 0);
  }

  listRows(condition = 'true'): Promise<Record<string, unknown>[]> {
    const sql = `SELECT content FROM cadre_store.objects WHERE path LIKE 'attempt-notes/%' AND ${condition}`;
    return runSql(this.address, sql);
  }

  /** Returns Temporal's number of the order's running attempt. */
  async readAttempt(order: Order): Promise<unknown> {
    const { raw } = await this.client.temporal.workflow.getHandle(order).describe();
    return raw.pendingActivities?.[0]?.attempt;
  }

  release(): void {
    this.released.resolve();
  }

  async close(): Promise<void> {
    this.release();
    await this.cli.close();
    await this.model.close();
    await this.postgres.close();
  }
}
