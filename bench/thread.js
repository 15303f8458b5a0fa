// Measures the latency of the turns of one long thread, and the reads of a turn in a bucket. The scripted model
// answers at once.
const { ScriptedModel } = require('../dist/testing');
const { printTable, summary } = require('./measure');
const { withBucket } = require('./real-work/bucket');
const { withServer, withStack } = require('./stack');
const { withWorker } = require('./streams');
const team = require('./thread/cadre.config');

const ANSWER = 'Your lamp has left our warehouse and arrives on Monday. '.repeat(10);
const GROUPS = 10;

/** Kinds of reads, by the path of the request. The first match counts. */
const READS = [
  ['stream', /\/streams\//],
  ['calls', /\/calls\//],
  ['steering', /\/steering\/|\/said\//],
  ['turn', /\/turns\//],
  ['thread', /\/threads\//],
  ['other', /./],
];

async function run({ quick }) {
  return {
    latency: await measureLatency(quick),
    reads: await measureReads(quick),
    firstText: await measureFirstText(quick),
  };
}

/** Runs `chat` with a client and a worker process that share a bucket 30 ms away. */
async function chatInBucket(reply, chat, onRequest) {
  const model = await ScriptedModel.start(() => reply);
  const config = require.resolve('./thread/cadre.config');
  const keys = { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'scripted' };
  const inBucket = ({ variables }) =>
    withServer({}, ({ address }) => withWorker(address, 'reads', { ...variables, ...keys }, chat, config));
  try {
    await withBucket(inBucket, undefined, onRequest);
  } finally {
    await model.close();
  }
}

/** Measures the time from `send` to the first text of an answer that begins at once and streams for a second. */
async function measureFirstText(quick) {
  const times = [];
  await chatInBucket({ kind: 'answer', text: ANSWER, pace: 10 }, async (client) => {
    const thread = client.thread('timed', { agent: 'support' });
    for (let number = -2; number < (quick ? 5 : 15); number += 1) {
      const began = performance.now();
      let time;
      for await (const part of (await thread.send(`Where is order ${number}?`)).parts())
        if (part.type === 'text') time ??= performance.now() - began;
      if (number >= 0) times.push(time);
    }
  });
  const result = summary(times);
  printTable([
    ['in a bucket', 'p50 ms', 'max ms'],
    ['from send to the first text', Math.round(result.p50), Math.round(result.max)],
  ]);
  return result;
}

/** Counts each GET, HEAD and LIST of a worker process and a client, from `send` to the last part. */
async function measureReads(quick) {
  const turns = [];
  const count = ({ method, url }) => {
    const turn = turns.at(-1);
    if (turn === undefined) return;
    const isRead = method === 'GET' || method === 'HEAD';
    if (isRead) turn[READS.find(([, path]) => path.test(decodeURIComponent(url)))[0]] += 1;
    turn[isRead ? 'reads' : 'writes'] += 1;
  };
  const fields = [...READS.map(([kind]) => kind), 'reads', 'writes'];
  const chat = async (client) => {
    const thread = client.thread('counted', { agent: 'support' });
    for (let number = -2; number < (quick ? 5 : 21); number += 1) {
      if (number >= 0) turns.push(Object.fromEntries(fields.map((field) => [field, 0])));
      let text = '';
      for await (const part of (await thread.send(`Where is order ${number}?`)).parts())
        if (part.type === 'text') text += part.text;
      if (text !== ANSWER) throw new Error(`The reader got "${text}"`);
    }
  };
  await chatInBucket(ANSWER, chat, count);
  const results = Object.fromEntries(
    fields.map((field) => [field, summary(turns.map((turn) => turn[field]))]),
  );
  printTable([
    ['a turn with a reader, in a bucket', ...READS.map(([kind]) => kind), 'all reads', 'writes'],
    ...['p50', 'max'].map((figure) => [figure, ...fields.map((field) => results[field][figure])]),
  ]);
  return results;
}

async function measureLatency(quick) {
  const count = quick ? 30 : 1000;
  let asked = { at: 0, bytes: 0 };
  let summaries = 0;
  const model = await ScriptedModel.start(({ system, bytes }) => {
    if (system.startsWith('Summarise')) summaries += 1;
    asked = { at: performance.now(), bytes };
    return ANSWER;
  });
  Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'scripted' });
  const rows = [
    ['turns', 'to model p50 ms', 'to result p50 ms', 'to result max ms', 'largest prompt KiB', 'summaries'],
  ];
  const results = [];
  try {
    await withStack(team, async ({ client }) => {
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
