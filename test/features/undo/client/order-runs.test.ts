import { orderRuns } from '../../../../src/features/undo/client/selection/order-runs';
import { SELECTED_MAXIMUM } from '../../../../src/features/undo/core/selection-undo';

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
