/** Measures lists with one model call per row. */

/** The models, with the rows that run at once. */
const AT_ONCE = { instant: 100, slow: 500 };

/** Runs one list. Fails if the model server saw fewer calls than rows, or more calls at once than allowed. */
async function runList(system, provider, { model, way, count }) {
  const atOnce = AT_ONCE[model];
  const before = await system.ask('files');
  provider.take();
  const measured = await system.measure('list', { model, way, count, atOnce });
  const { calls, mostAtOnce } = provider.take();
  if (calls < count || mostAtOnce > atOnce)
    throw new Error(
      `The way "${way}" made ${calls} calls for ${count} rows, ${mostAtOnce} of ${atOnce} at once`,
    );
  const files = before === undefined ? {} : { files: (await system.ask('files')) - before };
  return { model, way, count, atOnce, calls, ...measured, ...files };
}

/**
 * Returns the `trials` and the measured `turns`. A trial runs each way once, which also warms up the systems. Both
 * ways of Cadre are then measured, and the fastest way of each other system. Without `trialRows`, that is its first
 * way. Each second round has the opposite order, so that a drift in the machine's speed affects all systems alike.
 */
async function measureLists(systems, provider, { rows, trialRows, rounds }) {
  const [trials, turns] = [[], []];
  const run = async (system, list) => ({ system, ...(await runList(systems[system], provider, list)) });
  const choose = async (system, model) => {
    const { ways } = systems[system].about;
    const tried = [];
    if (trialRows !== undefined)
      for (const way of ways) tried.push(await run(system, { model, way, count: trialRows[model] }));
    trials.push(...tried);
    const fastest = tried.toSorted((a, b) => a.seconds - b.seconds)[0]?.way ?? ways[0];
    return (system === 'cadre' ? ways : [fastest]).map((way) => ({ system, way }));
  };
  // The first list of a process is slow, and must not decide a trial.
  for (const [system, { about }] of Object.entries(systems))
    await run(system, { model: 'instant', way: about.ways[0], count: rows / 5 });
  for (const model of Object.keys(AT_ONCE)) {
    const chosen = [];
    for (const system of Object.keys(systems)) chosen.push(...(await choose(system, model)));
    for (let round = 0; round < rounds; round += 1)
      for (const { system, way } of round % 2 === 0 ? chosen : chosen.toReversed())
        turns.push(await run(system, { model, way, count: rows }));
  }
  return { trials, turns };
}

/** Measures Cadre's batch with a budget in a bucket, once per model, with the requests to the bucket. */
async function measureBucket(cadre, provider, bucket, { rows }) {
  const way = 'budget';
  await runList(cadre, provider, { model: 'instant', way, count: rows / 5 });
  const turns = [];
  for (const model of Object.keys(AT_ONCE)) {
    bucket.take();
    turns.push({
      system: 'bucket',
      ...(await runList(cadre, provider, { model, way, count: rows })),
      ...bucket.take(),
    });
  }
  return turns;
}

module.exports = { measureBucket, measureLists, runList };
