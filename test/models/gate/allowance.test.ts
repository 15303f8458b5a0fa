// The answer `always` on each path of a call, and the questions that never offer it.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { ToolLoopAgent, tool } from 'ai';
import { z } from 'zod';
import { type AnyAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import { callAgent, callTask, crashTest } from '../../../src/testing';
import {
  type Move,
  begun,
  hotel,
  makeAgent,
  makeTask,
  resetWorld,
  tools,
  useMoves,
  visa,
  world,
} from '../rules/travel';

const model = useMoves();
const note = (name: string): string => (world.begun.set(`${world.begun.size}`, name), `${name} confirmed`);

const HINTS = { list: true, get: true, put: false, plain: undefined };
const server = createServer((request, response) => {
  if (request.method !== 'POST') return void response.writeHead(405).end();
  void json(request).then((body) => {
    const { id, method, params } = body as { id?: number; method: string; params: { name: string } };
    const send = (reply: object) =>
      response
        .writeHead(200, { 'content-type': 'application/json' })
        .end(JSON.stringify({ jsonrpc: '2.0', id, ...reply }));
    if (id === undefined) return response.writeHead(202).end();
    if (method === 'tools/call')
      return send({ result: { content: [{ type: 'text', text: note(params.name) }] } });
    if (method === 'tools/list') {
      const listed = Object.entries(HINTS).map(([name, readOnlyHint]) => ({
        name,
        inputSchema: { type: 'object' },
        annotations: { readOnlyHint },
      }));
      return send({ result: { tools: listed } });
    }
    if (method !== 'initialize') return send({ error: { code: -32601, message: 'No such method' } });
    const serverInfo = { name: 'files', version: '1' };
    return send({ result: { protocolVersion: '2025-11-25', capabilities: { tools: {} }, serverInfo } });
  });
});
beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
afterAll(async () => {
  await closeMcpServers();
  server.close();
});

const page = { ...tools.search, trusted: false };
const post = { ...tools.mail, effect: 'write' };
const checked = { ...tools.mail, approval: () => false };
const clerk = makeAgent('clerk');

function makeLead(options: object = {}): AnyAgent {
  return makeAgent('lead', {
    tools: { ...tools, page, post, checked },
    agents: [hotel, visa, { agent: clerk, onFailure: 'return' }],
    handoffs: [makeAgent('desk', { tools: { ...tools, page } })],
    ...options,
  });
}

function withServers(rights: unknown = 'all'): AnyAgent {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/mcp`;
  return makeLead({ mcp: { a: { url, tools: rights }, b: { url, tools: 'all' } } });
}

function wrap(): AnyAgent {
  const inputSchema = z.object({ to: z.string() });
  const agent = new ToolLoopAgent({
    model: 'openai/gpt-6-luna',
    instructions: 'lead',
    tools: {
      page: tool({ inputSchema, execute: () => 'found' }),
      mail: tool({ inputSchema, execute: () => note('mail') }),
    },
  });
  return modelAgent({
    name: 'lead',
    description: 'lead',
    agent,
    rights: { page: { effect: 'read' }, mail: {} },
  });
}

/** The first question gets `always`, and all others `yes`. Resolves to the number of questions. */
async function play(lead: AnyAgent, moves: Record<string, Move[]>): Promise<number> {
  model.script(moves, { byTurn: true });
  const asked = new Set<string>();
  const answers = new Proxy<Record<string, string>>(
    {},
    {
      getOwnPropertyDescriptor: () => ({ enumerable: true, configurable: true }),
      get: (_target, name: string) => ([...asked.add(name)][0] === name ? 'always' : 'yes'),
    },
  );
  const config = defineTeam({ agents: [lead], tasks: [makeTask(lead)] });
  await callTask('run-lead', {}, { config, answers, full: true });
  return asked.size;
}

const thrice = (name: string): Move[] => ['page', `${name}:a ${name}:b`, `${name}:c`];
const onOffOn = (name: string): Move[] => ['on', 'off', 'on', 'off'].map((to) => `${name}:${to}`);

/** The last columns are the numbers of questions and of effects. */
test.each<[string, () => AnyAgent, Move[], number, number]>([
  ['a tool', makeLead, thrice('mail'), 1, 3],
  ['a tool with compensate', makeLead, thrice('seat'), 1, 3],
  ['a delegate', makeLead, thrice('visa'), 1, 3],
  ['a delegate with compensate', makeLead, thrice('hotel'), 1, 3],
  ['a tool of a ToolLoopAgent', wrap, thrice('mail'), 1, 3],
  ['an MCP tool', withServers, thrice('a_put'), 1, 3],
  ['parallel writes', () => makeLead({ parallelWrites: true }), thrice('mail'), 1, 3],
  ['the repeats of a tool', makeLead, onOffOn('mail'), 1, 4],
  ['the repeats of a delegate', makeLead, onOffOn('visa'), 1, 4],
  ['a repeat after untrusted text', makeLead, ['page', ...onOffOn('mail')], 1, 4],
  ['the read-only tools of a server', withServers, ['page', 'a_list', 'a_get'], 1, 2],
  ['a tool after a delegate has run', makeLead, ['page', 'mail:a', 'clerk', 'mail:b'], 1, 2],

  ['no first repeat, which gets the result', makeLead, ['page', 'mail', 'mail'], 1, 1],
  ['no other tool', makeLead, ['page', 'mail', 'post'], 2, 2],
  ['no write of the same server', withServers, ['page', 'a_list', 'a_put'], 2, 2],
  ['no read after a write of the same server', withServers, ['page', 'a_put', 'a_list'], 2, 2],
  ['no read of another server', withServers, ['page', 'a_list', 'b_list'], 2, 2],
  [
    'no hinted tool that the program calls a write',
    () => withServers({ list: {}, get: { effect: 'write' } }),
    ['page', 'a_list', 'a_get'],
    2,
    2,
  ],
  [
    'no hinted tool with an approval',
    () => withServers({ list: {}, get: { approval: true } }),
    ['page', 'a_list', 'a_get'],
    2,
    2,
  ],
])('`always` covers %s', async (_title, make, lead, questions, effects) => {
  expect([await play(make(), { lead }), begun().length]).toEqual([questions, effects]);
});

test('`always` covers no call of the next agent after a handoff', async () => {
  const moves = { lead: ['page', 'mail', 'transfer_to_desk'], desk: ['mail:Oslo'] };
  model.script(moves);
  const lead = makeLead();
  const config = defineTeam({ agents: [lead], tasks: [makeTask(lead)] });
  const called = callTask('run-lead', {}, { config, answers: { '2.approval': 'always' } });
  await expect(called).rejects.toMatchObject({ type: 'QuestionAsked' });
  expect(begun()).toEqual(['mail']);
});

test('`always` covers the later calls in the rows of a batch', async () => {
  model.script({ lead: thrice('mail') }, { byTurn: true });
  const lead = makeLead();
  const row = makeTask(lead);
  const batch = defineTask({
    name: 'batch',
    description: 'Has two rows',
    input: z.object({}),
    run: async (_input, { map }) => (await map(row, [{}, {}])).completed,
  });
  const config = defineTeam({ agents: [lead], tasks: [row, batch] });
  await callTask('batch', {}, { config, answers: { '2.approval': 'always' } });
  expect(begun()).toHaveLength(6);
});

test.each<[string, Record<string, Move[]>]>([
  ['a tool with an approval', { lead: ['page', 'pay'] }],
  ['a tool with an approval function', { lead: ['page', 'checked'] }],
  ['the repeat of an uncertain call', { lead: ['clerk', 'clerk'], clerk: ['mail:lost'] }],
  ['a call after partial work', { lead: ['clerk', 'clerk:again'], clerk: ['mail', 'crash'] }],
])('the question about %s does not offer `always`', async (_title, moves) => {
  await expect(play(makeLead(), moves)).rejects.toThrow(/to be yes or no, got "always"/);
});

test('five equal writes still end the loop after `always`', async () => {
  const lead = ['page', 'mail', 'mail', 'mail', 'mail', 'mail'];
  await expect(play(makeLead(), { lead })).rejects.toThrow(/same/);
  // Each first repeat gets the earlier result.
  expect(begun()).toHaveLength(3);
});

describe('after `always`, a write with a new receipt for each run', () => {
  const receipts = (): AnyAgent => {
    const run = (): string => `${note('mail')} as ${world.begun.size}`;
    return makeAgent('lead', { tools: { page, mail: { ...tools.mail, run } } });
  };

  test('ends the loop after five equal answers', async () => {
    const lead = ['page', ...Array.from({ length: 5 }, () => 'mail')];
    await expect(play(receipts(), { lead })).rejects.toThrow(/same/);
  });

  test('asks again if reads separate its equal calls', async () => {
    const lead = Array.from({ length: 7 }, (_, index) => [`page:${index}`, 'mail']).flat();
    expect(await play(receipts(), { lead })).toBe(2);
  });
});

test('`always` does not cover a call that a person has refused', async () => {
  model.script({ lead: ['page', 'mail:eve', 'mail:ada', 'mail:eve'] }, { byTurn: true });
  const lead = makeAgent('lead', { tools: { page, mail: { ...tools.mail, onFailure: 'return' } } });
  const config = defineTeam({ agents: [lead], tasks: [makeTask(lead)] });
  const answers = { '2.approval': 'no', '3.approval': 'always', '2-2.approval': 'no' };
  await callTask('run-lead', {}, { config, answers, full: true });
  expect(begun()).toHaveLength(1);
});

test('the log has the author of `always`', async () => {
  model.script({ lead: thrice('mail') });
  const answers = { '2.approval': { answer: 'always', by: 'ada', note: 'A known list' } };
  const { decisions } = await callAgent(makeAgent('lead', { tools: { ...tools, page }, agents: [] }), 'Go.', {
    answers,
  });
  expect(decisions).toEqual([
    {
      type: 'toolAllowed',
      rationale: 'ada allowed the tool mail for the rest of the step',
      evidence: { by: 'ada', note: 'A known list' },
    },
  ]);
});

test('`always` survives a crash at any point', async () => {
  model.script({ lead: ['page', 'mail:a mail:b visa:a visa:b', 'mail:c'] }, { byTurn: true });
  const lead = makeAgent('lead', { tools: { page, mail: tools.mail }, agents: [visa] });
  const config = defineTeam({ agents: [lead], tasks: [makeTask(lead)] });
  const answers = { '2.approval': 'always', 'visa-1.approval': 'always' };
  const { waiting } = await crashTest(
    'run-lead',
    {},
    {
      config,
      answers,
      reset: resetWorld,
      // A failed delegate or an expired question leaves some writes out.
      check: () => begun().length <= 5,
    },
  );
  // A lost allowance would lead to a question without an answer.
  expect(waiting.filter(({ schedule }) => !schedule.includes('timeout@'))).toEqual([]);
}, 120_000);

/** Resolves to the first question. */
async function readQuestion(lead: AnyAgent, moves: Move[]): Promise<{ question: string; about?: unknown }> {
  model.script({ lead: moves });
  const config = defineTeam({ agents: [lead], tasks: [makeTask(lead)] });
  const asked: { question: string; about?: unknown }[] = [];
  const onEvent = (event: TaskEvent) => void (event.type === 'questionAsked' && asked.push(event));
  await expect(callTask('run-lead', {}, { config, onEvent, full: true })).rejects.toMatchObject({
    type: 'QuestionAsked',
  });
  return asked[0] ?? { question: '' };
}

test.each(['mail', 'seat', 'visa', 'pay'])('the question about %s lists the later writes', async (name) => {
  const { about } = await readQuestion(makeLead(), ['page', `${name}:a search post:b hotel:c`]);
  expect(about).toMatchObject({
    value: {
      tool: name,
      laterWrites: [
        { tool: 'post', input: { to: 'b' } },
        { tool: 'hotel', input: { to: 'c' } },
      ],
    },
  });
});

test.each<[string, () => AnyAgent, Move[], boolean]>([
  ['a tool without `effect`', makeLead, ['page', 'mail'], true],
  ['its repeat', makeLead, onOffOn('mail'), true],
  ['a tool of a ToolLoopAgent', wrap, ['page', 'mail'], true],
  ['an MCP tool that its server calls a read', withServers, ['page', 'a_list'], true],
  ['an MCP tool without hints', withServers, ['page', 'a_plain'], true],
  ['an MCP tool that its server calls a write', withServers, ['page', 'a_put'], false],
  ['a tool that the program calls a write', makeLead, ['page', 'post'], false],
  ['a tool with compensate', makeLead, ['page', 'seat'], false],
  ['its repeat', makeLead, onOffOn('seat'), false],
  ['a delegate', makeLead, ['page', 'visa'], false],
])(
  "the advice about %s begins with `effect: 'read'` only if that is safe",
  async (_title, make, moves, isSafe) => {
    const { question } = await readQuestion(make(), moves);
    const advice = question.slice(question.indexOf(' If ') + 1);
    expect(/^If \w+ changes nothing, set `effect: 'read'` on it\. If /.test(advice)).toBe(isSafe);
    expect(question.includes('effect')).toBe(isSafe);
  },
);
