// Runs `cadre server`, and checks that settings for clients do not affect its address. Needs a real Temporal
// CLI.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { cacheFolder } from '../../../../src/storage/folders';
import { fetchServerBinary, pickPort } from '../../../../src/workers/local-server';
import { CLI, Cli, type CliProcess, answers, sane, until } from '../../../support/cli';
import { isAlive } from '../../../support/programs';
import { TemporaryFolder } from '../../../support/temporary-folder';

let binary: string;
let folder: TemporaryFolder;
let cli: Cli;
let port: number;
let uiPort: number;
let started: CliProcess[];

beforeAll(async () => {
  binary = await fetchServerBinary({ cacheFolder: cacheFolder(), say: () => undefined, atHand: true });
});

beforeEach(async () => {
  folder = new TemporaryFolder();
  started = [];
  cli = new Cli(folder, { CADRE_TEMPORAL_BINARY: binary });
  port = await pickPort([]);
  uiPort = await pickPort([], [port]);
});

afterEach(async () => {
  for (const server of started) {
    server.kill('SIGINT');
    await server.ended;
  }
  folder.remove();
});

async function start(args: readonly string[], TEMPORAL_ADDRESS?: string): Promise<CliProcess> {
  const more = TEMPORAL_ADDRESS === undefined ? {} : { TEMPORAL_ADDRESS };
  const server = cli.start(['server', '--ui-port', String(uiPort), ...args], more);
  started.push(server);
  await server.says(/Press Ctrl-C to stop it/);
  return server;
}

/** Returns the process id of the Temporal server. */
function temporalPid(): number {
  const record = readFileSync(join(folder.path, 'data', 'server.json'), 'utf8');
  return (JSON.parse(record) as { pid: number }).pid;
}

/** Stops `cadre server`, and checks that its Temporal server stops, too. */
async function stop(server: CliProcess): Promise<void> {
  expect(server.child.exitCode).toBeNull();
  server.kill('SIGINT');
  const ended = await server.ended;
  sane(ended);
  expect(ended.stdout).toMatch(/\nStopped\.\n$/);
  expect(await answers(`127.0.0.1:${port}`)).toBe(false);
  expect([ended.code, ended.signal]).toEqual([0, null]);
}

test('the server uses its port even if TEMPORAL_ADDRESS has the same address', async () => {
  const server = await start(['--port', String(port)], `127.0.0.1:${port}`);
  expect(server.stdout).toMatch(new RegExp(`^✓ Temporal \\S+ at 127\\.0\\.0\\.1:${port}, `));
  expect(server.stdout).not.toContain('TEMPORAL_ADDRESS');
  await until(() => answers(`127.0.0.1:${port}`));
  const again = await cli.run(['server'], { TEMPORAL_ADDRESS: `localhost:${port}` });
  sane(again);
  expect(again).toMatchObject({ code: 0, stdout: expect.stringContaining('is already running') as string });
  await stop(server);
});

test('without a port, the server starts at TEMPORAL_ADDRESS', async () => {
  const server = await start([], `localhost:${port}`);
  expect(server.stdout).toContain(`at 127.0.0.1:${port}`);
  // Links lead to the server's Web UI, whatever its port.
  const ran = await cli.run(['run', '--detach', '--id', 'one'], { TEMPORAL_ADDRESS: `localhost:${port}` });
  expect(ran.stdout).toContain(`Web UI  http://127.0.0.1:${uiPort}/`);
  const shown = await cli.run(['show', 'one'], { TEMPORAL_ADDRESS: `localhost:${port}` });
  expect(shown.stdout).toContain(`http://127.0.0.1:${uiPort}/`);
  await stop(server);
});

test('--port has priority over TEMPORAL_ADDRESS, and the output names the address for other commands', async () => {
  const elsewhere = 'temporal.example.com:7233';
  const server = await start(['--port', String(port)], elsewhere);
  expect(server.stdout).toContain(
    `Other commands here use ${elsewhere}. Set TEMPORAL_ADDRESS=127.0.0.1:${port} to use this server.`,
  );
  const second = await cli.run(['server', '--port', String(uiPort + 1)]);
  sane(second);
  expect(second.code).toBe(3);
  expect(second.stdout).toContain(`The server of this data folder already runs at 127.0.0.1:${port}`);
  await stop(server);
});

test('the command exits with 1 when its Temporal server ends by itself, and shows a hint', async () => {
  const server = await start(['--port', String(port)]);
  process.kill(temporalPid(), 'SIGKILL');
  const ended = await server.ended;
  sane(ended);
  expect([ended.code, ended.signal]).toEqual([1, null]);
  expect(ended.stdout).toMatch(
    /\nThe Temporal server has stopped unexpectedly; see \S+server\.log\.\nStart it again with `cadre server`: its history is on disk\.\n$/,
  );
  expect(ended.stdout).not.toContain('Stopped.');
  await stop(await start(['--port', String(port)]));
});

test('a closed terminal stops its Temporal server', async () => {
  const command = `'${process.execPath}' '${CLI}' server --port ${port} --ui-port ${uiPort}`;
  // The pseudo-terminal closes when `script` ends.
  const terminal = cli.spawn('script', ['-qfc', command, '/dev/null']);
  await terminal.says(/Press Ctrl-C to stop it/);
  const pid = temporalPid();
  terminal.kill('SIGKILL');
  await until(() => !isAlive(pid));
  // The record is gone, so the server was stopped properly. A killed server leaves its record.
  const record = join(folder.path, 'data', 'server.json');
  await until(() => !existsSync(record));
  expect(existsSync(record)).toBe(false);
});

test('the Temporal server ends when the command is killed', async () => {
  const server = await start(['--port', String(port)]);
  const pid = temporalPid();
  expect(isAlive(pid)).toBe(true);
  server.kill('SIGKILL');
  await until(() => !isAlive(pid));
});

test('contradictory flags exit with 2', async () => {
  const ended = await cli.run(['server', '--port', '7300', '--address', '127.0.0.1:7301']);
  sane(ended);
  expect(ended.code).toBe(2);
  expect(ended.stdout).toContain('Expected --port to be left out, or the port of --address 127.0.0.1:7301');
});
