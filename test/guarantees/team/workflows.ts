import { Saga } from 'cadre/workflow';
import type { Job } from './job';

export async function coded({ cell, steps }: Job): Promise<unknown> {
  const saga = new Saga();
  let previous: unknown = null;
  for (const { id, ...step } of steps)
    previous = await saga.step(id, { ...step, input: { cell, id, previous } });
  return previous;
}
