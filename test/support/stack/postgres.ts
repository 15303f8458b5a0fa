import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { freePort } from '../../../examples/fleet/s3-server';
import { TemporaryFolder } from '../temporary-folder';
import { installPostgres, run } from './install';
import { ServerProcess } from './server-process';

export const LOGIN = { user: 'temporal', password: 'a-secret-for-tests' } as const;
/** PostgreSQL does not run as root, so root starts it as an unprivileged user. */
export const OWNER = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;

/** A PostgreSQL server on 127.0.0.1 that remembers every row that was ever written. */
export class Postgres {
  private readonly databases: string[] = [];
  private server: ServerProcess | undefined;

  private constructor(
    readonly port: number,
    readonly bin: string,
    readonly folder: TemporaryFolder,
  ) {}

  /** `installed` is the folder of PostgreSQL's programs. Without it, the real stack's version is installed. */
  static async create(installed?: string): Promise<Postgres> {
    const folder = new TemporaryFolder();
    const programs = join(folder.path, 'programs');
    if (installed === undefined) await installPostgres(programs);
    if (OWNER !== undefined) chownSync(folder.path, OWNER.uid, OWNER.gid);
    const bin = installed ?? join(programs, 'bin');
    const password = folder.write('password', LOGIN.password);
    const login = ['-U', LOGIN.user, '--pwfile', password, '--auth', 'scram-sha-256'];
    await run(join(bin, 'initdb'), ['-D', 'data', '-E', 'UTF8', '--no-locale', '--no-sync', ...login], {
      ...OWNER,
      cwd: folder.path,
    });
    return new Postgres(await freePort(), bin, folder);
  }

  /** `settings` are further arguments of the server. */
  async start(...settings: string[]): Promise<void> {
    const args = ['-D', 'data', '-h', '127.0.0.1', '-p', `${this.port}`, '-k', '', '--wal_level=logical'];
    // On macOS, the server does not start without a valid locale.
    const options = { ...OWNER, cwd: this.folder.path, env: { ...process.env, LC_ALL: 'C' } };
    this.server = new ServerProcess(join(this.bin, 'postgres'), [...args, ...settings], options);
    await this.server.waitUntil(() => this.query('postgres', 'SELECT 1'));
  }

  /** Stops without a checkpoint, like a crash. The next start recovers from the write-ahead log. */
  async stop(): Promise<void> {
    await this.server?.stop('SIGQUIT');
  }

  async createDatabase(name: string): Promise<void> {
    await this.query('postgres', `CREATE DATABASE ${name}`);
    await this.query(name, `SELECT pg_create_logical_replication_slot('${name}', 'test_decoding')`);
    this.databases.push(name);
  }

  /**
   * Yields each version of each row, including deleted ones, as a line of text. PostgreSQL decompresses the
   * values, and prints `bytea` in hexadecimal.
   */
  async *writtenRows(): AsyncGenerator<string> {
    for (const name of this.databases) {
      const sql = `COPY (SELECT data FROM pg_logical_slot_peek_changes('${name}', NULL, NULL)) TO STDOUT`;
      const psql = spawn(...this.psql(name, sql), { stdio: ['ignore', 'pipe', 'inherit'] });
      const ended = once(psql, 'close');
      for await (const line of createInterface(psql.stdout)) if (line.startsWith('table ')) yield line;
      const [code] = await ended;
      if (code !== 0) throw new Error(`Cannot read the database ${name}: psql ended with code ${code}.`);
    }
  }

  async close(): Promise<void> {
    await this.stop();
    this.folder.remove();
  }

  private async query(database: string, sql: string): Promise<void> {
    await run(...this.psql(database, sql));
  }

  private psql(database: string, sql: string): [string, string[]] {
    const url = `postgresql://${LOGIN.user}:${LOGIN.password}@127.0.0.1:${this.port}/${database}`;
    return [join(this.bin, 'psql'), ['--no-psqlrc', '-d', url, '-c', sql]];
  }
}
