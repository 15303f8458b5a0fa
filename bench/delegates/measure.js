/** The parts of the delegates benchmark, and their order. */
const { ok } = require('node:assert');
const { rotated } = require('../measure');
const { mapConcurrently } = require('../peers/work');

const INSTANT = { delegates: 4, latency: 0 };
const SLOW = { delegates: 4, latency: 1000 };
const LONG = { delegates: 4, latency: 10_000 };
const WARM_UPS_AT_ONCE = 5;
/** Times in ms from the start of a task to its cancellation. They cover the 2 s between two checks of a worker. */
const CANCEL_AFTER = [3000, 3400, 3800, 4200, 4600];

function listLoads({ rounds, singleRounds, inSequence, atOnce, wide }) {
  return {
    one: { task: INSTANT, count: inSequence, atOnce: 1, rounds: singleRounds },
    many: { task: INSTANT, count: atOnce, atOnce, rounds },
    wide: { task: { ...INSTANT, delegates: wide }, count: 1, atOnce: 1, rounds: 1 },
    slowOne: { task: SLOW, count: 1, atOnce: 1, rounds: 1 },
    slowMany: { task: SLOW, count: atOnce, atOnce, rounds: 1 },
  };
}

/**
 * Starts the systems, and returns their samples by the name of the part. A system runs only the `parts` of its
 * set-up, each at most `maxRounds` times. `attempt(title, work)` runs a part that may fail.
 */
async function measure(systems, { sizes, attempt, report }) {
  const samples = new Map(systems.map((system) => [system, {}]));
  const select = (part) => systems.filter(({ setup }) => setup.parts.includes(part));

  /** Alternates between the systems, so that a change of the machine's speed affects all. */
  async function sampleInTurns(part, rounds, takeSample) {
    const failed = new Set();
    for (const system of select(part)) samples.get(system)[part] = [];
    for (let round = 0; round < rounds; round += 1) {
      const remaining = select(part).filter(({ setup }) => round < (setup.maxRounds ?? rounds));
      for (const system of rotated(remaining, round).filter((each) => !failed.has(each))) {
        const sample = await attempt(`${system.setup.title}, ${part}`, () => takeSample(system));
        if (sample === undefined) failed.add(system);
        else samples.get(system)[part].push(sample);
      }
    }
    report(part);
  }

  /** Runs a part that needs little CPU time on all systems at once. Each has its own servers and counters. */
  async function sampleAtOnce(part, takeSamples) {
    await Promise.all(
      select(part).map(async (system) => {
        const taken = await attempt(`${system.setup.title}, ${part}`, () => takeSamples(system));
        samples.get(system)[part] = taken ?? [];
      }),
    );
    report(part);
  }

  for (const system of systems) await system.start();
  report('start');
  await Promise.all(select('one').map((system) => warmUp(system, sizes.warmUps)));
  report('warm-up');
  for (const [part, load] of Object.entries(listLoads(sizes)))
    await sampleInTurns(part, load.rounds, (system) => system.measure(() => runLoad(system, load)));
  await sampleAtOnce('long', async (system) => [await countLongTask(system)]);
  await sampleAtOnce('cancellations', measureCancellations);
  await sampleInTurns('recoveries', sizes.rounds, measureRecovery);
  await sampleAtOnce('takeovers', async (system) => [await measureTakeover(system)]);
  return [...samples].map(([{ setup }, parts]) => ({ name: setup.name, title: setup.title, ...parts }));
}

function runLoad(system, { task, count, atOnce }) {
  return mapConcurrently(Array.from({ length: count }), atOnce, () => system.runTask(task));
}

async function warmUp(system, count) {
  await runLoad(system, { task: INSTANT, count, atOnce: WARM_UPS_AT_ONCE });
  await system.waitForMetrics();
}

/** Returns the counters of one task with the 10 s model. The tasks before it fill the connection pools. */
async function countLongTask(system) {
  await warmUp(system, WARM_UPS_AT_ONCE);
  const { times, used } = await system.measure(async () => [await system.runTask(LONG)]);
  return { times, used };
}

/** Returns the times in ms from a cancellation, during the supervisor's first model call, to the end of the task. */
function measureCancellations(system) {
  return Promise.all(CANCEL_AFTER.map((after) => system.runAndCancelTask(LONG, after)));
}

/** Returns the time in ms from a kill, after the writes of all delegates, to the result of the task. */
async function measureRecovery(system) {
  let onReporting;
  const reporting = new Promise((resolve) => (onReporting = resolve));
  const running = system.runTask({ ...SLOW, onReporting });
  await Promise.race([reporting, running]);
  const killedAt = performance.now();
  await Promise.all([system.killAndRestart(), running]);
  return performance.now() - killedAt;
}

/**
 * Kills one of two running workers. Returns the times in ms until the other has `repeated` the last interrupted call,
 * and until the `result`. The second worker starts after the delegates, so that the first one has the workflow.
 */
async function measureTakeover(system) {
  const { promise: reporting, resolve: onReporting } = Promise.withResolvers();
  let starting;
  let repeatedAt;
  const running = system.runTask({
    ...SLOW,
    beforeDelegateCall: () => (starting ??= system.startSecondWorker()),
    onReporting,
    onRepeat: () => (repeatedAt = performance.now()),
  });
  const callers = await Promise.race([reporting, running]);
  // Each call of the plugin can go to either worker.
  const victim = callers.includes('first') ? system.worker : system.secondWorker;
  const killedAt = performance.now();
  process.kill(victim.pid, 'SIGKILL');
  await running;
  ok(repeatedAt !== undefined, 'Expected the kill to interrupt a model call');
  return { repeated: repeatedAt - killedAt, result: performance.now() - killedAt };
}

module.exports = { measure };
