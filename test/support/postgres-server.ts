import { chmodSync } from 'node:fs';
import { Client } from 'pg';
import { freePort } from '../../examples/fleet/s3-server';
import { canStartPostgres, findPostgres } from '../../scripts/test-runner/find-postgres';
import { installPgBouncer } from './stack/install';
import { LOGIN, OWNER, Postgres } from './stack/postgres';
import { ServerProcess } from './stack/server-process';
import { TemporaryFolder } from './temporary-folder';

/** False if the tests of PostgreSQL are skipped. On CI, a missing server is a failure. */
export const HAS_POSTGRES: boolean = Boolean(process.env['CI']) || canStartPostgres();

/** A real PostgreSQL server for Cadre's stores. */
export class PostgresServer {
  private databases = 0;
  private readonly poolers: { server: ServerProcess; folder: TemporaryFolder }[] = [];

  private constructor(private readonly postgres: Postgres) {}

  static async start(): Promise<PostgresServer> {
    const postgres = await Postgres.create(findPostgres());
    await postgres.start();
    return new PostgresServer(postgres);
  }

  /** The folder of `psql`. */
  get bin(): string {
    return this.postgres.bin;
  }

  /** Returns the address of a new database, with the login of a superuser. */
  async createDatabase(): Promise<string> {
    const server = `postgres://${LOGIN.user}:${LOGIN.password}@127.0.0.1:${this.postgres.port}`;
    const name = `test_${this.databases++}`;
    await runSql(`${server}/postgres`, `CREATE DATABASE ${name}`);
    return `${server}/${name}`;
  }

  crash(): Promise<void> {
    return this.postgres.stop();
  }

  async restart(): Promise<void> {
    await this.postgres.stop();
    await this.postgres.start();
  }

  /** Returns the address of the same database behind PgBouncer, in transaction mode with two server connections. */
  async startPgBouncer(address: string): Promise<string> {
    const folder = new TemporaryFolder();
    const { program, libraries } = await installPgBouncer(folder.path);
    chmodSync(folder.path, 0o755);
    const url = Object.assign(new URL(address), { port: await freePort() });
    const users = folder.write('users.txt', `"${url.username}" "${url.password}"\n`);
    const settings = `[databases]
* = host=127.0.0.1 port=${this.postgres.port}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${url.port}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = ${users}
pool_mode = transaction
default_pool_size = 2
server_round_robin = 1
`;
    const options = { ...OWNER, cwd: folder.path, env: { LD_LIBRARY_PATH: libraries } };
    const server = new ServerProcess(program, [folder.write('pgbouncer.ini', settings)], options);
    this.poolers.push({ server, folder });
    await server.waitUntil(() => runSql(url.href, 'SELECT 1'));
    return url.href;
  }

  async close(): Promise<void> {
    for (const { server, folder } of this.poolers) {
      await server.stop();
      folder.remove();
    }
    await this.postgres.close();
  }
}

export async function runSql(address: string, sql: string): Promise<Record<string, unknown>[]> {
  const client = new Client(address);
  await client.connect();
  try {
    return (await client.query<Record<string, unknown>>(sql)).rows;
  } finally {
    await client.end();
  }
}
