// Counts the actions that Temporal Cloud would bill for a task's board, with the server's metric `action` and two
// workers. `--against FOLDER` also runs the teams without a board on the built Cadre in that folder.
const { createRequire } = require('node:module');
const { join, resolve } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { ScriptedModel } = require('../dist/testing');
const { parseBilledActions } = require('./billed-actions');
const { tablesOf } = require('./board/tables');
const { printTable } = require('./measure');
const { Workers } = require('./peers/children');
const { freePort } = require('./peers/programs');
const { METRICS_LAG, withServer } = require('./stack');

const SIZES = [3, 12];
const WORKERS = 2;
const MODEL_CALLS = 7;
const NOTES_PER_AGENT = 3;
const READS_PER_AGENT = 6;
const NOTES_MAXIMUM = 500;
const ACTION_TYPES = { signals: /^grpc_SignalWorkflow/, queries: /Query/, heartbeats: /Heartbeat/ };

/** Returns the cases. `notes` and `reads` are per agent, and a model with a board reads before each call. */
function listCases() {
  const models = SIZES.flatMap((size) => [
    { title: `${size} model agents, no board`, task: 'plain', size },
    { title: `${size} model agents, \`board: true\``, task: 'sharing', size, reads: MODEL_CALLS },
    {
      title: `${size} model agents that post`,
      task: 'sharing',
      size,
      notes: NOTES_PER_AGENT,
      reads: MODEL_CALLS,
    },
  ]);
  const code = SIZES.flatMap((size) =>
    [
      { title: `${size} code agents, no board` },
      { title: `${size} code agents that post`, notes: NOTES_PER_AGENT },
      { title: `${size} code agents that read`, reads: READS_PER_AGENT },
      { title: `${size} code agents that do both`, notes: NOTES_PER_AGENT, reads: READS_PER_AGENT },
    ].map((one) => ({ ...one, task: 'code', size })),
  );
  const single = [
    { title: '1 code agent, no board' },
    { title: '1 code agent that reads once', reads: 1 },
  ].map((one) => ({ ...one, task: 'code', size: 1, isRushed: true }));
  const full = [
    { title: '1 code agent fills the board', size: 1 },
    { title: '50 code agents fill it at once', size: 50 },
  ].map((one) => ({ ...one, task: 'code', notes: NOTES_MAXIMUM / one.size, isRushed: true }));
  return [...models, ...code, ...single, ...full].map((one) => ({ notes: 0, reads: 0, ...one }));
}

async function run({ quick, against }) {
  const model = await ScriptedModel.start(answer);
  const setup = { modelUrl: model.url, rounds: quick ? 1 : 3 };
  try {
    const all = listCases();
    const { cases, version } = await measureBuild(join(__dirname, '..'), all, setup);
    if (against !== undefined) {
      const build = resolve(against);
      const label = `Cadre ${require(join(build, 'package.json')).version}`;
      const plain = all.filter(({ task }) => task === 'plain');
      for (const other of (await measureBuild(build, plain, setup)).cases) {
        const place = cases.findIndex(({ title }) => title === other.title);
        cases.splice(place + 1, 0, { ...other, title: `the same on ${label}` });
      }
    }
    const results = { versions: [`Node ${process.versions.node}`, `Temporal server ${version}`], cases };
    printTable(tablesOf(results).actions);
    return results;
  } finally {
    await model.close();
  }
}

/** Posts in every other call, until the agent has posted its notes. */
function answer({ system, turn }) {
  const { member, notes, pause: latency } = JSON.parse(system.split('\n')[0]);
  if (turn >= MODEL_CALLS) return { kind: 'answer', latency, text: 'Done' };
  const posts = turn % 2 === 1 && turn < 2 * notes;
  const call = posts
    ? { name: 'postNote', input: { text: `Finding ${turn} of agent ${member}` } }
    : { name: 'look', input: {} };
  return { kind: 'answer', latency, toolCalls: [call] };
}

async function measureBuild(build, cases, { modelUrl, rounds }) {
  const { CadreClient, FileArtifactStore } = createRequire(join(build, 'package.json'))('./dist/client');
  const metricsPort = await freePort();
  return withServer({ metricsPort }, async ({ address, folder, version }) => {
    const store = join(folder, 'artifacts');
    const hasBoard = cases.some(({ task }) => task === 'sharing');
    const workers = new Workers(
      require.resolve('./board/worker'),
      { build, address, store, hasBoard },
      { OPENAI_BASE_URL: modelUrl, OPENAI_API_KEY: 'any', CADRE_DATA: folder },
      folder,
    );
    const client = await CadreClient.connect({ address, artifacts: new FileArtifactStore(store) });
    try {
      for (let count = 0; count < WORKERS; count += 1) await workers.add();
      // The first task of a client also looks up the team.
      await runTask(client, { task: 'code', size: 1, notes: 0, reads: 0, isRushed: true });
      return { version, cases: await measureCases(client, cases, { metricsPort, rounds }) };
    } finally {
      await Promise.all([workers.stop(), client.close()]);
    }
  });
}

async function measureCases(client, cases, { metricsPort, rounds }) {
  const results = [];
  let before = await readActions(metricsPort);
  for (const one of cases) {
    const runs = [];
    while (runs.length < rounds) {
      const events = await runTask(client, one);
      const after = await readActions(metricsPort);
      const added = Object.entries(after).map(([name, count]) => [name, count - before[name]]);
      runs.push({ ...Object.fromEntries(added), events });
      before = after;
    }
    results.push({ title: one.title, notes: one.size * one.notes, reads: one.size * one.reads, runs });
  }
  return results;
}

/** Returns the number of events in the task's history. */
async function runTask(client, { task, size, notes, reads, isRushed }) {
  // Agents with equal pauses would read at the same moments, and share more queries than a real team.
  const inputs = Array.from({ length: size }, (_, member) => ({
    member,
    // Longer steps send more heartbeats, so all cases pause equally often.
    rounds: isRushed ? Math.max(notes, reads) : READS_PER_AGENT,
    notes,
    reads,
    pause: isRushed ? 0 : Math.round(400 + (400 * member) / size),
  }));
  const started = await client.start(task, inputs);
  await started.result();
  return (await client.temporal.workflow.getHandle(started.id).describe()).historyLength;
}

/** Returns the numbers of actions so far. */
async function readActions(metricsPort) {
  await delay(METRICS_LAG);
  const text = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
  const counts = { signals: 0, queries: 0, heartbeats: 0, other: 0 };
  for (const [type, count] of Object.entries(parseBilledActions(text))) {
    const name = Object.keys(ACTION_TYPES).find((one) => ACTION_TYPES[one].test(type));
    counts[name ?? 'other'] += count;
  }
  return counts;
}

module.exports = { run };
