/** A worker of the board's benchmark. It loads Cadre from the folder `build`, which may be a version without a board. */
const { createRequire } = require('node:module');
const { join } = require('node:path');
const { setTimeout: delay } = require('node:timers/promises');

const { build, address, store, hasBoard } = JSON.parse(process.argv[2]);
const load = createRequire(join(build, 'package.json'));
const { NativeConnection } = load('@temporalio/worker');
const { z } = load('zod');
const { defineAgent, defineTask, defineTeam, modelAgent } = load('./dist');
const { FileArtifactStore } = load('./dist/client');
const { CadreWorker } = load('./dist/workers');

const input = z.object({
  member: z.number(),
  rounds: z.number(),
  notes: z.number(),
  reads: z.number(),
  pause: z.number(),
});

function defineModel(name, options) {
  return modelAgent({
    name,
    description: 'Researches',
    model: 'openai/scripted',
    input,
    instructions: (work) => JSON.stringify(work),
    tools: { look: { description: 'Looks', input: z.object({}), effect: 'read', run: () => 'seen' } },
    ...options,
  });
}

const code = defineAgent({
  name: 'code',
  description: 'Posts and reads',
  input,
  output: z.null(),
  async act({ member, rounds, notes, reads, pause }, { board }) {
    for (let round = 0; round < rounds; round += 1) {
      if (pause > 0) await delay(pause);
      if (round < notes) await board.post({ member, round });
      if (round < reads) await board.read();
    }
    return null;
  },
});

const agents = [defineModel('plain'), code, ...(hasBoard ? [defineModel('sharing', { board: true })] : [])];
const tasks = agents.map((agent) =>
  defineTask({
    name: agent.name,
    description: 'Runs one step per input, all at once',
    input: z.array(input),
    run: async (inputs, { call }) => (await Promise.all(inputs.map((one) => call(agent, one)))).length,
  }),
);

async function main() {
  load('./dist/workers/runtime').installRuntime('ERROR');
  const connection = await NativeConnection.connect({ address });
  const artifacts = new FileArtifactStore(store);
  const worker = await CadreWorker.create({ ...defineTeam({ agents, tasks }), connection, artifacts });
  await worker.runUntil(() => new Promise((resolve) => process.once('disconnect', resolve).send('ready')));
  process.exit(0);
}

void main();
