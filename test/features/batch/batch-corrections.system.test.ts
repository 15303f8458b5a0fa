// Updates of a table by a caller that has the task's definition, as `cadre batch` does.
import { randomUUID } from 'node:crypto';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { type Task, defineTask } from '../../../src/activities/tasks/define-task';
import { step } from '../../../src/activities/tasks/step';
import type { BatchOptions } from '../../../src/features/batch/client';
import { findBatch } from '../../../src/features/batch/client/find-batch';
import { startFound } from '../../../src/features/batch/client/start-batch';
import { viewOfTask } from '../../../src/features/batch/worker/check-batch';
import { agent } from '../../support/agents';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { TemporaryFolder } from '../../support/temporary-folder';

const input = z.object({ who: z.string(), n: z.number(), due: z.iso.date().optional() });
type Row = z.infer<typeof input>;
const effects: string[] = [];
const note = (text: string): string => (effects.push(text), text);

const mail = agent('mail', (who) => note(`mail:${String(who)}`));
const hold = agent('hold', () => note('hold'), { compensate: () => void note('release') });
const lead = agent('lead', (who, { call }) => call(mail, who));
const pay = agent('pay', async (row, { once }) => {
  const { who, n, due } = row as Row;
  await once('fee', () => note(`fee:${who}`));
  if (n < 0) throw ApplicationFailure.nonRetryable('declined', 'Declined');
  return note(`${who}${n}${due ? `@${due}` : ''}`);
});
const clerk = agent('clerk', async (row, { call }) => [
  await call(mail, (row as Row).who),
  await call(pay, row),
]);

const named = (name: string) => ({ name, description: 'Pays', input });
const tasks = {
  plain: defineTask({ ...named('plain'), plan: (row) => step(pay, row) }),
  delegates: defineTask({
    ...named('delegates'),
    plan: (row) => step(pay, { ...row, sent: step(lead, row.who).output }),
  }),
  calls: defineTask({
    ...named('calls'),
    run: async (row, { call }) => [await call(lead, row.who), await call(mail, 'boss'), await call(pay, row)],
  }),
  clerk: defineTask({ ...named('clerk'), plan: (row) => step(clerk, row) }),
  nested: defineTask({ ...named('nested'), run: (row, { call }) => call(clerk, row) }),
  holds: defineTask({
    ...named('holds'),
    run: async (row, { call }) => [await call(hold, 1), await call(mail, row.who), await call(pay, row)],
  }),
  generates: defineTask({
    ...named('generates'),
    input: input.extend({ code: z.string().default(() => randomUUID()) }),
    run: async (row, { call }) => [await call(mail, row.code), await call(pay, row)],
  }),
};

const folder = TemporaryFolder.ofEachTest();
let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([mail, hold, lead, pay, clerk], { tasks: Object.values(tasks) });
});
afterAll(() => cadre.close());

/** Runs a table whose lines are separated by spaces. Returns a function that updates it and returns the new effects. */
async function batchOf(task: Task, first: string) {
  const id = randomUUID();
  const run = async (lines: string, more: Partial<BatchOptions> = { update: true }): Promise<string> => {
    const { client } = cadre;
    const rows = folder.write('rows.csv', lines.replaceAll(' ', '\n'));
    const options = { id, task: task.name, rows, atOnce: 1, ...more };
    const batch = await startFound(client, await findBatch(client, options), options, {
      task: viewOfTask(task, client.artifacts),
      ignored: () => undefined,
      starts: ({ outdated }) => outdated.forEach((row) => note(`outdated:${row}`)),
    });
    for await (const _ of batch);
    return effects.splice(0).join(' ');
  };
  await run(first, {});
  return run;
}

const rerun = { rerunChanged: true };

test.each(['calls', 'delegates'] as const)(
  'a corrected row that %s keeps its equal calls and its keys',
  async (name) => {
    const update = await batchOf(tasks[name], 'id,who,n 1,a,1 2,b,-1 3,c,-1');
    const rows = 'id,who,n 1,a,2 2,b,1 3,d,1';
    expect(await update(rows)).toBe('outdated:1 outdated:3 b1');
    expect(await update(rows, rerun)).toBe(`fee:a a2 mail:d ${name === 'calls' ? '' : 'fee:d '}d1`);
  },
);

test.each(['clerk', 'nested'] as const)(
  'a changed agent with a standing delegate runs only on request: %s',
  async (name) => {
    const update = await batchOf(tasks[name], 'who,n a,-1');
    expect(await update('who,n a,1')).toBe('outdated:1');
    expect(await update('who,n a,1', rerun)).toBe('a1');
  },
);

test('a standing call after an undone one is not repeated unasked', async () => {
  const update = await batchOf(tasks.holds, 'who,n a,-1');
  expect(await update('who,n a,1')).toBe('outdated:1');
});

test('a generated default does not make a retry repeat a call', async () => {
  const update = await batchOf(tasks.generates, 'who,n a,-1');
  expect(await update('who,n a,-1', { retryFailed: true })).toBe('');
});

test.each([
  [
    'saved with other notations and a new column',
    'who,n,due a,1.50,03/04/2026 b,-2,13/04/2026',
    'Who,N,Due,note a,1.5,3/4/2026,x b,2,13/4/2026,',
    'b2@2026-04-13',
  ],
  ['sorted and numbered again', ',who,n 0,a,1 1,b,2', ',who,n 0,b,2 1,a,1', ''],
  ['saved without the zeros of its ids', 'id,who,n 01,a,1', 'id,who,n 1,a,1', ''],
  ['saved without its ids', 'id,who,n 1,a,1', 'who,n a,1', ''],
  ['given another id', 'id,who,n 1,a,1', 'id,who,n 2,a,1', 'fee:a a1'],
  ['annotated', 'id,who,n,note 1,a,1,', 'id,who,n,note 1,a,1,seen', ''],
  ['given another month without an id', 'who,n,month a,1,May', 'who,n,month a,1,June', 'outdated:1'],
  ['made unambiguous by a new row', 'who,n a,1.234', 'who,n a,1.234 b,0.5', 'fee:a a1.234 fee:b b0.5'],
])('a table that was %s pays only for what is new', async (_title, before, after, expected) => {
  const update = await batchOf(tasks.plain, before);
  expect(await update(after)).toBe(expected);
});

test('a row whose date is now read in the other order is outdated', async () => {
  const update = await batchOf(tasks.plain, 'who,n,due a,1,3/4/2026 b,1,13/4/2026');
  const rows = 'who,n,due a,1,3/4/2026 b,1,4/13/2026';
  expect(await update(rows)).toBe('outdated:1');
  expect(await update(rows, rerun)).toBe('fee:a a1@2026-03-04');
});
