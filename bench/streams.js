// Measures how much later a reader gets a model's text than with the AI SDK alone, for each stream store. Model,
// worker and readers are separate processes.
const { fork, spawn } = require('node:child_process');
const { randomUUID } = require('node:crypto');
const { once } = require('node:events');
const { join } = require('node:path');
const { createOpenAICompatible } = require('@ai-sdk/openai-compatible');
const { streamText } = require('ai');
const { CadreClient } = require('../dist/client');
const s3 = require('../examples/fleet/s3-server');
const { startRedis } = require('../scripts/redis-server');
const { printTable, summary } = require('./measure');
const { Workers } = require('./peers/children');
const { startPostgres } = require('./peers/dbos/postgres');
const { withServer } = require('./stack');

const AT_ONCE = 30;
const CONFIG = join(__dirname, 'streams', 'cadre.config.js');

async function run({ quick, stores }) {
  const unknown = stores?.find((name) => !Object.hasOwn(STORES, name));
  if (unknown !== undefined)
    throw new Error(`Expected a store of ${Object.keys(STORES).join(', ')}, got "${unknown}"`);
  const model = fork(join(__dirname, 'streams', 'model.js'));
  const [{ url, pieces }] = await once(model, 'message');
  const rounds = quick ? 2 : 7;
  const results = [];
  const measure = async (name, read) => {
    const readAll = (count) => Promise.all(Array.from({ length: count }, read));
    await readAll(AT_ONCE);
    for (const [count, times] of [
      [1, rounds],
      [AT_ONCE, Math.ceil(rounds / 3)],
    ]) {
      const reads = [];
      for (let round = 0; round < times; round += 1) reads.push(...(await readAll(count)));
      const of = (field) => summary(reads.flatMap((one) => one[field]));
      results.push({ name, count, first: of('first'), delays: of('delays') });
    }
  };
  try {
    const provider = createOpenAICompatible({ name: 'local', baseURL: url });
    const alone = () => streamText({ model: provider('writer'), prompt: 'tides' }).textStream;
    if (stores === undefined) {
      await measure('AI SDK alone', () => readStream(alone, pieces));
      await withPlainWorkflow(url, (read) => measure('Temporal by hand, no reader', read));
    }
    await withServer({}, async ({ address, folder }) => {
      for (const name of stores ?? Object.keys(STORES))
        await STORES[name](folder, (variables) =>
          withWorker(address, name, { ...variables, CADRE_MODEL_URL: url }, (client) =>
            measure(name, () => readStream(() => textOfTask(client), pieces)),
          ),
        );
    });
  } finally {
    model.kill();
  }
  printTable([
    [
      'store',
      'streams at once',
      'first text: p50 ms',
      'first text: max ms',
      'later pieces: p50 ms',
      'later pieces: p99 ms',
    ],
    ...results.map(({ name, count, first, delays }) => [
      name,
      count,
      first.p50,
      first.max,
      delays.p50 ?? '-',
      delays.p99 ?? '-',
    ]),
  ]);
  return results;
}

/** Reads one stream. Returns the time until the first text, and the delay of each piece. */
async function readStream(open, pieces) {
  const began = Date.now();
  const delays = [];
  let first;
  for await (const text of open()) {
    first ??= Date.now() - began;
    for (const [sent] of text.matchAll(/\d+/g)) delays.push(Date.now() - Number(sent));
  }
  if (delays.length !== pieces) throw new Error(`A reader got ${delays.length} of ${pieces} pieces`);
  return { first, delays };
}

async function* textOfTask(client) {
  const task = await client.start('write', 'tides');
  for await (const part of task.parts()) if (part.type === 'text') yield part.text;
}

/** Runs `work(read)`. `read` starts a workflow of one activity, and returns the time until the activity has text. */
function withPlainWorkflow(url, work) {
  return withServer({}, async ({ address, temporal }) => {
    const taskQueue = 'by-hand';
    const workers = new Workers(require.resolve('./streams/by-hand-worker'), { address, taskQueue, url });
    await workers.add();
    const read = async () => {
      const began = Date.now();
      const options = { taskQueue, workflowId: randomUUID(), args: ['tides'] };
      return { first: (await temporal.workflow.execute('one', options)) - began, delays: [] };
    };
    await work(read).finally(() => workers.stop());
  });
}

/** Each function starts its store in `folder`, and runs `work(variables)`. */
const STORES = {
  folder: (folder, work) =>
    work({ CADRE_ARTIFACTS: join(folder, 'artifacts'), CADRE_LEDGER: join(folder, 'ledger.db') }),
  async redis(folder, work) {
    const redis = await startRedis();
    await STORES.folder(folder, (local) => work({ ...local, CADRE_STREAMS: redis.url })).finally(() =>
      redis.kill(),
    );
  },
  async postgres(folder, work) {
    const postgres = await startPostgres(folder);
    await work({ CADRE_ARTIFACTS: postgres.url('postgres') }).finally(() => postgres.stop());
  },
  async bucket(folder, work) {
    const port = await s3.freePort();
    const server = s3.spawnS3({ program: s3.installS3(console.error), port, folder: join(folder, 's3') });
    try {
      await s3.isServing(server, port);
      await work({
        CADRE_ARTIFACTS: `s3://${s3.BUCKET}/bench?endpoint=http://127.0.0.1:${port}`,
        AWS_ACCESS_KEY_ID: s3.CREDENTIALS.accessKeyId,
        AWS_SECRET_ACCESS_KEY: s3.CREDENTIALS.secretAccessKey,
        AWS_EC2_METADATA_DISABLED: 'true',
      });
    } finally {
      server.kill('SIGKILL');
    }
  },
};

/** Runs `work(client)` with a worker. Both get `variables`. */
async function withWorker(address, cadre, variables, work, config = CONFIG) {
  const before = process.env;
  process.env = { ...before, ...variables };
  const args = [join(__dirname, '..', 'dist', 'cli', 'main.js'), 'worker', '--config', config];
  const worker = spawn(process.execPath, [...args, '--address', address, '--cadre', cadre], {
    env: process.env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const ended = once(worker, 'exit');
  const client = await CadreClient.connect({ address, cadre });
  try {
    return await work(client);
  } finally {
    process.env = before;
    worker.kill();
    await Promise.all([ended, client.close()]);
  }
}

module.exports = { run, withWorker };
