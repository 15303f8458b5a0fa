/** Measures lists with one model call per row. */

/** The models, with the rows that run at once. */
const AT_ONCE = { instant: 100, slow: 500 };

/** Runs one list. Fails if the model server saw fewer calls than rows, or more calls at once than allowed. */
async function runList(system, provider, { model, way, count }) {
  const atOnce = AT_ONCE[model];
  provider.take();
  const measured = await system.measure('list', { model, way, count, atOnce });
  const { calls, mostAtOnce } = provider.take();
  if (calls < count || mostAtOnce > atOnce)
    throw new Error(
      `The way "${way}" made ${calls} calls for ${count} rows, ${mostAtOnce} of ${atOnce} at once`,
    );
  if (calls > count)
    console.error(`  The way "${way}" repeated ${calls - count} calls. Is the machine idle?`);
  return { model, way, count, atOnce, calls, ...measured };
}

/**
 * Returns the measured `turns`, and the `slowerWays` of the other systems. The first round runs all ways. The others
 * run both ways of Cadre and the fastest way of each other system. The order alternates, so that a drift in the
 * machine's speed affects all systems alike. With `firstWayOnly`, the other systems have one way.
 */
async function measureLists(systems, provider, { rows, warmups, rounds, firstWayOnly = false }) {
  const [turns, slowerWays] = [[], []];
  const run = async (system, list) => ({ system, ...(await runList(systems[system], provider, list)) });
  const waysOf = (system) =>
    systems[system].about.ways.slice(0, firstWayOnly && system !== 'cadre' ? 1 : undefined);
  const cases = Object.keys(systems).flatMap((system) => waysOf(system).map((way) => ({ system, way })));
  for (const { system, way } of cases)
    await run(system, { model: 'instant', way, count: Math.ceil(warmups / waysOf(system).length) });
  for (const model of Object.keys(AT_ONCE)) {
    const first = [];
    for (const { system, way } of cases) first.push(await run(system, { model, way, count: rows }));
    const isBeaten = ({ system, seconds }) =>
      system !== 'cadre' && first.some((other) => other.system === system && other.seconds < seconds);
    const kept = first.filter((turn) => !isBeaten(turn));
    slowerWays.push(...first.filter(isBeaten));
    turns.push(...kept);
    for (let round = 2; round <= rounds; round += 1)
      for (const { system, way } of round % 2 === 0 ? kept.toReversed() : kept)
        turns.push(await run(system, { model, way, count: rows }));
  }
  return { turns, slowerWays };
}

/** Measures Cadre's batch with a budget in a bucket, once per model, with the requests to the bucket. */
async function measureBucket(cadre, provider, bucket, { rows, warmups }) {
  const way = 'budget';
  await runList(cadre, provider, { model: 'instant', way, count: warmups });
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
