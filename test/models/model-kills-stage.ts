// Set-up of `model-kills.system.test.ts` and `model-kills.long.test.ts`.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreClient } from '../../src/assembly/cadre-client';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { type Script, ScriptedModel } from '../../src/testing/scripted-model';
import { step } from '../support/agents';
import { ROOT, jsonLines } from '../support/cli';
import { CliStage } from '../support/cli-stage';
import { type Death, dyingAtRecords } from '../support/dying-workers';
import { rounds } from '../support/size';

/** Number of calls in the conversation of `taker`. A worker is killed at each. */
export const CALLS = rounds(2, 10);
/** In ms. A missed heartbeat repeats a call, but each kill costs this long. */
const HEARTBEAT_TIMEOUT = 5000;

export let model: ScriptedModel;
export let cli: CliStage;
export let client: CadreClient;

/** Calls one tool after the other and then answers, or makes a refund. The first call of `wait` hangs. */
const script: Script = ({ turn, messages }) => {
  if (messages[0]?.text.includes('do wait') && asked('wait', 1)[0] === 1) return { kind: 'hang' };
  const refunds = messages[0]?.text.includes('do refund') === true;
  const name = refunds ? ['order', 'askPerson', 'refund'][turn - 1] : turn < CALLS ? 'note' : undefined;
  if (name === undefined) return `done after ${turn} calls`;
  return { kind: 'answer', toolCalls: [{ name, input: { number: turn } }] };
};

/** Each tool writes a line to the ledger, with the step that called it. */
function teamOf(folder: string): string {
  return `${dyingAtRecords(folder)}
const { appendFileSync } = require('node:fs');
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const { defineTeam, modelAgent } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
// Load the package now. Loading it while an agent runs would delay heartbeats.
require(${JSON.stringify(join(ROOT, 'node_modules', 'ai'))});
const tool = (run) => ({ description: 'does', input: z.object({ number: z.number() }), trusted: true, run });
const writes = (name) => tool(({ number }, { step }) => {
  appendFileSync(${JSON.stringify(join(folder, 'ledger.jsonl'))}, JSON.stringify({ step, name, number }) + '\\n');
  return 'it is done';
});
const agent = (name, tools, policy) => modelAgent({
  name,
  description: 'asks a model',
  model: 'compatible/scripted',
  instructions: 'Do as you are told.',
  tools,
  policy: policy ?? { heartbeatTimeout: ${HEARTBEAT_TIMEOUT}, retry: { initialInterval: '10ms', backoffCoefficient: 1, maximumAttempts: 50 } },
});
const question = { name: 'refund', question: 'Refund 120 dollars?', options: ['yes', 'no'] };
module.exports = defineTeam({
  agents: [
    agent('taker', { note: writes('note') }),
    agent('patient', { note: writes('note') }, { heartbeatTimeout: '1h', retry: { initialInterval: '1h' } }),
    agent('clerk', {
      order: writes('order'),
      askPerson: tool(async (_input, { ask }) => (await ask(question)).answer),
      refund: writes('refund'),
    }),
  ],
});
`;
}

export const workers = (dies?: Death): Record<string, string> => ({
  CADRE_MODEL_URL: model.url,
  ...(dies === undefined ? {} : { DIES: dies }),
});

/** Returns how often the provider was called for each answer of the conversation. */
export const asked = (id: string, turns = CALLS): number[] =>
  Array.from(
    { length: turns },
    (_, index) =>
      model.calls.filter(
        ({ request }) => request.turn === index + 1 && request.messages[0]?.text.includes(`do ${id}`),
      ).length,
  );

export const did = (id: string): string[] =>
  jsonLines<{ step: string; name: string; number: number }>(
    readFileSync(join(cli.folder.path, 'ledger.jsonl'), 'utf8'),
  )
    .filter((line) => line.step === id)
    .map(({ name, number }) => `${name} ${number}`);
export const ANSWER = `done after ${CALLS} calls`;
export const NOTED = Array.from({ length: CALLS - 1 }, (_, index) => `note ${index + 1}`);

export const taken = (id: string): Promise<TaskHandle> =>
  client.start({ goal: 'to note', plan: { steps: [step(id, 'taker')] } }, { id });

/** Starts a model, a server and a worker without agents for the tests of a file. */
export function useStage(): void {
  beforeAll(async () => {
    model = await ScriptedModel.start(script, { strict: true });
    cli = await CliStage.start({ onDisk: true });
    cli.folder.write('cadre.config.js', teamOf(cli.folder.path));
    client = await cli.client();
    await cli.start(['worker', '--role', 'leader', '--role', 'workflows']).says(/worker ready/);
  });
  afterAll(async () => {
    await cli.close();
    await model.close();
  });
}
