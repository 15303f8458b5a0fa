/** One measured system: the app that starts tasks, and its own worker and servers if it needs them. */
const { strictEqual } = require('node:assert');
const { once } = require('node:events');
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { startDatabase } = require('../chat/database');
const { startTemporal } = require('../chat/temporal');
const { cpuBetween, proportionalMemory, usage } = require('../peers/accounting');
const { Workers } = require('../peers/children');
const { start } = require('../peers/programs');
const { cleanEnvironment } = require('../peers/system');

/** Time in ms for the work that follows a result. */
const AFTERMATH = 200;
/** Temporal publishes its metrics once per second. */
const METRICS_INTERVAL = 1100;

class System {
  servers = {};
  /** The function that receives the outcome of each open task, by its id. */
  #open = new Map();

  /** `setup` has the program of the `app`, the arguments of the Temporal `worker`, `hasDatabase` and `environment`. */
  constructor(setup, world) {
    Object.assign(this, { setup, world });
    this.folder = mkdtempSync(join(tmpdir(), 'cadre-bench-'));
  }

  async start() {
    const { setup, servers, folder, world } = this;
    this.environment = {
      NODE_ENV: 'production',
      MODEL_URL: world.url,
      CADRE_MODEL_URL: world.url,
      CADRE_DATA: folder,
      ...setup.environment,
    };
    if (setup.hasDatabase) {
      servers.postgres = await startDatabase(folder);
      const url = `postgres://postgres@127.0.0.1:${servers.postgres.port}/postgres`;
      Object.assign(this.environment, { DATABASE_URL: url, CADRE_ARTIFACTS: url });
    }
    if (setup.worker) {
      servers.temporal = await startTemporal(folder);
      this.environment.TEMPORAL_ADDRESS = `127.0.0.1:${servers.temporal.port}`;
      // The first start builds the workflow bundle, which must not count as the worker's memory.
      await this.#startWorker();
      await this.worker.stop();
      await this.#startWorker();
    }
    this.apps = new Workers(setup.app, {}, this.environment, folder);
    await this.#startApp();
  }

  /** Runs a task and checks it. Returns its time in ms. `options` are those of `world.expect`. */
  async runTask(options) {
    const task = this.world.expect(options);
    const began = performance.now();
    const answer = await this.run(task.id);
    const time = performance.now() - began;
    task.check(answer);
    return time;
  }

  /** Sends a request to the app, and returns its answer. */
  async run(id, input) {
    const { answer, error } = await this.#requestTask(id, input);
    if (error !== undefined) throw new Error(`${this.setup.title}: ${error}`);
    return answer;
  }

  /** Starts a task, and cancels it `after` ms later. Returns the time in ms from then to its end. */
  async runAndCancelTask(options, after) {
    const { id } = this.world.expect(options);
    const { temporal } = this.servers;
    const outcome = this.#requestTask(id);
    await delay(after);
    const cancelledAt = performance.now();
    await temporal.getWorkflow(id).cancel();
    await outcome;
    const time = performance.now() - cancelledAt;
    const { status } = await temporal.getWorkflow(id).describe();
    strictEqual(status.name, 'CANCELLED');
    return time;
  }

  /** Kills the process that makes the model calls. After its exit, starts another one with the same data folder. */
  async killAndRestart() {
    if (this.worker !== undefined) {
      process.kill(this.worker.pid, 'SIGKILL');
      await this.worker.stop();
      return this.#startWorker();
    }
    this.app.kill('SIGKILL');
    await once(this.app, 'exit');
    await this.#startApp();
    // The new process recovers these tasks at its start. The request only waits for their results.
    for (const id of this.#open.keys()) this.app.send({ id });
  }

  /** Starts a worker with another data folder, as on another machine. The model knows it as the caller `second`. */
  async startSecondWorker() {
    this.secondWorker = await this.#spawnWorker({
      CADRE_DATA: mkdtempSync(join(this.folder, 'second-')),
      MODEL_URL: this.world.secondUrl,
      CADRE_MODEL_URL: this.world.secondUrl,
    });
  }

  /** Returns the `times` of the tasks that `work` runs, and what all processes have used for them. */
  async measure(work) {
    const from = new Date();
    const before = await this.#readCounters();
    const usedBefore = usage(this.#listProcesses());
    const times = await work();
    const pids = Object.values(this.#listProcesses()).flat();
    const memory = pids.reduce((sum, pid) => sum + proportionalMemory(pid), 0) / 1024;
    await delay(AFTERMATH);
    const cpu = cpuBetween(usedBefore, usage(this.#listProcesses()));
    await this.waitForMetrics();
    const after = await this.#readCounters();
    const used = Object.fromEntries(Object.keys(after).map((key) => [key, after[key] - before[key]]));
    used.historyBytes = await this.servers.temporal?.sumHistoryBytes({ from, to: new Date() });
    return { times, cpu, memory, used };
  }

  async waitForMetrics() {
    if (this.servers.temporal) await delay(METRICS_INTERVAL);
  }

  async stop() {
    await Promise.all([this.apps?.stop(), this.worker?.stop(), this.secondWorker?.stop()]);
    await Promise.all(Object.values(this.servers).map((server) => server.stop()));
    rmSync(this.folder, { recursive: true, force: true });
  }

  async #requestTask(id, input) {
    const outcome = await new Promise((resolve) => {
      this.#open.set(id, resolve);
      this.app.send({ id, input });
    });
    this.#open.delete(id);
    return outcome;
  }

  async #startWorker() {
    this.worker = await this.#spawnWorker();
  }

  #spawnWorker(environment) {
    return start(process.execPath, this.setup.worker, {
      env: { ...cleanEnvironment(), ...this.environment, ...environment },
      cwd: this.folder,
      ready: this.servers.temporal.checkWorker,
    });
  }

  async #startApp() {
    await this.apps.add();
    const app = [...this.apps.children].at(-1);
    app.on('message', (outcome) => this.#open.get(outcome.id)(outcome));
    app.once('exit', (code) => {
      if (app.killed) return;
      for (const resolve of this.#open.values()) resolve({ error: `The app has ended with ${code}` });
    });
    this.app = app;
  }

  #listProcesses() {
    const all = { app: this.app, ...(this.worker && { worker: this.worker }), ...this.servers };
    return Object.fromEntries(Object.entries(all).map(([role, { pid }]) => [role, [pid]]));
  }

  async #readCounters() {
    const { postgres, temporal } = this.servers;
    return { ...(await postgres?.readCounters()), ...(await temporal?.readCounters()) };
  }
}

module.exports = { System };
