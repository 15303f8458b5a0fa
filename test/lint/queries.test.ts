// A direct query gets no answer from a team whose functions are not running.
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const SOURCE = join(__dirname, '..', '..', 'src');
/** SQL queries are in `storage/`, or are sent to a `database`. */
const WORKFLOW_QUERY = /(?<!\bdatabase\s*)\.query[<(]|\bqueryWorkflow\b/;

test('only `queryAwake` sends a query that needs an answer', () => {
  const senders = (readdirSync(SOURCE, { recursive: true }) as string[])
    .filter((file) => file.endsWith('.ts') && !file.startsWith('storage/'))
    .filter((file) => WORKFLOW_QUERY.test(readFileSync(join(SOURCE, file), 'utf8')));
  // The query for a replica's journal only saves a download. It has a fallback, and must wake no function.
  expect(senders.sort()).toEqual(['client/crdt/followed-replica.ts', 'client/deployment/query-awake.ts']);
});
