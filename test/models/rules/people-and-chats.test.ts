// The option `calls` with approvals, chats and rows, on a real server.
import { defineTeam } from '../../../src/activities/team/define-team';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { EARLY, type Move, begun, hotel, makeAgent, makeTask, standing, useMoves } from './travel';

const model = useMoves();
const skills = ['travel'];
const agents = [
  makeAgent('payer', { skills, calls: { pay: 1 } }),
  makeAgent('host', {
    skills,
    calls: { hotel: 1 },
    agents: [{ agent: hotel, approval: true, onFailure: 'return' }],
  }),
  makeAgent('backup', { skills }),
  makeAgent('tipper', { calls: { pay: { min: 1 }, tip: { max: 1 } } }),
  makeAgent('desk', { calls: { seat: 1, mail: { max: 1 } } }),
];

let cadre: ServerCadre;
beforeAll(async () => {
  const team = defineTeam({ agents, tasks: agents.map(makeTask) });
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
afterAll(() => cadre.close());

/** A person gives the `answers`, and approves all later questions. */
async function play(name: string, moves: Move[], answers: string[]) {
  model.script({ [name]: moves });
  const task = await cadre.client.start(`run-${name}`, {});
  let questions = 0;
  for await (const event of task.events({ follow: true })) {
    if (event.type === 'questionAsked' || event.type === 'approvalRequested')
      await task.answer(event.step, answers[questions++] ?? 'yes', { hash: event.hash });
  }
  return { questions, step: (await task.describe()).state.steps[name] };
}

test('a call beyond max asks no person', async () => {
  expect(await play('payer', ['pay pay:Oslo', 'pay'], [])).toMatchObject({
    questions: 1,
    step: { kind: 'completed' },
  });
  expect(begun()).toEqual(['pay']);
});

test.each([
  ['payer', 'pay tip'],
  ['host', 'hotel'],
])('a refused required call ends %s without another question or agent', async (name, move) => {
  const end = await play(name, ['seat', move, move], ['no']);
  expect(end).toMatchObject({ questions: 1, step: { failure: { type: 'RequiredCallRefused' } } });
  expect([begun(), standing(), model.requests().length]).toEqual([['seat'], [], 2]);
});

test('a refusal ends nothing if the rule can do without that call', async () => {
  const { step } = await play('tipper', ['pay pay:Oslo', 'tip', 'tip:Oslo'], ['no', 'yes', 'no']);
  expect([step?.kind, standing()]).toEqual(['completed', ['pay', 'tip']]);
});

test('each turn of a chat has its own counts, and shows no answer that went back', async () => {
  model.script({ desk: [EARLY, 'seat seat', { kind: 'answer', text: 'Done.' }, 'seat'] });
  const thread = cadre.client.thread('seats', { agent: 'desk' });
  for (const text of ['One.', 'Another.']) expect(await (await thread.send(text)).result()).toBe('Done.');
  expect(standing()).toEqual(['seat', 'seat']);
  const shown = JSON.stringify([await thread.messages(), await thread.messages({ ui: true })]);
  expect(shown).not.toMatch(/all booked|was not used/);
});
