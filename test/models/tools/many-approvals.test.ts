// A long agent whose every call needs an approval. The answers go through the engine, as they do on a server.
import { z } from 'zod';
import { defineTask, defineTeam, modelAgent } from '../../../src';
import { FunctionCache } from '../../../src/activities/run/function-cache';
import { storesOf } from '../../../src/testing/call-agent';
import { executeRun } from '../../../src/testing/local-task/execute-run';
import { LocalTask } from '../../../src/testing/local-task/local-task';
import { jsonBytes } from '../../../src/core/values/json';
import { answerEvents, checkAnswer } from '../../../src/core/task/human-input';
import { stepState } from '../../../src/core/event-log/state';
import { rounds } from '../../support/size';
import { modelOfFile } from '../scripted';

const model = modelOfFile();

/** Returns the sorted effects. */
async function approveAll(count: number, { perAnswer = 1, note = '', hasUndo = true }): Promise<string[]> {
  const effects: string[] = [];
  const clerk = modelAgent({
    name: 'clerk',
    description: 'Refunds orders',
    model: 'openai/gpt-6-luna',
    instructions: 'Refund.',
    maxSteps: 2000,
    tools: {
      refund: {
        description: 'Refunds an order',
        input: z.object({ order: z.number() }),
        approval: true,
        trusted: true,
        run: ({ order }) => effects.push(`refund ${order}`),
        ...(hasUndo && { compensate: () => void effects.push('reverse') }),
      },
    },
  });
  const job = defineTask({
    name: 'job',
    description: 'Refunds all orders',
    input: z.object({}),
    run: (_input, { call }) => call(clerk, 'all'),
  });
  const orders = Array.from({ length: count }, (_none, order) => order);
  const left = [...orders];
  model.becomes(() => {
    const toolCalls = left.splice(0, perAnswer).map((order) => ({ name: 'refund', input: { order } }));
    return toolCalls.length === 0 ? 'done' : { kind: 'answer', toolCalls };
  });
  const stores = storesOf({});
  const config = defineTeam({ cadre: 'shop', agents: [clerk], tasks: [job] });
  const task = await LocalTask.prepare('test', 'job', {}, stores.artifacts, { config });
  const log = task.newRecord();
  const worker = {
    ...stores,
    full: true,
    accounts: undefined,
    functions: new FunctionCache(),
    recordOfRow: () => log,
  };
  const run = () => executeRun(task.newRun(log, worker), log.state, true, undefined);

  for (const order of orders) {
    await run();
    const asking = stepState(log.state, 'clerk');
    expect(asking).toMatchObject({ kind: 'asking', about: { value: { input: { order } } } });
    expect(jsonBytes(log.state.answers ?? {})).toBeLessThan(4096);
    const answer = {
      step: 'clerk',
      answer: 'yes',
      by: 'ada',
      note,
      hash: 'hash' in asking ? asking.hash : '',
    };
    checkAnswer(log.state, answer);
    log.record({ events: answerEvents(log.state, answer, Date.now()) });
  }

  expect(await run()).toMatchObject({ kind: 'completed' });
  expect(log.state).not.toHaveProperty('storedAnswers');
  return effects.toSorted();
}

const listRefunds = (length: number) =>
  Array.from({ length }, (_none, order) => `refund ${order}`).toSorted();

test('the 51st approval reverses no refund', async () => {
  expect(await approveAll(55, {})).toEqual(listRefunds(55));
});

test('the calls of one answer each ask once, also with long notes', async () => {
  expect(await approveAll(20, { perAnswer: 20, note: 'x'.repeat(1000) })).toEqual(listRefunds(20));
});

test('an agent completes after many answers with ten approvals each', async () => {
  const count = rounds(110, 1000);
  expect(await approveAll(count, { perAnswer: 10, hasUndo: false })).toEqual(listRefunds(count));
}, 900_000);
