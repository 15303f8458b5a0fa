// A text from `task.say` has the user's label when its conversation is quoted.
import { setTimeout } from 'node:timers/promises';
import { z } from 'zod';
import { defineTask, defineTeam, modelAgent } from '../../../src';
import type { ScriptedReply } from '../../../src/testing/scripted-model';
import { modelOfFile } from '../../models/scripted';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const model = modelOfFile();
const common = (name: string) => ({
  name,
  description: 'Helps',
  model: 'openai/gpt-6-luna',
  instructions: name,
});
const use = (name: string, input = {}): ScriptedReply => ({ kind: 'answer', toolCalls: [{ name, input }] });

const search = {
  description: 'Searches',
  input: z.object({ page: z.number() }),
  effect: 'read',
  trusted: true,
} as const;
const searcher = modelAgent({
  ...common('searcher'),
  maxSteps: 500,
  handoffs: [modelAgent(common('next'))],
  tools: { search: { ...search, run: () => setTimeout(100, 'AZ 61') } },
});
const lead = modelAgent({ ...common('lead'), agents: [{ agent: searcher, remembers: true }] });
const find = defineTask({
  name: 'find',
  description: 'Finds',
  input: z.boolean(),
  run: (isLed, { call }) => call(isLed ? lead : searcher, 'Find a flight.'),
});
const team = defineTeam({ agents: [lead, searcher], tasks: [find] });

let onSearch: () => void;
let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre(team.agents, { tasks: [find] });
});
afterAll(() => cadre.close());

test.each<[string, string, ScriptedReply]>([
  ['after a handoff', 'searcher', use('transfer_to_next')],
  ['in the next call of a delegate that remembers', 'lead.searcher', 'Found.'],
])('steering has its speaker %s', async (_where, step, last) => {
  const quote = new Promise<string>((resolve) => {
    model.becomes(({ system, turn, messages }) => {
      const text = messages[0]?.text ?? '';
      if (system.startsWith('lead')) return turn < 3 ? use('searcher', { input: 'Search.' }) : 'Done.';
      if (text.includes('Result of search')) return (resolve(text), 'Done.');
      if (turn === 2) onSearch();
      return messages.at(-1)?.text === 'Direct only.' ? last : use('search', { page: turn });
    });
  });
  const searching = new Promise<void>((resolve) => (onSearch = resolve));
  const task = await cadre.client.start('find', step !== 'searcher');
  await searching;
  await task.say('Direct only.', { step });
  await task.result();
  expect(await quote).toContain('AZ 61\n\nThe user said:\nDirect only.');
  expect((await quote).match(/The user said/g)).toHaveLength(1);
});
