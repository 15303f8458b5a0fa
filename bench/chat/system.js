/** One measured system: its own PostgreSQL server and web server, and for Cadre also Temporal and a worker. */
const { execFile } = require('node:child_process');
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { promisify } = require('node:util');
const { cpuBetween, usage } = require('../peers/accounting');
const { Workers } = require('../peers/children');
const { freePort, start } = require('../peers/programs');
const { startDatabase } = require('./database');
const { startLink } = require('./link');
const { startTemporal } = require('./temporal');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const PEERS = join(__dirname, '..', 'peers', 'chat');
/** Time in ms for the work that follows the end of a response. */
const AFTERMATH = 300;
/** Temporal publishes its metrics once per second. */
const METRICS_INTERVAL = 1000;
/** Time in ms for Vercel Workflow to empty its queue. */
const QUEUE_TIMEOUT = 60_000;

const COMMON = {
  NODE_ENV: 'production',
  AWS_EC2_METADATA_DISABLED: 'true',
  DO_NOT_TRACK: '1',
  WORKFLOW_NO_UPDATE_CHECK: '1',
};

/** Returns the environment of a system's processes. `ports` are those of its servers, or of their links. */
function makeEnvironment({ program, folder, port, model }, ports) {
  const database = `postgres://postgres@127.0.0.1:${ports.postgres}/postgres`;
  if (program === 'cadre') {
    const storage = { CADRE_ARTIFACTS: database, CADRE_DATA: folder };
    return {
      ...COMMON,
      ...storage,
      CADRE_MODEL_URL: model.url,
      TEMPORAL_ADDRESS: `127.0.0.1:${ports.temporal}`,
    };
  }
  return {
    ...COMMON,
    DATABASE_URL: database,
    MODEL_URL: model.url,
    WORKFLOW_TARGET_WORLD: '@workflow/world-postgres',
    WORKFLOW_POSTGRES_URL: database,
    WORKFLOW_LOCAL_BASE_URL: `http://127.0.0.1:${port}`,
    // The manual advises a pool of two more connections than steps.
    WORKFLOW_POSTGRES_WORKER_CONCURRENCY: '24',
    WORKFLOW_POSTGRES_MAX_POOL_SIZE: '26',
  };
}

function subtract(after, before) {
  return Object.fromEntries(Object.entries(after).map(([key, value]) => [key, value - (before[key] ?? 0)]));
}

class System {
  /** PostgreSQL and Temporal, and the delaying proxies for them, by the same names. */
  servers = {};
  links = {};

  /** `program` is `cadre`, or the name of a file in peers/chat. `interval` is DBOS's time between two writes. */
  constructor({ name, title, program, interval }, model) {
    Object.assign(this, { name, title, program, interval, model });
    this.folder = mkdtempSync(join(tmpdir(), 'cadre-bench-'));
  }

  async start() {
    this.servers.postgres = await startDatabase(this.folder);
    if (this.program === 'cadre') this.servers.temporal = await startTemporal(this.folder);
    for (const [name, { port }] of Object.entries(this.servers)) this.links[name] = await startLink(port);
    this.port = await freePort();
    if (this.program === 'vercel') {
      const options = { cwd: PEERS, env: { ...process.env, ...this.environmentFor(this.servers) } };
      for (const script of ['vercel-build.js', 'node_modules/@workflow/world-postgres/bin/setup.js'])
        await promisify(execFile)(process.execPath, [script], options);
    }
    await this.launch(this.servers);
  }

  environmentFor({ postgres, temporal }) {
    return makeEnvironment(this, { postgres: postgres.port, temporal: temporal?.port });
  }

  /** Starts a new web server and a new worker, which connect to `targets`: the servers or the links. */
  async launch(targets) {
    await this.stopApp();
    const environment = this.environmentFor(targets);
    const { temporal } = this.servers;
    const program = temporal ? join(__dirname, 'cadre-web.js') : join(PEERS, `${this.program}.js`);
    // Vercel Workflow looks for its packages in the working folder.
    const cwd = temporal ? this.folder : PEERS;
    this.web = new Workers(program, { port: this.port, interval: this.interval }, environment, cwd);
    await this.web.add();
    if (temporal === undefined) return;
    const args = [CLI, 'worker', '--config', join(__dirname, 'cadre.config.js')];
    const env = { ...process.env, ...environment };
    this.worker = await start(process.execPath, args, { env, cwd, ready: temporal.checkWorker });
  }

  /** Returns the CPU time and the peak memory so far, by process. */
  readUsage() {
    const others = Object.entries({ ...this.servers, ...(this.worker && { worker: this.worker }) });
    return usage({
      web: this.web.pids,
      ...Object.fromEntries(others.map(([role, { pid }]) => [role, [pid]])),
    });
  }

  /** Waits for the work that follows the last response. */
  async settle() {
    const hasJobs = async () =>
      (await this.servers.postgres.query('SELECT FROM graphile_worker.jobs LIMIT 1')).length > 0;
    for (
      const end = Date.now() + QUEUE_TIMEOUT;
      this.program === 'vercel' && (await hasJobs());
      await delay(100)
    )
      if (Date.now() > end) throw new Error(`Its queue still has jobs after ${QUEUE_TIMEOUT / 1000} s`);
    await delay(AFTERMATH);
  }

  async readCounters() {
    const { postgres, temporal } = this.servers;
    const statements = await postgres.readCounters();
    if (temporal === undefined) return statements;
    await delay(METRICS_INTERVAL);
    return { ...statements, ...(await temporal.readCounters()) };
  }

  /** Returns the `result` of `work`, its `cpu` in ms by process, and what it has `used` of the counters and tables. */
  async measure(work) {
    const { postgres } = this.servers;
    await this.settle();
    const before = { ...(await postgres.measureTables()), ...(await this.readCounters()) };
    const usedBefore = this.readUsage();
    const result = await work();
    await this.settle();
    const cpu = cpuBetween(usedBefore, this.readUsage());
    const after = { ...(await this.readCounters()), ...(await postgres.measureTables()) };
    return { result, cpu, used: subtract(after, before) };
  }

  async stopApp() {
    await Promise.all([this.web?.stop(), this.worker?.stop()]);
  }

  async stop() {
    await this.stopApp();
    for (const link of Object.values(this.links)) link.close();
    await Promise.all(Object.values(this.servers).map((server) => server.stop()));
    rmSync(this.folder, { recursive: true, force: true });
  }
}

module.exports = { System };
