// The writes after a lost reply in chats and in the rows of a batch, on a real server.
import { randomUUID } from 'node:crypto';
import { defineTeam } from '../../../src/activities/team/define-team';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { until } from '../../support/cli';
import { type Move, makeAgent, makeTask, useMoves } from '../rules/travel';
import { bank, bankTools as tools, makeCoder, useBank } from './bank';

const model = useMoves();
useBank();
const LOST = expect.stringContaining('got no answer, and may have had its effect');
const REGENERATED = expect.stringContaining('has already called it with another input');

const clerk = makeAgent('clerk', { tools, agents: [] });
const coder = { agent: makeCoder('single', 1), onFailure: 'return' };
const lead = makeAgent('lead', { tools, agents: [clerk, coder] });

let cadre: ServerCadre;
beforeAll(async () => {
  const team = defineTeam({ agents: [lead], tasks: [makeTask(lead)] });
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
afterAll(() => cadre.close());

/** The moves of one turn. It follows the turn before, unless it has a `text` that replaces the first message. */
interface Turn {
  readonly lead?: Move[];
  readonly clerk?: Move[];
  readonly text?: string;
}

/** Refuses all questions, and returns them. */
async function chat(turns: readonly Turn[]) {
  const thread = cadre.client.thread(randomUUID(), { agent: 'lead' });
  const questions = [];
  for (const [index, { text, ...moves }] of turns.entries()) {
    model.script(moves);
    const options = text === undefined ? { id: `m${index}` } : { replaces: 'm0' };
    const turn = await thread.send(text ?? 'Pay.', options);
    for await (const event of turn.events({ follow: true })) {
      if (event.type !== 'questionAsked') continue;
      questions.push(event);
      await turn.answer(event.step, 'no', { hash: event.hash });
    }
  }
  return questions;
}

const next = (...moves: string[]): Turn[] => moves.map((move) => ({ lead: move === '' ? [] : [move] }));
const regenerate = (first: string, second: string, text = 'Pay.'): Turn[] => [
  { lead: [first] },
  { lead: [second], text },
];
const inClerk = (move: string): Turn => ({ lead: ['clerk'], clerk: [move] });

test.each<[string, Turn[], unknown[], number]>([
  ['an equal call in the next turn keeps its key', next('own:lost', 'own:lost'), [], 1],
  ['an equal call without a key asks', next('ownKeyless:lost', 'ownKeyless:lost'), [LOST], 1],
  ['an agent in code asks', next('single:lost', 'single:lost'), [LOST], 1],
  ['a tolerated write holds up no other tool', next('optional:lost', 'other'), [], 2],
  ['the turn after the next does not ask', next('own:lost', '', 'other'), [], 2],
  [
    'a write that its turn has repeated holds up nothing',
    [{ lead: ['own:lost', 'own:lost'] }, ...next('other')],
    [],
    2,
  ],
  ["a delegate's lost reply holds up the next turn", [inClerk('own:lost'), ...next('other')], [LOST], 1],
  ['a new message may order the same again', next('own', 'own'), [], 2],
  ['Regenerate keeps the key of an equal call', regenerate('own:lost', 'own:lost'), [], 1],
  ['Regenerate keeps the key of a reported failure', regenerate('own:down', 'own:down'), [], 1],
  [
    'Regenerate asks after a reported failure without a key',
    regenerate('ownKeyless:down', 'ownKeyless:down'),
    [expect.stringContaining('has reported a failure')],
    1,
  ],
  ['Regenerate asks before another tool', regenerate('own:lost', 'other'), [LOST], 1],
  ...['own', 'undoable', 'single'].map((name): [string, Turn[], unknown[], number] => [
    `Regenerate asks before another input of ${name}`,
    regenerate(name, `${name}:Oslo`),
    [REGENERATED],
    1,
  ]),
  [
    'Regenerate asks in a delegate',
    [inClerk('own'), { ...inClerk('own:Oslo'), text: 'Pay.' }],
    [REGENERATED],
    1,
  ],
  ['Regenerate does not ask after a refusal', regenerate('own:refused', 'own'), [], 1],
  ['an edit may write another input', regenerate('own', 'own:Oslo', 'Pay Oslo.'), [], 2],
])('in a chat, %s', async (_title, turns, expected, payments) => {
  const questions = await chat(turns);
  expect([questions.map(({ question }) => question), bank.payments.size]).toEqual([expected, payments]);
});

test('the question shows the unanswered call, and does not offer `always`', async () => {
  expect(await chat(next('own:lost', 'other'))).toMatchObject([
    {
      options: ['yes', 'no'],
      about: { value: { tool: 'other', unanswered: [{ tool: 'own', input: '{"to":"lost"}' }] } },
    },
  ]);
});

test('a delegate in a row of a batch knows its earlier write', async () => {
  model.script({ lead: ['clerk', 'clerk:again'], clerk: ['own', { kind: 'answer', text: 'Done.' }, 'own'] });
  const batch = await cadre.client.batch({ id: randomUUID(), task: 'run-lead', rows: [{}] });
  expect([await Array.fromAsync(batch), bank.requests.length]).toMatchObject([[{ kind: 'completed' }], 1]);
});

test('a row of a batch waits for a person before a reworded call', async () => {
  model.script({ lead: ['own:lost', 'own', 'own:lost'] });
  const batch = await cadre.client.batch({ id: randomUUID(), task: 'run-lead', rows: [{}] });
  const readQuestion = async () => (await cadre.client.inbox()).find(({ task }) => task.startsWith(batch.id));
  await until(async () => (await readQuestion()) !== undefined);
  expect([JSON.stringify(await readQuestion()), bank.payments.size]).toEqual([LOST, 1]);
});
