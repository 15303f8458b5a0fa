import { Saga } from 'cadre/workflow';
import type * as agents from './agents';

export async function handleComplaint(input: { guest: string }): Promise<{ decision: string }> {
  const saga = new Saga<typeof agents>();
  const written = await saga.step('write', { agent: 'write', input });
  return saga.step('clerk', { agent: 'clerk', input: written });
}
