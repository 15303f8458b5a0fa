// An attempt ends only after its recorded calls and effects, however its agent ends.
import { setTimeout } from 'node:timers/promises';
import { ApplicationFailure } from '@temporalio/common';
import { generateText } from 'ai';
import { z } from 'zod';
import { type AgentContext, defineAgent, defineTask, defineTeam } from '../../src';
import { failureInfo } from '../../src/core/errors/failure-info';
import { ScriptedModel, callAgent, callTask, compensateAgent } from '../../src/testing';

/** Time in ms in which an attempt that does not wait would have ended. */
const PAYMENT_TIME = 100;

type Work = (context: AgentContext) => Promise<unknown>;

let events: string[];
let begun: Promise<void>;
let noteBegin: () => void;
let cancel: AbortController;
beforeEach(() => {
  events = [];
  begun = new Promise((resolve) => (noteBegin = resolve));
  cancel = new AbortController();
});

async function pay(): Promise<string> {
  noteBegin();
  await setTimeout(PAYMENT_TIME);
  events.push('paid');
  return 'paid';
}

const model = ScriptedModel.imitate('openai/gpt-6-luna', pay);
const WRITES: Record<string, (context: AgentContext, run: () => Promise<unknown>) => Promise<unknown>> = {
  'context.tool': ({ tool }, run) => tool('pay', run)(null),
  'calls.run': ({ calls }, run) => calls.run({ kind: 'tool', name: 'pay', request: null, run }),
  once: ({ once }, run) => once('pay', run),
};
const failInTool = (thrown: Error) => (context: AgentContext) =>
  context.tool('stock', () => Promise.reject(thrown))(null);
/** The ways in which an agent ends next to a running call, with the outcome of its attempt. */
const ENDINGS: Record<string, readonly [Work, string]> = {
  'an error of a tool': [failInTool(new Error('Sold out')), 'Error'],
  'an ApplicationFailure of a tool': [
    failInTool(ApplicationFailure.nonRetryable('No', 'SoldOut')),
    'SoldOut',
  ],
  'its own error': [() => Promise.reject(new Error('Sold out')), 'Error'],
  'a question': [({ ask }) => ask({ name: 'ok', question: 'Buy?' }), 'QuestionAsked'],
  'a cancellation': [async ({ signal }) => (cancel.abort(), signal.throwIfAborted()), 'Cancelled'],
  'its result': [() => Promise.resolve('Bought'), 'completed'],
};

const common = { description: 'Buys', input: z.null(), output: z.unknown() };
const makeClerk = (act: Work, compensate?: Work) =>
  defineAgent({
    ...common,
    name: 'clerk',
    act: (_input, context) => act(context),
    ...(compensate && {
      compensate: async (_undo: unknown, context: AgentContext) => void (await compensate(context)),
    }),
  });
const noteEnd = (attempt: Promise<unknown>): Promise<unknown> =>
  attempt.then(
    () => events.push('completed'),
    (error: unknown) => events.push(failureInfo(error).type),
  );
const runAttempt = (act: Work) => noteEnd(callAgent(makeClerk(act), null, { signal: cancel.signal }));

describe.each(Object.entries(WRITES))('a running call of %s', (_kind, write) => {
  const endDuringCall =
    (end: Work, run: (context: AgentContext) => Promise<unknown> = pay): Work =>
    async (context) => {
      void write(context, () => run(context));
      await begun;
      return end(context);
    };
  const fail: Work = () => Promise.reject(new Error('Sold out'));

  test.each(Object.entries(ENDINGS))(
    'ends before an attempt that ends with %s',
    async (_how, [end, outcome]) => {
      await runAttempt(endDuringCall(end));
      expect(events).toEqual(['paid', outcome]);
    },
  );

  test('ends before the attempt of a compensation', async () => {
    const clerk = makeClerk(pay, endDuringCall(fail));
    await noteEnd(compensateAgent(clerk, { input: null, outcome: 'unknown' }));
    expect(events).toEqual(['paid', 'Error']);
  });

  test.each(['step', 'row', 'delegate'])(
    'pays once in three attempts of a %s, before its undo',
    async (path) => {
      let attempts = 0;
      const clerk = makeClerk(
        (context) => ((attempts += 1), Promise.all([write(context, pay), begun.then(() => fail(context))])),
        async () => events.push('refunded'),
      );
      const lead = defineAgent({
        ...common,
        name: 'lead',
        agents: [clerk],
        act: (_input, { call }) => call(clerk, null),
      });
      const buy = defineTask({
        name: 'buy',
        description: 'Buys',
        input: z.object({}),
        run: (_input, { call }) => call(path === 'delegate' ? lead : clerk, null),
      });
      const buyAll = defineTask({
        name: 'buy-all',
        description: 'Buys',
        input: z.object({}),
        run: (_input, { map }) => map(buy, [{}]),
      });
      const config = defineTeam({ agents: [lead, clerk], tasks: [buy, buyAll] });
      await Promise.allSettled([callTask(path === 'row' ? 'buy-all' : 'buy', {}, { config, full: true })]);
      expect([attempts, events]).toEqual([3, ['paid', 'refunded']]);
    },
  );

  test('makes its nested calls after the agent has failed', async () => {
    const payAndMail: Work = async ({ once }) => (await pay(), once('mail', () => events.push('mailed')));
    await runAttempt(endDuringCall(fail, payAndMail));
    expect(events).toEqual(['paid', 'mailed', 'Error']);
  });

  test('is the last call of an agent that has returned', async () => {
    let later: Promise<unknown> | undefined;
    await runAttempt((context) => {
      const mail = () => context.once('mail', () => events.push('mailed'));
      later = write(context, pay).then(mail).catch(failureInfo);
      return begun;
    });
    expect(await later).toMatchObject({ type: 'CallInvalid', message: expect.stringContaining('Await') });
    expect(events).toEqual(['paid', 'completed']);
  });
});

test('a model call that the agent has not awaited counts with its actual cost', async () => {
  const clerk = makeClerk((context) =>
    Promise.race([generateText({ model: context.model(model), prompt: 'Hi' }), begun]),
  );
  expect((await callAgent(clerk, null)).usage).toMatchObject([{ calls: 1, unseen: 0 }]);
});
