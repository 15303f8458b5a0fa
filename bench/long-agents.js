// Measures what one tool call of a long loop costs, and what a worker reads to continue one. The store is a folder.
const { fork } = require('node:child_process');
const { once } = require('node:events');
const { join } = require('node:path');
const { createOpenAICompatible } = require('@ai-sdk/openai-compatible');
const { NativeConnection } = require('@temporalio/worker');
const { stepCountIs, streamText } = require('ai');
const { z } = require('zod');
const { defineAgent, defineTask, defineTeam, modelAgent } = require('../dist');
const { CadreClient, FileArtifactStore } = require('../dist/client');
const { CadreWorker } = require('../dist/workers');
const { printTable, summary } = require('./measure');
const { withServer } = require('./stack');

const INSTRUCTIONS = 'Follow this rule. '.repeat(2800);
const input = z.object({ number: z.number() });
const look = ({ number }) => `Result ${number}. `.padEnd(2000, 'More text. ');
const tool = { description: 'Returns 2 KB', input, trusted: true };
const looper = modelAgent({
  name: 'looper',
  description: 'Calls tools',
  model: 'compatible/bench',
  instructions: INSTRUCTIONS,
  maxSteps: 2000,
  tools: { look: { ...tool, run: look }, approved: { ...tool, approval: true, run: look } },
  agents: [defineAgent({ ...tool, name: 'delegate', output: z.string(), act: look })],
});
const loop = defineTask({
  name: 'loop',
  description: 'Runs the loop',
  input: z.string(),
  run: (prompt, { call }) => call(looper, prompt, { id: 'loop' }),
});
const team = defineTeam({ agents: [looper], tasks: [loop] });

class CountingStore extends FileArtifactStore {
  reads = 0;

  recall(name) {
    this.reads += 1;
    return super.recall(name);
  }

  get(reference) {
    this.reads += 1;
    return super.get(reference);
  }
}

async function run({ quick }) {
  const model = fork(join(__dirname, 'long-agents', 'model.js'));
  const [url] = await once(model, 'message');
  process.env.CADRE_MODEL_URL = url;
  try {
    return await withServer({}, async ({ address, temporal, folder }) => {
      const connection = await NativeConnection.connect({ address });
      const artifacts = new CountingStore(join(folder, 'artifacts'));
      const client = new CadreClient(temporal, {
        artifacts: new FileArtifactStore(join(folder, 'artifacts')),
      });
      const onNewWorker = async (work) =>
        (await CadreWorker.create({ ...team, connection, artifacts })).runUntil(work);
      try {
        return await measure({ url, client, artifacts, onNewWorker }, quick);
      } finally {
        await connection.close();
      }
    });
  } finally {
    model.kill();
  }
}

async function measure({ url, client, artifacts, onNewWorker }, quick) {
  const job = (calls, fifth, last = fifth) => `JOB calls=${calls} fifth=${fifth} last=${last}`;
  const start = (instruction) => client.start('loop', instruction);
  const complete = async (instruction) => {
    const task = await start(instruction);
    await task.result();
    return task;
  };
  const alone = (prompt) =>
    streamText({
      model: createOpenAICompatible({ name: 'bench', baseURL: url })('bench'),
      system: INSTRUCTIONS,
      prompt,
      tools: { look: { inputSchema: input, execute: look } },
      stopWhen: stepCountIs(2000),
    }).text;
  const costOf = async (calls, work) => {
    const [cpu, { reads }] = [process.cpuUsage(), artifacts];
    const task = await work();
    const { user, system } = process.cpuUsage(cpu);
    const described = task.id && (await client.temporal.workflow.getHandle(task.id).describe());
    const ms = (user + system) / 1000;
    return {
      ms: ms / calls,
      reads: (artifacts.reads - reads) / calls,
      history: (described?.historySize ?? 0) / calls,
    };
  };
  const long = quick ? 200 : 1000;
  const loops = [
    ['AI SDK alone', 100, () => alone(job(100, 'look'))],
    ['Cadre', 100, () => complete(job(100, 'look'))],
    ['Cadre, every fifth call delegated', 100, () => complete(job(100, 'delegate'))],
  ];
  const results = loops.map(([name, calls]) => ({ name, calls, rounds: [] }));
  const waiting = await onNewWorker(async () => {
    // The first round warms the process up.
    for (let round = 0; round <= (quick ? 1 : 3); round += 1) {
      for (const [index, [, calls, work]] of loops.entries()) {
        const cost = await costOf(calls, work);
        if (round > 0) results[index].rounds.push(cost);
      }
    }
    let task;
    const untilAsked = async () => {
      task = await start(job(long, 'delegate', 'approved'));
      for await (const { type } of task.events({ follow: true })) if (type === 'questionAsked') break;
      return task;
    };
    results.push({ name: loops[2][0], calls: long, rounds: [await costOf(long, untilAsked)] });
    return task;
  });
  const cold = await onNewWorker(() =>
    costOf(1, async () => {
      await waiting.answer('loop', 'yes', { hash: (await waiting.question('loop')).hash });
      await waiting.result();
      return waiting;
    }),
  );
  const median = ({ rounds }, field) => summary(rounds.map((one) => one[field])).p50;
  printTable([
    ['loop', 'tool calls', 'CPU ms per call', 'store reads per call', 'history KiB per delegation'],
    ...results.map((one) => [
      one.name,
      one.calls,
      median(one, 'ms').toFixed(1),
      median(one, 'reads').toFixed(2),
      one.name.includes('delegated') ? ((5 * median(one, 'history')) / 1024).toFixed(1) : '',
    ]),
  ]);
  printTable([
    ['a new worker continues after', 'CPU ms', 'store reads'],
    [`${long} tool calls`, Math.round(cold.ms), cold.reads],
  ]);
  return { loops: results, cold };
}

module.exports = { run };
