import * as fc from 'fast-check';
import { orderRuns } from '../../../../src/features/undo/client/selection/order-runs';
import { findReady } from '../../../../src/features/undo/core/run-order';
import { type RunProgress, SELECTED_MAXIMUM } from '../../../../src/features/undo/core/selection-undo';

function placed(id: string, at: number, keys: Record<string, number>) {
  return {
    run: { id, kind: 'task', runId: id, effects: 1 } as const,
    at,
    keys: new Map(Object.entries(keys)),
  };
}

test('the order within a key counts before the time', () => {
  expect(
    orderRuns([placed('resumed', 3, { a: 1 }), placed('fork', 1, { a: 2 }), placed('other', 2, {})]),
  ).toMatchObject([
    { id: 'other', after: [] },
    { id: 'fork', after: [] },
    { id: 'resumed', after: [1] },
  ]);
});

test('the time decides if two keys contradict each other', () => {
  expect(orderRuns([placed('old', 1, { a: 1, b: 2 }), placed('new', 2, { a: 2, b: 1 })])).toMatchObject([
    { id: 'new', after: [] },
    { id: 'old', after: [0] },
  ]);
});

test('the largest selection can have a single key', () => {
  const runs = Array.from({ length: SELECTED_MAXIMUM }, (_, at) => placed(`${at}`, at, { a: at }));
  expect(orderRuns(runs).at(-1)).toMatchObject({ id: '0', after: [SELECTED_MAXIMUM - 2] });
});

test('runs that share a key or an owner go one by one, newest first, and only a key holds a run after a failure', async () => {
  const names = fc.uniqueArray(fc.constantFrom('a', 'b', 'c'), { maxLength: 2 });
  const draw = fc.record({
    keys: names,
    owners: names,
    end: fc.constantFrom('undone', 'undone', 'failed', 'waiting'),
  });
  await fc.assert(
    fc.property(
      fc.array(draw, { maxLength: 8 }),
      fc.iterator(fc.nat(), { minLength: Infinity }),
      (draws, picks) => {
        const runs = orderRuns(
          draws.map(({ keys, owners }, index) => ({
            ...placed(`${index}`, -index, Object.fromEntries(keys.map((key) => [key, -index]))),
            owners,
          })),
        );
        const shares = (field: 'keys' | 'owners', a: number, b: number) =>
          draws[a]?.[field].some((name) => draws[b]?.[field].includes(name));
        const progress = runs.map((): RunProgress => ({ status: 'pending' }));
        const started: number[] = [];
        for (;;) {
          for (const [index] of findReady(runs, progress)) {
            for (const other of started.filter(
              (one) => shares('keys', one, index) || shares('owners', one, index),
            ))
              expect([other < index, progress[other]?.status]).toEqual([true, draws[other]?.end]);
            started.push(index);
            progress[index] = { status: 'running' };
          }
          const running = started.filter((index) => progress[index]?.status === 'running');
          const next = running[(picks.next().value ?? 0) % running.length];
          if (next === undefined) break;
          progress[next] = { status: draws[next]?.end ?? 'undone' };
        }
        for (const index of runs.keys())
          expect(started.includes(index)).toBe(
            progress
              .slice(0, index)
              .every(({ status }, newer) => status === 'undone' || !shares('keys', newer, index)),
          );
      },
    ),
    { numRuns: 500 },
  );
});
