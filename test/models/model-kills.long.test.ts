// Ends workers before a call is recorded, during a call and during a question, on a real server.
import { stepState } from '../../src/core/event-log/state';
import { usageOf } from '../../src/core/task/usage';
import { step } from '../support/agents';
import { json, until } from '../support/cli';
import { carriedOut, repeatedCalls } from '../support/dying-workers';
import { logOf } from '../support/team-processes';
import {
  ANSWER,
  CALLS,
  NOTED,
  asked,
  cli,
  client,
  did,
  model,
  taken,
  useStage,
  workers,
} from './model-kills-stage';

useStage();

test('an agent that is killed before each record repeats only that call, and the log shows it', async () => {
  const task = await taken('before');
  expect(await carriedOut(cli, task, workers('before model'))).toBe(CALLS);
  expect(await task.result()).toEqual({ before: ANSWER });
  expect(asked('before')).toEqual(Array(CALLS).fill(2));
  expect(did('before')).toEqual(NOTED);
  const { state } = await task.describe();
  expect(usageOf(state)).toMatchObject([{ calls: 2 * CALLS, unseen: CALLS }]);
  expect(await repeatedCalls(task)).toEqual(
    Array.from({ length: CALLS }, (_, call) => ({
      call,
      kind: 'model',
      name: 'compatible/scripted',
      tries: 2,
      unseen: 1,
    })),
  );
}, 180_000);

test('a worker that stops during a call hands the step over, the call is repeated, and the log shows it', async () => {
  const task = await taken('wait');
  const worker = cli.start(['worker', '--role', 'agents', '--grace', '0'], workers());
  await until(() => model.inFlight === 1);
  worker.kill('SIGTERM');
  expect((await worker.ended).code).toBe(0);
  expect(await carriedOut(cli, task, workers())).toBe(0);
  expect(await task.result()).toEqual({ wait: ANSWER });
  expect(asked('wait')).toEqual([2, ...Array<number>(CALLS - 1).fill(1)]);
  const { state } = await task.describe();
  expect(usageOf(state)).toMatchObject([{ calls: CALLS + 1, unseen: 1 }]);
  expect(await repeatedCalls(task)).toMatchObject([{ call: 0, tries: 2, unseen: 1 }]);
  // A stopping worker does not use up an attempt.
  expect((await logOf(task)).map(({ type }) => type)).not.toContain('stepRetried');
});

test('a question of a tool stays while nothing runs, and no other call or effect is repeated', async () => {
  const task = await client.start(
    { goal: 'to refund', plan: { steps: [step('refund', 'clerk')] } },
    { id: 'lamp' },
  );
  const worker = cli.start(['worker', '--role', 'agents'], workers());
  await until(async () => stepState((await task.describe()).state, 'refund').kind === 'asking');
  worker.kill('SIGKILL');
  await cli.stop();
  cli.server.kill();
  await cli.startServerAgain();
  // No worker runs, so the question is read from the history.
  const item = json(await cli.run(['inbox', '--json']));
  expect(item).toMatchObject({
    task: 'lamp',
    step: 'refund',
    agent: 'clerk',
    question: 'Refund 120 dollars?',
  });
  expect(asked('refund', 4)).toEqual([1, 1, 0, 0]);

  await cli.start(['worker', '--role', 'leader', '--role', 'workflows']).says(/worker ready/);
  const answer = ['answer', 'lamp', 'refund', 'yes', '--as', 'mara', '--hash', String(item['hash'])];
  expect((await cli.run(answer)).code).toBe(0);
  // Workers died after the answer was recorded, and after the refund was recorded.
  expect(await carriedOut(cli, task, workers('after tool'))).toBe(2);
  expect(await task.result()).toEqual({ refund: 'done after 4 calls' });
  expect(asked('refund', 4)).toEqual([1, 1, 1, 1]);
  expect(did('refund')).toEqual(['order 1', 'refund 3']);
  expect((await logOf(task)).filter(({ type }) => type.startsWith('question'))).toMatchObject([
    { type: 'questionAsked', name: '2.refund' },
    { type: 'questionAnswered', name: '2.refund', answer: 'yes', by: 'mara' },
  ]);
  expect(await repeatedCalls(task)).toEqual([]);
}, 180_000);
