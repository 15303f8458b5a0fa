// Unit tests of the searches with which a deletion finds the runs of a task.
import type { Client } from '@temporalio/client';
import { Catalog } from '../../../src/features/deletion/client/catalog';

/** Returns the relatives of `order` on a server that has the runs `ids`. */
async function search(
  ids: readonly string[],
  hasCompleted = false,
): Promise<{ found: string[]; hasScanned: boolean }> {
  let hasScanned = false;
  const listWorkflowExecutions = async ({ query }: { query: string }): Promise<unknown> => {
    const prefix = /STARTS_WITH "([^"]+)"/.exec(query)?.[1];
    hasScanned ||= prefix !== undefined;
    const matches = ids.filter((id) => query.includes(`"${id}"`) || (prefix && id.startsWith(prefix)));
    return { executions: matches.map((workflowId) => ({ execution: { workflowId } })), nextPageToken: [] };
  };
  const client = { options: { namespace: 'default' }, workflowService: { listWorkflowExecutions } };
  const runs = await new Catalog(client as unknown as Client, 'shop').relativesOfTask('order', hasCompleted);
  return { found: runs.map(({ id }) => id), hasScanned };
}

test('a task without resumes and forks needs no search by prefix', async () => {
  expect(await search(['order', 'order-2'])).toEqual({ found: ['order'], hasScanned: false });
});

test('expired resumes and forks do not hide the later ones', async () => {
  for (const ids of [
    ['order', 'order.resume.resume', `order${'.resume'.repeat(9)}`],
    ['order.resume.resume.resume', 'order.resume.resume.resume.fork-1'],
    ['order', 'order.fork-3', 'order.fork-20', 'order.fork-2.fork-1'],
  ])
    expect((await search(ids)).found).toEqual(ids);
});

test('an expired task is searched by prefix unless it has completed', async () => {
  const late = [`order${'.resume'.repeat(5)}`, 'order.fork-5'];
  expect((await search(late)).found).toEqual(late);
  expect(await search([], true)).toEqual({ found: [], hasScanned: false });
});
