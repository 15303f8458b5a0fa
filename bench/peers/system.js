/** Starts the driver of a system, sends it requests, and measures its processes. See driver.js. */
const { fork } = require('node:child_process');
const { once } = require('node:events');
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { isRunning, killDescendants, proportionalMemory, usage } = require('./accounting');

const REQUEST_TIMEOUT = 5 * 60_000;
const STOP_TIMEOUT = 30_000;
const MEMORY_INTERVAL = 1000;

/** Returns the variables of this process, without those that would change a system or point it elsewhere. */
function cleanEnvironment() {
  const kept = Object.entries(process.env).filter(
    ([name]) => !/^(OTEL_|TEMPORAL_|AWS_|DBOS_|RESTATE_|CADRE_(?!CACHE))/.test(name),
  );
  const local = '127.0.0.1,localhost';
  return { ...Object.fromEntries(kept), NO_PROXY: local, no_proxy: local, NODE_ENV: 'production' };
}

class System {
  #waiting = new Map();
  #next = 0;
  #ended = false;
  #folder = mkdtempSync(join(tmpdir(), 'cadre-bench-'));

  /** `driver`: path of the program. `variables`: added to its environment. */
  constructor({ driver, variables = {} }) {
    this.child = fork(driver, [], {
      env: { ...cleanEnvironment(), ...variables },
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    this.child.on('message', ({ id, result, error }) => {
      const { resolve, reject } = this.#waiting.get(id);
      if (error === undefined) resolve(result);
      else reject(new Error(error));
    });
    this.child.once('exit', (code, signal) => {
      this.#ended = true;
      for (const { reject } of this.#waiting.values())
        reject(new Error(`The driver ended (${signal ?? code})`));
    });
  }

  /** Starts the system. Afterwards, `about` has its versions, tasks and ways to run a list. */
  async start(variant) {
    this.about = await this.ask('start', { folder: this.#folder, variant });
  }

  ask(op, fields = {}, timeout = REQUEST_TIMEOUT) {
    if (this.#ended) return Promise.reject(new Error('The driver has ended'));
    const id = this.#next++;
    let timer;
    return new Promise((resolve, reject) => {
      timer = setTimeout(reject, timeout, new Error(`No answer to "${op}" within ${timeout / 1000} s`));
      this.#waiting.set(id, { resolve, reject });
      this.child.send({ id, op, ...fields });
    }).finally(() => clearTimeout(timer));
  }

  /** Like `ask`, and adds the CPU ms and the peak MiB of the driver and all processes below it. */
  async measure(op, fields) {
    const { pid } = this.child;
    const cpu = () => usage({ all: [pid] }).cpu.all;
    const samples = [];
    const sample = () => samples.push(proportionalMemory(pid) / 1024);
    const before = cpu();
    const timer = setInterval(sample, MEMORY_INTERVAL);
    const result = await this.ask(op, fields).finally(() => clearInterval(timer));
    sample();
    return { ...result, cpu: cpu() - before, memory: Math.max(...samples) };
  }

  /** Stops the system, kills what remains of it, and deletes its data. */
  async stop() {
    if (!this.#ended) {
      const exited = once(this.child, 'exit');
      await this.ask('stop', {}, STOP_TIMEOUT).catch((error) => console.error(`  ${error.message}`));
      const left = killDescendants(this.child.pid);
      this.child.kill('SIGKILL');
      await exited;
      while (left.some(isRunning)) await delay(10);
    }
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

/** Starts the systems of `options`, which are by name, runs `work` with them by name, and stops them. */
async function withSystems(options, work) {
  const systems = Object.entries(options).map(([name, each]) => [name, new System(each)]);
  try {
    // One at a time, so that two servers do not pick the same free port.
    for (const [name, system] of systems) await system.start(options[name].variant);
    return await work(Object.fromEntries(systems));
  } finally {
    await Promise.all(systems.map(([, system]) => system.stop()));
  }
}

module.exports = { cleanEnvironment, withSystems };
