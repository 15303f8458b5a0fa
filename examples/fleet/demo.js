// Runs 200 sagas on three machines that are killed, paused and disconnected. At the end, the ledger of an
// external service is compared with the orders. Run it with `npm run demo:fleet`. Add `-- --seed N` to repeat
// the faults of an earlier run.
const { mkdirSync, mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { parseArgs } = require('node:util');
const { CadreClient } = require('cadre/client');
const { Processes } = require('../one-system/processes');
const { check } = require('./check');
const { disturb } = require('./faults');
const { Fleet } = require('./fleet');
const { Namespaces, SharedNetwork } = require('./network');
const { carryOut, makeOrders } = require('./orders');
const { Random } = require('./random');
const { BUCKET, CREDENTIALS, freePort, installS3, isServing, spawnS3 } = require('./s3-server');
const { World } = require('./world');

const SAGAS = 200;
/** Time in ms in which sagas start and faults occur. */
const DURATION = 50_000;
/** Time in ms without an ending saga after which the remaining ones count as lost. */
const PATIENCE = 90_000;
const PROGRESS_INTERVAL = 10_000;

const began = performance.now();
let isEnding = false;
const say = (line) => {
  if (isEnding) return;
  const seconds = ((performance.now() - began) / 1000).toFixed(1);
  console.log(`${`${seconds}s`.padStart(6)}  ${line}`);
};

function makeNetwork() {
  try {
    const network = new Namespaces();
    say('  each worker gets a network namespace, a host name and a folder');
    return network;
  } catch {
    say(
      '  network namespaces are not available (they need root on Linux): each worker gets a folder and TCP proxies',
    );
    return new SharedNetwork();
  }
}

/**
 * Returns random delays for a request and its response. One request in ten takes up to 3 s, so it may arrive
 * after its worker was killed.
 */
function latencyOf(random) {
  return () => [
    random.next() < 0.1 ? random.between(0, 3000) : random.between(5, 100),
    random.between(5, 200),
  ];
}

/** Starts the servers and workers. For each of them, adds a function to `cleanUp` that stops it. */
async function setUp(seed, folder, cleanUp) {
  const program = installS3(say);
  const network = makeNetwork();
  cleanUp.push(() => network.remove());
  const world = await World.start(latencyOf(new Random(seed + 1)));
  cleanUp.push(() => world.close());
  const port = await freePort();
  mkdirSync(join(folder, 's3'));
  const s3 = spawnS3({ program, port, folder: join(folder, 's3') });
  cleanUp.push(() => s3.kill('SIGKILL'));
  const processes = new Processes({ CADRE_DATA: join(folder, 'temporal') });
  cleanUp.push(() => processes.stop());
  const ports = ['--port', String(await freePort()), '--ui-port', String(await freePort())];
  const { address } = await processes.start(['server', ...ports], { say: (line) => say(`  ${line}`) });
  await isServing(s3, port);
  const fleet = new Fleet({
    folder,
    network,
    servers: { temporal: address, s3: `127.0.0.1:${port}`, world: world.address },
    bucket: { bucket: BUCKET, region: 'us-east-1', ...CREDENTIALS },
  });
  cleanUp.push(() => fleet.stop());
  await Promise.all(['a', 'b', 'c'].map((name) => fleet.add(name)));
  const client = await CadreClient.connect({ address, cadre: 'fleet' });
  cleanUp.push(() => client.close());
  return { world, fleet, client };
}

/** Starts the sagas one after the other. Returns the result of each saga that ended in time. */
async function carryOutAll(client, orders) {
  const ends = new Map();
  const stalled = Promise.withResolvers();
  const patience = setTimeout(() => stalled.resolve(), PATIENCE);
  const all = orders.map(async (order, index) => {
    await delay((index / orders.length) * DURATION);
    ends.set(order.id, await carryOut(client, order).catch((error) => error.message));
    patience.refresh();
  });
  const progress = setInterval(
    () => say(`  ${ends.size} of ${orders.length} sagas have ended`),
    PROGRESS_INTERVAL,
  );
  await Promise.race([Promise.all(all), stalled.promise]);
  clearTimeout(patience);
  clearInterval(progress);
  say(`  ${ends.size} of ${orders.length} sagas have ended`);
  return ends;
}

/** Prints the result. Returns true if there are no problems. */
function report(rules, { refused }) {
  console.log('\nThe ledger of the external service, compared with the orders:\n');
  console.log(`  ${'RULE'.padEnd(43)}  CHECKED  WRONG`);
  for (const [rule, { counted, problems }] of Object.entries(rules)) {
    const mark = problems.length === 0 ? '✓' : '✗';
    console.log(`${mark} ${rule.padEnd(43)}  ${String(counted).padEnd(7)}  ${problems.length}`);
  }
  const problems = Object.values(rules).flatMap((rule) => rule.problems);
  if (problems.length > 0) console.log(`\n${problems.join('\n')}`);
  console.log(`\n  late requests of lost workers that the service refused: ${refused.length}`);
  return problems.length === 0;
}

async function demonstrate(seed, folder, cleanUp) {
  const random = new Random(seed);
  const orders = makeOrders(SAGAS, random);
  const { world, fleet, client } = await setUp(seed, folder, cleanUp);
  const failing = orders.filter(({ fails }) => fails !== undefined).length;
  say(`  3 workers are ready; ${SAGAS} sagas start, and ${failing} of them fail on purpose (--seed ${seed})`);
  const [ends] = await Promise.all([
    carryOutAll(client, orders),
    disturb({ fleet, world, random, duration: 0.8 * DURATION, say }),
  ]);
  return report(check({ orders, ends, effects: world.effects }), world);
}

async function main() {
  const { values } = parseArgs({ options: { seed: { type: 'string' } }, allowPositionals: true });
  const seed = Number(values.seed ?? Math.floor(Math.random() * 10_000));
  const folder = mkdtempSync(join(tmpdir(), 'cadre-fleet-'));
  const cleanUp = [() => rmSync(folder, { recursive: true, force: true })];
  const end = async (code) => {
    if (isEnding) return;
    isEnding = true;
    for (const step of cleanUp.toReversed()) {
      try {
        await step();
      } catch (error) {
        console.error(error.message);
      }
    }
    process.exit(code);
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => void end(130));
  // The output was closed, for example by `| head`.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => void end(1));
  try {
    await end((await demonstrate(seed, folder, cleanUp)) ? 0 : 1);
  } catch (error) {
    // After an interruption, errors are expected and not shown.
    if (!isEnding) console.error(error.message);
    await end(1);
  }
}

void main();
