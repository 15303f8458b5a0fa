// Runs workers on separate machines. Each machine has its own folder, home directory and network connection.
const { spawn } = require('node:child_process');
const { mkdirSync } = require('node:fs');
const { join } = require('node:path');
const { createInterface } = require('node:readline');
const { Proxy } = require('./network');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const CONFIG = join(__dirname, 'cadre.config.js');
const LAST_LINES = 10;

/** A machine with one worker. */
class Machine {
  /** `up`, `starting`, `killed`, `paused` or `cut off`. */
  state = 'starting';
  said = [];
  isOver = false;

  constructor(name, { command, cut, restore }, proxies, environment) {
    this.name = name;
    this.command = command;
    this.proxies = proxies;
    this.environment = environment;
    this.link = { cut: () => cut(proxies), restore: () => restore(proxies) };
  }

  /** Starts `cadre worker` and waits until it is ready. */
  async start() {
    if (this.isOver) throw new Error('The demo was interrupted.');
    this.state = 'starting';
    const worker = [process.execPath, CLI, 'worker', '--config', CONFIG, '--json'];
    const [program, ...args] = [...this.command, ...worker];
    // A separate process group, so that Ctrl-C does not stop the worker. The demo stops it.
    const child = spawn(program, args, {
      env: this.environment,
      cwd: this.environment.HOME,
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    this.child = child;
    this.ended = new Promise((resolve) => child.once('close', resolve));
    createInterface({ input: child.stderr }).on('line', (line) => {
      this.said = [...this.said.slice(1 - LAST_LINES), line];
    });
    const { value } = await createInterface({ input: child.stdout })[Symbol.asyncIterator]().next();
    child.stdout.resume();
    if (value === undefined || JSON.parse(value).ready !== true) {
      throw new Error(`Worker ${this.name} did not start:\n${this.said.join('\n')}`);
    }
    this.state = 'up';
  }

  async kill() {
    this.state = 'killed';
    this.child?.kill('SIGKILL');
    await this.ended;
  }

  /** Stops the worker. It cannot be started again. */
  async end() {
    this.isOver = true;
    await this.kill();
    await Promise.all(this.proxies.map((proxy) => proxy.close()));
  }

  pause() {
    this.state = 'paused';
    this.child.kill('SIGSTOP');
  }

  continue() {
    this.child.kill('SIGCONT');
    this.state = 'up';
  }

  cutOff() {
    this.state = 'cut off';
    this.link.cut();
  }

  reconnect() {
    this.link.restore();
    this.state = 'up';
  }
}

class Fleet {
  /** @type {Machine[]} */
  machines = [];

  /**
   * `network` is a {@link Namespaces} or a {@link SharedNetwork}. `servers` contains the addresses of
   * Temporal, S3 and the external service as `127.0.0.1:PORT`. `bucket` contains the name, the region and the
   * credentials.
   */
  constructor({ folder, network, servers, bucket }) {
    this.folder = folder;
    this.network = network;
    this.servers = servers;
    this.bucket = bucket;
  }

  /** Starts a worker on a new machine. `name` has up to 4 letters. */
  async add(name) {
    const link = this.network.add(name);
    const { host } = this.network;
    const [temporal, s3, world] = await Promise.all(
      [this.servers.temporal, this.servers.s3, this.servers.world].map((target) =>
        Proxy.listen(host, target),
      ),
    );
    const home = join(this.folder, name);
    mkdirSync(join(home, 'tmp'), { recursive: true });
    const { bucket, region, accessKeyId, secretAccessKey } = this.bucket;
    const machine = new Machine(name, link, [temporal, s3, world], {
      ...inherited(),
      HOME: home,
      TMPDIR: join(home, 'tmp'),
      CADRE_DATA: join(home, 'data'),
      CADRE_CACHE: join(home, 'cache'),
      CADRE_ARTIFACTS: `s3://${bucket}/fleet?endpoint=http://${s3.address}&region=${region}`,
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_ACCESS_KEY_ID: accessKeyId,
      AWS_SECRET_ACCESS_KEY: secretAccessKey,
      TEMPORAL_ADDRESS: temporal.address,
      WORLD_URL: `http://${world.address}`,
      MACHINE: name,
    });
    this.machines.push(machine);
    await machine.start();
    return machine;
  }

  /** Stops all workers with SIGKILL, including paused ones. */
  async stop() {
    await Promise.all(this.machines.map((machine) => machine.end()));
  }
}

/** Returns the environment of this process without variables for other servers, folders and proxies. */
function inherited() {
  return Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(TEMPORAL_|CADRE_|AWS_|XDG_)|_proxy$/i.test(name)),
  );
}

module.exports = { Fleet };
