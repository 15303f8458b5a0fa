/** Starts a real Valkey or Redis server on 127.0.0.1, for tests and benchmarks. */
const { execFileSync, spawn } = require('node:child_process');
const { once } = require('node:events');
const { existsSync } = require('node:fs');
const { delimiter, join } = require('node:path');
const { freePort, isServing } = require('../examples/fleet/s3-server');
const { cacheFolder } = require('../dist/storage/folders');

const INSTALLED = join(cacheFolder(), 'bin', 'valkey');

function find(name, folders = (process.env.PATH ?? '').split(delimiter)) {
  return folders.map((folder) => join(folder, name)).find((path) => existsSync(path));
}

function findRedis() {
  return find('valkey-server') ?? find('redis-server') ?? find('valkey-server', [join(INSTALLED, 'bin')]);
}

/** Returns true if a server is installed or can be installed. */
function hasRedis() {
  return findRedis() !== undefined || find('micromamba') !== undefined;
}

/** Starts a server that keeps nothing on disk. Installs Valkey from conda-forge if there is none. */
async function startRedis({ port = 0, password = '' } = {}) {
  if (findRedis() === undefined) {
    const args = ['-p', INSTALLED, '--override-channels', '-c', 'conda-forge', 'valkey-server'];
    execFileSync('micromamba', ['create', '-y', '-q', ...args], { stdio: 'pipe' });
  }
  port ||= await freePort();
  const args = ['--bind', '127.0.0.1', '--port', `${port}`, '--save', '', '--requirepass', password];
  const server = spawn(findRedis(), args, { stdio: 'ignore' });
  const ended = once(server, 'exit');
  await isServing(server, port);
  return {
    port,
    url: `redis://${password === '' ? '' : `:${password}@`}127.0.0.1:${port}`,
    signal: (name) => void server.kill(name),
    async kill() {
      server.kill('SIGKILL');
      await ended;
    },
  };
}

module.exports = { hasRedis, startRedis };
