// One agent makes many tool calls with default settings: through kills, a new prompt, an outage and an approval.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ScriptedModel, type ScriptedReply, type ScriptedRequest } from '../../src/testing/scripted-model';
import { step } from '../support/agents';
import { ROOT, jsonLines, until } from '../support/cli';
import { rounds } from '../support/size';
import { CliStage } from '../support/cli-stage';

const SCALE = rounds(1, 10);
const CALLS = 200 * SCALE;
const WINDOW_BYTES = rounds(30_000, 60_000);
/** More kills than the step has attempts. The worker dies while the model answers with this call. */
const KILLS = [15, 40, 65, 90, 140, 185].map((call) => call * SCALE);
const OUTAGE = [100 * SCALE, 110 * SCALE] as const;
const APPROVAL = 120 * SCALE;
const PATIENCE = 900_000;

const team = (folder: string): string => `
const { appendFileSync } = require('node:fs');
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const { defineAgent, defineTeam, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const input = z.object({ n: z.number() });
// No effect uses \`once\`, so only the transcript keeps it from happening twice.
const work = ({ n }) => {
  appendFileSync(${JSON.stringify(join(folder, 'effects.jsonl'))}, n + '\\n');
  return ('did call ' + n).padEnd(500, '.');
};
const tool = { description: 'Works', input, trusted: true };
module.exports = defineTeam({
  agents: [modelAgent({
    name: 'miner',
    description: 'Works for hours',
    model: ['anthropic/claude-haiku-5-5', 'openai/gpt-6-luna'],
    instructions: process.env.INSTRUCTIONS,
    maxSteps: 3000,
    tools: { work: { ...tool, run: work }, pay: { ...tool, approval: true, run: work } },
    agents: [defineAgent({ ...tool, name: 'helper', output: z.string(), act: work })],
  })],
});`;

/** Reads the last finished call from the prompt, so a transcript that loses a step makes it repeat one. */
function lastCallIn({ messages }: ScriptedRequest): number {
  const numbers = messages.flatMap(({ text }) =>
    [...text.matchAll(/did call (\d+)/g)].map(([, n]) => Number(n)),
  );
  return Math.max(0, ...numbers);
}

test(
  'no effect and no recorded call happens twice',
  async () => {
    const cli = await CliStage.start();
    const answered: string[] = [];
    const kills = [...KILLS];
    let restarted: Promise<unknown> = Promise.resolve();
    let instructions = 'Work.';
    const model = await ScriptedModel.start(
      (request): ScriptedReply => {
        model.calls.length = 0;
        const n = lastCallIn(request) + 1;
        const isClaude = request.format === 'anthropic';
        if (isClaude && n >= OUTAGE[0] && n < OUTAGE[1]) return { kind: 'error', status: 529 };
        if (request.bytes > WINDOW_BYTES)
          return { kind: 'error', status: 400, message: 'prompt is too long' };
        if (request.system.startsWith('Summarise')) {
          answered.push(`summary after ${n - 1}`);
          return `I did call ${n - 1} and all before it.`;
        }
        if (n === kills[0]) {
          kills.shift();
          restarted = restart('SIGKILL');
          return { kind: 'hang' };
        }
        expect([n, request.system.startsWith(instructions)]).toEqual([n, true]);
        answered.push(`call ${n} by ${isClaude ? 'first' : 'second'}`);
        const name = n === APPROVAL ? 'pay' : n % 50 === 25 ? 'helper' : 'work';
        return n > CALLS
          ? 'done'
          : { kind: 'answer', reasoning: `Next is ${n}.`, toolCalls: [{ name, input: { n } }] };
      },
      { strict: true },
    );
    const startWorker = () =>
      cli.start(['worker'], {
        ANTHROPIC_BASE_URL: model.url,
        ANTHROPIC_API_KEY: 'key',
        OPENAI_BASE_URL: model.url,
        OPENAI_API_KEY: 'key',
        INSTRUCTIONS: instructions,
      });
    cli.folder.write('cadre.config.js', team(cli.folder.path));
    let worker = startWorker();
    async function restart(signal: NodeJS.Signals): Promise<void> {
      worker.kill(signal);
      await worker.ended;
      worker = startWorker();
      await worker.says(/worker ready/);
    }
    try {
      const client = await cli.client();
      const task = await client.start(
        { goal: 'mine', plan: { steps: [step('s', 'miner')] } },
        { budget: { money: 1000 } },
      );
      const hasAsked = until(() => answered.some((one) => one.startsWith(`call ${APPROVAL} `)), PATIENCE);
      await Promise.race([hasAsked, task.result()]);
      await until(async () => (await task.describe()).state.steps['s']?.kind === 'asking');
      await restarted;
      instructions = 'Be polite. Work.';
      await restart('SIGTERM');
      await task.answer('s', 'yes', { hash: (await task.question('s')).hash });
      expect(await task.result()).toEqual({ s: 'done' });

      const numbers = Array.from({ length: CALLS }, (_, index) => index + 1);
      expect(jsonLines(readFileSync(join(cli.folder.path, 'effects.jsonl'), 'utf8'))).toEqual(numbers);
      const calls = answered.filter((one) => one.startsWith('call'));
      expect(calls.map((one) => Number(one.split(' ')[1]))).toEqual([...numbers, CALLS + 1]);
      expect(calls).toEqual(
        expect.arrayContaining([`call ${OUTAGE[0]} by second`, `call ${APPROVAL + 1} by first`]),
      );
      expect(new Set(answered).size).toBe(answered.length);
      expect(answered.length - calls.length).toBeGreaterThan(2 * SCALE);
      expect(kills).toEqual([]);
      expect((await task.cost()).total).toMatchObject({
        calls: answered.length + KILLS.length,
        unseen: KILLS.length,
      });
    } finally {
      await cli.close();
      await model.close();
    }
  },
  PATIENCE,
);
