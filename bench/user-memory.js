// Measures what a turn with memory costs as the number of users grows. The scripted model answers at once.
const assert = require('node:assert');
const { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } = require('node:fs');
const { dirname, join } = require('node:path');
const { setImmediate: yieldToWorker } = require('node:timers/promises');
const { NativeConnection } = require('@temporalio/worker');
const { z } = require('zod');
const { defineTeam, modelAgent } = require('../dist');
const { CadreClient, FileArtifactStore } = require('../dist/client');
const { ScriptedModel } = require('../dist/testing');
const { CadreWorker } = require('../dist/workers');
const { printTable, summary } = require('./measure');
const { withServer } = require('./stack');

const FACTS_PER_USER = 10;
const LARGE_FACTS = 1200;
const FACT_LENGTH = 80;

const common = { description: 'Helps', model: 'openai/gpt-6-luna', instructions: 'Help.' };
const emptyTool = {
  description: 'Does nothing',
  input: z.looseObject({}),
  trusted: true,
  run: () => 'Done.',
};
const team = defineTeam({
  agents: [
    modelAgent({ ...common, name: 'assistant', memory: { per: 'user' } }),
    modelAgent({ ...common, name: 'plain', tools: { recall: emptyTool, remember: emptyTool } }),
  ],
});

/** Counts requests and bytes. Removals count as writes, and lists as reads. */
class CountingStore extends FileArtifactStore {
  counts = CountingStore.zero();

  static zero() {
    return { reads: 0, writes: 0, bytesRead: 0, bytesWritten: 0 };
  }

  async read(pending) {
    this.counts.reads += 1;
    const content = await pending;
    this.counts.bytesRead += content?.byteLength ?? 0;
    return content;
  }

  write(pending, content) {
    this.counts.writes += 1;
    this.counts.bytesWritten += content?.byteLength ?? 0;
    return pending;
  }

  get(reference) {
    return this.read(super.get(reference));
  }

  recall(name) {
    return this.read(super.recall(name));
  }

  listRecords(folder) {
    this.counts.reads += 1;
    return super.listRecords(folder);
  }

  put(content) {
    return this.write(super.put(content), content);
  }

  record(name, content) {
    return this.write(super.record(name, content), content);
  }

  removeRecord(name) {
    return this.write(super.removeRecord(name));
  }

  removeRecords(folder) {
    return this.write(super.removeRecords(folder));
  }
}

/** Writes the same files without syncing them, which makes seeding much faster. For one writer only. */
class SeedingStore extends FileArtifactStore {
  async record(name, content) {
    const path = join(this.folder, name);
    mkdirSync(dirname(path), { recursive: true });
    if (!existsSync(path)) writeFileSync(path, content);
    return readFileSync(path);
  }

  async recall(name) {
    const path = join(this.folder, name);
    return existsSync(path) ? readFileSync(path) : undefined;
  }
}

/** Searches the memory and saves the user's message, and then answers. */
function answer({ turn, messages }) {
  const toolCalls = [
    { name: 'recall', input: { query: 'order 7' } },
    { name: 'remember', input: { fact: /Prefers seat \d+/.exec(messages[0].text)[0] } },
  ];
  return turn === 1 ? { kind: 'answer', toolCalls } : 'Noted.';
}

const range = (from, to) => Array.from({ length: to - from }, (_, index) => from + index);

async function addFacts(client, user, numbers) {
  await yieldToWorker();
  await client.knowledge.per('user', user).change((knowledge) => {
    for (const number of numbers)
      knowledge.set('facts').add(`Order ${number} of user ${user}`.padEnd(FACT_LENGTH, ' was late'));
  });
}

/** Runs one turn for each of `users`, in a new thread. Returns the median of each figure. */
async function measureTurns({ client, temporal, counting }, agent, users) {
  const turns = [];
  for (const user of users) {
    const fact = `Prefers seat ${turns.length}`;
    counting.counts = CountingStore.zero();
    const [began, cpuBefore] = [performance.now(), process.cpuUsage()];
    const thread = client.thread(`${agent}-${user}-${began}`, { agent, context: { user } });
    const turn = await thread.send(fact);
    await turn.result();
    const [milliseconds, cpu] = [performance.now() - began, process.cpuUsage(cpuBefore)];
    const { historySize } = await temporal.workflow.getHandle(turn.id).describe();
    turns.push({ ...counting.counts, historySize, cpu: (cpu.user + cpu.system) / 1000, milliseconds });
    if (agent === 'plain') continue;
    const { crdts } = await client.knowledge.per('user', user).read();
    assert.ok(JSON.stringify(crdts).includes(fact), `The turn of user ${user} saved no fact`);
  }
  return Object.fromEntries(
    Object.keys(turns[0]).map((field) => [field, summary(turns.map((turn) => turn[field])).p50]),
  );
}

/** Returns the records and bytes that a user has in the store before the first turn. */
async function measureIdleUser(artifacts, users) {
  let [records, bytes] = [0, 0];
  for await (const { name } of artifacts.listRecords('knowledge')) {
    records += 1;
    bytes += statSync(join(artifacts.folder, name)).size;
  }
  return { records: records / users, bytes: bytes / users };
}

async function measure(stack, files, quick) {
  const client = new CadreClient(stack.temporal, { artifacts: new SeedingStore(files.folder) });
  const [sizes, count, largeWrites] = quick ? [[100, 1000], 5, 40] : [[100, 1000, 10_000], 9, 1000];
  const rows = [];
  let [seeded, idle] = [0];
  for (const size of sizes) {
    for (const user of range(seeded, size)) await addFacts(client, user, range(0, FACTS_PER_USER));
    const users = range(0, count).map((index) => size - 1 - index);
    if (seeded === 0) {
      idle = await measureIdleUser(files, size);
      await measureTurns(stack, 'assistant', range(0, 3)); // warm-up
      rows.push({ name: 'no memory', ...(await measureTurns(stack, 'plain', users)) });
    }
    seeded = size;
    rows.push({
      name: `${size.toLocaleString('en')} users`,
      ...(await measureTurns(stack, 'assistant', users)),
    });
  }
  const large = client.knowledge.per('user', 'large');
  for (let write = 1; write < largeWrites; write += 1) {
    await yieldToWorker();
    await large.change((knowledge) => knowledge.counter('visits').increment(1));
  }
  await addFacts(client, 'large', range(0, LARGE_FACTS));
  const { bytes } = await large.read();
  rows.push({
    name: `one user with ${Math.round(bytes / 1024)} KiB after ${largeWrites.toLocaleString('en')} writes`,
    ...(await measureTurns(stack, 'assistant', Array(count).fill('large'))),
  });
  return { turns: count, rows, idle };
}

function printFigures({ turns, rows, idle }) {
  const kibibytes = (bytes) => (bytes / 1024).toFixed(1);
  printTable([
    [
      `per turn, p50 of ${turns}`,
      'reads',
      'writes',
      'KiB read',
      'KiB written',
      'history KiB',
      'CPU ms',
      'ms',
    ],
    ...rows.map((row) => [
      row.name,
      row.reads,
      row.writes,
      ...[row.bytesRead, row.bytesWritten, row.historySize].map(kibibytes),
      ...[row.cpu, row.milliseconds].map(Math.round),
    ]),
  ]);
  printTable([
    ['storage', 'records', 'KiB'],
    [
      `idle user with ${FACTS_PER_USER} facts of ${FACT_LENGTH} characters`,
      idle.records,
      kibibytes(idle.bytes),
    ],
  ]);
}

async function run({ quick }) {
  const model = await ScriptedModel.start(answer);
  Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'scripted' });
  try {
    const results = await withServer({}, async ({ address, temporal, folder }) => {
      const connection = await NativeConnection.connect({ address });
      try {
        const files = new FileArtifactStore(join(folder, 'artifacts'));
        const counting = new CountingStore(files.folder);
        const client = new CadreClient(temporal, { artifacts: files });
        const worker = await CadreWorker.create({ ...team, connection, artifacts: counting });
        return await worker.runUntil(() => measure({ client, temporal, counting }, files, quick));
      } finally {
        await connection.close();
      }
    });
    printFigures(results);
    return results;
  } finally {
    await model.close();
  }
}

module.exports = { run };
