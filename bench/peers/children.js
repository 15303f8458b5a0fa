/** The child processes of a driver: a Temporal server and its workers. */
const { fork, spawn } = require('node:child_process');
const { once } = require('node:events');
const { writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { Connection } = require('@temporalio/client');
const { cacheFolder } = require('../../dist/storage/folders');
const { fetchServerBinary, pickPort, startEmbeddedServer } = require('../../dist/workers/local-server');

const START_TIMEOUT = 60_000;

/**
 * Starts a Temporal server on a free port, and resolves to `{ pid, address, version, stop() }` when it is ready.
 * It stores its data in `folder`. With `defaults`, it has Temporal's dynamic configuration instead of Cadre's.
 * `flags` are added to the command, and override earlier ones.
 */
async function startServer({ folder, defaults = false, flags = [] }) {
  const say = (line) => console.error(line);
  const binary = withFlags(await fetchServerBinary({ cacheFolder: cacheFolder(), say }), flags, folder);
  const port = await pickPort([]);
  const databaseFile = join(folder, 'temporal.db');
  const { pid, version, stop } = defaults
    ? await startWithDefaults(binary, port, databaseFile)
    : await startEmbeddedServer({ binary, port, logFile: join(folder, 'server.log'), databaseFile });
  return { pid, address: `127.0.0.1:${port}`, version, stop };
}

/** Starts the server of a driver. It syncs each commit to disk, as Restate and PostgreSQL do. */
function startDurableServer({ folder, variant, metricsPort }) {
  const flags = ['--sqlite-pragma=journal_mode=WAL', '--sqlite-pragma=synchronous=FULL'];
  if (metricsPort !== undefined) flags.push(`--metrics-port=${metricsPort}`);
  return startServer({ folder, defaults: variant === 'defaults', flags });
}

/** Returns a command that runs the server of `binary` with more flags. */
function withFlags(binary, flags, folder) {
  if (flags.length === 0) return binary;
  const command = join(folder, 'temporal');
  const script = `[ "$1" = server ] && set -- "$@" ${flags.join(' ')}\nexec "${binary}" "$@"`;
  writeFileSync(command, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return command;
}

async function startWithDefaults(binary, port, file) {
  const args = ['server', 'start-dev', '--headless', '--ip=127.0.0.1', `--port=${port}`, '--log-level=error'];
  const child = spawn(binary, [...args, `--db-filename=${file}`], {
    stdio: 'ignore',
  });
  const ended = once(child, 'exit');
  const address = `127.0.0.1:${port}`;
  const connection = Connection.lazy({ address, connectTimeout: START_TIMEOUT });
  try {
    await connection.ensureConnected();
    await serving(connection);
    const { serverVersion: version } = await connection.workflowService.getSystemInfo({});
    const stop = async () => {
      child.kill('SIGTERM');
      await ended;
    };
    return { pid: child.pid, version, stop };
  } catch (error) {
    child.kill('SIGKILL');
    throw error;
  } finally {
    await connection.close();
  }
}

/** Waits for the namespace, which may be ready slightly later than the port. */
async function serving({ workflowService }) {
  for (const deadline = Date.now() + START_TIMEOUT; ;) {
    try {
      return await workflowService.describeNamespace({ namespace: 'default' });
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}

/**
 * Worker processes of one program. The program sends a message when it is ready, and ends when it is
 * disconnected.
 */
class Workers {
  children = new Set();

  /**
   * `settings`: passed to the program as JSON in its first argument. `environment`: added to the environment
   * of this process. `cwd`: their working folder.
   */
  constructor(program, settings, environment = {}, cwd) {
    Object.assign(this, { program, settings, environment, cwd });
  }

  get pids() {
    return [...this.children].map(({ pid }) => pid);
  }

  /** Starts a worker and resolves to its pid when it is ready. */
  async add() {
    const child = fork(this.program, [JSON.stringify(this.settings)], {
      cwd: this.cwd,
      env: { ...process.env, ...this.environment },
    });
    this.children.add(child);
    const ended = once(child, 'exit').then(() => void this.children.delete(child));
    const ready = await Promise.race([once(child, 'message').then(() => true), ended]);
    if (ready !== true) throw new Error(`${this.program} ended before it was ready`);
    return child.pid;
  }

  /** Stops all workers gracefully. */
  async stop() {
    const children = [...this.children];
    const ended = children.map((child) => once(child, 'exit'));
    for (const child of children) if (child.connected) child.disconnect();
    await Promise.all(ended);
  }
}

module.exports = { Workers, startDurableServer, startServer };
