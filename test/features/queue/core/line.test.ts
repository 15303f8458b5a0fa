import { QUEUE_MAXIMUM_TASKS, type QueueEntry } from '../../../../src/core/task/queue';
import { Line } from '../../../../src/features/queue/core/line';

const entry = (id: string): QueueEntry => ({ ticket: id.split('.')[0] ?? '', id, runId: `run of ${id}` });

function lineOf(...ids: string[]): Line {
  const line = new Line([]);
  for (const id of ids) line.join(entry(id), 0);
  return line;
}

/** Sends the due notices. Those for the tasks in `ended` do not arrive. */
function send(line: Line, ended: string[] = [], now = 0): string[] {
  return line.takeNotices(Infinity, now).map(([place, notice]) => {
    if (ended.includes(place.entry.id)) line.undelivered(place);
    else line.delivered(place, notice);
    return `${place.entry.id} ${'behind' in notice ? `behind ${notice.behind}` : notice.type}`;
  });
}

test('a repeated join and an invalid message change nothing', () => {
  const line = lineOf('a', 'b');
  expect(send(line)).toEqual(['a dequeued', 'b behind a']);
  for (const message of [entry('a'), entry('b'), null, { id: 'c' }]) line.join(message, 0);
  for (const message of [entry('c'), null, 'a']) line.leave(message);
  expect([send(line), line.places.length, line.holder]).toEqual([[], 2, entry('a')]);
});

test('a resume takes over the place, and late messages of the terminated task are ignored', () => {
  const line = lineOf('a', 'b');
  send(line);
  line.join(entry('a.resume'), 0);
  line.join(entry('a'), 0);
  line.leave(entry('a'));
  expect(send(line)).toEqual(['a.resume dequeued', 'b behind a.resume']);
});

test('a resume that is terminated before its notice still holds the key', () => {
  const line = lineOf('a', 'b');
  send(line);
  line.join(entry('a.resume'), 0);
  send(line, ['a.resume']);
  expect([send(line), line.holder]).toEqual([[], entry('a.resume')]);
});

test('a task beyond the limit is refused', () => {
  const line = lineOf(...Array.from({ length: QUEUE_MAXIMUM_TASKS }, (_, n) => `task-${n}`), 'late');
  expect(send(line).at(-1)).toBe('late full');
  expect(line.places).toHaveLength(QUEUE_MAXIMUM_TASKS);
});

test('a late task waits up to 10 s, and older tasks move ahead of it', () => {
  const line = new Line([]);
  line.join({ ...entry('b'), startedAt: 2000 }, 60_000);
  expect(send(line, [], 60_000)).toEqual([]);
  line.join({ ...entry('a'), startedAt: 1000 }, 61_000);
  expect(send(line, [], 70_999)).toEqual(['b behind a']);
  expect(send(line, [], 71_000)).toEqual(['a dequeued']);
});

test('a punctual task gets its turn at once, and keeps it while the notice is on its way', () => {
  const line = new Line([]);
  line.join({ ...entry('b'), startedAt: 200 }, 300);
  expect(line.takeNotices(1, 300)).toMatchObject([[{}, { type: 'dequeued' }]]);
  line.join({ ...entry('c'), startedAt: 250 }, 300);
  line.join({ ...entry('a'), startedAt: 100 }, 300);
  expect(send(line, [], 300)).toEqual(['a behind b', 'c behind a']);
});
