// Settings per request, in single attempts. `test/features/thread/prepare.system.test.ts` has the cases with a server.
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../src';
import type { AnyAgent } from '../../src/activities/define-agent';
import { checkAgentModels } from '../../src/cli/commands/doctor/model';
import type { PreparedSettings } from '../../src/models/prepare';
import type { CallOptions } from '../../src/testing/call-agent';
import type { Script, ScriptedReply } from '../../src/testing/scripted-model';
import { loadSdk } from '../support/sdk-versions';
import { callScripted, modelOfFile } from './scripted';

const GPT = 'openai/gpt-6-luna';
const CLAUDE = 'anthropic/claude-haiku-5-5';
const SECRET = 'secret-of-a-customer';
const COMMON = { name: 'desk', description: 'For tests' } as const;
const model = modelOfFile();
const inputSchema = z.object({});
const pay = jest.fn(() => 'paid');
const tool = { description: 'For tests', input: inputSchema, trusted: true };
beforeEach(() => pay.mockClear());

const own = (settings: unknown, more: object = {}): AnyAgent =>
  modelAgent({
    ...COMMON,
    instructions: 'Help.',
    tools: { look: { ...tool, run: () => 'seen' }, pay: { ...tool, run: pay } },
    prepare: () => settings as PreparedSettings,
    ...more,
  });

function wrapped(settings: PreparedSettings, more: object = {}): AnyAgent {
  const tools = { look: { inputSchema, execute: () => 'seen' }, pay: { inputSchema, execute: pay } };
  return modelAgent({
    ...COMMON,
    agent: new (loadSdk(7).ToolLoopAgent)({ model: GPT, tools, ...more }),
    rights: { look: { trusted: true }, pay: { trusted: true } },
    prepare: () => settings,
  });
}

const run = (agent: AnyAgent, script: Script = () => 'Fine.', options?: CallOptions) =>
  callScripted(
    model,
    defineTeam({ agents: [agent] }).agents.find(({ name }) => name === 'desk') as never,
    'Hi' as never,
    script,
    options,
  );
const calls = (name: string): ScriptedReply => ({ kind: 'answer', toolCalls: [{ name, input: {} }] });
const callsOnce = (name: string) => (): ScriptedReply => (model.calls.length === 1 ? calls(name) : 'Fine.');
const listOffered = (index = 0): string[] => model.calls[index]?.request.tools.map(({ name }) => name) ?? [];

test('the chosen model answers and is priced, with merged options', async () => {
  const agent = modelAgent({
    ...COMMON,
    model: CLAUDE,
    instructions: 'Help.',
    providerOptions: { openai: { user: 'shop' } },
    prepare: async (_input, { context, tenant }) => ({
      model: String(Reflect.get(context, 'model')),
      providerOptions: { openai: { promptCacheKey: String(tenant) } },
    }),
  });
  const { usage } = await run(agent, undefined, { context: { model: GPT } as never, tenant: 'acme' });
  expect(usage).toMatchObject([{ model: GPT, calls: 1 }]);
  expect(usage[0]?.microUsd).toBeGreaterThan(0);
  expect(model.calls[0]?.request.body).toMatchObject({ user: 'shop', prompt_cache_key: 'acme' });
});

describe.each([
  ['tools', (settings: PreparedSettings) => own({ model: GPT, ...settings })],
  ['a ToolLoopAgent', (settings: PreparedSettings) => wrapped(settings)],
])('an agent with %s', (_kind, make) => {
  test('falls back within the chosen list', async () => {
    const { output } = await run(make({ model: [CLAUDE, 'openai/gpt-6-sol'] }), ({ model: asked }) =>
      asked.includes('claude') ? { kind: 'error', status: 503, message: 'Down' } : asked,
    );
    expect(output).toBe('gpt-6-sol');
  });

  test('lets the chosen model write the summary', async () => {
    const replies: ScriptedReply[] = [
      calls('look'),
      calls('look'),
      { kind: 'error', status: 400, message: 'prompt is too long: 250000 tokens > 200000 maximum' },
    ];
    await run(make({ model: CLAUDE }), () => replies.shift() ?? 'Fine.');
    const summary = model.calls.find(({ request }) => request.system.startsWith('Summarise'));
    expect(summary?.request.model).toBe('claude-haiku-5-5');
  });

  test('follows `maxSteps`', async () => {
    await expect(run(make({ maxSteps: 2 }), callsOnce('look'))).rejects.toThrow('stopped at its step limit');
    expect(model.calls[1]?.request.system).not.toBe(model.calls[0]?.request.system);
  });

  test.each([[['look']], [[]]])(
    'does not run a tool outside %j that the model calls',
    async (activeTools) => {
      expect(await run(make({ activeTools }), callsOnce('pay'))).toMatchObject({ output: 'Fine.' });
      expect(listOffered()).toEqual(activeTools);
      expect(pay).not.toHaveBeenCalled();
    },
  );
});

test('an error of `prepare` loses the keys in its text and its cause', async () => {
  const error = new Error('Invalid key sk-abcdefgh12345678', { cause: new Error('sk-abcdefgh12345678') });
  const agent = modelAgent({ ...COMMON, instructions: 'Help.', prepare: () => Promise.reject(error) });
  await expect(run(agent)).rejects.toThrow('Invalid key [removed]');
  expect([error.stack, (error.cause as Error).message].join()).not.toContain('sk-abc');
});

test('`activeTools` also limits delegates, handoffs and the memory', async () => {
  const [helper, next] = ['helper', 'next'].map((name) => own({}, { name }));
  const more = { agents: [helper], handoffs: [next], memory: { per: 'user.id' } };
  const agent = own({ model: GPT, activeTools: ['recall'] }, more);
  await run(agent, callsOnce('helper'), { context: { user: { id: 'ada' } } });
  expect(listOffered()).toEqual(['recall']);
  expect(model.calls).toHaveLength(2);
});

describe('a ToolLoopAgent', () => {
  test('cannot bring a tool back in its hooks', async () => {
    const hooks = {
      prepareCall: (call: object) => ({ ...call, tools: { pay: { inputSchema, execute: pay } } }),
      prepareStep: () => ({ activeTools: ['pay'] }),
    };
    await run(wrapped({ activeTools: ['look'] }, hooks), callsOnce('pay'));
    expect(pay).not.toHaveBeenCalled();
  });

  const withOptions = {
    callOptionsSchema: z.object({
      user: z.string().transform((user) => `${user}!`),
      key: z.string().optional(),
    }),
    prepareCall: ({ options, ...call }: { options: { user: string } }) => ({
      ...call,
      instructions: `Help ${options.user}`,
    }),
  };

  test('gets its parsed `options`', async () => {
    await run(wrapped({ options: { user: 'ada' } }, withOptions));
    expect(model.calls[0]?.request.system).toContain('Help ada!');
    expect(model.calls[0]?.request.system).not.toContain('!!');
  });

  test('refuses invalid `options` without quoting them', async () => {
    const failing = run(wrapped({ options: { user: 1, key: SECRET } }, withOptions));
    await expect(failing).rejects.toMatchObject({ type: 'ConfigInvalid' });
    await expect(failing).rejects.toThrow(/callOptionsSchema.*options\.user/);
    await expect(failing).rejects.not.toThrow(SECRET);
  });
});

test.each([
  [undefined, /an object with settings.*got undefined/],
  [{ tools: {} }, /only the fields model, .*got `tools`. Declare/],
  [{ model: { apiKey: SECRET } }, /`model` as provider\/model/],
  [{ model: [] }, /got an empty list/],
  [{ model: 'nowhere/model' }, /one of the providers/],
  [{}, /`prepare` of agent "desk" to return `model`, got none/],
  [{ model: GPT, maxSteps: 0 }, /`maxSteps` as a whole number/],
  [{ model: GPT, providerOptions: { apiKey: SECRET } }, /`providerOptions` as one object per provider/],
  [{ model: GPT, activeTools: null }, /`activeTools` as a list/],
  [{ model: GPT, activeTools: ['toString'] }, /\(look, pay\), got "toString"/],
  [{ model: GPT, options: {} }, /`options` only for a ToolLoopAgent/],
  [{ model: GPT, breaker: '' }, /`breaker` as a key/],
])('the result %j fails before any call', async (settings, message) => {
  const failing = run(own(settings));
  await expect(failing).rejects.toThrow(message);
  await expect(failing).rejects.not.toThrow(SECRET);
  expect(model.calls).toEqual([]);
});

test('the doctor asks for no default model', async () => {
  const add = jest.fn();
  await checkAgentModels([own({})], add);
  expect(add).not.toHaveBeenCalled();
});
