/** Searches the stores and the Temporal server for texts. It reads the raw data, not the indexes that an erasure uses. */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { Client as Postgres } from 'pg';
import { unlessNotFound } from '../../../../../src/client/connection/grpc-status';
import { codeOf } from '../../../../../src/core/errors/error-code';
import type { FileLedger } from '../../../../../src/storage/ledger/file-ledger';
import { mapConcurrently } from '../../../../../src/util/map-concurrently';
import { withBase64 } from '../../../../support/encryption';

/** A place and its content. A place starts with `records/`, `streams/`, `ledger/` or `histories/`. */
type Item = readonly [place: string, content: string];

const READS_AT_ONCE = 8;
const TABLE_KINDS: Readonly<Record<string, string>> = {
  actions: 'ledger',
  streams: 'streams',
  stream_pieces: 'streams',
};

export class Search {
  /** The histories of closed runs, by run id. */
  private readonly closed = new Map<string, string>();

  constructor(
    private readonly client: Client,
    private readonly readStores: () => Promise<Item[]>,
  ) {}

  /** Reads everything once. Returns a function that lists the places with one of the given texts. */
  async scan(): Promise<(...texts: string[]) => string[]> {
    const stored = (await this.readStores()).map(([place, content]): Item => [place, withBase64(content)]);
    const items = [...stored, ...(await this.readHistories())];
    return (...texts) => [
      ...new Set(
        items
          .filter((item) => item.some((part) => texts.some((text) => part.includes(text))))
          .map(([place]) => place),
      ),
    ];
  }

  /** Includes the memos. A deleted run leaves the server's list before its history is removed. */
  private async readHistories(): Promise<Item[]> {
    const runs = [];
    for await (const run of this.client.workflow.list({ pageSize: 1000 })) runs.push(run);
    return mapConcurrently(runs, READS_AT_ONCE, async ({ type, workflowId, runId, closeTime, raw }) => {
      const history = this.closed.get(runId) ?? (await this.readHistory(workflowId, runId));
      if (closeTime) this.closed.set(runId, history);
      const memo = decode(temporal.api.common.v1.Memo.encode(raw.memo ?? {}).finish());
      return [`histories/${type}/${workflowId}/${runId}`, history + memo] as const;
    });
  }

  private async readHistory(id: string, runId: string): Promise<string> {
    const history = await this.client.workflow.getHandle(id, runId).fetchHistory().catch(unlessNotFound);
    return decode(temporal.api.history.v1.History.encode(history ?? {}).finish());
  }
}

function decode(bytes: Uint8Array): string {
  return withBase64(Buffer.from(bytes).toString('latin1'));
}

export async function readFolder(store: string, ledger: FileLedger): Promise<Item[]> {
  const items = listFiles(store).map((path): Item => {
    const name = relative(store, path);
    const content = unlessRemoved(() => readFileSync(path, 'latin1')) ?? '';
    return [name.startsWith('streams/') ? name : `records/${name}`, content];
  });
  for (const action of existsSync(ledger.path) ? await ledger.listActions() : [])
    items.push([`ledger/${action}`, JSON.stringify(await ledger.recordOf(action))]);
  return items;
}

function listFiles(folder: string): string[] {
  return (unlessRemoved(() => readdirSync(folder, { withFileTypes: true })) ?? []).flatMap((entry) =>
    entry.isDirectory() ? listFiles(join(folder, entry.name)) : [join(folder, entry.name)],
  );
}

/** Other lives remove their files during a search. */
function unlessRemoved<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error;
    return undefined;
  }
}

export async function readDatabase(address: string): Promise<Item[]> {
  const client = new Postgres(address);
  await client.connect();
  try {
    const tables = await client.query<{ name: string; relname: string }>(
      'SELECT relid::regclass::text AS name, relname FROM pg_stat_user_tables',
    );
    const items: Item[] = [];
    for (const { name, relname } of tables.rows) {
      const { rows } = await client.query<unknown[]>({ text: `SELECT * FROM ${name}`, rowMode: 'array' });
      for (const row of rows)
        items.push([
          `${TABLE_KINDS[relname] ?? 'records'}/${String(row[0])}`,
          row.map((value) => (Buffer.isBuffer(value) ? value.toString('latin1') : String(value))).join('\n'),
        ]);
    }
    return items;
  } finally {
    await client.end();
  }
}
