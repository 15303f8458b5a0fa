/** The overloads of `client.start`. Checked by `npm run typecheck`, never run. */
import type { Task } from 'cadre';
import type { CadreClient, InputOfTask, ResultOfTask, TaskHandle, TypedTask } from 'cadre/client';

type Same<A, B> = [A, B] extends [B, A] ? true : false;
type Trip = Task<{ city: string }, number, 'trip'>;

declare const client: CadreClient;

const typed = client.start<Trip>('trip', { city: 'Oslo' });
const withOptions = client.start<Trip>('trip', { city: 'Oslo' }, { id: 'trip' });
const named = client.start('trip', { city: 'Oslo' });
const goal = client.start({ goal: 'Plan a trip' }, { id: 'trip' });
const parsedGoal = client.start(JSON.parse('{}'), { id: 'trip' });
const parsedName = client.start(JSON.parse('""'), { city: 'Oslo' }, {});

export const results: [
  Same<Awaited<typeof typed>, TaskHandle<number>>,
  Same<Awaited<typeof withOptions>, TaskHandle<number>>,
  Same<Awaited<typeof named>, TaskHandle<unknown>>,
  Same<Awaited<typeof goal>, TaskHandle>,
  Same<Awaited<typeof parsedGoal>, TaskHandle>,
  Same<Awaited<typeof parsedName>, TaskHandle<unknown>>,
  Same<Parameters<CadreClient['start']>[0], string>,
] = [true, true, true, true, true, true, true];

export function startGeneric<Given extends TypedTask>(
  name: Given['name'],
  input: InputOfTask<Given>,
): Promise<TaskHandle<ResultOfTask<Given>>> {
  return client.start<Given>(name, input);
}

// @ts-expect-error The name belongs to another task.
void client.start<Trip>('tour', { city: 'Oslo' });
// @ts-expect-error The input lacks a field.
void client.start<Trip>('trip', {});
