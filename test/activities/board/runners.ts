/** The three places in which a task runs. */
import { randomUUID } from 'node:crypto';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { BatchOptions } from '../../../src/features/batch/client/batch-options';
import { callTask } from '../../../src/testing/call-task';
import { TEAM } from './team';

export type Runner = (client: CadreClient, task: string, input: string) => Promise<unknown>;

export const RUNNERS = {
  'a task': async (client, task, input) => (await client.start(task, input)).result(),
  'a row': async (client, task, input) => (await runBatch(client, { task, rows: [input] }))[0],
  callTask: (_client, task, input) => callTask(task, input, { config: TEAM, full: true }),
} satisfies Record<string, Runner>;

/** Returns the output of each row, or its failure. */
export async function runBatch(client: CadreClient, options: BatchOptions): Promise<unknown[]> {
  const results: unknown[] = [];
  const batch = await client.batch({ id: randomUUID(), ...options });
  for await (const row of batch) results.push(row.kind === 'completed' ? row.output : row);
  return results;
}
