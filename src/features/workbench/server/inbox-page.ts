import type { CadreClient } from '../../../assembly/cadre-client';
import { readInbox } from '../../../client/task/inbox';
import type { TaskSummary } from '../../../client/task/list-tasks';
import { listBlockingTasks } from '../../queue/client/holders';
import type { InboxPage } from '../api';

/** Number of waiting tasks that are listed per task whose history is read. */
const LISTED_PER_READ = 10;

/** Like `client.inbox`, but reads the histories of only `limit` tasks. Prefers those that started first. */
export async function readInboxPage(client: CadreClient, limit: number): Promise<InboxPage> {
  const waiting: TaskSummary[] = [];
  for await (const task of client.list({ needsAttention: true, limit: limit * LISTED_PER_READ }))
    waiting.push(task);
  const oldest = waiting.sort((a, b) => a.startedAt - b.startedAt).slice(0, limit);
  const items = await Promise.all([
    readInbox(client.temporal, oldest),
    listBlockingTasks(client.temporal, client.cadre),
  ]);
  return { items: items.flat().sort((a, b) => a.since - b.since), more: waiting.length > limit };
}
