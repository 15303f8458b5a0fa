import { continueAsNew } from '@temporalio/workflow';
import { Saga } from '../../../src/workflows';

export * from '../../../src/workflows';

export async function trips(): Promise<unknown> {
  const saga = new Saga();
  return Promise.all(
    ['rome', 'oslo'].map((city) => saga.step(city, { agent: 'lead', input: city }).catch(() => 'failed')),
  );
}

export async function secondTry(): Promise<unknown> {
  const saga = new Saga();
  return saga
    .step('car', { agent: 'broken', input: 'car' })
    .catch(() => saga.step('train', { agent: 'book', input: 'train' }));
}

export async function inTwoRuns({ saga: earlier }: { saga?: unknown }): Promise<unknown> {
  const saga = new Saga();
  if (earlier !== undefined) return saga.step('stay', { agent: 'lead', input: 'stay' });
  await saga
    .parallel({ stay: { agent: 'lead', input: 'stay' }, trip: { agent: 'lead', input: 'trip' } })
    .catch(() => saga.step('train', { agent: 'book', input: 'train' }));
  return continueAsNew({ saga: saga.snapshot() });
}
