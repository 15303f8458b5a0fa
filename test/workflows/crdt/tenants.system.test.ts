// The knowledge of tenants on a real server. `causes.system.test.ts` has the causal order, and `test/released` has earlier tasks.
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { type AgentContext, ApplicationFailure, defineAgent, defineTask } from '../../../src';
import { checkUnmigratedNames } from '../../../src/cli/commands/doctor/knowledge';
import { TemporalReplicas } from '../../../src/client/crdt/temporal-replicas';
import { TemporalRowTasks } from '../../../src/features/batch/client/temporal-row-tasks';
import { Replica } from '../../../src/knowledge';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { storedText } from '../../support/encryption';
import { Gates } from '../../support/gates';
import { HostedCli } from '../../support/hosted-cli';
import { longTest } from '../../support/long-test';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { TemporaryFolder } from '../../support/temporary-folder';

type Act = (context: AgentContext) => unknown;

const gates = new Gates();
const acts: Act[] = [];
const play = async (input: unknown, context: AgentContext) =>
  (await acts[input as number]?.(context)) ?? null;
const writer = agent('writer', play);
const capped = defineAgent({ ...agent('capped', play), memory: { maxEntries: 2 } });
const aggregator = agent('aggregator', (_input, { knowledge }) => knowledge.set('findings').values());
const [work, hidden] = [true, false].map((sharesKnowledge) =>
  defineTask({
    name: sharesKnowledge ? 'work' : 'hidden',
    description: 'Runs its steps in order',
    input: z.object({ steps: z.array(z.number()), isCapped: z.boolean().optional() }),
    sharesKnowledge,
    async run({ steps, isCapped }, { call }) {
      let last: unknown;
      for (const step of steps) last = await call(isCapped ? capped : writer, step);
      return last;
    },
  }),
);
const voting = defineTask({
  name: 'voting',
  description: 'Votes',
  input: z.object({ ballot: z.number() }),
  run: ({ ballot }, { call }) => call([writer, capped], ballot, { choices: ['yes', 'no'] }),
});

const sharedKnowledge = ['catalog'];
const home = new TemporaryFolder();
let cadre: ServerCadre;
let cli: HostedCli;

const folder = (): string => Reflect.get(cadre.client.artifacts, 'folder');
const numbered = (steps: Act[]) => ({ steps: steps.map((act) => acts.push(act) - 1) });
const start = (tenant: string | undefined, steps: Act[], task = 'work') =>
  cadre.client.start(task, numbered(steps), tenant === undefined ? {} : { tenant });
const run = async (tenant: string | undefined, ...steps: Act[]) => (await start(tenant, steps)).result();
const add =
  (name: string, value: string): Act =>
  ({ knowledge }) =>
    knowledge.set(name).add(value);
const list =
  (name: string): Act =>
  ({ knowledge }) =>
    knowledge.set(name).values();

async function savedOf(tenant: string) {
  const { crdts } = await cadre.client.knowledge.tenant(tenant).read();
  return Object.fromEntries(crdts.map(({ name, value }) => [name, value]));
}

async function waitForPerson(id: string) {
  const find = async () => (await cadre.client.inbox()).find(({ task }) => task === id);
  await until(async () => (await find()) !== undefined);
  return find();
}

/** Gives the team entries that are a day older than its record, as after an upgrade. */
async function addEarlierEntries(): Promise<void> {
  await run(undefined, add('recent', 'after the upgrade'));
  const earlier = Replica.create('earlier', { now: () => Date.now() - 86_400_000 });
  for (const name of ['paid', 'left', 'sent', 'catalog']) earlier.knowledge.set(name).add('invoice 1');
  earlier.knowledge.counter('total').increment(40);
  await cadre.client.knowledge.exchange(earlier, { agent: 'writer' });
}

beforeAll(async () => {
  const tasks = [work, hidden, voting] as never;
  cadre = await startServerCadre([writer, capped, aggregator], { tasks, sharedKnowledge });
  cli = new HostedCli(home, { TEMPORAL_ADDRESS: cadre.server.address, CADRE_ARTIFACTS: folder() });
  await addEarlierEntries();
  await until(async () => (await cadre.client.knowledge.listUnmigrated()).length > 0);
});
afterAll(async () => {
  gates.openAll();
  await cli.stop();
  await cadre.close();
  home.remove();
});

describe('entries from before the upgrade', () => {
  test('the doctor lists their names, except for shared ones', async () => {
    const addFinding = jest.fn();
    await checkUnmigratedNames(cadre.client, ['catalog'], addFinding);
    expect(addFinding.mock.calls).toMatchObject([
      [{ kind: 'warning', message: expect.stringMatching(/: "left", "paid", "sent", "total"$/) }],
    ]);
    expect(await run('new', add('recent', 'own'), list('recent'))).toEqual(['own']);
  });

  test('a step that reads them waits, even if it catches the error, and continues with their copy', async () => {
    const payments: string[] = [];
    const pay: Act = async ({ knowledge }) => {
      const isPaid = await knowledge
        .set('paid')
        .has('invoice 1')
        .catch(() => false);
      return isPaid ? 'skipped' : 'paid';
    };
    const task = await start('payer', [pay, () => payments.push('next step')]);
    expect(await waitForPerson(task.id)).toMatchObject({ failure: { type: 'KnowledgeNotMigrated' } });
    const again = await start('payer', [pay]);
    await waitForPerson(again.id);

    const command = ['knowledge', '--migrate', 'paid', '--to', 'payer'];
    expect(await cli.json(command)).toMatchObject({ to: ['payer'], continued: [], migrated: false });
    expect([payments, await savedOf('payer')]).toEqual([[], {}]);
    expect(await cli.json([...command, '--yes'])).toMatchObject({ continued: [task.id, again.id] });
    expect([await task.result(), await again.result()]).toEqual([1, 'skipped']);
    expect(await run(undefined, list('paid'))).toEqual(['invoice 1']);
  });

  test('a step that only writes runs once, its task waits, and the copy is added once', async () => {
    const count = jest.fn(({ knowledge }: AgentContext) => knowledge.counter('total').increment(2));
    const task = await start('counter', [count]);
    expect(await waitForPerson(task.id)).toMatchObject({ step: 'knowledge' });
    await cadre.client.knowledge.migrate('total', { to: ['counter'] });
    await task.result();
    expect(await cadre.client.knowledge.migrate('total', { to: ['counter'] })).toMatchObject({ to: [] });
    expect([count.mock.calls.length, await savedOf('counter')]).toEqual([1, { total: 42 }]);
  });

  test('a copy to one tenant leaves the tasks of the others waiting', async () => {
    const startWaiting = async (tenant: string) => {
      const task = await start(tenant, [list('sent')]);
      await waitForPerson(task.id);
      return task;
    };
    const [first, second, third] = await Promise.all([
      startWaiting('first'),
      startWaiting('second'),
      startWaiting('third'),
    ]);
    const migrate = async (...to: string[]) =>
      (await cadre.client.knowledge.migrate('sent', { to })).continued;
    expect(await migrate('first')).toEqual([first.id]);
    expect(await migrate('second')).toEqual([second.id]);
    expect([await first.result(), await second.result()]).toEqual([['invoice 1'], ['invoice 1']]);
    // A repeated copy is no decision for the others.
    await migrate('second');
    const late = await start('late', [list('sent')]);
    const ended = late.result().then(() => 'completed');
    const waits = waitForPerson(late.id);
    expect(await Promise.race([waits, ended])).toMatchObject({ failure: { type: 'KnowledgeNotMigrated' } });
    expect((await migrate()).toSorted()).toEqual([third.id, late.id].toSorted());
    expect([await third.result(), await late.result()]).toEqual([[], []]);
  });

  longTest("during an upgrade, a worker lists the team's replicas once for all its reads", async () => {
    const { temporal } = cadre.client;
    // A team without a record has not finished its upgrade.
    const replicas = new TemporalReplicas(temporal, 'upgrading', ['writer']);
    const lists = jest.spyOn(temporal.workflowService, 'listWorkflowExecutions');
    expect(await replicas.findEarlierNames()).toEqual({ found: [] });
    // A client keeps its own list for half a second.
    await delay(600);
    await Promise.all([replicas.findEarlierNames(), replicas.listNames()]);
    expect(lists.mock.calls.filter(([{ query }]) => query?.includes('upgrading'))).toHaveLength(1);
    lists.mockRestore();
  });

  test('they can stay with the team', async () => {
    const task = await start('leaver', [list('left')], 'hidden');
    await waitForPerson(task.id);
    await expect(cadre.client.knowledge.migrate('lfet', { to: [] })).rejects.toThrow('no collection "lfet"');
    await cli.json(['knowledge', '--migrate', 'left', '--keep', '--yes']);
    expect(await task.result()).toEqual([]);
  });

  test("the task of a row uses the team's knowledge only if a worker of 0.7.0 has started it", async () => {
    // A vote makes the row continue as a task.
    const readInRowTask = async (): Promise<unknown> => {
      let seen: unknown;
      const vote: Act = async ({ knowledge }) => {
        seen = await knowledge.set('recent').values();
        return 'yes';
      };
      const rows = [{ ballot: acts.push(vote) - 1 }];
      for await (const _ of await cadre.client.batch({ task: 'voting', rows, tenant: 'rows' }));
      return seen;
    };
    expect(await readInRowTask()).toEqual([]);

    jest.spyOn(TemporalRowTasks.prototype, 'start').mockImplementationOnce(function (
      this: TemporalRowTasks,
      id,
      state,
      ...rest
    ) {
      const { batch = '', range = 0, row = 0 } = state.row ?? {};
      return this.start(id, { ...state, row: { batch, range, row } }, ...rest);
    });
    expect(await readInRowTask()).toEqual(['after the upgrade']);
  });
});

describe('a name that only the team has written', () => {
  const remove =
    (name: string, value: string): Act =>
    ({ knowledge }) =>
      knowledge.set(name).remove(value);
  const fillTeam = (name: string) => run(undefined, add(name, 'lamp'));

  async function startWaiting(tenant: string, act: Act, task?: string) {
    const started = await start(tenant, [act], task);
    const ended = started.result().then(() => 'completed');
    expect(await Promise.race([waitForPerson(started.id), ended])).toMatchObject({
      failure: { type: 'KnowledgeNotMigrated', message: expect.stringContaining('`sharedKnowledge`') },
    });
    return started;
  }

  test("a tenant's read waits, even if it catches the error, until --keep settles the name for all", async () => {
    await fillTeam('recalled');
    const isRecalled: Act = ({ knowledge }) =>
      knowledge
        .set('recalled')
        .has('lamp')
        .catch(() => 'caught');
    const tasks = await Promise.all([
      startWaiting('one', isRecalled),
      startWaiting('two', isRecalled, 'hidden'),
    ]);
    await cli.json(['knowledge', '--migrate', 'recalled', '--keep', '--yes']);
    expect(await Promise.all(tasks.map((task) => task.result()))).toEqual([false, false]);
    expect(await run('three', isRecalled)).toBe(false);
  });

  test('the waiting step reads a copy, and other tenants still wait', async () => {
    await fillTeam('banned');
    const first = await startWaiting('one', list('banned'));
    await cadre.client.knowledge.migrate('banned', { to: ['one'] });
    expect(await first.result()).toEqual(['lamp']);
    await (await startWaiting('two', list('banned'))).cancel();
  });

  test('the waiting step reads the entries once the name is shared', async () => {
    await fillTeam('prices');
    const task = await startWaiting('one', list('prices'));
    sharedKnowledge.push('prices');
    await task.resolve((await waitForPerson(task.id))?.step ?? '', 'retry', 'The name is shared');
    expect(await task.result()).toEqual(['lamp']);
  });

  longTest(
    'no read waits if this task or any tenant has written the name, even if the entry is gone',
    async () => {
      await run(undefined, (context) => {
        for (const name of ['own', 'earlier', 'other']) add(name, 'lamp')(context);
      });
      const inOneStep: Act = async (context) => {
        add('own', 'x')(context);
        await remove('own', 'x')(context);
        return list('own')(context);
      };
      expect(
        await run('one', inOneStep, add('earlier', 'x'), remove('earlier', 'x'), list('earlier')),
      ).toEqual([]);
      await run('one', add('other', 'x'));
      await run('one', remove('other', 'x'));
      expect(await run('two', list('other'), list('unknown'))).toEqual([]);
    },
  );
});

test('the team and each tenant have their own knowledge, except for the shared names', async () => {
  for (const tenant of ['acme', 'globex', undefined])
    await run(tenant, add('findings', `of ${tenant}`), add('catalog', `of ${tenant}`));
  await run('acme', ({ knowledge }) => knowledge.set('catalog').remove('invoice 1'));
  const readBoth: Act = (context) => Promise.all([list('findings')(context), list('catalog')(context)]);
  const catalog = ['of acme', 'of globex', 'of undefined'];
  for (const tenant of ['acme', 'globex', undefined])
    for (const task of ['work', 'hidden'])
      expect(await (await start(tenant, [readBoth], task)).result()).toEqual([[`of ${tenant}`], catalog]);
  expect(await savedOf('acme')).toEqual({ findings: ['of acme'] });
});

test("a leader agent reads the tenant's knowledge, and the copy of a vote stays in it", async () => {
  await run('voter', add('findings', 'of voter'));
  const plan = { steps: [{ id: 'only', agent: 'writer', instruction: 'Work', input: -1 }] };
  const task = await cadre.client.start({ goal: 'Report', plan, tenant: 'voter' });
  expect(await task.result()).toEqual({ aggregate: ['of voter'] });

  const ballot = acts.push(() => ({ choice: 'yes' })) - 1;
  await (await cadre.client.start('voting', { ballot }, { tenant: 'voter' })).result();
  const readVotes: Act = async ({ knowledge }) =>
    Object.keys(await knowledge.lastWriteMap('votes').value()).length;
  expect([
    await run('voter', readVotes),
    await run('other', readVotes),
    await run(undefined, readVotes),
  ]).toEqual([1, 0, 0]);
});

longTest('a failed task saves the changes of its completed steps', async () => {
  const fail: Act = () => Promise.reject(ApplicationFailure.nonRetryable('broken'));
  await expect(run('failing', add('sent', 'mail 1'), fail)).rejects.toThrow('broken');
  expect(await savedOf('failing')).toEqual({ sent: ['mail 1'] });
});

test('parallel tasks lose no change, and an undo takes back only its own', async () => {
  const write =
    (value: string): Act =>
    ({ knowledge }) => {
      knowledge.counter('n').increment();
      knowledge.register('r').assign(value);
      knowledge.set('s').add(value);
    };
  await Promise.all(
    ['undoing', 'undoing', 'undoing', 'neighbour'].map((tenant) => run(tenant, write('one'))),
  );
  const [second, third] = [await start('undoing', [write('two')]), numbered([write('three')])];
  await second.result();
  const batch = await cadre.client.batch({ task: 'work', rows: [third, third], tenant: 'undoing' });
  for await (const _ of batch);
  expect(await savedOf('undoing')).toEqual({ n: 6, r: 'three', s: ['one', 'two', 'three'] });

  for (const id of [second.id, batch.id]) await (await cadre.client.task(id).undo()).result();
  expect(await savedOf('undoing')).toEqual({ n: 3, r: 'one', s: ['one'] });
  expect(await savedOf('neighbour')).toEqual({ n: 1, r: 'one', s: ['one'] });
});

longTest('a retry reads the same values, although another task has saved since', async () => {
  await run('retrying', add('seen', 'first'));
  const task = await start('retrying', [
    async (context) => {
      const seen = await list('seen')(context);
      if (context.attempt > 1) return seen;
      gates.open('has read');
      await gates.pass('has saved');
      throw new Error('once');
    },
  ]);
  await gates.pass('has read');
  await run('retrying', add('seen', 'second'), ({ knowledge }) => knowledge.set('seen').remove('first'));
  gates.open('has saved');
  expect(await task.result()).toEqual(['first']);
});

test("the deletion of a task removes its record from the tenant's knowledge", async () => {
  await run('reading', add('seen', 'first'));
  const listNames = async (): Promise<string[]> => {
    const records = await Array.fromAsync(cadre.client.artifacts.listRecords?.('tenant-knowledge') ?? []);
    return records.map(({ name }) => name).toSorted();
  };
  const before = await listNames();
  const task = await start('reading', [list('seen')]);
  await task.result();
  expect(await listNames()).toHaveLength(before.length + 1);
  await cadre.client.delete(task.id);
  expect(await listNames()).toEqual(before);
});

longTest('only an agent with `maxEntries` drops old entries', async () => {
  const addMany =
    (from: number): Act =>
    ({ knowledge }) => {
      for (let entry = from; entry < from + 700; entry += 1) knowledge.set('many').add(entry);
    };
  await run('many', addMany(0), addMany(700), addMany(1400));
  expect((await savedOf('many'))['many']).toHaveLength(2100);
  const input = { ...numbered([add('many', 'last')]), isCapped: true };
  await (await cadre.client.start('work', input, { tenant: 'many' })).result();
  expect(await savedOf('many')).toEqual({ many: [2099, 'last'] });
});

longTest(
  'a tenant holds 4 MiB without a copy per step, and a full one affects no other',
  async () => {
    const fill =
      (from: number): Act =>
      ({ knowledge }) => {
        for (let entry = from; entry < from + 8; entry += 1)
          knowledge.set('large').add(`${entry} `.padEnd(8000, '.'));
      };
    const fillRows = (from: number, length: number) =>
      Array.from({ length }, (_, row) => fill(8 * (from + row)));
    const rows = fillRows(0, 66).map((act) => numbered([act]));
    for await (const _ of await cadre.client.batch({ task: 'work', rows, tenant: 'large' }));
    const countLarge: Act = async ({ knowledge }) => (await knowledge.set('large').values()).length;
    const before = storedText(folder()).length;
    expect(8000 * ((await run('large', countLarge, countLarge)) as number)).toBeGreaterThan(4 * 1024 * 1024);
    expect(storedText(folder()).length - before).toBeLessThan(20_000);

    await expect(run('large', ...fillRows(66, 16))).rejects.toMatchObject({ type: 'KnowledgeFull' });
    expect(await run('small', fill(0), countLarge)).toBe(8);
    expect(await run(undefined, fill(0), countLarge)).toBe(8);

    const command = ['knowledge', '--tenant', 'large', '--clear', 'large'];
    expect(await cli.json(command)).toMatchObject({ entries: 528, cleared: false });
    expect(await cli.json([...command, '--yes'])).toMatchObject({ entries: 528, cleared: true });
    expect(await run('large', fill(0), countLarge)).toBe(8);
  },
  120_000,
);

test("a deletion removes one tenant's values from the store, and an undo does not bring them back", async () => {
  const assign =
    (value: string): Act =>
    ({ knowledge }) =>
      knowledge.register('plan').assign(value);
  await run('staying', assign('silver plan'));
  await run('leaving', assign('gold plan'));
  const last = await start('leaving', [assign('platinum plan')]);
  await last.result();
  const command = ['knowledge', '--tenant', 'leaving', '--delete'];
  expect(await cli.json(command)).toMatchObject({ crdts: [{ value: 'platinum plan' }], deleted: false });
  await cli.json([...command, '--yes']);
  await (await last.undo()).result();
  expect(storedText(`${folder()}/tenant-knowledge`).match(/\w+ plan/g)).toEqual(['silver plan']);
});
