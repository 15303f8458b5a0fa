// Each repeated prefix is read from the simulated cache, for all providers and on all paths.
import { createAnthropic } from '@ai-sdk/anthropic';
import { createOpenAI } from '@ai-sdk/openai';
import { z } from 'zod';
import { defineTeam, modelAgent } from '../../../src';
import { callAgent } from '../../../src/testing/call-agent';
import type { ScriptedReply } from '../../../src/testing/scripted-model';
import { PromptCache } from '../../../src/testing/scripted-model/prompt-cache';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { modelOfFile } from '../scripted';

const model = modelOfFile();
const INSTRUCTION_TOKENS = 2000;
/** Size of each question and of each result of a tool. */
const MESSAGE_TOKENS = 500;

let texts = 0;
const makeText = (tokens: number): string => `${(texts += 1)} ${'abc '.repeat(tokens)}`;
const ask = (): string => makeText(MESSAGE_TOKENS);

const access = (): { baseURL: string; apiKey: string } => ({
  baseURL: String(process.env['OPENAI_BASE_URL']),
  apiKey: String(process.env['OPENAI_API_KEY']),
});
const MODELS = {
  Claude: () => 'anthropic/claude-haiku-5-5',
  GPT: () => 'openai/gpt-6-luna',
  'Claude on OpenRouter': () => 'openrouter/anthropic/claude-haiku-5.5',
  'GPT on OpenRouter': () => 'openrouter/openai/gpt-6-luna',
  'an object of Claude': () => createAnthropic(access())('claude-haiku-5-5'),
  'an object of GPT': () => createOpenAI(access())('gpt-6-luna'),
};

function defineAgents(makeModel: (typeof MODELS)[keyof typeof MODELS], index: number) {
  const common = (name: string) => ({
    name: `${name}-${index}`,
    description: 'Helps',
    model: 'openai/gpt-6-luna',
    prepare: () => ({ model: makeModel() }),
    instructions: makeText(INSTRUCTION_TOKENS),
  });
  const tools = { read: { description: 'Reads', input: z.object({}), effect: 'read' as const, run: ask } };
  const clerk = modelAgent({ ...common('clerk'), tools });
  const expert = modelAgent({ ...common('expert'), handoffs: [`desk-${index}`] });
  const computed = makeText(INSTRUCTION_TOKENS);
  return {
    clerk,
    expert,
    sorter: modelAgent(common('sorter')),
    hourly: modelAgent({
      ...common('hourly'),
      providerOptions: { anthropic: { cacheControl: { type: 'ephemeral', ttl: '1h' } } },
    }),
    off: modelAgent({ ...common('off'), tools, providerOptions: { anthropic: { cacheControl: false } } }),
    computing: modelAgent({
      ...common('computing'),
      instructions: (input: unknown) => (input === 'same' ? computed : makeText(INSTRUCTION_TOKENS)),
    }),
    hurried: modelAgent({ ...common('hurried'), tools, maxSteps: 2 }),
    chat: modelAgent(common('chat')),
    personal: modelAgent({ ...common('personal'), memory: { per: 'user' } }),
    manager: modelAgent({ ...common('manager'), tools, agents: [clerk], calls: { read: { min: 1 } } }),
    desk: modelAgent({ ...common('desk'), handoffs: [expert] }),
  };
}

const rows = Object.entries(MODELS).map(([title, makeModel], index) => ({
  title,
  ...defineAgents(makeModel, index),
}));

let cadre: ServerCadre;
beforeAll(async () => {
  const agents = rows.flatMap(({ chat, personal, manager, desk }) => [chat, personal, manager, desk]);
  cadre = await startServerCadre(defineTeam({ agents }).agents);
});
afterAll(() => cadre.close());

/** Answers with one call of the tool whose name has each of these words, in turn. `outage` is an error. */
function script(...words: string[]): void {
  model.calls.length = 0;
  model.becomes(({ tools }): ScriptedReply => {
    const word = words.shift();
    if (word === 'outage') return { kind: 'error', status: 503 };
    const tool = tools.find(({ name }) => word && name.includes(word));
    if (tool === undefined) return 'Done';
    const input = word === 'clerk' ? { input: 'Help' } : {};
    return { kind: 'answer', toolCalls: [{ name: tool.name, input }] };
  });
}

/** Returns the tokens that each request reads and writes, if its instructions start like those of this call. */
function replay(call = 0): { read: number; written: number }[] {
  const cache = new PromptCache();
  const start = model.calls[call]?.request.system.slice(0, 10) ?? '';
  return model.calls
    .filter(({ request }) => request.system.startsWith(start))
    .map(({ request }) => cache.use(request.body))
    .map(({ read, written }) => ({ read, written: Object.values(written).reduce((sum, one) => sum + one) }));
}

/** Returns the reads and writes in multiples of a message. The instructions count as 4. */
function measure(call = 0): number[][] {
  return replay(call).map(({ read, written }) =>
    [read, written].map((tokens) => Math.floor(tokens / MESSAGE_TOKENS)),
  );
}

/** Returns, for each request but the first, the tokens that the one before it has cached and that it does not read. */
function listMisses(used = replay()): number[] {
  const cached = used.map(({ read, written }) =>
    Math.max(read + written, INSTRUCTION_TOKENS + MESSAGE_TOKENS),
  );
  return used.slice(1).map(({ read }, index) => (cached[index] ?? 0) - read);
}

describe.each(rows)('$title', (agents) => {
  it.each(['sorter', 'hourly'] as const)(
    'single calls of the agent %s cache only the instructions',
    async (name) => {
      script();
      await callAgent(agents[name], ask());
      const { usage } = await callAgent(agents[name], ask());
      expect(measure()).toEqual([
        [0, 4],
        [4, 0],
      ]);
      expect(usage[0]?.cachedTokens).toBeGreaterThan(INSTRUCTION_TOKENS);
    },
  );

  it('caches computed instructions from their second use', async () => {
    script();
    for (const input of ['same', 'same', 'same', 'other']) await callAgent(agents.computing, input);
    expect([...measure(), ...measure(3)]).toEqual([
      [0, 0],
      [0, 4],
      [4, 0],
      [0, 0],
    ]);
  });

  it('reads the conversation in a loop, and the instructions in the next step', async () => {
    script('read', 'read');
    await callAgent(agents.clerk, ask());
    expect(listMisses()).toEqual([0, 0]);
    await callAgent(agents.clerk, ask());
    expect(measure().at(-1)).toEqual([4, 1]);
  });

  it('does not write the conversation in the last call of a loop', async () => {
    script('read');
    await callAgent(agents.hurried, ask());
    expect(measure()).toEqual([
      [0, 5],
      [0, 4],
    ]);
  });

  it('sends no breakpoint if `cacheControl` is false', async () => {
    script();
    await callAgent(agents.off, ask());
    expect(JSON.stringify(model.calls[0]?.request.body)).not.toMatch(/cache_control|prompt_cache/);
  });

  it('reads the earlier turns of a chat', async () => {
    script();
    const thread = cadre.client.thread(agents.chat.name, { agent: agents.chat.name });
    for (let turn = 0; turn < 3; turn += 1) await (await thread.send(ask())).result();
    expect(listMisses()).toEqual([0, 0]);
  });

  it('shares the instructions between users with different memories', async () => {
    script();
    for (const user of ['ada', 'bob']) {
      await cadre.client.knowledge.per('user', user).change((all) => all.set('facts').add(`Is ${user}`));
      const thread = cadre.client.thread(`${agents.personal.name}-${user}`, {
        agent: agents.personal.name,
        context: { user } as never,
      });
      await (await thread.send(ask())).result();
    }
    expect(measure()[1]?.[0]).toBe(4);
  });

  it('reads the conversation in a new attempt and after a delegate, also with counted calls', async () => {
    script('read', 'outage', 'clerk');
    const thread = cadre.client.thread(agents.manager.name, { agent: agents.manager.name });
    await (await thread.send(ask())).result();
    expect(listMisses()).toEqual([0, 0, 0]);
  });

  it('reads the instructions after a handoff back, and the conversation in the next turns', async () => {
    script('expert', 'desk');
    const thread = cadre.client.thread(agents.desk.name, { agent: agents.desk.name });
    for (let turn = 0; turn < 3; turn += 1) await (await thread.send(ask())).result();
    expect(measure()[1]?.[0]).toBe(4);
    // A handed conversation is a quote, so it does not start with the agent's own messages.
    expect(listMisses(replay().toSpliced(1, 1))).toEqual([0, 0]);
  });
});
