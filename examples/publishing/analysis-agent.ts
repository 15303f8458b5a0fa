import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { type Agent, ApplicationFailure, defineAgent } from 'cadre';
import { z } from 'zod';
import { edition, embedded } from './desk';

interface Weighed {
  readonly findings: readonly { readonly text: string; readonly file: string; readonly line: number }[];
}

const analysis = embedded('analysis');
const input = edition.extend({ shards: z.array(z.unknown()) });
type Input = z.infer<typeof input>;

const TABLES = `
  CREATE TABLE IF NOT EXISTS findings
    (article TEXT, text TEXT, source TEXT, action TEXT, number INTEGER, PRIMARY KEY (action, number));
  CREATE TABLE IF NOT EXISTS undone (action TEXT PRIMARY KEY);`;

/**
 * Analyses the passages, and adds the findings as rows to `findings.db`. Each row contains the idempotency
 * key of its action.
 */
export function analysisAgent(desk: string): Agent<Input, Weighed> {
  return defineAgent({
    name: 'analysis',
    description: 'Weighs what was found, and files the findings as rows of a database',
    input,
    output: analysis.output,
    async act({ article, question, shards }, context) {
      const weighed: Weighed = await analysis.act({ question, shards }, context);
      inDatabase(desk, (database) => addRows(database, article, weighed, context.idempotencyKey));
      return weighed;
    },
    compensate({ action }) {
      inDatabase(desk, (database) => removeRows(database, action));
    },
  });
}

/**
 * Adds the rows of an action. Repeated calls do not create duplicates, and calls after the action was undone
 * fail.
 */
function addRows(database: DatabaseSync, article: string, { findings }: Weighed, action: string): void {
  if (database.prepare('SELECT 1 FROM undone WHERE action = ?').get(action) !== undefined) {
    throw ApplicationFailure.nonRetryable(`The action ${action} was undone`, 'FindingsUndone');
  }
  const add = database.prepare('INSERT OR IGNORE INTO findings VALUES (?, ?, ?, ?, ?)');
  for (const [number, { text, file, line }] of findings.entries()) {
    add.run(article, text, `${file}#L${line}`, action, number);
  }
}

function removeRows(database: DatabaseSync, action: string): void {
  database.prepare('DELETE FROM findings WHERE action = ?').run(action);
  database.prepare('INSERT OR IGNORE INTO undone VALUES (?)').run(action);
}

/**
 * Runs `work` in a transaction. If another process is writing, it fails after 50 ms and the step is retried,
 * since waiting would block the worker.
 */
function inDatabase(desk: string, work: (database: DatabaseSync) => void): void {
  mkdirSync(desk, { recursive: true });
  // If `work` throws, closing the database rolls the transaction back.
  using database = new DatabaseSync(join(desk, 'findings.db'), { timeout: 50 });
  database.exec(TABLES);
  database.exec('BEGIN IMMEDIATE');
  work(database);
  database.exec('COMMIT');
}
