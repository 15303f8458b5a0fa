// The answer `always` with a real server: from the client, in a fork, and in the turns of a chat.
import { defineTeam } from '../../../src/activities/team/define-team';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { begun, makeAgent, makeTask, tools, useMoves } from '../rules/travel';

const model = useMoves();
const lead = makeAgent('lead', { tools: { ...tools, page: { ...tools.search, trusted: false } } });

let cadre: ServerCadre;
beforeAll(async () => {
  const team = defineTeam({ agents: [lead], tasks: [makeTask(lead)] });
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
afterAll(() => cadre.close());

/** Answers `always` if it is offered, and otherwise yes. Returns the options of each question, and the task's events. */
async function attend({ id }: { id: string }) {
  const task = cadre.client.task(id);
  const offered: unknown[] = [];
  const events = [];
  for await (const event of task.events({ follow: true })) {
    events.push(event);
    if (event.type === 'approvalRequested') await task.answer(event.step, 'yes', { hash: event.hash });
    if (event.type !== 'questionAsked') continue;
    offered.push(event.options?.join());
    const answer = event.options?.includes('always') ? 'always' : 'yes';
    await task.answer(event.step, answer, { hash: event.hash, by: 'ada' });
  }
  await task.result();
  return { offered, events };
}

const ALWAYS = 'yes,no,always';

test('one answer covers the calls of a task, and a fork does not inherit it', async () => {
  model.script({ lead: ['page', 'visa:a visa:b mail:a mail:b', 'visa:c mail:c'] }, { byTurn: true });
  const task = await cadre.client.start('run-lead', {});
  const { offered, events } = await attend(task);
  expect([offered, begun().length]).toEqual([[ALWAYS, ALWAYS], 6]);
  const log = JSON.stringify(events);
  expect(log.match(/ada allowed the tool \w+/g)).toEqual([
    'ada allowed the tool visa',
    'ada allowed the tool mail',
  ]);

  model.script({ lead: ['page', 'visa:d mail:d mail:e'] }, { byTurn: true });
  const { number = 0 } = events.findLast(({ type }) => type === 'questionAsked') ?? {};
  const fork = await attend(
    await cadre.client.fork(task.id, { at: { number }, overrides: { goal: 'Start again' } }),
  );
  expect(fork.offered).toEqual([ALWAYS, 'yes,no', 'yes,no']);
});

test('the next turn of a chat asks again', async () => {
  const thread = cadre.client.thread('always', { agent: 'lead' });
  model.script({ lead: ['page', 'mail:a', 'mail:b'] });
  expect((await attend(await thread.send('Go.'))).offered).toEqual([ALWAYS]);
  model.script({ lead: ['mail:c', 'mail:d'] });
  expect((await attend(await thread.send('Go on.'))).offered).toEqual([ALWAYS]);
  expect(begun()).toHaveLength(4);
});
