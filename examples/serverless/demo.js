// Shows a task that waits for a person while no process runs. `cadre dev --serverless` runs the team in this
// folder in emulated AWS Lambda functions. The exit code is 1 if a check fails. Run it with
// `npm run demo:serverless`.
const { spawn, spawnSync } = require('node:child_process');
const { mkdtempSync, rmSync } = require('node:fs');
const { createServer } = require('node:net');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { createInterface } = require('node:readline');
const { setTimeout: delay } = require('node:timers/promises');
const { CadreClient } = require('cadre/client');

const CLI = join(__dirname, '..', '..', 'dist', 'cli', 'main.js');
const WAIT = 15_000;
/** Time limit for one part of the demo, in ms. */
const PATIENCE = 120_000;

/**
 * Prices in US dollars in us-east-1: https://aws.amazon.com/lambda/pricing (x86),
 * https://aws.amazon.com/ec2/pricing/on-demand
 */
const PRICES = { gbSecond: 0.0000166667, request: 0.0000002, t3MicroHour: 0.0104 };

let began = Date.now();

function tell(text, time = Date.now()) {
  console.log(`${((time - began) / 1000).toFixed(1).padStart(6)} s  ${text}`);
}

function check(holds, otherwise) {
  if (!holds) throw new Error(otherwise);
}

async function until(what, find) {
  for (const end = Date.now() + PATIENCE; Date.now() < end; await delay(50)) {
    const found = await find();
    if (found) return found;
  }
  throw new Error(`Not within ${PATIENCE / 1000} s: ${what}`);
}

function freePort() {
  return new Promise((resolve, reject) => {
    const server = createServer().once('error', reject);
    server.listen(0, '127.0.0.1', () => {
      const { port } = server.address();
      server.close(() => resolve(port));
    });
  });
}

/** Runs `cadre dev --serverless` and collects the invocations that it reports. */
class Functions {
  invocations = [];
  said = [];
  isDeployed = false;

  constructor(address, data) {
    this.child = spawn(process.execPath, [CLI, 'dev', '--serverless', '--json', '--address', address], {
      cwd: __dirname,
      env: { ...process.env, CADRE_DATA: data },
      stdio: ['ignore', 'pipe', 'pipe'],
      // A separate process group, so that Ctrl-C does not stop the process. `stop` does.
      detached: true,
    });
    this.ended = new Promise((resolve) => this.child.once('close', resolve));
    createInterface({ input: this.child.stdout }).on('line', (line) => {
      const value = JSON.parse(line);
      if (value.invocation !== undefined) this.invocations.push(value);
      if (value.buildId !== undefined) this.isDeployed = true;
    });
    createInterface({ input: this.child.stderr }).on('line', (line) => {
      // Show messages about the start, such as the download of a server.
      if (this.said.length === 0 && !/^(✓|✗|Port)/.test(line)) console.log(line);
      else this.said.push(line);
    });
  }

  /** Waits until more than `count` invocations have ended and no function runs. Returns the later invocations. */
  async idleAfter(count) {
    await until('the function ends', () => {
      check(this.child.exitCode === null, this.said.join('\n'));
      return this.isDeployed && this.invocations.length > count && this.isIdle();
    });
    return this.invocations.slice(count);
  }

  isIdle() {
    return this.states().every((state) => state === 'T');
  }

  /**
   * Returns the states of the function processes. `T` means that a process is frozen and uses no CPU time.
   */
  states() {
    const { stdout } = spawnSync('ps', ['-A', '-o', 'ppid=,stat=,args='], { encoding: 'utf8' });
    return stdout
      .split('\n')
      .map((line) => line.trim().split(/\s+/))
      .filter(
        ([parent, , ...args]) => Number(parent) === this.child.pid && args.join(' ').includes('runtime.js'),
      )
      .map(([, state]) => state[0]);
  }

  async stop() {
    this.child.kill('SIGTERM');
    await this.ended;
  }
}

function ends({ ended, start, gbSeconds }) {
  tell(
    `  The function has no more work and ends: ${start} start, ${gbSeconds.toFixed(1)} GB-seconds.`,
    ended,
  );
}

/** On a busy machine, Temporal can invoke the function once more for work that is already done. */
async function waitWithoutProcess(functions) {
  for (let extra = 0; ; extra += 1) {
    const { length } = functions.invocations;
    await delay(WAIT);
    if (functions.invocations.length === length && functions.isIdle()) return;
    check(extra === 0, 'A function was invoked again and again while the task waited');
    (await functions.idleAfter(length)).forEach(ends);
  }
}

async function demonstrate(client, functions) {
  began = Date.now();
  tell('The team is deployed. Nothing runs.');
  const beforeTask = functions.invocations.length;
  const task = await client.start('refund', { order: '4711' });
  tell('A customer wants a refund: a task starts, and Temporal invokes the function.');
  const question = await until('a question', () => task.question('cashier').catch(() => undefined));
  tell(`An agent asks a person: ${question.question}`);
  (await functions.idleAfter(beforeTask)).forEach(ends);

  await waitWithoutProcess(functions);
  tell(`Still no answer. For ${WAIT / 1000} s no process of the team ran, and AWS billed nothing.`);

  tell('The person answers "yes", and Temporal invokes the function.');
  const beforeAnswer = functions.invocations.length;
  await task.answer('cashier', 'yes', { hash: question.hash });
  const { refunded } = await task.result();
  check(refunded === 45, `Expected a refund of $45, got $${refunded}`);
  tell(`The task is done: $${refunded} refunded.`);
  (await functions.idleAfter(beforeAnswer)).forEach(ends);
  bill(functions.invocations);
}

function bill(invocations) {
  const gbSeconds = invocations.reduce((sum, one) => sum + one.gbSeconds, 0);
  const price = gbSeconds * PRICES.gbSecond + invocations.length * PRICES.request;
  const row = (...cells) => console.log(`  ${cells.map((cell) => cell.padEnd(22)).join('')}`.trimEnd());
  const dollars = (amount) => `$${amount.toFixed(amount < 0.01 ? 5 : 2)}`;
  const server = (hours) => dollars(hours * PRICES.t3MicroHour);
  const functions = dollars(price);
  console.log(`
The bill: ${invocations.length} invocations, one of them to deploy, with ${gbSeconds.toFixed(1)} GB-seconds
`);
  row('THE ANSWER COMES', 'FUNCTIONS', 'A SERVER THAT WAITS');
  row(`after ${WAIT / 1000} s`, functions, server((Date.now() - began) / 3_600_000));
  row('after a day', functions, server(24));
  row('after 30 days', functions, server(30 * 24));
  console.log(`
Prices of AWS in us-east-1: Lambda $${PRICES.gbSecond.toFixed(10)} per GB-second and $0.20 per million requests
(https://aws.amazon.com/lambda/pricing), a t3.micro $${PRICES.t3MicroHour} per hour (https://aws.amazon.com/ec2/pricing/on-demand).`);
}

async function main() {
  const data = mkdtempSync(join(tmpdir(), 'cadre-serverless-'));
  process.env.CADRE_DATA = data;
  const address = `127.0.0.1:${await freePort()}`;
  const functions = new Functions(address, data);
  let client;
  let isOver = false;
  const end = async (code) => {
    if (isOver) return;
    isOver = true;
    await client?.close();
    await functions.stop();
    rmSync(data, { recursive: true, force: true });
    process.exit(code);
  };
  process.once('SIGINT', () => void end(130));
  process.once('SIGTERM', () => void end(143));
  console.log('A team in AWS Lambda functions. Temporal is real, AWS is emulated on this machine.');
  console.log('Both start now, which takes about 20 s.\n');
  try {
    await functions.idleAfter(0);
    client = await CadreClient.connect({ address, cadre: 'refunds' });
    await demonstrate(client, functions);
    await end(0);
  } catch (error) {
    if (!isOver) console.error(`✗ ${error.message}`);
    await end(1);
  }
}

void main();
