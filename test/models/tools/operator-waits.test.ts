// The warnings of `cadre dev` and `cadre doctor` about tools that can wait for an operator.
import { runInNewContext } from 'node:vm';
import { ToolLoopAgent, tool } from 'ai';
import { z } from 'zod';
import { defineAgent, defineTeam, fetchTool, modelAgent } from '../../../src';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { resolveConfig } from '../../../src/assembly/config';
import { waitTask } from '../../../src/models/delegation/wait-task';
import { findOperatorWaits } from '../../../src/models/tools/operator-waits';

const common = { description: 'For tests', instructions: 'Help.', model: 'openai/gpt-6-luna' };
const base = { description: 'For tests', input: z.object({}), run: () => 'ok' };
const find = { ...base, effect: 'read' } as const;
const pay = { ...base, trusted: true };
const sdk = tool({ inputSchema: z.object({}), execute: () => 'ok' });
const worker = modelAgent({ ...common, name: 'worker', tools: { find } });
const writer = modelAgent({ ...common, name: 'writer' });
const payer = modelAgent({ ...common, name: 'payer', trusted: true, tools: { pay } });
const back = modelAgent({ ...common, name: 'back', trusted: true, handoffs: ['front', worker] });
const front = modelAgent({ ...common, name: 'front', trusted: true, handoffs: [back] });
const code = { description: 'For tests', input: z.object({}), output: z.string(), act: () => 'ok' };
const booker = (name: string) => defineAgent({ ...code, name, compensate: () => undefined });
const [flight, hotel] = [booker('flight'), booker('hotel')];
const booking = modelAgent({ ...common, name: 'booking', trusted: true, agents: [hotel] });
const url = 'http://127.0.0.1:1/mcp';

const makeAgent = (options: object): AnyAgent => modelAgent({ ...common, name: 'desk', ...options });
const warnOf = (agent: AnyAgent) =>
  findOperatorWaits(resolveConfig(defineTeam({ agents: [agent] }), __dirname).agents);

test.each<[string, object]>([
  ['only reads', { tools: { find } }],
  ['reads nothing untrusted', { tools: { pay, find: { ...find, trusted: true } }, agents: [payer] }],
  ['has only harmless writes', { tools: { find, pay: { ...pay, allowWritesAfterUntrusted: true } } }],
  ['always asks', { tools: { pay: { ...base, approval: true }, send: { ...sdk, needsApproval: true } } }],
  ['vouches for the input of its delegate', { tools: { find }, agents: [{ agent: payer, trusted: true }] }],
  ['waits', { tools: { pay }, agents: [waitTask({ max: '1 hour' })] }],
  ['has a delegate without tools', { tools: { pay }, agents: [writer] }],
  ['hands over', { tools: { pay }, handoffs: [worker] }],
  [
    'has only exempt jobs',
    { agents: [{ agent: worker, background: true, allowWritesAfterUntrusted: true }] },
  ],
  ['reads only receipts', { agents: [flight, booking] }],
  [
    'has a harmless delegate',
    { tools: { find }, agents: [{ agent: flight, allowWritesAfterUntrusted: true }] },
  ],
  ['has a delegate that reads', { agents: [defineAgent({ ...code, name: 'look', effect: 'read' })] }],
  ['fetches from listed hosts', { tools: { fetch: fetchTool({ allow: ['example.com'] }) } }],
  ['only posts notes', { tools: { find }, board: true }],
  ['has a workspace without a network', { workspace: true }],
])('an agent that %s causes no warning', (_what, options) => {
  expect(warnOf(makeAgent(options))).toEqual([]);
});

test.each<[string, string, object, string[]]>([
  [
    'desk: pay',
    'find',
    { tools: { find, pay } },
    ['`trusted: true` on tools.find.', 'Untrusted: true` on tools.pay.'],
  ],
  ['desk: save', 'save', { tools: { save: { ...base, approval: () => false } } }, ['on tools.save.']],
  ['desk: pay', 'the agent worker', { tools: { pay }, agents: [worker] }, ['on the agent worker.']],
  ['desk: pay', 'the agent worker', { tools: { pay }, agents: [front] }, ['on the agent worker.']],
  ['payer: pay', 'its caller desk', { tools: { find }, agents: [payer] }, ['its entry in `agents` of desk']],
  ['payer: pay', 'its caller desk', { tools: { find }, handoffs: [payer] }, ['on tools.pay.']],
  ['payer: pay', 'its caller desk', { agents: [{ agent: payer, trusted: false }] }, ['on tools.pay.']],
  [
    'desk: worker, cancel_job',
    'the agent worker',
    { agents: [{ agent: worker, background: true }] },
    ['the entry of worker in `agents`'],
  ],
  [
    'desk: git_push',
    'git_log, git_push',
    { mcp: { git: { url, tools: { log: { effect: 'read' }, push: {} } } } },
    ['Untrusted: true` on mcp.git.tools.push.'],
  ],
  ['desk: flight', 'find', { tools: { find }, agents: [flight] }, ['the entry of flight']],
  ['desk: transfer_to_flight', 'find', { tools: { find }, handoffs: [flight] }, ['on tools.find.']],
  ['booking: hotel', 'its caller desk', { tools: { find }, agents: [booking] }, ['the entry of hotel']],
  ['desk: fetch', 'fetch', { tools: { fetch: fetchTool() } }, ['list the hosts in `allow`']],
  ['desk: git_*', 'git_*', { mcp: { git: { url, tools: 'all' } } }, ["in place of 'all'"]],
  ['desk: pay', 'the board', { tools: { pay }, board: true }, ['on tools.pay.']],
  ['desk: forget', 'find', { tools: { find }, memory: { per: 'user' } }, ['on tools.find.']],
  [
    'desk: pay',
    'search',
    {
      tools: {
        pay,
        search: { type: 'provider', id: 'openai.web_search', args: {}, inputSchema: z.object({}) },
      },
    },
    ['on tools.pay.'],
  ],
])('"%s" can wait after text from %s', (writes, sources, options, fixes) => {
  const warnings = warnOf(makeAgent(options));
  expect(warnings.map(({ message }) => message)).toEqual([
    `${writes} can wait for an operator after untrusted text from ${sources}`,
  ]);
  for (const fix of fixes) expect(warnings[0]?.fix).toContain(fix);
});

test('the settings of a ToolLoopAgent are in `rights`', () => {
  const agent = new ToolLoopAgent({ model: common.model, tools: { find: sdk, pay: sdk } });
  const rights = { find: { effect: 'read' }, pay: { trusted: true } } as const;
  const [warning] = warnOf(modelAgent({ name: 'desk', description: 'For tests', agent, rights }));
  expect(warning?.fix).toMatch(/on rights\.find\.\n.*on rights\.pay\./);
});

test('a plain object causes the warnings of defineTeam', () => {
  const config = { agents: [makeAgent({ tools: { find, pay } })] };
  const warnings = findOperatorWaits(resolveConfig(config, __dirname).agents);
  expect(warnings).toHaveLength(1);
  expect(warnings).toEqual(findOperatorWaits(defineTeam(config).agents));
});

test.each<[string, object, string | undefined]>([
  [
    'a tool without `effect`',
    { tools: { pay: base } },
    "If pay changes nothing, set `effect: 'read'` on tools.pay.",
  ],
  [
    'an agent in code',
    { agents: [defineAgent({ ...code, name: 'look' })] },
    "If look changes nothing, set `effect: 'read'` on the agent look.",
  ],
  [
    'an MCP tool',
    { mcp: { git: { url, tools: { log: {} } } } },
    'If git_log changes nothing, and its server says so, set `hints: true` on mcp.git.',
  ],
  ['an MCP tool with `hints`', { mcp: { git: { url, tools: 'all', hints: true } } }, undefined],
  ['a declared write', { tools: { pay: { ...base, effect: 'write' } } }, undefined],
  [
    'a tool with functions',
    { tools: { pay: { ...base, effect: () => 'read', allowWritesAfterUntrusted: () => true } } },
    undefined,
  ],
  ['a tool with `compensate`', { tools: { pay: { ...base, compensate: () => undefined } } }, undefined],
  ['an agent with `compensate`', { board: true, agents: [flight] }, undefined],
  ['a job', { agents: [{ agent: worker, background: true }] }, undefined],
])('the advice for %s offers a read only if it may be one', (_what, options, first) => {
  const [warning] = warnOf(makeAgent(options));
  expect(warning?.fix.match(/^If \S+ changes nothing.*/)?.[0]).toBe(first);
  expect(warning?.fix.includes('changes nothing')).toBe(first !== undefined);
  expect(warning?.marks?.includes('// effect') ?? false).toBe(first?.includes('tools.') ?? false);
});

test('the block of marks changes nothing when it is pasted, and ends the warnings when it is uncommented', () => {
  const options = {
    tools: { find, 'pay-back': { ...base, approval: () => false } },
    mcp: { git: { url, tools: { push: {} } }, wiki: { url, tools: 'all' } },
  };
  const { marks = '' } = warnOf(makeAgent(options)).at(-1) ?? {};
  const paste = (text: string): object => runInNewContext(`({\n${text}\n})`, { ...options }) as object;
  expect(paste(marks)).toEqual(options);
  expect(warnOf(makeAgent(paste(marks.replaceAll('// trusted', 'trusted'))))).toEqual([]);
});
