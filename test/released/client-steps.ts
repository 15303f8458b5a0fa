import type { CadreClient } from 'cadre/client';

export async function approve(client: CadreClient, id: string, step: string): Promise<void> {
  const task = client.task(id);
  await task.answer(step, 'yes', { hash: (await task.question(step)).hash, by: 'mara' });
}

export async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}
