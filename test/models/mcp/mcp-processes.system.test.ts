// Uses real processes: a server behind a start script, its child, and a process in the place of a worker.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { McpConnections } from '../../../src/models/mcp/mcp-connections';
import type { McpProgram } from '../../../src/models/mcp/mcp-server';
import { valueAt } from '../../../src/core/values/json';
import { pollUntil } from '../../../src/util/waiting';
import { STUBBORN, isAlive } from '../../support/programs';
import { TemporaryFolder } from '../../support/temporary-folder';

const DIST = join(__dirname, '..', '..', '..', 'dist');
/** Like `npx`, the shell stays the server's parent, and passes no signal on. */
const SERVER: McpProgram = {
  command: '/bin/sh',
  args: ['-c', '"$0" "$1"; exit', process.execPath, join(__dirname, 'lingering-server.js')],
  tools: 'all',
  shared: true,
};

const folder = TemporaryFolder.ofEachTest();
const connections = new McpConnections();
afterEach(() => connections.close());

async function callTool(name: string): Promise<string> {
  const { signal } = new AbortController();
  const result = await connections.use('lingering', SERVER, {}, signal, ({ client }) =>
    client.callTool({ name }),
  );
  return String(valueAt(result.content[0], ['text']));
}

const parsePids = (text: string): number[] => text.trim().split(' ').map(Number);

test('a local server and its child end with their session', async () => {
  const pids = parsePids(await callTool('pids'));
  expect(pids.map(isAlive)).toEqual([true, true]);
  await connections.close();
  expect(pids.map(isAlive)).toEqual([false, false]);
});

test('a local server that crashes fails its call, and leaves no child', async () => {
  const pids = parsePids(await callTool('pids'));
  await expect(callTool('crash')).rejects.toThrow(/did not answer: Connection closed/);
  expect(pids.map(isAlive)).toEqual([false, false]);
});

test('local servers, the programs of command agents, and their children end with a killed worker', async () => {
  const code = `
    const { existsSync, statSync } = require('node:fs');
    const { CONNECTIONS } = require(${JSON.stringify(join(DIST, 'models/mcp/mcp-connections.js'))});
    const { runProgram } = require(${JSON.stringify(join(DIST, 'activities/command/run-program.js'))});
    const { signal } = new AbortController();
    const args = ['-e', ${JSON.stringify(STUBBORN)}];
    runProgram({ command: process.execPath, args, folder: '.', stdin: '', onStderr() {}, signal });
    CONNECTIONS.use('lingering', ${JSON.stringify(SERVER)}, {}, signal, async ({ client }) => {
      const { content } = await client.callTool({ name: 'pids' });
      while (!existsSync('pids') || statSync('pids').size === 0) await new Promise((resolve) => setTimeout(resolve, 20));
      console.log(content[0].text);
    });`;
  const worker = spawn(process.execPath, ['-e', code], {
    cwd: folder.path,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [output] = (await once(worker.stdout, 'data')) as [Buffer];
  const pids = [String(output), readFileSync(join(folder.path, 'pids'), 'utf8')].flatMap(parsePids);
  const before = pids.map(isAlive);
  worker.kill('SIGKILL');
  expect(before).toEqual([true, true, true, true]);
  await pollUntil(() => !pids.some(isAlive), { interval: 100, timeLimit: 30_000 });
  expect(pids.filter(isAlive)).toEqual([]);
});
