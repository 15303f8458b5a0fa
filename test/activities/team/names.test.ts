import { z } from 'zod';
import { defineTask, defineTeam, modelAgent } from '../../../src';
import { callTask } from '../../../src/testing';
import { modelOfFile } from '../../models/scripted';
import { CadreWorker } from '../../../src/assembly/cadre-worker';

const model = modelOfFile();
const common = (name: string) => ({
  name,
  description: `The ${name}`,
  instructions: name,
  model: 'openai/gpt-6-luna',
});
const billing = modelAgent({ ...common('billing'), handoffs: ['desk'] });
const desk = modelAgent({ ...common('desk'), handoffs: [billing] });
const help = defineTask({
  name: 'help',
  description: 'Helps',
  input: z.object({}),
  run: (_input, { call }) => call(billing, 'When do you open?'),
});
const config = defineTeam({ agents: [desk], tasks: [help] });
const transfer = (to: string) => ({
  kind: 'answer' as const,
  toolCalls: [{ name: `transfer_to_${to}`, input: {} }],
});

test('a handoff by name offers the agent of the team, and returns its answer', async () => {
  const requests: unknown[] = [];
  model.becomes(({ system, body }) => {
    requests.push(body);
    return system.startsWith('billing') ? transfer('desk') : 'At nine';
  });
  expect(await callTask('help', {}, { config })).toBe('At nine');
  expect(JSON.stringify(requests[0])).toContain('which then gives the answer: The desk');
});

test('two agents that always hand over stop at the limit of levels', async () => {
  model.becomes(({ system, turn, messages }) => {
    if (turn > 1) return messages.at(-1)?.text ?? '';
    return transfer(system.startsWith('billing') ? 'desk' : 'billing');
  });
  expect(await callTask('help', {}, { config })).toMatch(/did not run, because .*levels/);
});

test('a team refuses a handoff to a name that it lacks', () => {
  expect(() => defineTeam({ agents: [billing] })).toThrow(
    'Expected `handoffs` of agent "billing" to name an agent of the team (billing), got "desk"',
  );
});

test('an agent cannot name itself', () => {
  expect(() => modelAgent({ ...common('desk'), handoffs: ['desk'] })).toThrow('the name of another agent');
});

test('a team refuses another agent with the name of a delegate, but not a copy', () => {
  expect(() => defineTeam({ agents: [desk, { ...billing, pool: 'office' }] })).not.toThrow();
  expect(() => defineTeam({ agents: [desk, modelAgent(common('billing'))] })).toThrow(
    'Two different agents are named "billing"',
  );
});

test('a worker refuses another agent with the name of a delegate, before it connects', async () => {
  const agents = [desk, modelAgent(common('billing'))];
  await expect(CadreWorker.create({ agents } as never)).rejects.toThrow(
    'Two different agents are named "billing"',
  );
});
