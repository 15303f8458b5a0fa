// Measures what shared knowledge costs after a kill, in a larger team, and with more facts.
const { fork } = require('node:child_process');
const { once } = require('node:events');
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');
const { CadreClient, FileArtifactStore, connect } = require('../../dist/client');
const { RUN_MAXIMUM_EVENTS, agentId } = require('../../dist/core/naming/names');
const { within } = require('../../dist/util/waiting');

/** Time in ms in which a replica that still gossips has a new event. */
const QUIET = 1500;
const SAVE_TIME_LIMIT = 150_000;
/** These fill about one run of the replica, so that each count includes a continue-as-new. */
const COUNTED_TASKS = 6;
/** Reads are counted over whole runs of the replica, because each run begins with a snapshot. */
const COUNTED_RUNS = 2;
const FACTS_PER_TASK = 350;

async function measureKnowledge(address) {
  const temporal = await connect({ address, namespace: 'default', configured: true });
  const team = new Team(address, temporal);
  try {
    await team.restartWorker();
    const eventsWith3 = await measureEvents(team, 3);
    const eventsWith12 = await measureEvents(team, 12);
    const bytesWith100 = await measureReads(team, 100);
    const bytesWith5000 = await measureReads(team, 5000);
    const saveAfterKillMs = await measureRecovery(team);
    return { saveAfterKillMs, eventsWith3, eventsWith12, bytesWith100, bytesWith5000 };
  } finally {
    await team.close();
    await temporal.connection.close();
  }
}

/** Returns the events per saving task in all histories. The tasks share no round of gossip. */
async function measureEvents(team, agents) {
  for (let agent = 0; agent < agents; agent += 1) await team.run({ agent });
  const before = await team.countEvents();
  for (let task = 0; task < COUNTED_TASKS; task += 1) {
    await team.run({});
    await delay(QUIET);
  }
  return Math.round(((await team.countEvents()) - before) / COUNTED_TASKS);
}

/**
 * Returns the bytes of histories and queries per task that reads and adds one fact. Workflow tasks are not counted:
 * the worker that runs a replica also receives its snapshot once per run.
 */
async function measureReads(team, facts) {
  while (team.facts < facts) await team.addFacts(Math.min(FACTS_PER_TASK, facts - team.facts));
  await finishRun(team);
  const before = { bytes: await team.askWorker({}), facts: team.facts };
  for (let run = 0; run < COUNTED_RUNS; run += 1) await finishRun(team);
  return Math.round(((await team.askWorker({})) - before.bytes) / (team.facts - before.facts));
}

/** Adds facts until the worker has read the next run of the replica. */
async function finishRun(team) {
  const { runId } = await team.describeReplica();
  while ((await team.describeReplica()).runId === runId) await team.addFacts(1);
  await team.addFacts(1);
}

/** Returns the time of a saving task in ms, at most 150 s. The new worker must replay a run that is nearly full. */
async function measureRecovery(team) {
  const isNearlyFull = async () => (await team.describeReplica()).historyLength >= 0.8 * RUN_MAXIMUM_EVENTS;
  do {
    while (!(await isNearlyFull())) await team.run({});
    await team.countEvents();
  } while (!(await isNearlyFull()));
  await team.restartWorker();
  await team.askWorker({ lateBy: 100 });
  const began = performance.now();
  await within(team.run({}), SAVE_TIME_LIMIT);
  return Math.round(performance.now() - began);
}

class Team {
  cadre = `knowledge-${Date.now()}`;
  folder = mkdtempSync(join(tmpdir(), 'cadre-bench-'));
  facts = 0;

  constructor(address, temporal) {
    this.address = address;
    this.workflows = temporal.workflow;
    this.client = new CadreClient(temporal, {
      cadre: this.cadre,
      artifacts: new FileArtifactStore(this.folder),
    });
  }

  async restartWorker() {
    await this.killWorker();
    this.worker = fork(join(__dirname, 'knowledge-worker.js'), [this.address, this.cadre, this.folder]);
    this.exited = once(this.worker, 'exit');
    await this.receive();
  }

  askWorker(message) {
    this.worker.send(message);
    return this.receive();
  }

  async receive() {
    const failed = this.exited.then(() => Promise.reject(new Error('The worker has ended')));
    const [message] = await Promise.race([once(this.worker, 'message'), failed]);
    return message;
  }

  async run(input) {
    await (await this.client.start('work', input)).result();
  }

  addFacts(count) {
    return this.run({ facts: Array.from({ length: count }, () => (this.facts += 1)) });
  }

  describeReplica() {
    return this.workflows.getHandle(agentId(this.cadre, 'clerk-0')).describe();
  }

  /** Returns the number of events in all of the team's workflows, once it no longer changes. */
  async countEvents() {
    for (let last; ;) {
      await delay(QUIET);
      let events = 0;
      for await (const run of this.workflows.list({ query: `TaskQueue = "${this.cadre}"` })) {
        const handle = this.workflows.getHandle(run.workflowId, run.runId);
        events += run.historyLength || (await handle.describe()).historyLength;
      }
      if (events === last) return events;
      last = events;
    }
  }

  async killWorker() {
    this.worker?.kill('SIGKILL');
    await this.exited;
  }

  async close() {
    await this.killWorker();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

module.exports = { measureKnowledge };
