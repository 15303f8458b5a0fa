// A write that may have happened leads to a person, whichever rule or path would undo the task or pay again.
import { z } from 'zod';
import { type AnyAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { type CallTaskOptions, ScriptedModel, callTask } from '../../../src/testing';

let world: string[];

beforeEach(() => {
  world = [];
});

function makeTool(name: string, end = (): unknown => 'Done') {
  const run = (): unknown => {
    world.push(name);
    return end();
  };
  return { description: name, input: z.object({}), trusted: true, run };
}

function failWith(fields: object): () => never {
  return () => {
    throw Object.assign(new Error('Failed'), fields);
  };
}

const lost = makeTool('pay', failWith({ code: 'ECONNRESET' }));
const reported = makeTool('pay', () => ({ ok: false }));
const declined = makeTool('pay', failWith({ status: 402 }));

/** Each move is the name of a call. The move `fail` is a final error of the model. */
function makeAgent(name: string, moves: string[], options: object = {}, pay: object = lost): AnyAgent {
  const model = ScriptedModel.imitate(
    'openai/gpt-6-luna',
    ({ turn }) => {
      const move = moves[turn - 1];
      if (move === 'fail') return { kind: 'error', status: 400, message: 'Refused' };
      return move === undefined || move === 'answer'
        ? 'Done.'
        : { kind: 'answer', toolCalls: [{ name: move, input: {} }] };
    },
    { recovery: () => 'no' },
  );
  const close = { ...makeTool('close'), compensate: () => void world.push('reopen') };
  const tools = { close, pay: { ...lost, ...pay }, transfer: makeTool('transfer') };
  return modelAgent({
    name,
    description: name,
    instructions: 'Work.',
    input: z.object({}),
    model,
    tools,
    ...options,
  });
}

/** Returns the result, or the message of the failure. */
function runTask(
  agents: [AnyAgent, ...AnyAgent[]],
  answers: CallTaskOptions['answers'] = {},
): Promise<unknown> {
  const task = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    run: (_, { call }) => call(agents[0], {}),
  });
  return callTask('work', null, { config: defineTeam({ agents, tasks: [task] }), full: true, answers }).catch(
    String,
  );
}

const CALLS = { calls: { pay: 1 } };
const CHECK = { check: () => (world.includes('transfer') ? undefined : 'Pay first') };
const leadOf = (clerk: AnyAgent) => makeAgent('lead', ['close', 'clerk'], { agents: [clerk] });

describe.each<[string, (pay: object) => AnyAgent]>([
  ['a required call', (pay) => makeAgent('lead', ['close', 'pay'], CALLS, pay)],
  ['a failed check', (pay) => makeAgent('lead', ['close', 'pay'], CHECK, pay)],
  ['a delegate', (pay) => leadOf(makeAgent('clerk', ['pay'], {}, pay))],
  ['the required call of a delegate', (pay) => leadOf(makeAgent('clerk', ['pay'], CALLS, pay))],
])('with %s', (_title, makeLead) => {
  test.each([
    ['a lost reply', lost],
    ['a reported failure', reported],
  ])('%s waits for a person, who can keep the work', async (_kind, pay) => {
    expect(await runTask([makeLead(pay)])).toMatch(/asks "Is the work of \w+ complete\?/);
    expect(world.splice(0)).toEqual(['close', 'pay']);
    expect(await runTask([makeLead(pay)], { 'unfinished-work': 'keep' })).toBe('Done.');
    expect(world).toEqual(['close', 'pay']);
  });

  test('a declined write is undone without a question', async () => {
    expect(await runTask([makeLead(declined)])).toContain('failed');
    expect(world).toEqual(['close', 'pay', 'reopen']);
  });
});

test('a no to the repeat of a required write does not undo the task', async () => {
  const lead = makeAgent('lead', ['close', 'pay', 'pay'], CALLS);
  const asked = await runTask([lead], { '2-2.approval': 'no' });
  expect(asked).toContain('The answer has also failed a rule: required calls are missing: pay');
  expect(world).toEqual(['close', 'pay']);
});

test('a person can undo the task, or send the answer back, instead of the failure of a check', async () => {
  const moves = ['close', 'pay', 'answer', 'answer', 'answer', 'transfer'];
  const lead = makeAgent('lead', moves, CHECK, reported);
  expect(await runTask([lead], { 'unfinished-work': 'undo' })).toContain('A person chose to undo the work');
  expect(world.splice(0)).toEqual(['close', 'pay', 'reopen']);
  expect(await runTask([lead], { 'unfinished-work': 'continue', 'unfinished-work-2': 'keep' })).toBe('Done.');
  expect(world).toEqual(['close', 'pay', 'transfer']);
});

test("a yes to a delegate's next write does not settle its lost reply", async () => {
  const lead = leadOf(makeAgent('clerk', ['pay', 'transfer']));
  expect(await runTask([lead], { '2.approval': 'yes' })).toContain('Is the work of lead complete?');
  expect(world).toEqual(['close', 'pay', 'transfer']);
});

test('the question says that a compensation takes a lost write back', async () => {
  const pay = { compensate: () => void world.push('refund') };
  const asked = await runTask([makeAgent('lead', ['pay'], {}, pay)]);
  expect(asked).toContain('The compensation of pay takes such a call back, also if you keep the work.');
  expect(world).toEqual(['pay', 'refund']);
  expect(await runTask([makeAgent('lead', ['pay'])])).not.toContain('compensation');
});

test.each([
  ['asks after a lost reply', lost, /An earlier write of pay got no answer/, ['pay']],
  ['runs after a declined write', declined, /^Done/, ['pay', 'transfer']],
])("a replacement's other write %s", async (_title, pay, ending, expected) => {
  const first = makeAgent('first', ['pay', 'fail'], { skills: ['paying'] }, pay);
  const second = makeAgent('second', ['transfer'], { skills: ['paying'] });
  expect(await runTask([first, second])).toMatch(ending);
  expect(world).toEqual(expected);
});
