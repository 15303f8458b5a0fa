// Unit tests of the details that the Web UI and the commands show about a task.
import { openQuestions, formatQuestion, formatStatus, taskDetails } from '../../../src/core/task/details';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { foldTask } from '../../../src/core/event-log/fold';
import type { TaskState } from '../../../src/core/event-log/state';
import { step } from '../../support/agents';

const failure = { type: 'Error', message: 'no | answer' };
const HASH = '0123456789abcdef'.repeat(4);

const state = (...events: TaskEvent[]): TaskState =>
  foldTask([
    { type: 'taskStarted', root: 'order-42/run', goal: 'an order' },
    {
      type: 'planned',
      plan: {
        steps: [
          { ...step('reserve', 'stock'), kind: 'compensable' },
          { ...step('pay', 'payer'), kind: 'pivot' },
          { ...step('ship', 'shipper'), kind: 'retryable' },
        ],
      },
      policies: {},
      by: 'caller',
      term: 0,
    },
    ...events,
  ]);
const completed = (id: string): TaskEvent => ({ type: 'stepCompleted', step: id, output: { value: 1 } });
const parked = (id: string): TaskEvent => ({ type: 'stepParked', step: id, failure });

const wordsOf = (now: TaskState) =>
  openQuestions(now).map((question) => formatQuestion('order-42', question));

test('a step that needs approval is shown with its hash and the command to type', () => {
  const asking = state({ type: 'approvalRequested', step: 'pay', hash: HASH });
  expect(wordsOf(asking)).toEqual([
    {
      text: 'pay asks for approval of its input 0123456789ab (yes / no)',
      command: 'npx --no-install cadre answer order-42 pay ANSWER --hash 0123456789ab',
    },
  ]);
  expect(formatStatus(asking)).toBe('awaits approval of pay');
  const lines = taskDetails(asking).split('\n');
  expect(lines).toContain('| pay | payer | do pay | waits for approval (pivot) |');
  expect(lines).toContain(
    '- pay asks for approval of its input 0123456789ab (yes / no): `npx --no-install cadre answer order-42 pay ANSWER --hash 0123456789ab`',
  );
});

test('a failed step that waits can be retried or skipped, and failed if it is before the pivot', () => {
  const before = state(parked('pay'));
  expect(formatStatus(before)).toBe('needs attention: pay failed for good');
  expect(wordsOf(before)).toEqual([
    {
      text: 'pay failed for good: no | answer (retry / skip / fail)',
      command: 'npx --no-install cadre answer order-42 pay ANSWER --note "..."',
    },
  ]);
  const after = state(completed('pay'), parked('ship'));
  expect(wordsOf(after)[0]?.text).toBe('ship failed for good: no | answer (retry / skip)');
  expect(taskDetails(after).split('\n')).toContain(
    '- ship failed for good: no \\| answer (retry / skip): `npx --no-install cadre answer order-42 ship ANSWER --note "..."`',
  );
});

test('only failed compensations are asked about, and no step that waited before', () => {
  const undoing = { step: 'reserve', agent: 'stock' };
  const stuck = state(
    parked('ship'),
    { type: 'compensationScheduled', outcome: 'completed', ...undoing },
    { type: 'compensationFailed', ...undoing, failure },
  );
  expect(formatStatus(stuck)).toBe('needs attention: cannot undo reserve');
  expect(wordsOf(stuck)).toEqual([
    {
      text: 'reserve cannot be undone: no | answer (retry / skip)',
      command: 'npx --no-install cadre answer order-42 reserve ANSWER --note "..."',
    },
  ]);
});

test('an ended task asks nothing', () => {
  const ended = state(parked('pay'), { type: 'taskTerminated', how: 'terminated' });
  expect(taskDetails(ended)).not.toContain('cadre answer');
});

test('the commands name the workflow that asks, also after a resume', () => {
  expect(taskDetails(state(parked('pay')), 'order-42.resume')).toContain(
    '`npx --no-install cadre answer order-42.resume pay',
  );
});

test('the details have the start of the latest 10 notes, and no board without notes', () => {
  const notes = Array.from(
    { length: 500 },
    (_, number): TaskEvent => ({
      type: 'notePosted',
      note: { id: `${number}`, step: 'reserve', agent: 'stock', value: `${number} `.padEnd(250, '*') },
    }),
  );
  const details = taskDetails(state(...notes));
  expect(details).toContain('**Board**: 500 notes. These are the latest 10.\n\n- reserve: "490 \\*');
  expect(details.length).toBeLessThan(3000);
  expect(taskDetails(state())).not.toContain('Board');
});

test('a task whose compensation was skipped is only partly undone', () => {
  const compensations = [
    { step: 'reserve', agent: 'stock', outcome: 'completed', kind: 'skipped', note: 'x' },
  ];
  const ended = { ...state(), phase: { kind: 'compensated', failure }, compensations } as TaskState;
  expect(formatStatus(ended)).toBe('failed and partly undone: Error');
});
