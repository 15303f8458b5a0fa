/**
 * Measures the cost of encryption and of tracing. Each variant has its own worker and client, on one server. A task
 * or row makes three model calls and two tool calls. The model answers at once, so this is the worst case.
 */
const { fork, spawn } = require('node:child_process');
const { randomBytes } = require('node:crypto');
const { once } = require('node:events');
const { readFileSync, readdirSync } = require('node:fs');
const { join } = require('node:path');
const { addressOf, listen } = require('../dist/testing/loopback');
const { printTable, rotated, summary } = require('./measure');
const { withServer } = require('./stack');

const FULL = { rounds: 12, warmups: 2, tasks: 30, rows: 300 };
const QUICK = { rounds: 2, warmups: 1, tasks: 5, rows: 30 };
const WORKS = { tasks: 'tasks in a row', rows: 'rows of a batch' };
const CLI = join(__dirname, '..', 'dist', 'cli', 'main.js');

/** Returns the variables of each variant. The second plain one shows the noise. */
function variantsOf(collector) {
  return {
    plain: {},
    'plain-again': {},
    encryption: { CADRE_ENCRYPTION_KEYS: `bench:${randomBytes(32).toString('base64')}` },
    tracing: { OTEL_EXPORTER_OTLP_ENDPOINT: collector },
  };
}

async function run({ quick }) {
  const counts = quick ? QUICK : FULL;
  const provider = fork(require.resolve('./model/server'));
  const [url] = await once(provider, 'message');
  const collector = await listen();
  let exported = 0;
  collector.on('request', (request, response) => {
    request.on('data', (chunk) => (exported += chunk.length)).on('end', () => response.end());
  });
  try {
    return await withServer({}, async ({ address, folder }) => {
      const shared = { TEMPORAL_ADDRESS: address, CADRE_MODEL_URL: url };
      const variants = Object.entries(variantsOf(addressOf(collector))).map(([name, variables]) =>
        startVariant(name, { ...shared, ...variables, CADRE_DATA: join(folder, name) }),
      );
      let results;
      try {
        results = await measure(variants, counts);
      } finally {
        await Promise.all(variants.map(({ stop }) => stop()));
      }
      print(results, counts);
      if (exported === 0) throw new Error('The variant "tracing" exported no spans.');
      if (hasClearText(join(folder, 'encryption')))
        throw new Error('The variant "encryption" stored clear text.');
      return results;
    });
  } finally {
    provider.disconnect();
    collector.close().closeAllConnections();
  }
}

function startVariant(name, variables) {
  const inherited = Object.entries(process.env).filter(
    ([key]) => !/^(OTEL_|TEMPORAL_|CADRE_(?!CACHE))/.test(key),
  );
  const env = { ...Object.fromEntries(inherited), ...variables };
  const args = ['worker', '--config', require.resolve('./overhead/cadre.config'), '--cadre', name];
  const worker = spawn(process.execPath, [CLI, ...args], { env, stdio: ['ignore', 'ignore', 'inherit'] });
  const client = fork(require.resolve('./overhead/client'), [name], { env });
  const ends = [worker, client].map((child) => once(child, 'exit'));
  return {
    name,
    async time(work, count) {
      client.send({ work, count });
      const answer = await Promise.race([once(client, 'message'), Promise.race(ends).then(() => undefined)]);
      if (answer === undefined) throw new Error(`A process of the variant "${name}" has ended.`);
      return answer[0];
    },
    stop() {
      for (const child of [worker, client]) child.kill();
      return Promise.all(ends);
    },
  };
}

/** The variants take turns, because the speed of the machine changes. Each is compared with `plain` in its round. */
async function measure(variants, { rounds, warmups, ...counts }) {
  const results = [];
  for (const work of Object.keys(WORKS)) {
    const times = Object.fromEntries(variants.map(({ name }) => [name, []]));
    for (let round = 0; round < warmups + rounds; round += 1) {
      for (const { name, time } of rotated(variants, round)) {
        const ms = await time(work, counts[work]);
        if (round >= warmups) times[name].push(ms / counts[work]);
      }
    }
    for (const [variant, ms] of Object.entries(times)) {
      const percent = summary(ms.map((one, round) => 100 * (one / times.plain[round] - 1)));
      results.push({ work, variant, ms: summary(ms), percent });
    }
  }
  return results;
}

function print(results, counts) {
  printTable([
    ['work', 'variant', 'rounds', 'each: p50 ms', 'over plain: p50 %', 'min %', 'max %'],
    ...results.map(({ work, variant, ms, percent }) => [
      `${counts[work]} ${WORKS[work]}`,
      variant,
      counts.rounds,
      ...[ms.p50, percent.p50, percent.min, percent.max].map((value) => value.toFixed(1)),
    ]),
  ]);
}

/** Returns true if a file in `folder` has the tool's result. */
function hasClearText(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true }).some(
    (entry) => entry.isFile() && readFileSync(join(entry.parentPath, entry.name)).includes('place 1 ...'),
  );
}

module.exports = { run };
