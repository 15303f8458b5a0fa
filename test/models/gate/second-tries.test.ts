// A write that a later call could repeat: of a delegate that did not finish, before a handoff, or by a replacement.
import { z } from 'zod';
import { type AnyAgent, ApplicationFailure, defineAgent, defineTeam } from '../../../src';
import type { ToolContext } from '../../../src/models/tools/tool-types';
import { callTask } from '../../../src/testing';
import { type Move, begun, makeAgent, makeTask, tools, useMoves, world } from '../rules/travel';

const model = useMoves();
const END: Move = { kind: 'answer', text: 'Done.' };
const EQUAL = 'An equal call has already run';
const PARTIAL = 'An earlier call of it has written, but did not finish';
const RUNS = 'runs';

/** Sends a mail through `once`, and throws in its first call. */
const charge = {
  ...tools.mail,
  async run(input: { to: string }, context: ToolContext) {
    const isFirst = begun().length === 0;
    await context.once('charge', () => tools.mail.run(input, { idempotencyKey: `${begun().length}` }));
    if (isFirst) throw new Error('The printer jammed');
  },
};
const notify = { ...tools.mail, onFailure: 'return' };
const page = { ...tools.search, trusted: false };
const more = { tools: { ...tools, charge, notify, page } };
const clerk = makeAgent('clerk', { ...more, handoffs: [makeAgent('second')] });
const manager = makeAgent('manager', { agents: [{ agent: clerk, onFailure: 'return' }] });
const coder = (name: string, options: object = {}) =>
  defineAgent({
    name,
    description: name,
    input: z.any(),
    output: z.string(),
    trusted: true,
    act: (_input, { idempotencyKey }) => (world.begun.set(idempotencyKey, name), 'ok'),
    ...options,
  });
const broker = coder('broker', {
  async act(_input: unknown, { call }: { call: (agent: AnyAgent, input: string) => Promise<unknown> }) {
    await call(clerk, 'Go.');
    throw ApplicationFailure.nonRetryable('Broken');
  },
});
const tolerating = (agent: AnyAgent, options: object = {}) => ({ agent, onFailure: 'return', ...options });
const lead = makeAgent('lead', {
  ...more,
  agents: [clerk, manager, broker].map((agent) => tolerating(agent)),
  handoffs: [makeAgent('desk', { ...more, agents: [tolerating(clerk)], handoffs: ['lead'] })],
  maxSteps: 40,
});

/** Resolves to the message of the first question, or to `runs`. */
function play(moves: Record<string, Move[]>, agents = [lead], answers = {}): Promise<string> {
  model.script(Object.fromEntries(Object.entries(moves).map(([name, own]) => [name, [...own]])));
  const config = defineTeam({ agents, tasks: agents.slice(0, 1).map(makeTask) });
  return callTask('run-lead', {}, { config, answers, full: true }).then(
    () => RUNS,
    (error: Error & { type?: string }) =>
      error.type === 'QuestionAsked' ? error.message : Promise.reject(error),
  );
}

const TWICE = ['clerk', 'clerk'];
const REWORDED = ['clerk', 'clerk:again'];

/** The last column is the number of effects in the world. */
test.each<[string, Record<string, Move[]>, string, number]>([
  ['failed after a write', { lead: TWICE, clerk: ['mail', 'crash', 'mail'] }, EQUAL, 1],
  ['failed after a write, in other words', { lead: REWORDED, clerk: ['mail', 'crash', 'mail'] }, PARTIAL, 1],
  ['failed after a lost reply', { lead: REWORDED, clerk: ['mail:lost', 'crash', 'mail:lost'] }, PARTIAL, 1],
  ['failed after a read', { lead: TWICE, clerk: ['search', 'crash', 'mail'] }, RUNS, 1],
  ['failed, and was undone', { lead: TWICE, clerk: ['seat', 'crash', 'seat'] }, RUNS, 2],
  [
    'failed after the write of its own delegate',
    {
      lead: ['manager', 'manager:again'],
      manager: ['clerk', 'crash', 'clerk'],
      clerk: ['mail', END, 'mail'],
    },
    PARTIAL,
    1,
  ],
  [
    'is code, and failed after the write of its own delegate',
    { lead: ['broker', 'broker'], clerk: ['mail', END, 'mail'] },
    EQUAL,
    1,
  ],
  ['finished a part', { lead: REWORDED, clerk: ['mail', 'seat:lost', END, 'mail'] }, PARTIAL, 2],
  [
    'finished a part before its handoff',
    { lead: REWORDED, clerk: ['mail', 'transfer_to_second', 'mail'], second: ['seat:lost'] },
    PARTIAL,
    2,
  ],
  ['threw after `once`', { lead: REWORDED, clerk: ['charge', END, 'charge'] }, PARTIAL, 1],
  ['lost a reply', { lead: TWICE, clerk: ['mail:lost', END, 'mail:lost'] }, EQUAL, 1],
  ['found one hotel full, for another', { lead: REWORDED, clerk: ['mail:lost', END, 'mail'] }, RUNS, 2],
  [
    'failed before a handoff',
    { lead: ['clerk', 'transfer_to_desk'], desk: ['clerk:again'], clerk: ['mail', 'crash', 'mail'] },
    PARTIAL,
    1,
  ],
])('the next call of a delegate that %s', async (_title, moves, expected, effects) => {
  expect([await play(moves), begun().length]).toEqual([expect.stringContaining(expected), effects]);
});

test.each([
  ['yes', 3],
  ['no', 1],
])('the answer %s about a failed delegate leaves %i mails', async (answer, mails) => {
  const calls = answer === 'yes' ? [...REWORDED, 'clerk:next'] : REWORDED;
  const moves = { lead: calls, clerk: ['mail', 'crash', 'mail:Oslo', END, 'mail:Bern'] };
  expect([await play(moves, [lead], { 'clerk-2.approval': answer }), begun().length]).toEqual([RUNS, mails]);
});

test('a repeatable delegate runs again after a failure', async () => {
  const agents = [makeAgent('lead', { agents: [tolerating(clerk, { repeatable: true })] })];
  expect(await play({ lead: TWICE, clerk: ['mail', 'crash', 'mail'] }, agents)).toBe(RUNS);
});

const mails = (count: number, prefix = ''): string =>
  Array.from({ length: count }, (_, index) => `mail:${prefix}${index}`).join(' ');

test.each<[string, Record<string, Move[]>, string, number]>([
  ['threw after `once`', { lead: ['charge', 'transfer_to_desk'], desk: ['charge'] }, EQUAL, 1],
  ['threw, and is tolerated', { lead: ['notify:lost', 'transfer_to_desk'], desk: ['notify:lost'] }, RUNS, 1],
  ['was the first of 26', { lead: [mails(26), 'transfer_to_desk'], desk: ['mail:0'] }, EQUAL, 26],
  [
    'was the first of 60, by three agents',
    {
      lead: [mails(20), 'transfer_to_desk', mails(20, 'b'), 'transfer_to_desk'],
      desk: [mails(20, 'a'), 'transfer_to_lead', 'mail:0'],
    },
    EQUAL,
    60,
  ],
])('after a handoff, a write that %s has one effect', async (_title, moves, expected, effects) => {
  expect([await play(moves), begun().length]).toEqual([expect.stringContaining(expected), effects]);
});

test.each([
  ['mail:lost', EQUAL],
  ['seat:lost', RUNS],
])(
  'an equal write after the failure of %s gets its first result only after an undo',
  async (off, expected) => {
    const agents = [
      makeAgent('lead', { tools: { mail: notify, seat: { ...tools.seat, onFailure: 'return' } } }),
    ];
    expect(await play({ lead: ['mail:on', off, 'mail:on'] }, agents)).toContain(expected);
  },
);

describe('an agent in code that replaces a model delegate', () => {
  const skills = ['pay'];
  const failing = makeAgent('clerk', { skills });
  const makeTeam = (options: object = {}) => [
    makeAgent('lead', { ...more, agents: [tolerating(failing)] }),
    coder('backup', { skills, ...options }),
  ];
  const afterPage = () => ({ lead: ['page', 'clerk'], clerk: ['crash'] });

  test.each<[string, string, object, Record<string, Move[]>]>([
    ['asks after untrusted text', 'May the agent backup take this call over?', {}, afterPage()],
    ['runs before untrusted text', RUNS, {}, { lead: ['clerk'], clerk: ['crash'] }],
    ['runs if it only reads', RUNS, { effect: 'read' }, afterPage()],
  ])('%s', async (_title, expected, options, moves) => {
    expect(await play(moves, makeTeam(options))).toContain(expected);
    expect(begun()).toEqual(expected === RUNS ? ['backup'] : []);
  });

  test.each([
    ['yes', ['backup']],
    ['no', []],
  ])('follows the answer %s', async (answer, effects) => {
    const result = await play(afterPage(), makeTeam(), { 'replacement.approval': answer });
    expect([result, begun()]).toEqual([RUNS, effects]);
  });
});
