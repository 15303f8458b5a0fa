// The writes after a lost reply, a reported failure or a reworded request, for each kind of write. `lost-replies.system.test.ts` has chats and rows.
import { ToolLoopAgent, stepCountIs } from 'ai';
import { type AnyAgent, defineTeam, modelAgent } from '../../../src';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import { ScriptedModel, callTask } from '../../../src/testing';
import { RemoteBrowser, breakStream } from '../mcp/remote-browser';
import { type Move, makeAgent, makeTask, tools as travelTools, useMoves } from '../rules/travel';
import { bank, bankTools, makeCoder, sdkTools, useBank } from './bank';

const model = useMoves();
useBank();
const END: Move = { kind: 'answer', text: 'Done.' };
const RUNS = 'May the tool stop run';
const LOST = 'got no answer, and may have had its effect';
const REPORTED = 'An equal call has reported a failure';
const EQUAL = 'An equal call has already run';

const tools = bankTools;
const clerk = makeAgent('clerk', { tools, agents: [makeCoder('teller', 1)] });
const manager = makeAgent('manager', { tools, agents: [clerk] });
const cashier = makeCoder('cashier', 1);
const options = {
  tools,
  agents: [
    clerk,
    manager,
    { agent: makeAgent('sampler', { tools, agents: [] }), repeatable: true },
    { agent: makeCoder('coder', 2), onFailure: 'return' },
    { agent: makeCoder('single', 1), onFailure: 'return' },
    { agent: makeCoder('approved', 1), approval: true },
  ],
  handoffs: [makeAgent('desk', { tools, agents: [clerk] }), cashier],
};
const lead = makeAgent('lead', options);

/** Resolves to the message of the first question without an answer. */
function play(moves: Record<string, Move[]>, agent: AnyAgent = lead, answers = {}): Promise<string> {
  model.script(Object.fromEntries(Object.entries(moves).map(([name, own]) => [name, [...own, 'stop']])));
  const config = defineTeam({ agents: [agent], tasks: [makeTask(agent)] });
  return callTask('run-lead', {}, { config, answers, full: true }).then(
    () => 'completed',
    (error: Error & { type?: string }) =>
      error.type === 'QuestionAsked' ? error.message : Promise.reject(error),
  );
}

/** A title, the moves, a part of the first question, and the number of payments that stand. */
type Row = [string, Record<string, Move[]>, string, number];

const listKeyedRows = (name: string): Row[] => [
  [`${name}: an equal call`, { lead: [`${name}:lost`, `${name}:lost`] }, RUNS, 1],
  [`${name}: a write after that`, { lead: [`${name}:lost`, `${name}:lost`, 'other'] }, RUNS, 2],
  [`${name}: a call after a refusal`, { lead: [`${name}:refused`, name] }, RUNS, 1],
];

test.each<Row>([
  ...['own', 'sdk', 'undoable', 'optional', 'coder'].flatMap(listKeyedRows),
  ...['own', 'sdk', 'optional', 'coder'].map(
    (name): Row => [`${name}: a reworded call`, { lead: [`${name}:lost`, name] }, LOST, 1],
  ),
  ...['ownKeyless', 'sdkKeyless', 'undoableKeyless', 'repeatable', 'single'].map(
    (name): Row => [`${name}: an equal call`, { lead: [`${name}:lost`, `${name}:lost`] }, LOST, 1],
  ),
  ['undoable: a reworded call', { lead: ['undoable:lost', 'undoable'] }, LOST, 0],
  ['another tool', { lead: ['own:lost', 'other'] }, LOST, 1],
  ['a read', { lead: ['own:lost', 'look'] }, RUNS, 1],
  ['another tool after a tolerated one', { lead: ['optional:lost', 'other'] }, RUNS, 2],
  ['a delegate', { lead: ['own:lost', 'clerk'] }, LOST, 1],
  ['a delegate with an approval', { lead: ['own:lost', 'approved'] }, LOST, 1],
  ['a write in a delegate', { lead: ['clerk'], clerk: ['own:lost', 'own'] }, LOST, 1],
  ["the caller's write", { lead: ['clerk', 'other'], clerk: ['own:lost', END] }, LOST, 1],
  [
    'that write after a second try',
    { lead: ['clerk', 'other'], clerk: ['own:lost', 'own:lost', END] },
    RUNS,
    2,
  ],
  ['a handoff: an equal call', { lead: ['own:lost', 'transfer_to_desk'], desk: ['own:lost'] }, RUNS, 1],
  ['a handoff: another tool', { lead: ['own:lost', 'transfer_to_desk'], desk: ['other'] }, LOST, 1],
  ['a handoff: a tolerated tool', { lead: ['optional:lost', 'transfer_to_desk'], desk: ['other'] }, RUNS, 2],
  ['a handoff to code', { lead: ['own:lost', 'transfer_to_cashier'] }, LOST, 1],
])('after a lost reply, %s', async (_title, moves, question, payments) => {
  expect([await play(moves), bank.payments.size]).toEqual([expect.stringContaining(question), payments]);
});

test.each<[string, Record<string, Move[]>, object, string, number]>([
  ['yes to a tool', { lead: ['own:lost', 'own', 'other'] }, { '2.approval': 'yes' }, RUNS, 3],
  ['no', { lead: ['own:lost', 'own', 'other'] }, { '2.approval': 'no' }, LOST, 1],
  ['yes to a step', { lead: ['own:lost', 'undoable', 'other'] }, { '2.approval': 'yes' }, RUNS, 3],
  ['yes to a delegate', { lead: ['own:lost', 'single', 'other'] }, { 'single-1.approval': 'yes' }, RUNS, 3],
  [
    'yes before a handoff',
    { lead: ['own:lost', 'own', 'transfer_to_desk'], desk: ['other', 'look'] },
    { '2.approval': 'yes' },
    RUNS,
    3,
  ],
])('the answer %s decides whether later writes ask', async (_title, moves, answers, question, payments) => {
  const asked = await play(moves, lead, answers);
  expect([asked, bank.payments.size]).toEqual([expect.stringContaining(question), payments]);
});

/** The last column is the number of requests. All have one key, so one payment stands. */
test.each<Row>([
  ...['own', 'sdk', 'undoable', 'marking', 'undoableMarking'].map(
    (name): Row => [`${name}: an equal call`, { lead: [`${name}:down`, `${name}:down`] }, RUNS, 2],
  ),
  ...['ownKeyless', 'sdkKeyless', 'undoableKeyless'].map(
    (name): Row => [`${name}: an equal call`, { lead: [`${name}:down`, `${name}:down`] }, REPORTED, 1],
  ),
  ['a third call gets the result of the second', { lead: ['own:down', 'own:down', 'own:down'] }, RUNS, 2],
  ['the next write of the answer is skipped', { lead: ['own:down other'] }, RUNS, 1],
  ['an error output skips it too', { lead: ['marking:down other'] }, RUNS, 1],
  ['a read skips nothing', { lead: ['look other'] }, RUNS, 1],
  ["an agent's output counts as completed", { lead: ['single:down', 'single:down'] }, RUNS, 1],
  ['a handoff keeps the key', { lead: ['own:down', 'transfer_to_desk'], desk: ['own:down'] }, RUNS, 2],
  [
    'a handoff keeps the doubt',
    { lead: ['ownKeyless:down', 'transfer_to_desk'], desk: ['ownKeyless:down'] },
    REPORTED,
    1,
  ],
])('after a reported failure, %s', async (_title, moves, question, requests) => {
  const asked = await play(moves);
  expect([asked, bank.requests.length, bank.payments.size]).toEqual([
    expect.stringContaining(question),
    requests,
    1,
  ]);
});

const AGAIN = ['clerk', 'clerk:again'];
const twice = (move: string): Move[] => [move, END, move, END];

test.each<Row>([
  ...['own', 'sdkKeyless', 'undoable', 'teller'].map(
    (name): Row => [`gets the first result of ${name}`, { lead: AGAIN, clerk: twice(name) }, RUNS, 1],
  ),
  ['may write another input', { lead: AGAIN, clerk: ['own', END, 'own:Oslo', END] }, RUNS, 2],
  ['asks if it insists', { lead: AGAIN, clerk: ['own', END, 'own', 'own'] }, EQUAL, 1],
  ['asks after its own other write', { lead: AGAIN, clerk: ['own', 'undoable', END, 'own'] }, EQUAL, 2],
  [
    "asks after its caller's write",
    { lead: ['clerk', 'other', 'clerk:again'], clerk: twice('own') },
    EQUAL,
    2,
  ],
  [
    'knows the call before the last',
    { lead: [...AGAIN, 'clerk:once-more'], clerk: ['own', END, END, 'own', END] },
    RUNS,
    1,
  ],
  ['keeps the key of a lost reply', { lead: AGAIN, clerk: twice('optional:lost') }, RUNS, 1],
  ['asks after a lost reply', { lead: AGAIN, clerk: ['optional:lost', END, 'optional'] }, LOST, 1],
  ['keeps the key of a reported failure', { lead: AGAIN, clerk: twice('own:down') }, RUNS, 1],
  [
    'knows the write of a nested delegate',
    { lead: ['manager', 'manager:again'], manager: twice('clerk'), clerk: twice('own') },
    RUNS,
    1,
  ],
  [
    'knows its write before a handoff',
    { lead: ['clerk', 'transfer_to_desk'], desk: ['clerk:again'], clerk: twice('own') },
    RUNS,
    1,
  ],
  ['repeats a repeatable tool', { lead: AGAIN, clerk: twice('repeatable') }, RUNS, 2],
  ['repeats all if it is repeatable', { lead: ['sampler', 'sampler:again'], sampler: twice('own') }, RUNS, 2],
])('a delegate that is called in other words %s', async (_title, moves, question, payments) => {
  expect([await play(moves), bank.payments.size]).toEqual([expect.stringContaining(question), payments]);
});

test('a delegate writes again if a person allows the repeat of its call', async () => {
  const moves = { lead: ['clerk', 'clerk', 'clerk'], clerk: twice('own') };
  const asked = await play(moves, lead, { 'clerk-3.approval': 'yes' });
  expect([asked, bank.payments.size]).toEqual([expect.stringContaining(RUNS), 2]);
});

test('the model reads a reported failure unchanged, and may write another input', async () => {
  expect(await play({ lead: ['ownKeyless:down', 'ownKeyless'] })).toContain(RUNS);
  expect(model.read()).toContain('{"success":false}\n');
});

test('the undo of a second try gets the key that it has used', async () => {
  const undone: string[] = [];
  const undoable = {
    ...tools.undoable,
    compensate: ({ action }: { action: string }) => void undone.push(action),
  };
  const agent = makeAgent('lead', { tools: { undoable, crash: travelTools.crash } });
  await expect(play({ lead: ['undoable:down', 'undoable:down', 'crash'] }, agent)).rejects.toThrow('Broken');
  expect([undone, new Set(undone).size]).toEqual([bank.requests, 1]);
});

test.each(['own:lost', 'own:down'])('%s leaves its place under `calls` to the second try', async (move) => {
  const agent = makeAgent('lead', { ...options, calls: { own: 1 } });
  const asked = await play({ lead: [move, move] }, agent);
  expect([asked, bank.requests.length]).toEqual([expect.stringContaining(RUNS), 2]);
});

/** Returns a ToolLoopAgent whose model makes one of the `calls` in each answer. */
function makeLoopAgent(calls: readonly string[]): AnyAgent {
  const script = ({ turn }: { turn: number }) => {
    const [name, to = 'Rome'] = (calls[turn - 1] ?? 'stop').split(':') as [string, string?];
    return { kind: 'answer', toolCalls: [{ name, input: { to } }] } as const;
  };
  const all = { ...sdkTools, stop: sdkTools.other };
  const trusted = { trusted: true };
  return modelAgent({
    name: 'lead',
    description: 'Pays',
    agent: new ToolLoopAgent({
      model: ScriptedModel.imitate('openai/gpt-6-luna', script),
      tools: all,
      stopWhen: stepCountIs(10),
    }),
    rights: { sdk: trusted, sdkKeyless: trusted, other: trusted, stop: { effect: 'read', approval: true } },
  });
}

test.each([
  [['sdk:lost', 'sdk:lost'], RUNS],
  [['sdk:lost', 'other'], LOST],
  [['sdk:down', 'sdk:down'], RUNS],
  [['sdkKeyless:down', 'sdkKeyless:down'], REPORTED],
  [['sdkKeyless:lost', 'sdkKeyless:lost'], LOST],
])('a ToolLoopAgent that calls %j pays once', async (calls, question) => {
  const asked = await play({}, makeLoopAgent(calls));
  expect([asked, bank.payments.size]).toEqual([expect.stringContaining(question), 1]);
});

describe('an MCP write', () => {
  const remote = new RemoteBrowser();
  beforeAll(() => remote.start());
  afterAll(() => closeMcpServers().then(() => remote.close()));
  const makeShop = (): AnyAgent =>
    makeAgent('lead', { tools, mcp: { browser: { url: remote.url, tools: { buy: { trusted: true } } } } });

  test.each(['browser_buy', 'browser_buy:Oslo', 'other'])('without an answer holds up %s', async (next) => {
    remote.troubles.push(breakStream);
    expect(await play({ lead: ['browser_buy', next] }, makeShop())).toContain(LOST);
  });

  test.each([
    [{ isError: true }, RUNS],
    [{ structuredContent: { ok: false } }, REPORTED],
  ])('with the result %j is answered', async (fields, question) => {
    remote.troubles.push((response, id) => {
      const result = { content: [{ type: 'text', text: 'Timeout' }], ...fields };
      response.writeHead(200, { 'content-type': 'application/json' });
      response.end(JSON.stringify({ jsonrpc: '2.0', id, result }));
    });
    expect(await play({ lead: ['browser_buy', 'browser_buy'] }, makeShop())).toContain(question);
  });
});
