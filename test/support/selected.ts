import type { CadreClient } from '../../src/assembly/cadre-client';
import type { ListOptions, TaskSummary } from '../../src/client/task/list-tasks';

export async function selected(
  client: Pick<CadreClient, 'list'>,
  options: ListOptions,
): Promise<TaskSummary[]> {
  const tasks: TaskSummary[] = [];
  for await (const task of client.list({ limit: Infinity, ...options })) tasks.push(task);
  return tasks;
}

export async function selectedIds(
  client: Pick<CadreClient, 'list'>,
  options: ListOptions,
): Promise<string[]> {
  return (await selected(client, options)).map(({ id }) => id).sort();
}
