import { combineWorkflows } from '../../src/core/team/combine-workflows';

const cadres = { task: (): string => 'a task', lock: (): string => 'a lock', Saga: Map };

test('a project’s workflows run next to Cadre’s', () => {
  const order = (): string => 'an order';
  expect(combineWorkflows(cadres, { order })).toEqual({ ...cadres, order });
});

test('a project’s module can also export Cadre’s workflows, even those of another copy', () => {
  expect(combineWorkflows(cadres, cadres)).toEqual(cadres);
  const copy = { ...cadres, lock: (): string => 'a lock' };
  expect(combineWorkflows(cadres, copy)).toEqual(copy);
});

test('a workflow with a name of Cadre is rejected', () => {
  const own = { task: () => 'ours', lock: () => 'ours', order: () => 'ours' };
  expect(() => combineWorkflows(cadres, own)).toThrow(
    'Cadre already has a workflow named "lock", "task": rename yours',
  );
});
