/** Installs the programs of the real stack, in fixed versions. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { cacheFolder } from '../../../src/storage/folders';

/** The version in Debian 12. conda-forge's package has no `promtool`. */
const PROMETHEUS = '2.42';
const POSTGRESQL = '18.6';
export const TEMPORAL = '1.31.0';
const COMPOSE = '5.5.1';

/** Time limit for a hook that may install programs, in ms. Temporal's server is built from its source. */
export const INSTALL_TIMEOUT = 30 * 60_000;

export const run = promisify(execFile);

function onPath(name: string): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  return folders.map((folder) => join(folder, name)).find((path) => existsSync(path));
}

/** True if this machine has the tools that install the programs. On CI, a missing tool is a failure. */
export const CAN_INSTALL =
  Boolean(process.env['CI']) || ['apt-get', 'go', 'micromamba', 'openssl'].every((tool) => onPath(tool));

function need(tool: string, program: string): void {
  if (onPath(tool) === undefined) throw new Error(`Cannot install ${program}: ${tool} is not on PATH.`);
}

/** Returns the cache folder `name`. If it is missing, `fill` fills a draft, so a failure leaves no half of it. */
async function cached(name: string, fill: (draft: string) => Promise<void>): Promise<string> {
  const bin = join(cacheFolder(), 'bin');
  const folder = join(bin, name);
  if (existsSync(folder)) return folder;
  mkdirSync(bin, { recursive: true });
  const parent = mkdtempSync(`${folder}.draft-`);
  try {
    await fill(join(parent, name));
    // Another test file may have installed it meanwhile.
    if (!existsSync(folder)) renameSync(join(parent, name), folder);
  } finally {
    rmSync(parent, { recursive: true, force: true });
  }
  return folder;
}

/** Returns the paths of `prometheus` and `promtool`: those on PATH, or those of Debian's package. */
export async function installPrometheus(): Promise<{ prometheus: string; promtool: string }> {
  const [prometheus, promtool] = ['prometheus', 'promtool'].map(onPath);
  if (prometheus !== undefined && promtool !== undefined) return { prometheus, promtool };
  const folder = await cached(`prometheus-${PROMETHEUS}`, async (cwd) => {
    need('apt-get', 'Prometheus');
    mkdirSync(cwd);
    await run('apt-get', ['download', `prometheus=${PROMETHEUS}.*`], { cwd });
    const [file = ''] = readdirSync(cwd);
    await run('dpkg-deb', ['--extract', file, '.'], { cwd });
    rmSync(join(cwd, file));
  });
  return { prometheus: join(folder, 'usr/bin/prometheus'), promtool: join(folder, 'usr/bin/promtool') };
}

/**
 * Installs PostgreSQL into `folder`, in seconds once micromamba has its packages. It cannot be in the cache
 * folder: it does not run as root, other users cannot read root's files, and its paths are fixed at installation.
 */
export async function installPostgres(folder: string): Promise<void> {
  need('micromamba', 'PostgreSQL');
  const source = ['--override-channels', '-c', 'conda-forge', `postgresql=${POSTGRESQL}`];
  await run('micromamba', ['create', '-y', '-q', '-p', folder, ...source]);
}

/** Returns the paths of Temporal's server and of its schema tool. Temporal's CLI only has a server on SQLite. */
export async function installTemporal(): Promise<{ server: string; sql: string }> {
  const folder = await cached(`temporal-server-${TEMPORAL}`, async (draft) => {
    need('go', "Temporal's server");
    const programs = ['server', 'tools/sql'].map((name) => `go.temporal.io/server/cmd/${name}@v${TEMPORAL}`);
    const env = { ...process.env, GOBIN: draft, CGO_ENABLED: '0' };
    await run('go', ['install', '-tags', 'disable_grpc_modules', ...programs], { env });
  });
  return { server: join(folder, 'server'), sql: join(folder, 'sql') };
}

/** Unpacks Debian's PgBouncer and its libraries into `folder`. conda-forge does not have it. */
export async function installPgBouncer(folder: string): Promise<{ program: string; libraries: string }> {
  const packages = await cached('pgbouncer', async (cwd) => {
    need('apt-get', 'PgBouncer');
    mkdirSync(cwd);
    await run('apt-get', ['download', 'pgbouncer', 'libevent-2.1-7', 'libc-ares2'], { cwd });
  });
  for (const file of readdirSync(packages))
    await run('dpkg-deb', ['--extract', join(packages, file), folder]);
  const platform = readdirSync(join(folder, 'usr/lib')).find((name) => name.endsWith('-linux-gnu')) ?? '';
  return { program: join(folder, 'usr/sbin/pgbouncer'), libraries: join(folder, 'usr/lib', platform) };
}

/** Returns the path of `docker-compose`. Its command `config` needs no Docker engine. */
export async function installCompose(): Promise<string> {
  const folder = await cached(`docker-compose-${COMPOSE}`, async (draft) => {
    need('micromamba', 'docker-compose');
    const source = ['--override-channels', '-c', 'conda-forge', `docker-compose=${COMPOSE}`];
    await run('micromamba', ['create', '-y', '-q', '-p', draft, ...source]);
  });
  return join(folder, 'bin', 'docker-compose');
}
