// A text from `task.say` has the user's label when its conversation is quoted.
import { z } from 'zod';
import { defineTask, defineTeam, modelAgent } from '../../src';
import type { ScriptedReply } from '../../src/testing/scripted-model';
import { modelOfFile } from '../models/scripted';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';

const model = modelOfFile();
const common = (name: string) => ({
  name,
  description: 'Helps',
  model: 'openai/gpt-6-luna',
  instructions: name,
});
const use = (name: string, input = {}): ScriptedReply => ({ kind: 'answer', toolCalls: [{ name, input }] });

let steer: () => Promise<unknown>;
const search = { description: 'Searches', input: z.object({}), effect: 'read', trusted: true } as const;
const searcher = modelAgent({
  ...common('searcher'),
  handoffs: [modelAgent(common('next'))],
  tools: { search: { ...search, run: () => steer().then(() => 'AZ 61') } },
});
const lead = modelAgent({ ...common('lead'), agents: [{ agent: searcher, remembers: true }] });
const find = defineTask({
  name: 'find',
  description: 'Finds',
  input: z.boolean(),
  run: (isLed, { call }) => call(isLed ? lead : searcher, 'Find a flight.'),
});
const team = defineTeam({ agents: [lead, searcher], tasks: [find] });

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre(team.agents, { tasks: [find] });
});
afterAll(() => cadre.close());

const ask = use('searcher', { input: 'Search.' });
test.each<[string, boolean, ScriptedReply[]]>([
  ['after a handoff', false, [use('search'), use('transfer_to_next')]],
  ['in the next call of a delegate that remembers', true, [ask, use('search'), 'Found.', ask]],
])('steering has its speaker %s', async (_where, isLed, replies) => {
  model.calls.length = 0;
  model.becomes(() => replies.shift() ?? 'Done.');
  const starting = cadre.client.start('find', isLed);
  steer = async () => (await starting).say('Direct only.', isLed ? { step: 'lead/searcher' } : {});
  await (await starting).result();
  const quote = model.calls.at(isLed ? -2 : -1)?.request.messages[0]?.text;
  expect(quote).toContain('AZ 61\n\nThe user said:\nDirect only.');
  expect(quote?.match(/The user said/g)).toHaveLength(1);
});
