// Each call of `attempt` is a new attempt of one step. Only the stores and the answers remain, as after a restart.
import { setTimeout as delay } from 'node:timers/promises';
import { ToolLoopAgent, tool } from 'ai';
import { MockLanguageModelV3 } from 'ai/test';
import { z } from 'zod';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { failureDetails, failureInfo } from '../../../src/core/errors/failure-info';
import type { QuestionFailure } from '../../../src/core/task/questions';
import { modelAgent } from '../../../src/models/model-agent';
import type { ModelTool } from '../../../src/models/tools/model-tools';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { type CallOptions, callAgent } from '../../../src/testing/call-agent';
import type { ScriptedToolCall } from '../../../src/testing/scripted-model';
import { teamHash } from '../../../src/workers/hashes/team-hash';
import { Gates } from '../../support/gates';
import { TemporaryFolder } from '../../support/temporary-folder';
import { modelOfFile } from '../scripted';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const COMMON = { name: 'payer', description: 'Pays' } as const;
const MODEL = 'openai/gpt-6-luna';
const input = z.object({ usd: z.number() });
type Payment = z.infer<typeof input>;

let answers: Record<string, NonNullable<CallOptions['answers']>[string]>;
let questions: QuestionFailure[];
let paid: number[];
let attempts: number;
beforeEach(() => {
  answers = {};
  questions = [];
  paid = [];
  attempts = 0;
  model.calls.length = 0;
});

const pay = (usd: number, id?: string): ScriptedToolCall => ({
  name: 'pay',
  input: { usd },
  ...(id && { id }),
});
const lastResult = (): string | undefined => model.calls.at(-1)?.request.messages.at(-1)?.text;

function payer(more: Partial<ModelTool<Payment>>): AnyAgent {
  return modelAgent({
    ...COMMON,
    model: MODEL,
    instructions: 'Pay.',
    tools: {
      pay: { description: 'Pays', input, trusted: true, run: ({ usd }) => paid.push(usd), ...more },
      read: { description: 'Reads a letter', input: z.object({}), effect: 'read', run: () => 'Pay me.' },
    },
  });
}

function attempt(who: AnyAgent, turns: ScriptedToolCall[][], options?: CallOptions): Promise<unknown> {
  model.becomes(({ turn }) => {
    const toolCalls = turns[turn - 1];
    return toolCalls === undefined ? 'done' : { kind: 'answer', toolCalls };
  });
  const artifacts = new FileArtifactStore(folder.path);
  return callAgent(who, {}, { artifacts, answers, attempt: (attempts += 1), ...options });
}

/** Gives each reply to one question, and expects that the step then completes with one model call per turn. */
async function complete(
  who: AnyAgent,
  turns: ScriptedToolCall[][],
  replies: (typeof answers)[string][],
  options?: CallOptions,
): Promise<void> {
  for (const reply of replies) {
    const error = await attempt(who, turns, options).catch((thrown: unknown) => thrown);
    expect(failureInfo(error).type).toBe('QuestionAsked');
    const question = failureDetails(error) as QuestionFailure;
    questions.push(question);
    answers[question.name] = reply;
  }
  expect(await attempt(who, turns, options)).toMatchObject({ output: 'done' });
  expect(model.calls).toHaveLength(turns.length + 1);
}

test('the question names the tool, the call and the input that the tool gets', async () => {
  const rounded = z.object({ usd: z.number().overwrite(Math.ceil) });
  await complete(payer({ approval: true, input: rounded }), [[pay(39.5, 'call_a')]], ['yes']);
  expect(questions).toMatchObject([
    {
      name: '1.approval',
      purpose: 'toolApproval',
      question: 'May the tool pay run with this input?',
      options: ['yes', 'no'],
      about: { value: { tool: 'pay', toolCallId: 'call_a', input: { usd: 40 } } },
    },
  ]);
  expect(paid).toEqual([40]);
});

test('parallel calls ask in the order of the answer, even if the first is ready last', async () => {
  const approval = async ({ usd }: Payment) => {
    if (usd === 1) await delay(100);
    return true;
  };
  await complete(payer({ approval }), [[pay(1), pay(2)]], ['yes', 'yes']);
  expect(questions).toMatchObject([1, 2].map((usd) => ({ about: { value: { input: { usd } } } })));
});

test('the model gets a refusal with its note, which is not untrusted text', async () => {
  const who = payer({ approval: ({ usd }) => usd > 10, trusted: false });
  await complete(who, [[pay(40)], [pay(5)]], [{ answer: 'no', note: 'at most 10' }]);
  expect(model.calls[1]?.request.messages.at(-1)?.text).toBe(
    'A person refused this call of the tool pay: at most 10',
  );
  expect(paid).toEqual([5]);
});

describe.each(['write', 'read'] as const)('a yes applies to one call of a repeatable %s tool', (effect) => {
  test.each([
    ['in a row', [[pay(40)], [pay(40)], [pay(40)]]],
    ['in one answer', [[pay(40), pay(40), pay(40)]]],
  ])('%s', async (_how, turns) => {
    await complete(payer({ approval: true, effect, repeatable: true }), turns, ['yes', 'yes', 'no']);
    expect(paid).toEqual([40, 40]);
  });
});

describe('two calls with the same id each show their own input', () => {
  // The scripted model refuses a conversation with equal ids.
  const twice = ['{"usd":40}', '{"usd":50}'].map(
    (sent) => ({ type: 'tool-call', toolCallId: 'call_0', toolName: 'pay', input: sent }) as const,
  );
  const lenient = new MockLanguageModelV3({
    doGenerate: async ({ prompt }) => ({
      content: prompt.at(-1)?.role === 'tool' ? [{ type: 'text', text: 'done' }] : twice,
      finishReason: { unified: 'stop', raw: 'stop' },
      usage: {
        inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
        outputTokens: { total: 1, text: 1, reasoning: 0 },
      },
      warnings: [],
    }),
  });

  test.each([
    ['with `approval`', true],
    ['after untrusted text from a caller', false],
  ])('%s', async (_when, approval) => {
    const run = ({ usd }: Payment): number => paid.push(usd);
    const tools = { pay: { description: 'Pays', input, approval, run, onFailure: 'return' as const } };
    const inner = modelAgent({ ...COMMON, model: lenient, instructions: 'Pay.', tools });
    const who: AnyAgent = {
      ...inner,
      act: (given, context) => inner.act(given, { ...context, caller: 'run' }),
    };
    const next = (): Promise<unknown> => attempt(who, [], { inputFrom: ['letter'] });
    for (const [usd, reply] of [
      [40, 'no'],
      [50, 'yes'],
    ] as const) {
      const question = (await next().catch(failureDetails)) as QuestionFailure;
      expect(question).toMatchObject({ about: { value: { input: { usd } } } });
      answers[question.name] = reply;
    }
    expect(await next()).toMatchObject({ output: 'done' });
    expect(paid).toEqual([50]);
  });
});

test('a question does not interrupt a parallel call that needs no approval', async () => {
  // Only reads and the writes of an agent with `parallelWrites` overlap.
  const gates = new Gates();
  const approval = async ({ usd }: Payment): Promise<boolean> => {
    if (usd > 10) await gates.pass('paying');
    return usd > 10;
  };
  const run: ModelTool<Payment>['run'] = async ({ usd }, { signal, artifacts }) => {
    paid.push(usd);
    gates.open('paying');
    // Gives the other call many turns of I/O to ask its question.
    for (let turn = 0; turn < 30; turn += 1) await artifacts.record(`turn-${turn}`, Buffer.from('x'));
    signal.throwIfAborted();
  };
  await complete(payer({ approval, run, effect: 'read' }), [[pay(5), pay(40)]], ['yes']);
  expect(paid).toEqual([5, 40]);
});

test('a function that changes its result does not run a refused call', async () => {
  await complete(payer({ approval: () => attempts === 1 }), [[pay(40)]], ['no']);
  expect(paid).toEqual([]);
});

test.each([
  [() => Promise.reject(new Error('no limits found')), 'no limits found'],
  [() => undefined as never, 'the approval function of the tool pay to return true or false, got nothing'],
])('a function that fails ends the attempt, and the tool does not run (%#)', async (approval, message) => {
  await expect(attempt(payer({ approval }), [[pay(40)]])).rejects.toThrow(message);
  expect(paid).toEqual([]);
  await complete(payer({ approval: () => true }), [[pay(40)]], ['yes']);
  expect(paid).toEqual([40]);
});

describe('after untrusted text', () => {
  const turns = [[{ name: 'read', input: {} }], [pay(5)]];

  test('each call asks, even if the function returns false', async () => {
    await complete(payer({ approval: () => false }), turns, ['yes']);
    expect(questions[0]?.question).toContain('The model has read the result of the tool read');
    expect(paid).toEqual([5]);
  });

  test('only the function decides with allowWritesAfterUntrusted', async () => {
    await complete(payer({ approval: () => false, allowWritesAfterUntrusted: true }), turns, []);
    expect(paid).toEqual([5]);
  });

  test('a tool with `approval: false` asks too', async () => {
    await complete(payer({ approval: false }), turns, ['no']);
    expect(lastResult()).toContain('A person refused');
    expect(paid).toEqual([]);
  });
});

describe('a wrapped agent', () => {
  const wrapped = (needsApproval: boolean | ((payment: Payment) => boolean), approval = false): AnyAgent =>
    modelAgent({
      ...COMMON,
      agent: new ToolLoopAgent({
        model: MODEL,
        tools: { pay: tool({ inputSchema: input, needsApproval, execute: ({ usd }) => paid.push(usd) }) },
      }),
      rights: { pay: { trusted: true, approval } },
    });

  test.each([
    ['needsApproval: true', () => wrapped(true), ['no', 'yes'], [40]],
    ['a function in needsApproval', () => wrapped(({ usd }) => usd > 10), ['no'], [5]],
    ['approval in its rights', () => wrapped(false, true), ['yes', 'no'], [5]],
  ])('asks with %s', async (_what, who, replies, expected) => {
    await complete(who(), [[pay(5)], [pay(40)]], replies);
    expect(paid).toEqual(expected);
  });

  test('gets another hash with another rule', () => {
    const team = [wrapped(false), wrapped(true), wrapped(false, true), wrapped(({ usd }) => usd > 10)];
    expect(new Set(team.map((one) => teamHash([one]))).size).toBe(4);
  });
});

test('another rule changes the hash of the team', () => {
  const rules = [false, true, ({ usd }: Payment) => usd > 10, ({ usd }: Payment) => usd > 20];
  expect(new Set(rules.map((approval) => teamHash([payer({ approval })]))).size).toBe(4);
});

test('an invalid value is refused when the agent is defined', () => {
  expect(() => payer({ approval: 'always' as never })).toThrow(
    'Expected `tools.pay.approval` of agent "payer" to be true, false or a function of the input, got "always"',
  );
});
