// Runs `cadre` commands for the demo, in this folder.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { createServer } = require('node:http');
const { join } = require('node:path');
const { createInterface } = require('node:readline');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const children = [];

/** `version` chooses the version of the agent, like a checkout of that commit. */
function spawnCadre(command, version, stderr) {
  const child = spawn(process.execPath, [CLI, ...command.split(' ')], {
    cwd: __dirname,
    env: { ...process.env, SHOP_VERSION: version },
    stdio: ['ignore', 'pipe', stderr],
  });
  children.push(Object.assign(child, { ended: once(child, 'close') }));
  return child;
}

/** Starts a command that keeps running. Resolves when it is ready, with the JSON that it prints then. */
async function start(command, version) {
  const child = spawnCadre(`${command} --json`, version, 'ignore');
  for await (const line of createInterface(child.stdout)) {
    const ready = JSON.parse(line);
    if (ready.error !== undefined) throw new Error(ready.error.message);
    child.stdout.resume();
    return { ...ready, stop: () => child.kill('SIGTERM') };
  }
  throw new Error(`cadre ${command} ended before it was ready. Run it to see why.`);
}

/** Runs a command, shows it with its output, and returns the output. Throws if it does not exit with `exitCode`. */
async function run(command, { version, exitCode = 0 } = {}) {
  console.log(`\n$ cadre ${command}`);
  const child = spawnCadre(command, version, 'inherit');
  let printed = '';
  child.stdout.setEncoding('utf8').on('data', (text) => {
    printed += text;
    process.stdout.write(text);
  });
  const [code] = await child.ended;
  if (code !== exitCode)
    throw new Error(`✗ cadre ${command} has exited with ${code} instead of ${exitCode}.`);
  return printed;
}

async function stopAll() {
  for (const child of children.toReversed()) {
    child.kill('SIGTERM');
    await child.ended;
  }
}

async function findFreePort() {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return port;
}

module.exports = { findFreePort, run, start, stopAll };
