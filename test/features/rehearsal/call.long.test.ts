// Records calls with a real server and worker, rehearses them, and compares what the provider has got.
import { randomUUID } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { createAnthropic } from '@ai-sdk/anthropic';
import { Output, ToolLoopAgent, jsonSchema, tool } from 'ai';
import { z } from 'zod';
import { closeMcpServers, defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import type { AgentContext } from '../../../src/activities/agent-context';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { rowTaskId } from '../../../src/core/task/rows';
import { CallRecords } from '../../../src/features/rehearsal/call/call-records';
import { estimateCall } from '../../../src/features/rehearsal/call/rehearse-call';
import type { CallChange } from '../../../src/features/rehearsal/call/types';
import { rehearse as runRehearsal } from '../../../src/features/rehearsal/worker/rehearse';
import type { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import type { ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { TemporaryFolder } from '../../support/temporary-folder';
import { rehearseAll } from './rehearse-all';
import { acceptCutOff } from '../../support/accept-cut-off';

const GPT = 'openai/gpt-6-luna';
const CLAUDE = 'anthropic/claude-haiku-5-5';
const SCOPE = { context: { user: { id: 'ada' } }, tenant: 'acme' };
const model = modelOfFile();
let ran: string[] = [];
let pages = 0;

const noting =
  <Value>(name: string, value?: Value) =>
  (): Value => (ran.push(name), value as Value);
const input = z.object({ fact: z.string() });
const described = { description: 'For tests', input, trusted: true };
const tools = {
  look: { ...described, effect: 'read', run: () => `page ${(pages += 1)}`.padEnd(2000, '.') },
  refund: {
    ...described,
    approval: noting('approval', false),
    allowWritesAfterUntrusted: true,
    run: noting('run', 'ok'),
    compensate: noting('compensate'),
  },
};
const agent = (name: string, more: object = {}): AnyAgent =>
  modelAgent({ name, description: 'For tests', model: CLAUDE, instructions: 'Help.', ...more });
const wrapped = (more: object = {}): AnyAgent =>
  modelAgent({
    name: 'wrapped',
    description: 'For tests',
    maxSteps: 2,
    check: acceptCutOff,
    rights: { refund: { trusted: true } },
    agent: new ToolLoopAgent({
      model: CLAUDE,
      instructions: {
        role: 'system',
        content: 'Help.',
        providerOptions: { anthropic: { cacheControl: { type: 'ephemeral' } } },
      },
      output: Output.object({ schema: input }),
      tools: {
        refund: tool({
          inputSchema: input.refine(noting('refine', true)),
          execute: noting('execute', 'ok'),
          needsApproval: noting('needsApproval', false),
          onInputStart: noting<void>('onInputStart'),
          onInputAvailable: noting<void>('onInputAvailable'),
          toModelOutput: noting('toModelOutput', { type: 'text' as const, value: 'ok' }),
        }),
      },
      stopWhen: noting('stopWhen', false),
      onStepFinish: noting<void>('onStepFinish'),
      onFinish: noting<void>('onFinish'),
      experimental_repairToolCall: noting('repair', Promise.resolve(null)),
      ...more,
    }),
  });
const folder = new TemporaryFolder();
const files = {
  command: process.execPath,
  args: [require.resolve('../../models/mcp/server.js'), folder.path, 'Reads'],
  tools: { read_file: { effect: 'read' } },
};
const helper = agent('helper', { input });
const LIMITED = z.object({ fact: z.string().refine((fact) => fact !== 'tea') });
const PROMPTS = {
  claims: (text: string) => `Claim: ${text}`,
  timed: async (text: string) => (
    await Promise.resolve(), `${text} ${new Date().toISOString()} ${randomUUID()}`
  ),
  careful: async (text: string, { once }: AgentContext) => `${text} ${await once('number', async () => 1)}`,
};
const claims = (more: object = {}): AnyAgent =>
  agent('claims', { tools, input: z.string(), output: input, prompt: PROMPTS.claims, ...more });
const team = defineTeam({
  agents: [
    claims(),
    agent('timed', {
      prompt: PROMPTS.timed,
      instructions: async () => (await Promise.resolve(), `${new Date().toISOString()} or ${Date.now()}`),
    }),
    agent('careful', { prompt: PROMPTS.careful }),
    agent('strict', { tools: { refund: { ...tools.refund, input: LIMITED, onFailure: 'return' } } }),
    agent('reading', {
      tools: {
        look: { ...tools.look, trusted: false },
        refund: { ...described, run: () => 'ok', allowWritesAfterUntrusted: true },
      },
    }),
    agent('repeater', { tools: { refund: { ...described, run: () => 'ok' } } }),
    agent('cautious', {
      tools: { look: { ...tools.look, trusted: false }, refund: { ...described, run: () => 'ok' } },
    }),
    agent('plain', { model: GPT, reasoningEffort: 'low' }),
    agent('clerk', { tools, maxSteps: 40 }),
    agent('typed', { tools, output: input, model: GPT }),
    agent('boss', {
      agents: [helper],
      handoffs: [agent('next', { instructions: (given: unknown) => `Continue ${JSON.stringify(given)}` })],
    }),
    agent('chat', {
      tools: { ...tools, locate: described },
      agents: [{ agent: helper, background: true }],
      instructions: (text: string) => `Answer ${text}`,
    }),
    agent('coder', { workspace: { sandbox: noting('sandbox'), from: noting('from') } }),
    agent('backed', { tools, model: ['openai/gpt-6-sol', CLAUDE], reasoningEffort: 'low' }),
    agent('short', { tools, maxSteps: 2, instructions: 'Help. '.repeat(500) }),
    agent('picked', {
      model: undefined,
      tools,
      reasoningEffort: 'low',
      prepare: (text: string, { tenant }: AgentContext) =>
        tenant === 'acme' && text.startsWith('use:')
          ? { model: GPT, activeTools: ['look'], maxSteps: 2 }
          : {},
    }),
    agent('secret', { model: GPT, providerOptions: { openai: { user: 'key-123' } } }),
    agent('personal', {
      memory: { per: 'user.id' },
      prompt: (text: string) => noting('prompt', text)(),
      async instructions(text: string, { context, tenant, knowledge }: AgentContext) {
        ran.push('instructions');
        return JSON.stringify([text, context, tenant, await knowledge.per('user.id').set('facts').values()]);
      },
    }),
    defineAgent({
      name: 'briefing',
      description: 'For tests',
      input: z.string(),
      output: z.unknown(),
      async act(text, { knowledge, call }) {
        const facts = knowledge.per('user.id').set('facts');
        facts.add('Is in a hurry');
        const answer = await call({ name: 'personal' } as AnyAgent, text);
        await facts.remove('Is in a hurry');
        return answer;
      },
    }),
    wrapped(),
    agent('reader', { mcp: { files } }),
    defineAgent({
      name: 'code',
      description: 'For tests',
      input: z.string(),
      output: z.string(),
      act: async (prompt, context) =>
        (await new ToolLoopAgent({ model: context.model(GPT) }).generate({ prompt })).text,
    }),
  ],
});
const { tasks } = defineTeam({
  tasks: team.agents.map((one) =>
    defineTask({
      name: `ask-${one.name}`,
      description: 'For tests',
      input: z.string(),
      run: (text, { call }) => call(one, text),
    }),
  ),
});

const calling = (name: string): ScriptedReply => ({
  kind: 'answer',
  reasoning: 'Next.',
  toolCalls: [{ name, input: { fact: 'tea' } }],
});

/** Calls the tools that the last user message lists after `use:`, one per answer. */
function reply({
  messages,
  tools: offered,
  model: name,
  outputSchema,
  mustCall,
}: ScriptedRequest): ScriptedReply {
  if (name === 'gpt-6-sol') return { kind: 'error', status: 503 };
  const asked = messages.findLastIndex(({ role }) => role === 'user');
  const answers = messages.slice(asked).filter(({ role }) => role === 'assistant').length;
  const next = /use:([\w,]+)/.exec(messages[asked]?.text ?? '')?.[1]?.split(',')[answers] ?? '';
  if (offered.some((one) => one.name === next)) return calling(next);
  return outputSchema || mustCall ? { kind: 'answer', output: { fact: 'tea' } } : 'Done.';
}

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre(team.agents, { tasks });
});
afterAll(async () => {
  await cadre.close();
  folder.remove();
});
beforeEach(() => {
  model.becomes(reply);
  model.calls.length = 0;
});
afterEach(() => jest.restoreAllMocks());

async function record(name: string, text: string): Promise<string> {
  const task = await cadre.client.start(`ask-${name}`, text, SCOPE);
  await task.result();
  return task.id;
}

/** Computed instructions get a cache breakpoint only from their second use. Here, only agents with Claude have them. */
function omitComputedBreakpoints({ system, ...body }: Record<string, unknown>): object {
  const isComputed = Array.isArray(system) && !system[0].text.startsWith('Help.');
  if (!isComputed) return { ...body, system };
  return { ...body, system: system.map(({ cache_control: _breakpoint, ...block }) => block) };
}

/** Returns the bodies of the answered requests since the last call. */
function takeBodies(): string[] {
  const answered = model.calls
    .splice(0)
    .filter((call) => typeof call.reply === 'string' || call.reply?.kind === 'answer');
  return answered.map(({ request }) => JSON.stringify(omitComputedBreakpoints(request.body), null, 1)).sort();
}

function rehearse(id: string, change: CallChange = {}, agents: readonly AnyAgent[] = team.agents) {
  ran = [];
  return rehearseAll({ records: new CallRecords(cadre.client), config: { agents } }, id, change);
}

function runGate(id: string, agents: readonly AnyAgent[]) {
  const options = { only: { id }, budget: { calls: 99 }, maxChanged: 99, scorer: () => 1 };
  return runRehearsal(cadre.client, { team: { agents }, ...options });
}

async function listUntried(id: string, agents?: readonly AnyAgent[]): Promise<string[]> {
  const calls = await rehearse(id, {}, agents);
  return [...new Set(calls.flatMap((call) => (call.kind === 'rehearsed' && call.untried) || []))];
}

/** Returns the bodies that a rehearsal and its baseline send. */
async function repeat(id: string): Promise<string[][]> {
  await rehearse(id, { baseline: true });
  const baseline = takeBodies();
  expect(await listUntried(id)).toEqual([]);
  return [takeBodies(), baseline];
}

describe('with an unchanged configuration, the provider gets the original requests', () => {
  test.each([
    ['plain', 'Hello', 1],
    ['clerk', 'use:look,refund', 3],
    ['typed', 'use:look', 2],
    ['boss', 'use:helper,transfer_to_next', 4],
    ['coder', 'use:read_file', 2],
    ['backed', 'use:look,look', 3],
    ['short', 'use:look,look', 2],
    ['picked', 'use:look,look', 2],
    ['secret', 'Hello', 1],
    ['timed', 'Hello', 1],
    ['careful', 'Hello', 1],
    ['strict', 'use:refund', 2],
    ['reading', 'use:look,refund', 3],
    ['wrapped', 'use:refund', 2],
  ])('of the agent %s, and none of its tools and hooks runs', async (name, text, count) => {
    const id = await record(name, text);
    const sent = takeBodies();
    expect(sent).toHaveLength(count);
    expect(await repeat(id)).toEqual([sent, sent]);
    expect([...new Set(ran)]).toEqual(name === 'wrapped' ? ['refine'] : []);
  });

  test('of a turn with earlier turns, a file, job tools and a browser tool', async () => {
    const thread = cadre.client.thread('chat', { agent: 'chat' });
    await (await thread.send('use:look', { files: [new File(['%PDF-1.4'], 'a.pdf')] })).result();
    takeBodies();
    const turn = await thread.send('use:list_jobs');
    await turn.result();
    const sent = takeBodies();
    await (await thread.send('Later')).result();
    takeBodies();
    expect(sent[1]).toContain(btoa('%PDF-1.4'));
    expect(await repeat(turn.id)).toEqual([sent, sent]);
  });

  test('of a step whose memory and knowledge have changed since, and only `instructions` and `prompt` run', async () => {
    const id = await record('personal', 'use:remember');
    const sent = takeBodies();
    await record('personal', 'Hello');
    expect(takeBodies()[0]).toContain('tea');
    expect(await repeat(id)).toEqual([sent, sent]);
    expect(ran).toEqual(['instructions', 'prompt']);
  });

  test('of a delegate that has read a note of its caller', async () => {
    const id = await record('briefing', 'Hello');
    const sent = takeBodies();
    expect(sent[0]).toContain('Is in a hurry');
    expect(await repeat(id)).toEqual([sent, sent]);
  });

  test('of a turn whose instructions leave out a fact of its chat', async () => {
    const thread = cadre.client.thread('facts', { agent: 'personal', ...SCOPE, tenant: 'facts' });
    await (await thread.send('use:remember')).result();
    takeBodies();
    const turn = await thread.send('Hello');
    await turn.result();
    const sent = takeBodies();
    expect(sent[0]).toContain('It is empty.');
    expect(await repeat(turn.id)).toEqual([sent, sent]);
  });

  test('of an agent with an MCP server, which is not started', async () => {
    const id = await record('reader', 'Hello');
    await closeMcpServers();
    const sent = takeBodies();
    await rehearse(id, {}, [agent('reader', { mcp: { files: { ...files, args: ['missing.js'] } } })]);
    expect(takeBodies()).toEqual(sent);
  });

  test('of a batch row', async () => {
    const batch = await cadre.client.batch({ task: 'ask-personal', rows: ['use:recall'], ...SCOPE });
    for await (const row of batch.results()) expect(row).toMatchObject({ row: 1 });
    const sent = takeBodies();
    expect(sent).toHaveLength(2);
    expect(await repeat(rowTaskId(batch.id, 1))).toEqual([sent, sent]);
  });

  test('of a batch row with the default prompt', async () => {
    const batch = await cadre.client.batch({ task: 'ask-typed', rows: ['Hello'] });
    for await (const row of batch.results()) expect(row).toMatchObject({ row: 1 });
    const sent = takeBodies();
    expect(await repeat(rowTaskId(batch.id, 1))).toEqual([sent, sent]);
  });

  test('of the ballots of a vote', async () => {
    const steps = [
      {
        id: 'poll',
        instruction: 'Choose',
        input: 'Hello',
        vote: { agents: ['personal', 'plain'], quorum: 'unanimous' as const },
      },
    ];
    const task = await cadre.client.start({
      goal: 'Vote',
      plan: { steps },
      context: { user: { id: 'bob' } },
    });
    await task.result();
    const sent = takeBodies();
    expect(sent).toHaveLength(2);
    expect(await repeat(task.id)).toEqual([sent, sent]);
  });

  test('of a step that was steered', async () => {
    const writes = jest.spyOn(cadre.client.artifacts, 'record');
    let saying: Promise<unknown> | undefined;
    model.becomes(async (request) => {
      saying ??= cadre.client.task('steered').say('In French');
      const find = (): number =>
        writes.mock.calls.findIndex(([, content]) => Buffer.from(content).includes('In French'));
      await until(() => find() >= 0);
      await writes.mock.results[find()]?.value;
      return reply(request);
    });
    await (await cadre.client.start('ask-clerk', 'use:look', { id: 'steered' })).result();
    await saying;
    const sent = takeBodies();
    expect(sent.join()).toContain('In French');
    expect(await repeat('steered')).toEqual([sent, sent]);
  });

  test('before and after summaries, which are not rehearsed', async () => {
    pages = 0;
    model.becomes(({ bytes, system }) => {
      if (bytes > 12_000) return { kind: 'error', status: 400, message: 'prompt is too long' };
      return system.startsWith('Summarise') || pages >= 8 ? 'Done.' : calling('look');
    });
    const id = await record('clerk', 'Read');
    const sent = takeBodies().filter((body) => !body.includes('Summarise the work'));
    expect(await repeat(id)).toEqual([sent, sent]);
    expect(await rehearse(id)).toContainEqual(expect.objectContaining({ reason: 'summary' }));
    expect(await runGate(id, team.agents)).toMatchObject({
      problems: [],
      notRehearsed: [{ reason: 'summary' }],
    });
  });
});

describe('after a change', () => {
  let id: string;
  let sent: string[];
  beforeAll(async () => {
    model.becomes(reply);
    takeBodies();
    id = await record('clerk', 'use:look,refund');
    sent = takeBodies();
  });
  const changed = [agent('clerk', { model: GPT, instructions: 'Refuse.', tools: { look: tools.look } })];

  test('the local model, instructions and tools get the recorded conversation', async () => {
    const look = { toolCalls: [{ name: 'look', input: { fact: 'tea' }, writes: false }] };
    expect(await rehearse(id, {}, changed)).toMatchObject([
      { recorded: { model: CLAUDE, ...look }, answer: { model: GPT, ...look } },
      { recorded: { toolCalls: [{ name: 'refund', writes: true }] }, answer: { toolCalls: [] } },
      { answer: { text: 'Done.' } },
    ]);
    expect(model.calls[2]?.request.system).toMatch(/^Refuse/);
  });

  test('the baseline still sends the original requests', async () => {
    await rehearse(id, { baseline: true }, changed);
    expect(takeBodies()).toEqual(sent);
  });

  test('a given model and given instructions replace the local ones', async () => {
    const change = { model: GPT, instructions: 'Rhyme.' };
    await rehearse(id, change);
    expect(model.calls[2]?.request).toMatchObject({
      model: 'gpt-6-luna',
      system: expect.stringMatching(/^Rhyme/),
    });
    const records = new CallRecords(cadre.client);
    const calls = await records.list(id);
    const { host } = new URL(process.env['OPENAI_BASE_URL'] ?? '');
    expect(
      await Promise.all(calls.map(({ ref }) => estimateCall({ records, config: team }, ref, change))),
    ).toMatchObject(
      calls.map(({ usage }) => ({ provider: 'openai', host, expected: { tokens: usage?.tokens } })),
    );
  });

  test('instructions can read knowledge, but each write throws, and the store stays as it is', async () => {
    const list = () => readdirSync((cadre.client.artifacts as FileArtifactStore).folder, { recursive: true });
    const before = list();
    async function instructions(_input: unknown, context: AgentContext): Promise<string> {
      const { knowledge, artifacts } = context;
      const writes = [
        () => context.once('mail', noting('once', Promise.resolve(1))),
        () =>
          context.calls.run({
            kind: 'tool',
            name: 'mail',
            request: 1,
            run: noting('call', Promise.resolve(1)),
          }),
        () => context.checkpoint(1),
        () => context.model(GPT),
        () => artifacts.put(Buffer.from('new')),
        () => artifacts.record('new', Buffer.from('new')),
        () => knowledge.set('notes').add('new'),
        () => knowledge.per('user.id').set('notes').add('new'),
      ];
      await Promise.all([knowledge.set('notes').values(), knowledge.per('user.id').set('notes').values()]);
      const ends = await Promise.allSettled(writes.map(async (write) => write()));
      return `${ends.filter(({ status }) => status === 'fulfilled').length} writes`;
    }
    await rehearse(id, {}, [agent('clerk', { instructions, memory: { per: 'user.id' } })]);
    expect(model.calls[0]?.request.system).toMatch(/^0 writes/);
    expect([ran, list()]).toEqual([[], before]);
  });

  test.each<[string, ScriptedReply]>([
    ['was refused', { kind: 'answer', refusal: 'No.' }],
    ['was cut off', { kind: 'answer', text: 'I will now', finish: 'length' }],
    ['is empty', { kind: 'answer', text: ' ' }],
  ])('an answer that %s does not pass as another text', async (problem, answer) => {
    model.becomes(() => answer);
    expect((await rehearse(id))[2]).toMatchObject({
      reason: 'answerUnusable',
      message: expect.stringContaining(problem),
    });
  });

  test('the call of a removed tool does not pass as equal', async () => {
    model.becomes(() => calling('refund'));
    expect((await rehearse(id, {}, changed))[1]).toMatchObject({
      reason: 'answerUnusable',
      message: expect.stringContaining('calls refund'),
    });
  });

  test('an input that the new schema refuses does not pass as equal', async () => {
    model.becomes(() => calling('refund'));
    const refund = { ...tools.refund, input: input.extend({ reason: z.string() }) };
    expect((await rehearse(id, {}, [agent('clerk', { tools: { ...tools, refund } })]))[1]).toMatchObject({
      reason: 'answerUnusable',
      message: expect.stringContaining('its input for refund'),
    });
  });

  const login = { url: 'http://127.0.0.1:7362/mcp', tools: 'all', authProvider: noting('login') };
  test.each<[string, AnyAgent]>([
    ['agentMissing', helper],
    ['prepareStep', { ...wrapped({ prepareStep: noting('hook') }), name: 'clerk' }],
    ['prepareCall', { ...wrapped({ prepareCall: noting('hook') }), name: 'clerk' }],
    ['providerTool', agent('clerk', { tools: { search: createAnthropic().tools.webSearch_20250305() } })],
    ['providerTool', agent('clerk', { providerOptions: { anthropic: { mcpServers: [] } } })],
    ['providerTool', agent('clerk', { model: 'openrouter/openai/gpt-6-luna:online' })],
    ['mcpLogin', agent('clerk', { mcp: { crm: login } })],
    ['calledByCode', { ...agent('clerk'), act: noting('act') }],
    ['setupFailed', agent('clerk', { instructions: () => '' })],
  ])('nothing is sent for the reason %s', async (reason, local) => {
    expect(await rehearse(id, {}, [local])).toMatchObject([{ reason }, { reason }, { reason }]);
    expect([ran, model.calls]).toEqual([[], []]);
  });

  test('calls whose records are missing still count, as not rehearsed', async () => {
    const records = new CallRecords({ temporal: cadre.client.temporal, artifacts: new MemoryArtifacts() });
    expect(await rehearseAll({ records, config: team }, id)).toMatchObject(
      sent.map(() => ({ reason: 'dataMissing' })),
    );
  });
});

describe('a change that an equal answer does not show', () => {
  let id: string;
  beforeAll(async () => {
    model.becomes(reply);
    id = await record('claims', 'use:look,refund');
  });
  const withTool = (name: keyof typeof tools, more: object) => ({
    tools: { ...tools, [name]: { ...tools[name], ...more } },
  });
  const upper = z.object({ fact: z.string().transform((fact) => fact.toUpperCase()) });
  const conditional = {
    inputSchema: jsonSchema({ type: 'object', not: { required: ['fact'] } }),
    execute: () => 'ok',
  };

  test.each<[string, object]>([
    ['`prompt` of claims gives another', { prompt: (text: string) => `Be generous. Claim: ${text}` }],
    ['`prompt` of claims gives another', { prompt: (text: string) => `Case: ${text}` }],
    ['`prompt` of claims gives another', { prompt: undefined }],
    ['`prompt` of claims gives another', { input: z.string().toUpperCase() }],
    ['`prompt` of claims cannot be checked', { prompt: PROMPTS.careful }],
    ['`input` of claims refuses', { input: z.number() }],
    ['`output` of claims refuses', { output: LIMITED }],
    ['`output` of claims gives another', { output: upper }],
    ['The schema of refund refuses', withTool('refund', { input: LIMITED })],
    ['gives the tool another value', withTool('refund', { input: upper })],
    [
      'gives the tool another value',
      withTool('refund', { input: input.extend({ sum: z.number().default(9) }) }),
    ],
    ['cannot check, such as', { tools: { ...tools, refund: conditional } }],
    ['asks less often', withTool('refund', { approval: false })],
    ['asks more often', withTool('refund', { approval: true })],
    ['`trusted` of look', withTool('look', { trusted: false })],
    ['`effect` of look', withTool('look', { effect: 'write' })],
    ['`maxResultBytes` of look', withTool('look', { maxResultBytes: 1024 })],
  ])('is reported: %s', async (message, more) => {
    expect(await listUntried(id, [claims(more)])).toContainEqual(expect.stringContaining(message));
  });

  test('fails a gate with any maximum', async () => {
    expect(await runGate(id, [claims({ prompt: undefined })])).toMatchObject({
      changed: 0,
      untried: [{ steps: 1 }],
      problems: ['The rehearsal cannot try 1 change'],
    });
  });

  test('is reported if a schema accepts more, or a write needs approval after untrusted text', async () => {
    expect(await listUntried(await record('strict', 'use:refund'), [agent('strict', { tools })])).toEqual([
      expect.stringContaining('accepts an input that it had refused'),
    ]);
    const restricted = { look: { ...tools.look, trusted: false }, refund: { ...described, run: () => 'ok' } };
    const local = [agent('reading', { tools: restricted })];
    expect(await listUntried(await record('reading', 'use:look,refund'), local)).toEqual([
      expect.stringContaining('asks more often'),
    ]);
  });

  test.each([
    ['repeater', 'use:refund,refund,refund', 'no'],
    ['cautious', 'use:look,refund,refund', 'always'],
  ])('is not reported for the questions of %s, whose rights are unchanged', async (name, text, answer) => {
    const task = await cadre.client.start(`ask-${name}`, text, SCOPE);
    for await (const part of task.parts())
      if (part.type === 'question') await task.answer(part.step, answer, { hash: part.hash });
    expect(await listUntried(task.id)).toEqual([]);
    const asking = agent(name, {
      tools: { ...tools, refund: { ...described, run: () => 'ok', approval: true } },
    });
    expect(await listUntried(task.id, [asking])).toContainEqual(expect.stringContaining('asks more often'));
  });

  test('is reported for the `prompt` of a turn, and next to a random id', async () => {
    const turn = await cadre.client.thread('timed', { agent: 'timed' }).send('Hello');
    await turn.result();
    expect(await listUntried(turn.id)).toEqual([]);
    const prompt = (text: string) => PROMPTS.timed(text.replace('Hello', 'Bye'));
    expect(await listUntried(turn.id, [agent('timed', { prompt })])).toHaveLength(1);
  });

  test('is not reported for other source code with the same behaviour', async () => {
    const prompt = (t: string) => [{ type: 'text', text: ['Claim:', t].join(' ') }];
    const refund = withTool('refund', { input: input.refine(() => true) });
    expect(await listUntried(id, [claims({ prompt, ...refund })])).toEqual([]);
  });
});

test('a new first model also gets the calls that a fallback has answered', async () => {
  const id = await record('backed', 'use:look');
  const answered = { recorded: { model: CLAUDE }, answer: { model: GPT } };
  const local = agent('backed', { tools, model: [GPT, CLAUDE] });
  expect(await rehearse(id, {}, [local])).toMatchObject([answered, answered]);
});

test('a flaw that the recorded answer has too is compared', async () => {
  model.becomes(({ turn }) => [calling('invented'), calling('look')][turn - 1] ?? 'Done.');
  const id = await record('clerk', 'Hello');
  expect((await rehearse(id)).map(({ kind }) => kind)).toEqual(['rehearsed', 'rehearsed', 'rehearsed']);
});

test('the call of a framework is not rehearsed', async () => {
  expect(await rehearse(await record('code', 'Hello'))).toMatchObject([{ reason: 'calledByCode' }]);
});

test('options with free text are not stored, so the baseline needs them unchanged', async () => {
  const id = await record('secret', 'Hello');
  expect(await rehearse(id, { baseline: true }, [agent('secret', { model: GPT })])).toMatchObject([
    { reason: 'requestNotRecorded' },
  ]);
});

test("another provider does not get the headers of the agent's own", async () => {
  const id = await record('wrapped', 'Hello');
  const local = [wrapped({ headers: { 'idempotency-key': 'private' } })];
  takeBodies();
  await rehearse(id, {}, local);
  await rehearse(id, { model: GPT }, local);
  expect(model.calls.map(({ idempotencyKey }) => idempotencyKey)).toEqual(['private', undefined]);
});

test('a fork does not list the calls of its source', async () => {
  const steps = [
    { id: 'one', agent: 'plain', instruction: 'One' },
    { id: 'two', agent: 'plain', instruction: 'Two', needs: ['one'] },
  ];
  const task = await cadre.client.start({ goal: 'Count', plan: { steps } });
  await task.result();
  let number = 0;
  for await (const event of task.events()) if (event.type === 'stepCompleted') number ||= event.number;
  const fork = await cadre.client.fork(task.id, { at: { number } });
  await cadre.client.task(fork.id).result();
  expect(await new CallRecords(cadre.client).list(fork.id)).toMatchObject([{ ref: { step: 'two' } }]);
});

test('a resumed task lists its earlier calls once', async () => {
  const task = await cadre.client.start('ask-clerk', 'use:look', { budget: { calls: 1 } });
  await expect(task.result()).rejects.toThrow(/budget/i);
  const resumed = await task.resume({ budget: { calls: 5 } });
  await resumed.result();
  const records = new CallRecords(cadre.client);
  const calls = [...(await records.list(task.id)), ...(await records.list(resumed.id))];
  expect(new Set(calls.map(({ key }) => key)).size).toBe(takeBodies().length);
});

test('the calls of a long step read each record once', async () => {
  const id = await record('clerk', `use:${'look,'.repeat(30)}`);
  const recall = jest.spyOn(cadre.client.artifacts, 'recall');
  const sent = takeBodies();
  expect(await rehearse(id)).toHaveLength(31);
  expect(takeBodies()).toEqual(sent);
  const names = recall.mock.calls.map(([name]) => name);
  expect(names).toEqual([...new Set(names)]);
});
