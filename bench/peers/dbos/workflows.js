// The workflows of the benchmark for DBOS.
const { DBOS } = require('@dbos-inc/dbos-sdk');
const { classify } = require('../classify');
const { chunksOf } = require('../work');

const step = (value) => DBOS.runStep(async () => value, { name: 'step' });
const ask = (model, row) => DBOS.runStep(() => classify(model, row), { name: 'classify' });

const workflows = {
  one: (input) => step(input),
  three: async (input) => step(await step(await step(input))),
  async sequence({ model, rows }) {
    const outputs = [];
    for (const row of rows) outputs.push(await ask(model, row));
    return outputs;
  },
  async waves({ model, rows, atOnce }) {
    const outputs = [];
    // DBOS requires `allSettled` for parallel steps. A failed row has no output, which fails the driver's check.
    for (const wave of chunksOf(rows, atOnce))
      for (const { value } of await Promise.allSettled(wave.map((row) => ask(model, row))))
        outputs.push(value);
    return outputs;
  },
};

module.exports = Object.fromEntries(
  Object.entries(workflows).map(([name, workflow]) => [name, DBOS.registerWorkflow(workflow, { name })]),
);
