// Equal writes, refusals and the order of an answer, for each kind of write, on a real server.
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { defineAgent } from '../../../src/activities/define-agent';
import { defineTeam } from '../../../src/activities/team/define-team';
import type { ToolContext } from '../../../src/models/tools/tool-types';
import { longTest } from '../../support/long-test';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { type Move, begun, hotel, makeAgent, makeTask, tools, useMoves, visa, world } from '../rules/travel';

const model = useMoves();
const events: string[] = [];
beforeEach(() => void (events.length = 0));

const common = { description: 'Acts', input: z.object({ to: z.string() }), trusted: true };
/** Takes several turns of the event loop, so that a call that does not wait overtakes it. */
async function slowly(name: string) {
  events.push(`${name} begins`);
  await new Promise((resolve) => setTimeout(resolve, 30));
  events.push(`${name} ends`);
  return 'ok';
}
let arrived: (() => void)[] = [];
/** Returns only when two calls run at the same time. */
const meet = () =>
  new Promise<string>((resolve) => {
    if (arrived.push(() => resolve('met')) < 2) return;
    for (const release of arrived) release();
    arrived = [];
  });

const ordered = {
  move: { ...common, run: () => slowly('move') },
  moveUndoably: { ...common, run: () => slowly('move'), compensate: () => undefined },
  moveApproved: { ...common, run: () => slowly('move'), approval: true },
  label: { ...common, effect: 'read', run: () => slowly('label') },
  meet: { ...common, effect: 'read', run: meet },
  meetWriting: { ...common, run: meet },
  peek: { ...common, effect: 'read', approval: true, run: () => 'seen' },
  ping: { ...tools.mail, repeatable: true },
  notify: { ...tools.mail, onFailure: 'return' },
  charge: {
    ...common,
    async run(_input: unknown, { once }: ToolContext) {
      await once('charge', () => void events.push('charged'));
      if (events.push('receipt') === 2) throw new Error('The printer jammed');
      return 'ok';
    },
  },
};
const labeller = defineAgent({
  ...common,
  name: 'labeller',
  output: z.string(),
  effect: 'read',
  act: () => slowly('label'),
});
const clerk = makeAgent('clerk');
const more = {
  tools: { ...tools, ...ordered },
  agents: [hotel, visa, labeller, clerk, { agent: makeAgent('sampler'), repeatable: true }],
};
const agents = [
  makeAgent('lead', { ...more, handoffs: ['desk'] }),
  makeAgent('desk', { handoffs: ['lead'] }),
  makeAgent('eager', { ...more, parallelWrites: true }),
  makeAgent('patient', {
    agents: [{ agent: visa, onFailure: 'return', policy: { retry: { maximumAttempts: 1 } } }],
  }),
  makeAgent('double', { calls: { mail: { min: 2 } } }),
];

let cadre: ServerCadre;
beforeAll(async () => {
  const team = defineTeam({ agents, tasks: agents.map(makeTask) });
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
afterAll(() => cadre.close());

type Task = Awaited<ReturnType<ServerCadre['client']['start']>>;

/** Gives the `answers`, and refuses all later questions. Returns their texts. */
async function attend(task: Pick<Task, 'events' | 'answer'>, answers: string[] = []) {
  const questions: string[] = [];
  for await (const event of task.events({ follow: true })) {
    if (event.type === 'questionAsked')
      await task.answer(event.step, answers[questions.push(event.question) - 1] ?? 'no', {
        hash: event.hash,
      });
  }
  return questions;
}

async function play(moves: Record<string, Move[]>, answers: string[] = []) {
  model.script(moves);
  return attend(await cadre.client.start(`run-${Object.keys(moves)[0]}`, {}), answers);
}

const REPEAT = expect.stringContaining('An equal call has already run');

describe.each([
  ['a tool', 'mail'],
  ['a tool with compensate', 'seat'],
  ['a delegate with compensate', 'hotel'],
  ['a delegate without compensate', 'visa'],
])('an equal call of %s', (_kind, name) => {
  test.each([
    ['the next answer', [name, name]],
    ['the same answer', [`${name} ${name}`]],
    ['an answer after a read and another attempt', [name, 'labeller', 'search', name]],
  ])('gets the first result in %s', async (_where, lead) => {
    expect([await play({ lead }), begun()]).toEqual([[], [name]]);
    expect(model.read()).toContain(`${name} confirmed\n[The call did not run again`);
  });

  longTest.each([
    ['yes', 2],
    ['no', 1],
  ])('asks if the model insists, and follows the answer %s', async (answer, count) => {
    expect(await play({ lead: [name, name, name] }, [answer])).toEqual([REPEAT]);
    expect(begun()).toHaveLength(count);
  });

  test('asks after another write, so on, off, on gets no stale success', async () => {
    expect(await play({ lead: [`${name}:on`, `${name}:off`, `${name}:on`] }, ['yes'])).toEqual([REPEAT]);
    expect(begun()).toHaveLength(3);
  });

  longTest('does not run when a handoff brings the conversation back', async () => {
    const moves = { lead: [name, 'transfer_to_desk', name], desk: ['transfer_to_lead'] };
    expect([await play(moves), begun()]).toEqual([[], [name]]);
  });

  longTest('asks if the next agent of a handoff makes it', async () => {
    expect([await play({ lead: [name, 'transfer_to_desk'], desk: [name] }), begun()]).toEqual([
      [REPEAT],
      [name],
    ]);
  });

  test.each(['lead', 'clerk'])('does not run again after Regenerate, if %s makes it', async (agent) => {
    const thread = cadre.client.thread(randomUUID(), { agent: 'lead' });
    for (const round of [0, 1, 2]) {
      // The second answer makes no call, so the third must still know the first.
      model.script(round === 1 ? {} : { lead: ['clerk'], [agent]: [name] });
      const [last] = await thread.messages();
      expect(await attend(await thread.send('Go.', last && { replaces: last.id }))).toEqual([]);
    }
    expect(begun()).toEqual([name]);
    expect(JSON.stringify(model.requests())).toContain(`${name} confirmed\\n[The call did not run again`);
  });
});

const END: Move = { kind: 'answer', text: 'Done.' };

test.each([
  ['has paid', ['mail', 'seat:lost', END, 'mail'], [REPEAT], 1],
  ['has completed nothing', ['seat:lost', END, 'mail'], [], 1],
])(
  'the second call of an unfinished delegate that %s sends one mail',
  async (_title, moves, questions, mails) => {
    expect(await play({ lead: ['clerk', 'clerk'], clerk: moves })).toEqual(questions);
    expect(begun().filter((name) => name === 'mail')).toHaveLength(mails);
  },
);

longTest("a delegate gets no stale result of a replaced turn after another delegate's write", async () => {
  const thread = cadre.client.thread(randomUUID(), { agent: 'lead' });
  model.script({ lead: ['clerk:on'], clerk: ['mail:on'] });
  await (await thread.send('On.', { id: 'first' })).result();
  model.script({ lead: ['clerk:off', 'clerk:on'], clerk: ['mail:off', END, 'mail:on'] });
  expect(await attend(await thread.send('Off and on.', { replaces: 'first' }), ['yes'])).toEqual([REPEAT]);
  expect(begun()).toHaveLength(3);
});

longTest('a write runs again after an edit that has undone it', async () => {
  const thread = cadre.client.thread(randomUUID(), { agent: 'lead' });
  model.script({ lead: ['seat'] });
  await (await thread.send('Go.', { id: 'first' })).result();
  model.script({ lead: ['seat'] });
  expect(await attend(await thread.send('Go now.', { replaces: 'first', undo: true }))).toEqual([]);
  expect([begun(), world.standing.size]).toEqual([['seat', 'seat'], 1]);
});

longTest.each<[string, Record<string, Move[]>, number]>([
  ['`repeatable` on a tool', { lead: ['ping', 'ping ping'] }, 3],
  [
    '`repeatable` on a delegate',
    {
      lead: ['sampler', 'sampler'],
      sampler: ['mail', 'Done.', 'mail'].map((move) =>
        move === 'mail' ? move : { kind: 'answer', text: move },
      ),
    },
    2,
  ],
  ['a `min` of two', { double: ['mail mail', 'mail'] }, 2],
  [
    'a delegate that has not written',
    { lead: ['clerk', 'clerk'], clerk: [{ kind: 'answer', text: 'Which?' }, 'mail'] },
    1,
  ],
])('%s lets equal calls run', async (_title, moves, count) => {
  expect([await play(moves), begun().length]).toEqual([[], count]);
});

describe('a second try of a write that threw', () => {
  test('keeps its idempotency key', async () => {
    await play({ lead: ['mail:lost', 'mail:Oslo', 'mail:lost'] });
    expect(begun()).toEqual(['mail', 'mail']);
  });

  longTest('keeps that of an agent in code', async () => {
    await play({ patient: ['visa:lost', 'visa:lost', 'visa:lost'] });
    expect([begun(), model.requests().length]).toEqual([['visa'], 4]);
  });

  longTest('keeps it after Regenerate', async () => {
    const thread = cadre.client.thread(randomUUID(), { agent: 'lead' });
    for (const options of [{ id: 'first' }, { replaces: 'first' }]) {
      model.script({ lead: ['mail:lost'] });
      await (await thread.send('Go.', options)).result();
    }
    expect(begun()).toEqual(['mail']);
  });

  test('does not repeat an effect of `once`', async () => {
    await play({ lead: ['charge', 'charge'] });
    expect(events).toEqual(['charged', 'receipt', 'receipt']);
  });

  test('asks after Regenerate if it has used `once`', async () => {
    const thread = cadre.client.thread(randomUUID(), { agent: 'lead' });
    model.script({ lead: ['charge'] });
    await (await thread.send('Go.', { id: 'first' })).result();
    model.script({ lead: ['charge'] });
    expect(await attend(await thread.send('Go.', { replaces: 'first' }))).toEqual([REPEAT]);
    expect(events).toEqual(['charged', 'receipt']);
  });
});

describe('the calls of one answer', () => {
  test.each([
    'move label',
    'moveUndoably label',
    'moveApproved label',
    'move labeller',
    'moveUndoably labeller',
  ])('wait for the write in %s', async (answer) => {
    await play({ lead: [answer] }, ['yes']);
    expect(events).toEqual(['move begins', 'move ends', 'label begins', 'label ends']);
  });

  longTest.each(['label move', 'labeller move'])('end before the write in %s', async (answer) => {
    await play({ lead: [answer] });
    expect(events).toEqual(['label begins', 'label ends', 'move begins', 'move ends']);
  });

  longTest.each([{ lead: ['meet meet'] }, { eager: ['meetWriting meetWriting:Oslo'] }])(
    'overlap in %j',
    async (moves) => {
      await play(moves);
      expect(model.read()).toContain('met\nmet');
    },
  );

  test('wait for an approval with `parallelWrites` too', async () => {
    await play({ eager: ['moveApproved label'] }, ['yes']);
    expect(events).toEqual(['move begins', 'move ends', 'label begins', 'label ends']);
  });

  test.each(['mail:lost', 'seat:lost', 'mail:invalid', 'mial', 'pay'])(
    'skip the writes after %s',
    async (first) => {
      await play({ lead: [`${first} move visa label`] });
      expect([events, begun().includes('visa')]).toEqual([['label begins', 'label ends'], false]);
      expect(JSON.stringify(model.requests())).toContain('The call of move did not run, because');
    },
  );

  longTest('keep a failed write open if only the skipped one is repeated', async () => {
    await play({ lead: ['mail:lost mail:Oslo', 'mail:Oslo'] });
    expect(model.recoveryChecks()).toEqual([expect.stringContaining('The reply was lost')]);
  });

  longTest.each(['notify:lost', 'search:lost'])('continue after %s', async (first) => {
    await play({ lead: [`${first} move`] });
    expect(events).toEqual(['move begins', 'move ends']);
  });
});

describe('a no', () => {
  test.each([
    [['pay', 'pay', 'search', 'pay'], 1],
    [['pay pay'], 1],
    [['peek', 'peek'], 1],
    [['pay', 'pay:Oslo'], 2],
    [['pay', 'mail', 'pay'], 2],
  ])('in %j leads to %i questions', async (lead, count) => {
    expect(await play({ lead })).toHaveLength(count);
    expect(begun()).not.toContain('pay');
  });

  longTest('passes on with a handoff', async () => {
    expect(await play({ lead: ['pay', 'transfer_to_desk'], desk: ['pay'] })).toHaveLength(1);
    expect(model.read()).toContain('A person has already refused this call of pay');
  });

  longTest('ends with a message of a person', async () => {
    model.script({ lead: ['pay', 'pay'] });
    const task = await cadre.client.start('run-lead', {});
    let count = 0;
    for await (const event of task.events({ follow: true })) {
      if (event.type !== 'questionAsked') continue;
      if ((count += 1) === 1) await task.say('Pay after all.');
      await task.answer(event.step, count === 1 ? 'no' : 'yes', { hash: event.hash });
    }
    expect(begun()).toEqual(['pay']);
  });
});
