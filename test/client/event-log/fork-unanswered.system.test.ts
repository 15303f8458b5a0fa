// Forks a task whose model agent has lost the reply to a write, and has then failed.
import { defineTeam } from '../../../src';
import type { ForkOptions } from '../../../src/client/task/fork';
import { bank, bankTools as tools, makeCoder, useBank } from '../../models/gate/bank';
import { type Move, makeAgent, makeTask, useMoves } from '../../models/rules/travel';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const model = useMoves();
useBank();
const LOST = expect.stringContaining('got no answer, and may have had its effect');
const FAILURE: Move = { kind: 'error', status: 400, message: 'A bug' };

const clerk = makeAgent('clerk', { tools, agents: [] });
const lead = makeAgent('lead', {
  tools,
  agents: [clerk, { agent: makeCoder('single', 1), onFailure: 'return' }],
});
const undoable = makeAgent('undoable', { tools, agents: [], compensate: () => bank.payments.clear() });

let cadre: ServerCadre;
beforeAll(async () => {
  const team = defineTeam({ agents: [lead, undoable], tasks: [makeTask(lead), makeTask(undoable)] });
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
afterAll(() => cadre.close());

/** Makes the moves, and then fails. Gives `answer` to each question. */
async function play(start: () => Promise<{ id: string }>, moves: Move[], answer = 'no', onAsk?: () => void) {
  model.script({ lead: [...moves, FAILURE], undoable: [...moves, FAILURE], clerk: ['own:lost'] });
  const task = cadre.client.task((await start()).id);
  const asked: string[] = [];
  for await (const event of task.events({ follow: true })) {
    if (event.type !== 'questionAsked' && event.type !== 'approvalRequested') continue;
    asked.push(event.type === 'questionAsked' ? event.question : 'an approval');
    onAsk?.();
    await task.answer(event.step, answer, { hash: event.hash });
  }
  return { asked, fork: (options?: ForkOptions) => () => cadre.client.fork(task.id, options) };
}

const start =
  (agent = 'lead') =>
  () =>
    cadre.client.start(`run-${agent}`, {});
const AGAIN = { overrides: { goal: 'Start again' } };

test.each([
  ['continues', undefined],
  ['starts again', AGAIN],
])('a fork that %s asks before another write, also after a no to the repeat', async (_title, options) => {
  const { fork } = await play(start(), ['ownKeyless:lost']);
  const { asked } = await play(fork(options), ['ownKeyless:lost', 'other']);
  expect([asked, bank.payments.size]).toEqual([[LOST, LOST], 1]);
});

test('an equal call shows the lost reply, and keeps the key of the original after a yes', async () => {
  const { fork } = await play(start(), ['own:lost']);
  const { asked } = await play(fork(), ['own:lost', 'other'], 'yes');
  expect([asked, [...bank.payments.values()]]).toEqual([[LOST], ['lost', 'Rome']]);
  expect(bank.requests[1]).toBe(bank.requests[0]);
});

test('a fork of a fork still asks', async () => {
  const original = await play(start(), ['own:lost']);
  const { fork } = await play(original.fork(), ['other']);
  expect([(await play(fork(AGAIN), ['other'])).asked, bank.payments.size]).toEqual([[LOST], 1]);
});

test("a delegate's lost reply holds up the writes of its caller in a fork", async () => {
  const { fork } = await play(start(), ['clerk']);
  expect([(await play(fork(AGAIN), ['other'])).asked, bank.payments.size]).toEqual([[LOST], 1]);
});

test('a copied yes does not settle a later lost reply', async () => {
  const forget = (): void => bank.failed.clear();
  const { fork } = await play(start(), ['own:lost', 'own', 'ownKeyless:lost'], 'yes', forget);
  // The fork first makes the lost call again.
  expect((await play(fork(), ['other'])).asked).toEqual([LOST, LOST]);
});

test('a fork asks before it rewords the unanswered call of an agent in code', async () => {
  const { fork } = await play(start(), ['single:lost']);
  expect([(await play(fork(AGAIN), ['single:Oslo'])).asked, bank.payments.size]).toEqual([[LOST], 1]);
});

test.each([
  ['an equal call has completed', 'lead', ['own:lost', 'own:lost']],
  ['its tool was undone', 'lead', ['undoable:lost']],
  ['its agent was undone', 'undoable', ['own:lost']],
])('a lost reply holds up no write of a fork if %s', async (_title, agent, moves) => {
  const { fork } = await play(start(agent), moves);
  expect((await play(fork(AGAIN), ['other'])).asked).toEqual([]);
});
