// Measures the latency of the turns of one long thread. The scripted model answers at once.
const { modelAgent } = require('../dist');
const { ScriptedModel } = require('../dist/testing');
const { printTable, summary } = require('./measure');
const { withStack } = require('./stack');

const ANSWER = 'Your lamp has left our warehouse and arrives on Monday. '.repeat(10);
const GROUPS = 10;

async function run({ quick }) {
  const count = quick ? 30 : 1000;
  let asked = { at: 0, bytes: 0 };
  let summaries = 0;
  const model = await ScriptedModel.start(({ system, bytes }) => {
    if (system.startsWith('Summarise')) summaries += 1;
    asked = { at: performance.now(), bytes };
    return ANSWER;
  });
  Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'scripted' });
  const support = modelAgent({
    name: 'support',
    description: 'Helps',
    model: 'openai/gpt-6-luna',
    instructions: 'Help.',
  });
  const rows = [
    ['turns', 'to model p50 ms', 'to result p50 ms', 'to result max ms', 'largest prompt KiB', 'summaries'],
  ];
  const results = [];
  try {
    await withStack({ agents: [support] }, async ({ client }) => {
      await (await client.thread('warm-up', { agent: 'support' }).send('Hello')).result();
      const thread = client.thread('long', { agent: 'support' });
      for (let first = 1; first <= count; first += count / GROUPS) {
        const last = first + count / GROUPS - 1;
        const turns = [];
        for (let number = first; number <= last; number += 1) {
          const began = performance.now();
          await (await thread.send(`Where is order ${number}?`)).result();
          turns.push({ toModel: asked.at - began, toResult: performance.now() - began, bytes: asked.bytes });
          model.calls.length = 0;
        }
        const [toModel, toResult, bytes] = ['toModel', 'toResult', 'bytes'].map((field) =>
          summary(turns.map((turn) => turn[field])),
        );
        results.push({ first, last, toModel, toResult, bytes, summaries });
        rows.push([
          `${first} to ${last}`,
          ...[toModel.p50, toResult.p50, toResult.max, bytes.max / 1024].map(Math.round),
          summaries,
        ]);
      }
    });
  } finally {
    await model.close();
  }
  printTable(rows);
  return results;
}

module.exports = { run };
