import {
  ApplicationFailure,
  condition,
  continueAsNew,
  defineSignal,
  defineUpdate,
  executeChild,
  setHandler,
} from '@temporalio/workflow';
import { Saga } from '../../../../src/workflows';

export * from '../../../../src/workflows';

export async function echo(...args: unknown[]): Promise<unknown> {
  return Promise.resolve(args);
}

interface Sorting {
  readonly parcels: number;
  readonly first?: 'continue' | 'child' | 'fail' | 'hold' | undefined;
}

export async function sortAll({ parcels, first }: Sorting): Promise<number> {
  if (first === 'continue') return continueAsNew({ parcels });
  if (first === 'child') await executeChild(sortAll, { args: [{ parcels }] });
  const saga = new Saga();
  if (first === 'fail') await saga.step('try', { agent: 'broken', input: {} }).catch(() => undefined);
  if (first === 'hold') await saga.step('hold', { agent: 'seats', input: { seat: 'A' } });
  for (let parcel = 1; parcel <= parcels; parcel += 1)
    await saga.step(`sort-${parcel}`, { agent: 'sorter', input: { parcel } });
  return parcels;
}

export async function waitForWord({ hasSaga }: { hasSaga: boolean }): Promise<string> {
  let word = '';
  setHandler(defineSignal<[string]>('say'), (given) => void (word = given));
  setHandler(defineUpdate<boolean>('ask'), () => hasSaga);
  if (hasSaga)
    await new Saga({ timeLimit: 3_600_000 }).step('hold', { agent: 'seats', input: { seat: 'A' } });
  await condition(() => word !== '');
  return word;
}

export async function holdSeats({ added }: { added: boolean }): Promise<never> {
  const saga = new Saga();
  const input = { seat: '' };
  const holding = ['A', 'B', 'C'].map((seat) => {
    input.seat = seat;
    return added ? Promise.resolve(saga.add('seats', input)) : saga.step(seat, { agent: 'seats', input });
  });
  for (const output of added ? Object.values(await saga.execute()) : await Promise.all(holding))
    Object.assign(output as object, { seat: 'changed' });
  throw ApplicationFailure.nonRetryable('sold out');
}

export async function yearsOf({ days }: { days: Date[] }): Promise<number[]> {
  const saga = new Saga();
  for (const parcel of [1, 2]) await saga.step(`sort-${parcel}`, { agent: 'sorter', input: { parcel } });
  return days.map((day) => day.getUTCFullYear());
}
