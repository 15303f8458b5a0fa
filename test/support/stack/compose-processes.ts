/** Runs the services of a Compose file as plain processes. Only host names, ports and the paths of mounts differ. */
import { randomInt } from 'node:crypto';
import { readFileSync, symlinkSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fetchServerBinary, pickPort } from '../../../src/workers/local-server';
import { cacheFolder } from '../../../src/storage/folders';
import { PostgresServer, runSql } from '../postgres-server';
import { TemporaryFolder } from '../temporary-folder';
import { installCompose, installTemporal, run } from './install';
import { ServerProcess } from './server-process';

interface Service {
  readonly image?: string;
  readonly command: readonly string[] | null;
  readonly environment: Readonly<Record<string, string | null>>;
  readonly deploy?: { readonly replicas: number };
  readonly configs?: readonly { readonly source: string; readonly target: string }[];
}

type ServiceName =
  'web' | 'worker' | 'postgres' | 'postgres-roles' | 'temporal' | 'temporal-schema' | 'temporal-namespace';

export interface ComposeFile {
  readonly services: Readonly<Record<ServiceName, Service>>;
  readonly configs: Readonly<Record<string, { readonly content: string }>>;
}

/** The command of the image `temporalio/server`. */
const TEMPORAL_COMMAND = ['temporal-server', 'start'];
const PORT_VARIABLES = ['FRONTEND', 'HISTORY', 'MATCHING', 'WORKER']
  .flatMap((name) => [`${name}_GRPC_PORT`, `${name}_MEMBERSHIP_PORT`])
  .concat('FRONTEND_HTTP_PORT', 'PORT');

/** Validates the Compose file in `cwd`, and returns it with the values of `.env`. */
export async function readComposeFile(cwd: string): Promise<ComposeFile> {
  const { stdout } = await run(await installCompose(), ['config', '--format', 'json'], {
    cwd,
    env: { HOME: cwd },
  });
  return JSON.parse(stdout.replaceAll('$$', '$')) as ComposeFile;
}

/** Returns the commands that the Dockerfile in `folder` runs without root, except for clearing npm's cache. */
export function readBuildCommands(folder: string): string[] {
  const [, asUser = ''] = readFileSync(join(folder, 'Dockerfile'), 'utf8').split('\nUSER ');
  return (asUser.match(/(?<=^RUN ).*/gm) ?? [])
    .flatMap((line) => line.split(' && '))
    .filter((command) => !command.startsWith('npm cache'));
}

export class ComposeProcesses {
  private readonly folder = new TemporaryFolder();
  private readonly processes: ServerProcess[] = [];
  private readonly ports: Record<string, string> = {};
  private postgres: PostgresServer | undefined;
  private postgresPort = '';

  constructor(
    private readonly file: ComposeFile,
    private readonly cwd: string,
  ) {}

  get url(): string {
    return `http://127.0.0.1:${this.ports['PORT']}`;
  }

  /** Installs the programs of the images, and starts PostgreSQL with the role and database that its image creates. */
  async prepare(): Promise<void> {
    const { server, sql } = await installTemporal();
    const temporal = await fetchServerBinary({
      cacheFolder: cacheFolder(),
      say: () => undefined,
      atHand: true,
    });
    for (const [name, path] of Object.entries({
      temporal,
      'temporal-server': server,
      'temporal-sql-tool': sql,
    }))
      symlinkSync(path, join(this.folder.path, name));
    // Temporal stores a membership port in a SMALLINT, and the ports that the system picks are too large.
    const lowPort = randomInt(22_000, 32_000);
    for (const [index, name] of PORT_VARIABLES.entries())
      this.ports[name] = `${await pickPort([0, 100, 200].map((offset) => lowPort + offset + index))}`;

    this.postgres = await PostgresServer.start();
    const address = await this.postgres.createDatabase();
    this.postgresPort = new URL(address).port;
    const { POSTGRES_USER, POSTGRES_PASSWORD, POSTGRES_DB } = this.file.services.postgres.environment;
    await runSql(address, `CREATE USER ${POSTGRES_USER} SUPERUSER PASSWORD '${POSTGRES_PASSWORD}'`);
    await runSql(address, `CREATE DATABASE ${POSTGRES_DB}`);
  }

  /** Starts one replica. Like a container, it has a new home folder, so it shares no local store. */
  start(name: ServiceName, ...more: string[]): ServerProcess {
    const service = this.file.services[name];
    const [program = '', ...args] = service.command ?? TEMPORAL_COMMAND;
    const variables = Object.entries(service.environment).flatMap(([key, value]) =>
      value === null ? [] : [[key, this.localize(value, service)] as const],
    );
    const env = {
      PATH: [this.folder.path, this.postgres?.bin, process.env['PATH']].join(delimiter),
      HOME: dirname(this.folder.write(`home-${this.processes.length}/.keep`, '')),
      NEXT_TELEMETRY_DISABLED: '1',
      AWS_EC2_METADATA_DISABLED: 'true',
      ...this.ports,
      ...Object.fromEntries(variables),
    };
    const started = new ServerProcess(program, [...args, ...more], { cwd: this.cwd, env });
    this.processes.push(started);
    return started;
  }

  /** Runs a service that exits. Throws with the output of all services if it fails. */
  async complete(name: ServiceName): Promise<void> {
    const { code } = await this.start(name).ended;
    if (code === 0) return;
    const output = this.processes.map(({ stdout, stderr }) => `${stdout}${stderr}`.slice(-2000));
    throw new Error(`${name} ended with code ${code}:\n${output.join('\n')}`);
  }

  /** Kills all services, and starts PostgreSQL again with its data. */
  async crash(): Promise<void> {
    await Promise.all(this.processes.map((one) => one.stop()));
    await this.postgres?.restart();
  }

  async close(): Promise<void> {
    await Promise.all(this.processes.map((one) => one.stop()));
    await this.postgres?.close();
    this.folder.remove();
  }

  private localize(value: string, { configs }: Service): string {
    const source = configs?.find(({ target }) => target === value)?.source;
    if (source !== undefined)
      return this.folder.write(`${source}.yaml`, this.file.configs[source]?.content ?? '');
    return value
      .replace(/^(postgres|0\.0\.0\.0)$/, '127.0.0.1')
      .replace(/^5432$/, this.postgresPort)
      .replace('@postgres:5432/', `@127.0.0.1:${this.postgresPort}/`)
      .replace(/^temporal:7233$/, `127.0.0.1:${this.ports['FRONTEND_GRPC_PORT']}`);
  }
}
