// Unit tests of answers that arrive before the workflow has reached the step that asks.
import { evolve, foldTask } from '../../../src/core/event-log/fold';
import type { TaskState } from '../../../src/core/event-log/state';
import { HumanInput } from '../../../src/workflows/task/human-input';
import type { TaskRecord } from '../../../src/workflows/event-log/task-record';

const asking = (until: number): TaskState =>
  evolve(foldTask([{ type: 'taskStarted', root: 'task/run', goal: 'a goal' }]), {
    type: 'questionAsked',
    step: 'pay',
    agent: 'clerk',
    name: 'refund',
    question: 'May I refund it?',
    hash: 'a'.repeat(64),
    until,
    attemptsUsed: 0,
  });
const yes = { step: 'pay', answer: 'yes', hash: 'a'.repeat(64), note: '' };

test('the time limit of a question from an earlier run stays the same', () => {
  const check = (state: TaskState) => new HumanInput({ state } as unknown as TaskRecord).checkAnswering(yes);
  expect(check(asking(Date.now() + 60_000))).toMatchObject({ answer: 'yes' });
  expect(() => check(asking(Date.now()))).toThrow(
    expect.objectContaining({ type: 'NotAsked', message: expect.stringMatching(/has expired/) }),
  );
});
