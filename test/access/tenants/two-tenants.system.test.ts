// Everything that Cadre stores or shares, for two tenants with equal names. A new kind of data gets a row.
import { until } from '../../support/cli';
import { type TenantRow, SECRET, cadre, gates, makeStep, runStep, say, useTeam } from './stage';
import { KNOWLEDGE_ROWS } from './knowledge-rows';
import { THREAD_ROWS } from './thread-rows';

useTeam();

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

const saveFact: TenantRow['write'] = (tenant) =>
  runStep(tenant, ({ knowledge }) => knowledge.per('user').set('facts').add(SECRET));

let rowOutput = '';
const ROW = makeStep(() => rowOutput);
async function runBatch(tenant: string, output: string): Promise<unknown> {
  rowOutput = output;
  return collect(await cadre.client.batch({ task: 'play', rows: [ROW], tenant }));
}

const ROWS: readonly TenantRow[] = [
  ...THREAD_ROWS,
  ...KNOWLEDGE_ROWS,
  {
    what: "a user's knowledge in a step",
    write: saveFact,
    read: (tenant) => runStep(tenant, ({ knowledge }) => knowledge.per('user').set('facts').values()),
  },
  {
    what: "a user's knowledge in the client",
    write: saveFact,
    read: (tenant) => cadre.client.knowledge.per('user', 'ada', { tenant }).read(),
  },
  {
    what: "a user's memory in a prompt",
    write: saveFact,
    read: (tenant, name) => say(`${name}/${tenant}`, tenant, 'Hi'),
  },
  {
    what: 'a queue',
    async write(tenant) {
      const hold = makeStep(() => (gates.open('holds'), gates.pass('never')));
      await cadre.client.start('queued', hold, { tenant, id: SECRET });
      await gates.pass('holds');
    },
    async read(tenant) {
      const task = await cadre.client.start('queued', ROW, { tenant });
      const readPlace = async () => (await task.describe()).state.queue;
      await until(async () => Object.keys((await readPlace()) ?? {}).length > 1);
      return readPlace();
    },
  },
  {
    what: 'the results of a batch with equal rows',
    write: (tenant) => runBatch(tenant, SECRET),
    read: (tenant) => runBatch(tenant, 'new'),
  },
  {
    what: 'a selection of tasks',
    async write(tenant) {
      await (await cadre.client.start('play', ROW, { tenant, id: `${SECRET}-listed` })).result();
      await until(async () => (await collect(cadre.client.list({ tenant }))).length > 0);
    },
    read: (tenant) => collect(cadre.client.list({ tenant })),
  },
  {
    what: 'the daily budget',
    trace: 'budget',
    write: (tenant, name) => say(name, tenant, 'Hi'),
    read: (tenant) => say(tenant, tenant, 'Hi').then(() => 'answered', String),
  },
];

test.each(ROWS)('a tenant does not reach the data of another: $what', async (row) => {
  const name = row.what.toLowerCase().replace(/\W+/g, '-').slice(0, 50);
  const [acme, globex, trace] = [`acme.${name}`, `globex.${name}`, row.trace ?? SECRET];
  await row.write(acme, name);
  if (row.refusal) await expect(row.read(globex, name)).rejects.toThrow(row.refusal);
  else expect(JSON.stringify(await row.read(globex, name))).not.toContain(trace);
  expect(JSON.stringify(await row.read(acme, name))).toContain(trace);
});
