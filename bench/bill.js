// Counts the actions of the whole namespace by workflow type, for a team with a leader, a daily budget and knowledge.
const { strictEqual } = require('node:assert');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { CadreClient, FileArtifactStore } = require('../dist/client');
const { ELECTION_WORKFLOW } = require('../dist/core/naming/names');
const { ScriptedModel } = require('../dist/testing');
const { Meter } = require('./bill/meter');
const { tablesOf } = require('./bill/tables');
const { DELEGATE_NAMES, SUPERVISOR, TOOL_NAMES } = require('./delegates/team');
const { printTable } = require('./measure');
const { Workers } = require('./peers/children');
const { withServer } = require('./stack');

const WORKERS = 2;
const LATENCY = 1000;
const AT_ONCE = 20;
/** Time in ms after a result in which the budget settles and the replicas gossip. */
const AFTERMATH = 8000;

async function run({ quick }) {
  const model = await ScriptedModel.start(answer);
  try {
    const results = await withServer({}, (server) => measure(server, model, quick ? 1 : 5));
    for (const table of Object.values(tablesOf(results))) {
      console.log();
      printTable(table);
    }
    return results;
  } finally {
    await model.close();
  }
}

function answer({ system, turn }) {
  const names = system.includes(SUPERVISOR) ? turn === 1 && DELEGATE_NAMES : TOOL_NAMES.slice(turn - 1, turn);
  const toolCalls = (names || []).map((name) => ({ name, input: { topic: name } }));
  return { kind: 'answer', latency: LATENCY, ...(toolCalls.length > 0 ? { toolCalls } : { text: 'Done.' }) };
}

async function measure({ address, folder, version }, model, rounds) {
  const meter = await Meter.start(address);
  const store = join(folder, 'artifacts');
  const workers = new Workers(
    require.resolve('./bill/worker'),
    { address: meter.address, store },
    { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any', CADRE_DATA: folder },
    folder,
  );
  const client = await CadreClient.connect({
    address: meter.address,
    artifacts: new FileArtifactStore(store),
  });
  try {
    for (let count = 0; count < WORKERS; count += 1) await workers.add();
    // The first task also starts the budget's account and the replicas.
    await countTasks(client, meter, 1);
    const tasks = [];
    while (tasks.length < rounds) tasks.push(await countTasks(client, meter, 1));
    const together = { count: AT_ONCE, ...(await countTasks(client, meter, AT_ONCE)) };
    return { versions: [`Node ${process.versions.node}`, `Temporal server ${version}`], tasks, together };
  } finally {
    await Promise.all([workers.stop(), client.close()]);
    meter.close();
  }
}

/** Runs tasks at once. Returns their `actions` by workflow type, and their `requests`. The election counts until the last result. */
async function countTasks(client, meter, atOnce) {
  meter.requests.length = 0;
  const runTask = async () => strictEqual(await (await client.start('trip', 'Rome')).result(), 'Done.');
  await Promise.all(Array.from({ length: atOnce }, runTask));
  const untilResult = meter.requests.splice(0);
  await delay(AFTERMATH);
  const later = meter.requests.filter(({ id }) => meter.types.get(id) !== ELECTION_WORKFLOW);
  const requests = [...untilResult, ...later];
  const actions = {};
  for (const { id, actions: count } of requests) {
    const type = meter.types.get(id);
    if (count > 0) actions[type] = (actions[type] ?? 0) + count;
  }
  return { actions, requests: requests.length };
}

module.exports = { run };
