/**
 * Starts programs that are not written in Node, for the drivers of the peers.
 */
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { readFileSync } = require('node:fs');
const { createServer } = require('node:net');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');

/** Time in ms for a program to become ready. A worker may first have to bundle its workflows. */
const START_TIMEOUT = 180_000;
/** Time in ms for a program to stop before it is killed. */
const STOP_TIMEOUT = 10_000;

/** The programs that have been started. They are stopped if the driver fails before it could do so. */
const children = [];
process.once('exit', () => children.forEach((child) => child.kill()));

/** Returns a free TCP port on 127.0.0.1. */
async function freePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  server.close();
  await once(server, 'close');
  return port;
}

/**
 * Starts `command` and resolves to `{ pid, stop() }` when `ready(pid)` no longer throws. If the program ends
 * before that, the error contains its standard error. `options` are those of `spawn`. `signal` stops the
 * program (default: SIGTERM).
 */
async function start(command, args, { ready, signal = 'SIGTERM', ...options }) {
  const child = spawn(command, args, { ...options, stdio: ['ignore', 'ignore', 'pipe'] });
  children.push(child);
  const said = [];
  child.stderr.on('data', (chunk) => {
    said.push(chunk);
    if (said.length > 100) said.shift();
  });
  const state = {};
  const ended = new Promise((resolve) => {
    child.once('error', (error) => resolve((state.over = error.message)));
    child.once('exit', (code) => resolve((state.over = `it ended with ${code}`)));
  });
  const stop = async () => {
    child.kill(signal);
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT);
    await ended;
    clearTimeout(timer);
  };
  try {
    await until(
      () => ready(child.pid),
      () => state.over,
    );
  } catch (error) {
    if (state.over === undefined) await stop();
    throw new Error(`${command}: ${error.message}\n${Buffer.concat(said).toString()}`, { cause: error });
  }
  return { pid: child.pid, stop };
}

async function until(ready, over) {
  for (const deadline = Date.now() + START_TIMEOUT; ; await delay(50)) {
    if (over() !== undefined) throw new Error(over());
    try {
      await ready();
      return;
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

/**
 * Returns the version of a package in the folder of `peer`. Reads the file directly, because some packages do
 * not export their package.json.
 */
function versionOf(peer, name) {
  return JSON.parse(readFileSync(join(__dirname, peer, 'node_modules', name, 'package.json'), 'utf8'))
    .version;
}

module.exports = { freePort, start, versionOf };
