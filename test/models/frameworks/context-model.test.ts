// `context.model` and `context.tool`, with the AI SDK's own loop in the role of another framework.
import { setImmediate } from 'node:timers/promises';
import { ApplicationFailure } from '@temporalio/common';
import { type ModelMessage, generateText, stepCountIs, streamText } from 'ai';
import { z } from 'zod';
import type { AgentContext } from '../../../src/activities/agent-context';
import { defineAgent } from '../../../src/activities/define-agent';
import { failureDetails, failureInfo } from '../../../src/core/errors/failure-info';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { type CallOptions, type CallResult, callAgent } from '../../../src/testing/call-agent';
import { loadSdk } from '../../support/sdk-versions';
import { TemporaryFolder } from '../../support/temporary-folder';
import { modelOfFile } from '../scripted';

const NAME = 'openai/gpt-6-luna';
const provider = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
let stores: CallOptions;
let attempts: number;
beforeEach(() => {
  stores = { artifacts: new FileArtifactStore(folder.path), ledger: new MemoryLedger() };
  attempts = 0;
  provider.calls.length = 0;
  provider.becomes(({ messages }) => `Re: ${messages.at(-1)?.text}`);
});

/** Runs the next attempt of the test's step. */
function attempt(
  act: (context: AgentContext) => unknown,
  options?: CallOptions,
): Promise<CallResult<unknown>> {
  const agent = defineAgent({
    name: 'foreign',
    description: 'Runs another framework',
    input: z.null(),
    output: z.unknown(),
    act: (_input, context) => act(context),
  });
  return callAgent(agent, null, { ...stores, attempt: (attempts += 1), ...options });
}

const failureOf = (run: Promise<unknown>): Promise<unknown> => run.then(() => 'no failure', failureInfo);
const swallow = (): string => 'gave up';
const say = async ({ model }: Pick<AgentContext, 'model'>, prompt: string): Promise<string> =>
  (await generateText({ model: model(NAME), prompt })).text;

describe('context.model', () => {
  it('reports the cost of its calls, and a retry finds their records in any order', async () => {
    await attempt((context) => Promise.all([say(context, 'a'), say(context, 'b'), say(context, 'a')]));
    const retry = await attempt(async (context) => [await say(context, 'b'), await say(context, 'a')]);
    expect(retry).toMatchObject({
      output: ['Re: b', 'Re: a'],
      decisions: [],
      usage: [{ model: NAME, calls: 3 }],
    });
    expect(retry.usage[0]?.microUsd).toBeGreaterThan(0);
    expect(provider.calls).toHaveLength(3);
  });

  it.each([
    ['a long invalid input', { text: 'Long. '.repeat(300) }, undefined],
    [
      'an error with a name in lower case',
      { order: 'A' },
      Object.assign(new Error('Taken'), { name: 'error' }),
    ],
    ['an error without a message', { order: 'A' }, new Error()],
  ])('finds the calls of AI SDK 6 under version 7 after %s', async (_title, input, error) => {
    const toolCalls = [{ id: 'one', name: 'find', input }];
    provider.becomes(({ turn }) => (turn === 1 ? { kind: 'answer', toolCalls } : 'Done.'));
    const find = { inputSchema: z.object({ order: z.string() }), execute: () => Promise.reject(error) };
    for (const ai of [loadSdk(6), loadSdk(7)]) {
      const settings = { prompt: 'Find it.', tools: { find }, stopWhen: ai.stepCountIs(3) };
      await attempt(async ({ model }) => (await ai.generateText({ model: model(NAME), ...settings })).text);
      expect(provider.calls).toHaveLength(2);
    }
  });

  it('streams text and tool calls, also from the record', async () => {
    provider.becomes(({ turn }) =>
      turn === 1 ? { kind: 'answer', toolCalls: [{ name: 'add', input: { to: 1 } }] } : 'It is 2',
    );
    const add = jest.fn(({ to }: { to: number }) => to + 1);
    const act = ({ model, tool }: AgentContext) =>
      streamText({
        model: model(NAME),
        prompt: 'Add',
        tools: { add: { inputSchema: z.object({ to: z.number() }), execute: tool('add', add) } },
        stopWhen: stepCountIs(2),
      }).text;
    expect([(await attempt(act)).output, (await attempt(act)).output]).toEqual(['It is 2', 'It is 2']);
    expect(provider.calls).toHaveLength(2);
    expect(add).toHaveBeenCalledTimes(1);
  });

  it('finds a record although ids, metadata and the order of tool results have changed', async () => {
    const act = ({ model, attempt: run }: AgentContext) => {
      const calls = ['x', 'y'].map((toolName) => ({ toolName, toolCallId: `${toolName}-${run}` }));
      const messages: ModelMessage[] = [
        {
          role: 'user',
          content: [{ type: 'text', text: 'Go', providerOptions: { mastra: { createdAt: run } } }],
        },
        { role: 'assistant', content: calls.map((call) => ({ type: 'tool-call', input: {}, ...call })) },
        {
          role: 'tool',
          content: (run === 1 ? calls : calls.toReversed()).map((call) => ({
            type: 'tool-result',
            output: { type: 'text', value: call.toolName },
            ...call,
          })),
        },
      ];
      return generateText({ model: model(NAME), messages }).then(({ text }) => text);
    };
    await attempt(act);
    await attempt(act);
    expect(provider.calls).toHaveLength(1);
  });

  it('pays again if the text of a prompt has changed, and records a decision about it', async () => {
    await attempt((context) => say(context, 'It is 9:00'));
    const { output, decisions } = await attempt((context) => say(context, 'It is 9:01'));
    expect(output).toBe('Re: It is 9:01');
    expect(decisions).toMatchObject([{ evidence: { changed: 1, names: [NAME] } }]);
  });

  it('ends the attempt at a failed call, and sends no retry of the framework', async () => {
    provider.becomes(() => ({ kind: 'error', status: 500 }));
    const run = attempt((context) => say(context, 'a').catch(() => say(context, 'a').catch(swallow)));
    expect(await failureOf(run)).toMatchObject({ type: 'ModelUnavailable' });
    expect(provider.calls).toHaveLength(1);
  });

  it('lets a running tool finish before a failed call ends the attempt', async () => {
    provider.becomes(() => ({ kind: 'error', status: 500 }));
    const events: string[] = [];
    const run = attempt((context) => {
      const slow = context.tool('slow', async (_input: null, { signal }) => {
        while (provider.calls.length === 0) await setImmediate();
        for (let turn = 0; turn < 50; turn += 1)
          await context.artifacts.record(`wait/${turn}`, Buffer.from('1'));
        events.push(signal.aborted ? 'aborted' : 'finished');
      });
      return Promise.all([slow(null), say(context, 'a')]);
    });
    expect(await failureOf(run)).toMatchObject({ type: 'ModelUnavailable' });
    expect(events).toEqual(['finished']);
  });

  it('continues if the framework aborts its own call', async () => {
    const own = new AbortController();
    provider.becomes(({ call }) => (call > 1 ? 'second' : (own.abort(), { kind: 'hang' })));
    const { output } = await attempt((context) =>
      generateText({ model: context.model(NAME), prompt: 'a', abortSignal: own.signal }).catch(() =>
        say(context, 'b'),
      ),
    );
    expect(output).toBe('second');
  });

  it('fails after a cancellation, even if the framework returns a partial result', async () => {
    const cancel = new AbortController();
    const run = attempt((context) => say(context, 'a').finally(() => cancel.abort()), {
      signal: cancel.signal,
    });
    await expect(run).rejects.toThrow('CANCELLED');
  });

  it.each(['gpt-5', {}])('refuses the model %j', async (model) => {
    const run = attempt((context) => context.model(model as string));
    expect(await failureOf(run)).toMatchObject({ type: 'ModelUnknown' });
  });
});

describe('context.tool', () => {
  it('records an error, which the framework can handle', async () => {
    const find = jest.fn(() => Promise.reject(new Error('No such order')));
    const act = ({ tool }: AgentContext) => tool('find', find)(7).catch((error: Error) => error.message);
    expect([(await attempt(act)).output, (await attempt(act)).output]).toEqual([
      'No such order',
      'No such order',
    ]);
    expect(find).toHaveBeenCalledTimes(1);
  });

  it('ends the attempt at an ApplicationFailure, and repeats no effect in the retry', async () => {
    const charge = jest.fn(() => 'charged');
    const act = ({ tool }: AgentContext) =>
      tool('pay', async (_input: null, { once, attempt: run }) => {
        const receipt = await once('charge', charge);
        if (run === 1) throw ApplicationFailure.retryable('The mail server is down', 'MailDown');
        return receipt;
      })(null).catch(swallow);
    expect(await failureOf(attempt(act))).toMatchObject({ type: 'MailDown' });
    expect((await attempt(act)).output).toBe('charged');
    expect(charge).toHaveBeenCalledTimes(1);
  });

  it('cannot pass for a breaker, whose refusals use up no attempt', async () => {
    const refuse = (): Promise<never> => Promise.reject(ApplicationFailure.retryable('no', 'BreakerOpen'));
    expect(await failureOf(attempt(({ tool }) => tool('x', refuse)(null)))).toMatchObject({ type: 'Error' });
  });

  it('waits for the answer to a question, even if the framework catches the error', async () => {
    const act = ({ tool }: AgentContext) =>
      tool(
        'pay',
        async (_input: null, { ask }) => (await ask({ name: 'ok', question: 'Pay?' })).answer,
      )(null).catch(swallow);
    expect(await failureOf(attempt(act))).toMatchObject({ type: 'QuestionAsked' });
    expect((await attempt(act, { answers: { '1.ok': 'yes' } })).output).toBe('yes');
  });

  it('is not recorded if a model call inside it has failed, and hides no later record', async () => {
    const act = async (context: AgentContext) => [
      await context.tool('expert', (_input: null, inner) => say(inner, 'inner').catch(swallow))(null),
      await say(context, 'outer'),
    ];
    provider.becomes(({ call, messages }) =>
      call === 1 ? { kind: 'error', status: 500 } : `${messages[0]?.text}`,
    );
    expect(await failureOf(attempt(act))).toMatchObject({ type: 'ModelUnavailable' });
    expect((await attempt(act)).output).toEqual(['inner', 'outer']);
    const longer = await attempt(async (context) => [...(await act(context)), await say(context, 'new')]);
    expect(longer.decisions).toEqual([]);
    expect(provider.calls).toHaveLength(4);
  });

  it('asks before a call that needs approval, and a refusal is an error for the model', async () => {
    const paid: number[] = [];
    const act = async ({ tool }: AgentContext) => {
      const pay = tool('pay', (usd: number) => paid.push(usd), { approval: (usd) => usd > 10 });
      return Promise.all([5, 40, 50].map((usd) => pay(usd).catch((error: Error) => error.message)));
    };
    const asked = await attempt(act).catch(failureDetails);
    expect(asked).toMatchObject({ name: '2.approval', about: { value: { tool: 'pay', input: 40 } } });
    expect(paid).toEqual([5]);
    const answers = { '2.approval': 'yes', '3.approval': 'no' };
    const { output } = await attempt(act, { answers });
    expect(output).toEqual([1, 2, 'A person refused this call of the tool pay']);
    expect(paid).toEqual([5, 40]);
  });

  it('ends the attempt if the approval function fails, even if the framework catches the error', async () => {
    const approval = (): Promise<boolean> => Promise.reject(new Error('no limits found'));
    const run = attempt(({ tool }) => tool('pay', swallow, { approval })(null).catch(swallow));
    await expect(run).rejects.toThrow('no limits found');
  });

  it('refuses an approval inside another tool', async () => {
    const run = attempt(({ tool }) =>
      tool('outer', () => tool('inner', swallow, { approval: true })(null))(null),
    );
    await expect(run).rejects.toThrow('Set `approval` on the outer tool');
  });

  it('can ask a question inside an approved tool', async () => {
    const act = ({ tool }: AgentContext) => {
      const inner = tool('inner', (_input: null, { ask }) => ask({ name: 'ok', question: 'Pay?' }));
      return tool('outer', inner, { approval: true })(null);
    };
    const { output } = await attempt(act, { answers: { '1.approval': 'yes', '2.ok': 'fine' } });
    expect(output).toMatchObject({ answer: 'fine' });
  });

  it('gets the context and the tenant of the task', async () => {
    const scope = { context: { user: { id: 'ada' } }, tenant: 'acme' };
    const act = ({ tool }: AgentContext) =>
      tool('who', (_input: null, { context, tenant }) => ({ context, tenant }))(null);
    expect((await attempt(act, scope)).output).toEqual(scope);
  });

  it('refuses an invalid name', async () => {
    const run = attempt(({ tool }) => tool('', swallow));
    expect(await failureOf(run)).toMatchObject({
      type: 'ConfigInvalid',
      message: expect.stringContaining('`name`'),
    });
  });
});
