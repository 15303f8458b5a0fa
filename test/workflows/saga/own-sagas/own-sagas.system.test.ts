// Custom workflows use the class Saga on a real server. `own-sagas.long.test.ts` has the rarer cases.
import { until } from '../../../support/cli';
import { close, endOf, open, start, stateOf } from './stage';

beforeAll(open);
afterAll(close);

test.concurrent('a failed step that was not awaited at the end of the code fails the workflow', async () => {
  const handle = await start('floating');
  expect(await endOf(handle)).toMatchObject({ status: 'FAILED', type: 'StepFailed' });
  expect(handle.world).toEqual(['do a', 'undo a completed']);
});

test.concurrent('a failed step that may have happened is undone if the code continues with another agent', async () => {
  const handle = await start('secondTry');
  expect(await endOf(handle)).toEqual({ status: 'COMPLETED', result: 'did second' });
  expect(handle.world).toEqual(['do first', 'undo first unknown', 'do second']);
  expect((await stateOf(handle)).phase.kind).toBe('completed');
});

test.concurrent('a workflow that is cancelled during a step ends as cancelled', async () => {
  const handle = await start('inStep', {});
  await until(() => handle.world.includes('do long'));
  await handle.cancel();
  expect(await endOf(handle)).toEqual({ status: 'CANCELLED', cancelled: true });
  expect(handle.world).toEqual(['do a', 'do long', 'undo long unknown', 'undo a completed']);
});

test.concurrent('a saga that continues as new repeats nothing after its pivot', async () => {
  const handle = await start('overThePivot', {});
  expect(await endOf(handle)).toMatchObject({ status: 'COMPLETED' });
  expect(handle.world).toEqual(['do a', 'do charge', 'do ship']);
});

test.concurrent('a step with a compensation is rejected after the pivot', async () => {
  const handle = await start('undoableAfterPivot');
  await endOf(handle);
  expect(handle.world).toEqual(['do charge']);
});
