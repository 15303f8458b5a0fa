// `onQuestion` and `onEnd` on a real server. test/guarantees runs them on every path.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ApplicationFailure } from '@temporalio/common';
import type { EndEvent, QuestionEvent } from '../../../src';
import { person } from '../../../src/activities/questions/person';
import { reportFailedHooks } from '../../../src/cli-kit/failed-hooks';
import { Output } from '../../../src/cli-kit/output';
import { HookCards } from '../../../src/client/task/cards/hook-cards';
import { readTaskWaits } from '../../../src/client/task/cards/task-waits';
import { failedHooksOf } from '../../../src/client/task/failed-hooks';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { QuestionCard } from '../../../src/core/cards/card';
import { TestCadre } from '../../../src/testing/test-cadre';
import { resolveConfig } from '../../../src/assembly/config';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const questions: QuestionEvent[] = [];
const ends: EndEvent[] = [];
let release: () => void;
const released = new Promise<void>((resolve) => (release = resolve));
const agents = [
  person,
  agent('echo', (input) => input),
  agent('large', () => 'x'.repeat(100_000)),
  agent('broken', () => Promise.reject(ApplicationFailure.nonRetryable('out of stock'))),
];

async function behave({ tenant }: { tenant?: string }): Promise<void> {
  if (tenant === 'slow') await released;
  if (tenant === 'broken') throw ApplicationFailure.nonRetryable('no such mailbox');
}

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre(agents, {
    settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: 60 }],
    onQuestion: (event) => (questions.push(event), behave(event)),
    onEnd: (event) => (ends.push(event), behave(event)),
  });
});
afterAll(() => (release(), cadre.close()));

function start(steps: readonly object[], options: object = {}): Promise<TaskHandle> {
  return cadre.client.startSaga({ name: 'hooks', steps: steps as [] }, options);
}

async function eventOf<Event extends { task: string }>(
  events: Event[],
  { id }: TaskHandle,
  count = 1,
): Promise<Event> {
  const find = (): Event | undefined => events.filter(({ task }) => task === id)[count - 1];
  await until(() => find() !== undefined, 25_000);
  return find() as Event;
}

async function answer(task: TaskHandle, { step, question }: QuestionEvent): Promise<void> {
  await task.answer(step, 'yes', { hash: 'hash' in question ? question.hash : '' });
}

async function hooksStarted(task: TaskHandle, client = cadre.client): Promise<number> {
  const runs = new Set<string>();
  for await (const { runId } of task.events()) runs.add(runId);
  const histories = await Promise.all(
    [...runs].map((run) => client.temporal.workflow.getHandle(task.id, run).fetchHistory()),
  );
  return histories
    .flatMap(({ events }) => events ?? [])
    .filter((event) => event.childWorkflowExecutionStartedEventAttributes).length;
}

test('hooks that hang get large values, and delay neither the answer nor the result', async () => {
  const scope = { tenant: 'slow', context: { user: 'ada' } };
  const pay = { id: 'pay', agent: 'echo', instruction: 'Pay', input: { $output: 'a' }, approval: {} };
  const task = await start([{ id: 'a', agent: 'large' }, pay], scope);
  const asked = await eventOf(questions, task);
  const about = 'x'.repeat(100_000);
  expect(asked).toMatchObject({
    ...scope,
    step: 'pay',
    agent: 'echo',
    question: { kind: 'approval', text: 'Pay', about },
  });
  await answer(task, asked);
  expect(await task.result()).toEqual({ pay: about });
  expect(await eventOf(ends, task)).toMatchObject({
    ...scope,
    batch: false,
    outcome: { kind: 'completed', result: { pay: about } },
  });
  release();
});

test('a question that stays open across continue-as-new is reported once', async () => {
  const chain = Array.from({ length: 14 }, (_, index) => ({
    id: `s${index}`,
    agent: 'echo',
    input: 1,
    needs: index === 0 ? [] : [`s${index - 1}`],
  }));
  const task = await start([
    { id: 'ask', agent: 'person', input: { question: 'Go?', about: { order: 42 } } },
    ...chain,
  ]);
  const asked = await eventOf(questions, task);
  expect(asked.question).toMatchObject({ kind: 'question', text: 'Go?', about: { order: 42 } });
  for await (const { type } of task.events({ follow: true })) if (type === 'taskResumed') break;
  expect(await cadre.client.cards(task.id)).toMatchObject([{ step: 'ask', since: asked.card.since }]);
  await answer(task, asked);
  await task.result();
  expect(await hooksStarted(task)).toBe(2);
});

describe('the cards of hooks', () => {
  afterEach(() => jest.restoreAllMocks());

  /** Starts a task with `count` approvals, and returns the functions with which a worker reads their cards. */
  async function startAsking(count: number) {
    const ids = Array.from({ length: count }, (_, index) => `pay${index}`);
    const task = await start(ids.map((id) => ({ id, agent: 'echo', input: id, needs: [], approval: {} })));
    await eventOf(questions, task, count);
    const { open = [], firstRunId = '' } = (await readTaskWaits(cadre.client.temporal, task.id)) ?? {};
    const cards = new HookCards(cadre.client, 'cadre');
    const call = {
      hook: 'onQuestion',
      task: task.id,
      firstRunId,
      idempotencyKey: '',
      agent: 'echo',
      instruction: '',
    } as const;
    const reads = open.map(
      ({ question }) =>
        () =>
          cards.read({ ...call, question }, question.step),
    );
    return { task, reads };
  }

  test('share one read of the history if they arrive during an earlier read, and equal those of the inbox', async () => {
    const { task, reads } = await startAsking(6);
    const expected = await cadre.client.cards(task.id);
    const pages = jest.spyOn(cadre.client.temporal.workflowService, 'getWorkflowExecutionHistory');
    const reading = [];
    for (const read of reads) {
      reading.push(read());
      await nextTurn();
    }
    expect(await Promise.all(reading)).toEqual(expected);
    expect(pages).toHaveBeenCalledTimes(2);
    const hooks = questions.filter((event) => event.task === task.id);
    expect(hooks.map(({ card }) => card)).toEqual(expect.arrayContaining(expected));
  });

  test('get a new read for a later call, also after a read has failed', async () => {
    const { task, reads } = await startAsking(1);
    const [read] = reads as [() => Promise<QuestionCard>];
    const card = await read();
    await cadre.client.answer(card, 'yes');
    await task.result();
    const { workflowService } = cadre.client.temporal;
    jest
      .spyOn(workflowService, 'getWorkflowExecutionHistory')
      .mockRejectedValueOnce(new Error('connection lost'));
    await expect(read()).rejects.toThrow('connection lost');
    expect((await read()).since).toBeGreaterThan(card.since);
  });
});

test('a parked step is reported again after a retry that fails', async () => {
  const task = await start([
    { id: 'a', agent: 'echo', kind: 'pivot' },
    { id: 'b', agent: 'broken', needs: ['a'] },
  ]);
  const first = await eventOf(questions, task);
  expect(first.question).toEqual({
    kind: 'parked',
    text: 'out of stock',
    options: ['retry', 'skip'],
    undoing: false,
  });
  await task.resolve('b', 'retry');
  expect((await eventOf(questions, task, 2)).idempotencyKey).not.toBe(first.idempotencyKey);
  await task.resolve('b', 'skip', 'later');
  await task.result();
  expect(await hooksStarted(task)).toBe(3);
});

test('a task that fails before it has a plan calls onEnd', async () => {
  const task = await cadre.client.start({
    goal: 'nothing',
    plan: { steps: [{ id: 'a', agent: 'unknown', instruction: 'do' }] },
  });
  expect((await eventOf(ends, task)).outcome).toMatchObject({
    kind: 'failed',
    failure: { type: 'AgentUnknown' },
  });
});

test('hooks that fail for good do not fail the task, and the command line reports them', async () => {
  const task = await start([{ id: 'a', agent: 'echo', input: 1, approval: {} }], { tenant: 'broken' });
  await answer(task, await eventOf(questions, task));
  expect(await task.result()).toEqual({ a: 1 });
  await until(async () => (await failedHooksOf(cadre.client, task.id)).length === 2, 25_000);
  const output = new Output(false);
  const line = jest.spyOn(output, 'line').mockImplementation(() => undefined);
  await reportFailedHooks(cadre.client, task.id, output);
  expect(line).toHaveBeenCalledWith(
    expect.stringContaining('onQuestion for the step a has failed: no such mailbox'),
  );
  expect(line).toHaveBeenCalledWith(expect.stringContaining('onEnd has failed: no such mailbox'));
});

test('TestCadre calls onEnd, and starts nothing for the hook that it does not have', async () => {
  const team = await TestCadre.create({ agents, onEnd: (event) => ends.push(event) });
  try {
    const task = await team.client.startSaga({
      name: 'test',
      steps: [{ id: 'a', agent: 'echo', input: 1, approval: {} }] as never,
    });
    await task.answer('a', 'yes', { hash: (await team.asked(task, 'a')).hash });
    await task.result();
    expect((await eventOf(ends, task)).outcome).toEqual({ kind: 'completed', result: { a: 1 } });
    expect(await hooksStarted(task, team.client)).toBe(1);
  } finally {
    await team.close();
  }
});

test('a hook that is not a function is refused', () => {
  expect(() => resolveConfig({ onEnd: 'mail' }, '.')).toThrow('`onEnd` as a function');
});
