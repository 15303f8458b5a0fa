/** Measures the model's bill: each system runs each workload on each provider, with default and tuned settings. */
const { strictEqual } = require('node:assert');
const { priceOf, usageOf } = require('../../../dist/models/cost/prices');
const { sum } = require('../../figures');
const { System } = require('../system');
const { startMeter } = require('./meter');
const { SCRIPTS } = require('./scripts');
const { MODELS } = require('./workloads');

const JOBS = Object.keys(MODELS).flatMap((provider) =>
  Object.keys(SCRIPTS).flatMap((workload) =>
    ['default', 'tuned'].map((setting) => ({ provider, workload, setting })),
  ),
);

/**
 * Returns the bills of each system by its name. The systems run at once, because no time is measured.
 * `attempt(title, work)` runs a part that may fail.
 */
async function measureBills(setups, { world, sizes, attempt }) {
  const measureSystem = async (setup) => {
    const bills = [];
    const meter = await startMeter();
    const system = new System({ ...setup, ...setup.bill, environment: makeEnvironment(meter) }, world);
    await attempt(`${setup.title}, the model's bill`, async () => {
      await system.start();
      for (const job of JOBS)
        bills.push(await measureJob(system, meter, job, SCRIPTS[job.workload]({ world, ...sizes })));
    });
    await attempt(`stopping ${setup.title}`, () => system.stop());
    meter.close();
    return [setup.name, bills];
  };
  return Object.fromEntries(await Promise.all(setups.map(measureSystem)));
}

function makeEnvironment({ url }) {
  return { ANTHROPIC_BASE_URL: url, ANTHROPIC_API_KEY: 'any', OPENAI_BASE_URL: url, OPENAI_API_KEY: 'any' };
}

/** Returns the job with its input tokens, and their price in `cents`. */
async function measureJob(system, meter, job, { prompts, script, calls, check }) {
  const id = Object.values(job).join('-');
  const usages = await meter.record(script, async () => check(await system.run(id, { ...job, prompts })));
  strictEqual(usages.length, calls, `${id}: expected ${calls} model calls, got ${usages.length}`);
  const model = `${job.provider}/${MODELS[job.provider]}`;
  const price = priceOf(model);
  const microUsd = sum(usages.map((usage) => usageOf(model, { ...usage, outputTokens: 0 }, price).microUsd));
  const tokens = Object.keys(usages[0]).map((key) => [key, sum(usages.map((usage) => usage[key]))]);
  return { ...job, ...Object.fromEntries(tokens), cents: microUsd / 10_000 };
}

module.exports = { measureBills };
