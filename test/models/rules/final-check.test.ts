// Which work is unfinished, on every path of a task. `unfinished-turns.system.test.ts` has chats, jobs and people.
import { z } from 'zod';
import { type AnyAgent, defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { isClearYes } from '../../../src/models/rules/recovery-question';
import { type Script, ScriptedModel, type ScriptedRequest, callTask } from '../../../src/testing';
import { type Move, playing, write } from '../../support/folders';

let script = playing({});
let verdict: string;
let questions: string[];
let sentBack: string[];
let standing: Map<string, string>;
/** The number of times that the item `flaky` still fails. */
let faults: number;
beforeEach(() => {
  [verdict, questions, sentBack, standing, faults] = ['yes', [], [], new Map(), 1];
});

/** An answer that goes back is repeated, because `playing` would start its moves again. */
function reply(request: ScriptedRequest): ReturnType<Script> {
  const last = request.messages.at(-1)?.text ?? '';
  if (!last.startsWith('Your last answer was not used: these calls')) return script(request);
  sentBack.push(last);
  return 'done';
}

const model = ScriptedModel.imitate('openai/gpt-6-luna', reply, {
  recovery({ messages }) {
    questions.push(messages[0]?.text ?? '');
    return verdict;
  },
});

const input = z.object({ item: z.string() });
const described = { description: 'Works', input, trusted: true };
function perform({ item }: { item: string }, { idempotencyKey }: { idempotencyKey: string }): string {
  const isTired = item === 'once' && [...standing.values()].includes(item);
  if (item === 'full' || isTired || (item === 'flaky' && faults-- > 0)) throw new Error('Sold out');
  standing.set(idempotencyKey, item);
  return 'Confirmed';
}
const tools = {
  look: {
    ...described,
    effect: 'read' as const,
    run: ({ item }: { item: string }) => item.repeat(item === 'full' ? -1 : 1),
  },
  mail: { ...described, run: perform },
  pay: { ...described, input: input.extend({ dollars: z.number() }), run: perform },
  click: { ...described, run: perform, repeatable: true },
  notify: { ...described, run: perform, onFailure: 'return' as const },
  book: {
    ...described,
    run: perform,
    compensate: ({ action }: { action: string }) => void standing.delete(action),
  },
};
const use = (name: string, item: unknown = 'a') => ({ name, input: { item } });
const pay = (item: string, dollars: unknown) => ({ name: 'pay', input: { item, dollars } });
const transfer = (name: string) => ({ name: `transfer_to_${name}`, input: {} });

const modelOf = (name: string, more: object = {}): AnyAgent =>
  modelAgent({ name, description: 'Works', model, instructions: name, trusted: true, tools, ...more });
const clerk = modelOf('clerk', { input });
const lead = (more: object = {}) => modelOf('lead', { agents: [clerk], ...more });
const handing = (...more: AnyAgent[]) => lead({ handoffs: more.length > 0 ? more : [modelOf('second')] });
const staff = (more: object = {}) =>
  defineAgent({
    name: 'staff',
    description: 'Takes over',
    input: z.any(),
    output: z.string(),
    act: () => 'ok',
    ...more,
  });
const coders = ['left', 'right'].map((name) => modelOf(name, { input, tools: {}, workspace: true }));
const coding = (more: object = {}) => lead({ tools: {}, agents: coders, workspace: true, ...more });
const edits = { left: [write('a.txt', 'left\n')], right: [write('a.txt', 'right\n')] };
const both = [use('left'), use('right')];

function play(moves: Record<string, Move[]>, agent = lead()): Promise<unknown> {
  script = playing(moves);
  const task = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    run: (_, { call }) => call(agent, 'Book the trip'),
  });
  return callTask('work', null, { config: defineTeam({ agents: [agent], tasks: [task] }), full: true });
}

/** `asks`: the result follows the answer to one recovery check. */
type Result = 'completes' | 'fails' | 'asks';
const full = use('book', 'full');

const CASES: [string, Result, Record<string, Move[]>, AnyAgent?][] = [
  ['clean work', 'completes', { lead: [use('book'), use('mail')] }],
  ['a failed booking', 'fails', { lead: [use('book'), full] }],
  ['a failed tool without an undo', 'fails', { lead: [use('mail', 'full')] }],
  [
    'a failure that the same call makes up for',
    'completes',
    { lead: [use('book', 'flaky'), use('book', 'flaky')] },
  ],
  ['a failure after an equal call', 'fails', { lead: [use('click', 'once'), use('click', 'once')] }],
  ['a failure next to a completed write', 'fails', { lead: [[use('book'), full]] }],
  [
    'a failure after an equal call of its answer',
    'fails',
    { lead: [[use('click', 'once'), use('click', 'once')]] },
  ],
  ['a failure before a read', 'asks', { lead: [full, use('look')] }],
  ['a failure before a failed read', 'fails', { lead: [full, use('look', 'full')] }],
  ['a failure next to a read', 'fails', { lead: [[use('look'), full]] }],
  [
    'a failure before the last call that `calls` allows',
    'completes',
    { lead: [full, use('book')] },
    lead({ calls: { book: 1 } }),
  ],
  [
    'a failure before a call below `max`',
    'asks',
    { lead: [full, use('book')] },
    lead({ calls: { book: { max: 2 } } }),
  ],
  [
    'a failure before a repeated call that fills `max`',
    'asks',
    { lead: [full, use('book'), use('book')] },
    lead({ calls: { book: { max: 2 } } }),
  ],
  ['a failure before another write', 'asks', { lead: [full, use('book')] }],
  ['two failures before another write', 'asks', { lead: [full, use('mail', 'full'), use('book')] }],
  ['a second failure after that write', 'fails', { lead: [full, use('book'), use('mail', 'full')] }],
  [
    'a write that the model has only as text',
    'fails',
    { lead: ['{"name":"book","arguments":{"item":"a"}}'] },
  ],
  [
    'a completed write as text',
    'completes',
    { lead: [use('book'), '{"name":"book","arguments":{"item":"a"}}'] },
  ],
  ['a read as text', 'completes', { lead: ['{"name":"look","arguments":{"item":"a"}}'] }],
  ['a failed read', 'completes', { lead: [use('look', 'full')] }],
  ['a tolerated failure', 'completes', { lead: [use('book'), use('notify', 'full')] }],
  [
    'a call beyond `max`',
    'completes',
    { lead: [use('mail'), use('mail', 'b')] },
    lead({ calls: { mail: 1 } }),
  ],
  ['a failure that `check` accepts', 'fails', { lead: [full] }, lead({ check: () => undefined })],
  ['an invalid input', 'fails', { lead: [use('mail', 5)] }],
  ['a corrected input', 'completes', { lead: [use('mail', 5), use('mail')] }],
  ['a corrected field', 'completes', { lead: [pay('a', 'five'), pay('a', 5)] }],
  ['an invalid input before another job', 'asks', { lead: [pay('a', 'five'), pay('b', 5)] }],
  [
    'a corrected name of a field',
    'completes',
    { lead: [{ name: 'mail', input: { thing: 'a' } }, use('mail')] },
  ],
  [
    'a wrong name of a field before another job',
    'asks',
    { lead: [{ name: 'mail', input: { thing: 'b' } }, use('mail')] },
  ],
  ['an invented lookup before a real one', 'asks', { lead: [use('status', 'b'), use('look')] }],
  ['a misspelled name', 'fails', { lead: [use('mial')] }],
  [
    'a misspelled name with only optional writes',
    'completes',
    { lead: [use('notfy')] },
    modelOf('lead', { tools: { notify: tools.notify } }),
  ],
  [
    'an inactive tool',
    'completes',
    { lead: [use('mail')] },
    lead({ prepare: () => ({ activeTools: ['book'] }) }),
  ],
  ['a corrected name', 'completes', { lead: [use('lok'), use('look')] }],
  [
    'a misspelled name without any write tool',
    'completes',
    { lead: [use('lok')] },
    modelOf('lead', { tools: { look: tools.look } }),
  ],
  [
    'a failed edit in a workspace',
    'completes',
    { lead: [{ name: 'edit_file', input: {} }] },
    lead({ workspace: true }),
  ],
  [
    'a failure before an edit in a workspace',
    'fails',
    { lead: [full, write('a.txt', 'a')] },
    lead({ workspace: true }),
  ],

  ['a limit after a write', 'fails', { lead: [use('book')] }, lead({ maxSteps: 2 })],
  [
    'a limit after all writes that `calls` allows',
    'completes',
    { lead: [use('book')] },
    modelOf('lead', { tools: { look: tools.look, book: tools.book }, calls: { book: 1 }, maxSteps: 2 }),
  ],
  [
    'a limit before a write without a `max`',
    'fails',
    { lead: [use('book')] },
    lead({ calls: { book: 1 }, maxSteps: 2 }),
  ],
  [
    'a limit below `max`',
    'fails',
    { lead: [use('book')] },
    modelOf('lead', { tools: { book: tools.book }, calls: { book: { max: 2 } }, maxSteps: 2 }),
  ],
  ['a limit after reads', 'completes', { lead: [use('look')] }, lead({ maxSteps: 2 })],
  [
    'a limit after edits in a workspace',
    'completes',
    { lead: [write('a.txt', 'a')] },
    lead({ maxSteps: 2, workspace: true }),
  ],
  [
    'a limit after the work of a coder',
    'completes',
    { lead: [use('left')], ...edits },
    coding({ maxSteps: 2 }),
  ],
  [
    'a limit after the write of a delegate',
    'fails',
    { lead: [use('clerk')], clerk: [use('book')] },
    lead({ maxSteps: 2 }),
  ],
  ['a limit after an idle delegate', 'completes', { lead: [use('clerk')] }, lead({ maxSteps: 2 })],
  [
    'a limit that `check` ignores',
    'fails',
    { lead: [use('book')] },
    lead({ maxSteps: 2, check: () => undefined }),
  ],
  [
    'a limit that `check` reads and accepts',
    'completes',
    { lead: [use('book')] },
    lead({
      maxSteps: 2,
      check: (_: unknown, work: { cutOff: boolean }) => (work.cutOff ? undefined : 'More'),
    }),
  ],

  ["a delegate's failed booking", 'fails', { lead: [use('clerk')], clerk: [full] }],
  [
    'a delegate that was cut off',
    'fails',
    { lead: [use('clerk')], clerk: [use('book')] },
    lead({ agents: [modelOf('clerk', { input, maxSteps: 2 })] }),
  ],
  ['a delegate that finds another way', 'asks', { lead: [use('clerk')], clerk: [full, use('book')] }],
  ['a lead that finds another way', 'asks', { lead: [use('clerk'), use('book')], clerk: [full] }],
  [
    'a delegate that succeeds in an equal call',
    'completes',
    { lead: [use('clerk'), use('clerk')], clerk: [use('book', 'flaky')] },
  ],
  ['a failure before an idle delegate', 'fails', { lead: [full, use('clerk')] }],
  [
    'a tolerated delegate',
    'completes',
    { lead: [use('clerk')], clerk: [full] },
    lead({ agents: [{ agent: clerk, onFailure: 'return' }] }),
  ],
  [
    'a failure two levels down',
    'fails',
    { lead: [use('middle')], middle: [use('clerk')], clerk: [full] },
    lead({ agents: [modelOf('middle', { input, agents: [clerk] })] }),
  ],
  [
    'a failure after the handoff of a delegate',
    'fails',
    { lead: [use('clerk')], clerk: [transfer('second')], second: [full] },
    lead({ agents: [modelOf('clerk', { input, handoffs: [modelOf('second')] })] }),
  ],

  ['a failure before a handoff', 'fails', { lead: [full, transfer('second')] }, handing()],
  [
    'a failure before two handoffs',
    'fails',
    { lead: [full, transfer('second')], second: [transfer('third')] },
    handing(modelOf('second', { tools: {}, handoffs: [modelOf('third', { tools: {} })] })),
  ],
  [
    'the same call after a handoff',
    'completes',
    { lead: [use('book', 'flaky'), transfer('second')], second: [use('book', 'flaky')] },
    handing(),
  ],
  [
    'another write after a handoff',
    'asks',
    { lead: [full, transfer('second')], second: [use('book')] },
    handing(),
  ],
  ['a read after a handoff', 'asks', { lead: [full, transfer('second')], second: [use('look')] }, handing()],
  [
    'a corrected field after a handoff',
    'completes',
    { lead: [pay('a', 'five'), transfer('second')], second: [pay('a', 5)] },
    handing(),
  ],
  ['another write before a handoff', 'asks', { lead: [full, use('book'), transfer('second')] }, handing()],
  ['a handoff to code', 'asks', { lead: [full, transfer('staff')] }, handing(staff())],
  [
    'a handoff to code that reads',
    'fails',
    { lead: [full, transfer('staff')] },
    handing(staff({ effect: 'read' })),
  ],

  ['conflict markers', 'fails', { lead: [both], ...edits }, coding()],
  ['a resolved conflict', 'completes', { lead: [both, write('a.txt', 'both\n')], ...edits }, coding()],
  [
    'conflict markers before a handoff',
    'fails',
    { lead: [both, transfer('second')], ...edits },
    coding({ handoffs: [modelOf('second', { workspace: true })] }),
  ],
];

const settle = (running: Promise<unknown>) =>
  running.then(
    () => 'completes',
    (error: unknown) => (JSON.stringify(error).includes('WorkIncomplete') ? 'fails' : String(error)),
  );

test.each(CASES.map(([name, result, moves, agent]) => [name, result, moves, agent] as const))(
  'a task with %s: it %s',
  async (_name, result, moves, agent) => {
    const first = await settle(play(moves, agent));
    expect([first, questions.length]).toEqual(result === 'asks' ? ['completes', 1] : [result, 0]);
    if (result !== 'asks') return;
    verdict = 'no';
    expect(await settle(play(moves, agent))).toBe('fails');
  },
);

test("the failure has the tool's error and the model's answer, and the step is undone", async () => {
  await expect(play({ lead: [use('book'), full, 'Your trip is booked.'] })).rejects.toThrow(
    'A call of book did not complete: Sold out. The answer was: Your trip is booked.',
  );
  expect(standing.size).toBe(0);
});

test('a skipped write goes back once, and the step fails if the model leaves it', async () => {
  expect(await settle(play({ lead: [[full, use('mail')]] }))).toBe('fails');
  expect(sentBack).toEqual([expect.stringContaining('an earlier call had failed: mail {"item":"a"}')]);
});

test.each([
  ['that the model has tried again', { lead: [[full, use('mail', 'full')], use('mail', 'full')] }],
  ['of a delegate', { lead: [use('clerk')], clerk: [[full, use('mail')]] }],
])('a skipped write %s does not go back', async (_name, moves) => {
  expect([await settle(play(moves)), sentBack]).toEqual(['fails', []]);
});

test("the recovery check shows the request and the calls, but not the model's claim", async () => {
  await play({ lead: [use('mail'), full, use('book', 'b'), 'Your trip is booked.'] });
  expect(questions[0]).toMatch(/Request: .*Book the trip/);
  expect(questions[0]?.split('\n').filter((line) => line.startsWith('- '))).toEqual([
    '- book {"item":"full"} -> Sold out',
    '- book {"item":"b"} -> Confirmed',
  ]);
  expect(questions[0]).not.toContain('is booked');
});

test.each([
  ['yes', true],
  ['**Yes.**', true],
  ['<think>No room, then another one.</think>\nYes', true],
  ['no', false],
  ['', false],
  ['Yesterday', false],
  ['Yes, but the second invoice is open.', false],
  ['I would say yes', false],
])('the answer %j is a clear yes: %s', (answer, expected) => {
  expect(isClearYes(answer)).toBe(expected);
});
