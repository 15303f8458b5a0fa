// A replacement never avoids an approval. The team has the default settings of `defineTeam`.
import { z } from 'zod';
import { ApplicationFailure, defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import type { AnyAgent } from '../../../src/activities/define-agent';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { callTask } from '../../../src/testing';
import { modelOfFile } from '../../models/scripted';

const model = modelOfFile();
const ran: string[] = [];
const events: TaskEvent[] = [];
beforeEach(() => {
  ran.length = 0;
  events.length = 0;
});

const common = { description: 'Settles', input: z.object({}) };
const makeClerk = (name: string, act = () => name) =>
  defineAgent({
    ...common,
    name,
    skills: ['settle'],
    output: z.string(),
    act: () => (ran.push(name), act()),
  });
const junior = makeClerk('junior', () => {
  throw ApplicationFailure.nonRetryable('No credit');
});
const senior = makeClerk('senior');
const temp = makeClerk('temp');
const gated = { agent: senior, approval: true } as const;
const middle = defineAgent({
  ...common,
  name: 'middle',
  output: z.string(),
  agents: [junior],
  act: (input, { call }) => call(junior, input),
});

const makeLead = (lists: object) =>
  modelAgent({ ...common, name: 'lead', model: 'openai/gpt-6-luna', instructions: 'Settle.', ...lists });
const lead = makeLead({ agents: [junior, gated] });

const makeAssigner = (choose: (roster: string[]) => string | undefined) =>
  defineAgent({
    name: 'assigner',
    description: 'Assigns',
    input: z.object({ roster: z.object({ agents: z.array(z.object({ name: z.string() })) }) }),
    output: z.unknown(),
    act: ({ roster }) => ({ agent: choose(roster.agents.map(({ name }) => name)) }),
  });

/** The model of `caller` calls the first tool that is not `senior`. */
function settle(caller: AnyAgent, others: AnyAgent[] = [], task = 'one') {
  model.becomes(({ turn, tools }) => {
    const name = tools.find((tool) => tool.name !== 'senior')?.name ?? '';
    return turn === 1 ? { kind: 'answer', toolCalls: [{ name, input: {} }] } : 'Done.';
  });
  const one = defineTask({ ...common, name: 'one', run: (input, { call }) => call(caller, input) });
  const rows = defineTask({ ...common, name: 'rows', run: (input, { map }) => map(one, [input]) });
  const config = defineTeam({ agents: [caller, senior, ...others], tasks: [one, rows] });
  return callTask(task, {}, { config, full: true, onEvent: (event) => void events.push(event) });
}

test.each([
  ['a delegate', lead],
  ['a handoff', makeLead({ agents: [gated], handoffs: [junior] })],
  ['a call of a delegate', makeLead({ agents: [middle, gated] })],
])('an agent that needs an approval does not replace %s by skill', async (_what, caller) => {
  await expect(settle(caller)).rejects.toThrow('No credit');
  expect(ran).toEqual(['junior']);
  expect(events.find(({ type }) => type === 'notAssigned')).toMatchObject({
    reason: expect.stringContaining('without an approval: senior'),
  });
});

test('another agent with the skill takes over in a row', async () => {
  expect(await settle(lead, [temp], 'rows')).toMatchObject({ completed: 1 });
  expect(ran).toEqual(['junior', 'temp']);
});

test('the rule of one lead does not apply to other callers', async () => {
  expect(await settle(middle, [lead])).toBe('senior');
});

test('a call with an approval asks again for its replacement', async () => {
  await settle(makeLead({ agents: [{ agent: junior, approval: true }, gated] }));
  const hashes = events.flatMap((event) => (event.type === 'approvalRequested' ? event.hash : []));
  expect([ran, new Set(hashes).size]).toEqual([['junior', 'senior'], 2]);
});

test('skills decide if an assigner chooses an agent that needs an approval', async () => {
  await settle(lead, [temp, makeAssigner((roster) => (roster.includes('senior') ? 'senior' : 'temp'))]);
  expect(ran).toEqual(['junior', 'temp']);
});

test('an assigner cannot choose an agent that needs an approval', async () => {
  await expect(settle(lead, [makeAssigner(() => 'senior')])).rejects.toThrow('No credit');
  expect(ran).toEqual(['junior']);
});
