// `TestCadre` answers as a real server would, or throws an error that names the limit. Each row runs on both servers.
import { TestWorkflowEnvironment } from '@temporalio/testing';
import { Replica } from '../../src/knowledge/replica';
import { CadreClient } from '../../src/assembly/cadre-client';
import { TaskHandle } from '../../src/assembly/task-handle';
import { isOpen } from '../../src/core/event-log/state';
import { rehearse } from '../../src/features/rehearsal/worker/rehearse';
import { TestCadre } from '../../src/testing';
import { until } from '../support/cli';
import { startDevServer } from '../support/dev-server';
import { TEAM } from './parity-team';

/** `methods`: those that the row checks. `limit`: the test server cannot answer. */
interface Row {
  readonly methods: readonly string[];
  readonly ask: (team: TestCadre) => Promise<unknown>;
  readonly answer: unknown;
  readonly limit?: true;
}

const row = (
  methods: string,
  ask: (client: CadreClient, team: TestCadre) => Promise<unknown>,
  answer: unknown,
): Row => ({
  methods: methods.split(' '),
  ask: (team) => ask(team.client, team),
  answer,
});
const limit = (...given: Parameters<typeof row>): Row => ({ ...row(...given), limit: true });

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}
async function first<Item>(items: AsyncIterable<Item>): Promise<Item | undefined> {
  for await (const item of items) return item;
  return undefined;
}
/** Returns the first answer that `isReady` accepts. The lists of a real server are about a second behind. */
async function listed<Answer>(
  read: () => Promise<Answer>,
  isReady: (answer: Answer) => boolean,
): Promise<Answer> {
  let answer = await read();
  await until(async () => isReady((answer = await read())), 20_000).catch(() => undefined);
  return answer;
}
const ids = (items: readonly { readonly id: string }[]) => items.map(({ id }) => id).sort();
const names = ({ crdts }: { readonly crdts: readonly { readonly name: string }[] }) =>
  crdts.map(({ name }) => name).sort();
const done = async (client: CadreClient, name: string, id = name) => {
  const task = await client.start(name, {}, { id });
  await task.result().catch(() => undefined);
  return task;
};
const reach = (task: TaskHandle<unknown>, kind: string) =>
  until(async () => (await task.describe()).state.phase.kind === kind);
const has = (fields: object) => expect.objectContaining(fields);
const ADA = { agent: 'desk', owner: 'ada', context: { user: 'ada' } as never };

/** The rows run in this order, and later ones find what earlier ones have left. */
const ROWS: readonly Row[] = [
  row(
    'start task task.result',
    async (client) => (await done(client, 'report'), client.task('report').result()),
    'tides',
  ),
  row(
    'task.describe task.outputs task.pending task.timeline task.files task.events task.parts task.stream task.eventsAndText task.resultOf',
    async (client) => {
      const task = client.task('report');
      return {
        files: await task.files().catch(({ type }) => type),
        merged: (await all(task.eventsAndText(new AbortController().signal))).length > 0,
        result: await task.resultOf((await task.describe()).state),
        phase: (await task.describe()).state.phase.kind,
        outputs: await task.outputs(),
        pending: await task.pending(),
        spans: (await task.timeline()).children.length > 0,
        last: (await all(task.events())).at(-1)?.type,
        parts: (await all(task.parts())).at(-1)?.type,
        texts: await all(task.stream()),
      };
    },
    has({
      files: 'FolderNotFound',
      merged: true,
      phase: 'completed',
      pending: [],
      spans: true,
      last: 'taskCompleted',
      texts: [],
    }),
  ),
  row(
    'knowledge.read',
    (client) =>
      listed(
        async () => names(await client.knowledge.read()),
        (sets) => sets.length === 2,
      ),
    ['analysis', 'research'],
  ),
  row(
    'knowledge.watch',
    async (client) => names((await first(client.knowledge.watch('research'))) as never),
    expect.arrayContaining(['research']),
  ),
  row(
    'knowledge.check',
    async (client) => {
      const { replicas } = await listed(
        () => client.knowledge.check(),
        (check) => check.replicas.length >= 2,
      );
      return replicas.length;
    },
    2,
  ),
  row('agents.list', async (client) => (await client.agents.list()).map(({ agent }) => agent).sort(), [
    'analysis',
    'research',
  ]),
  row('agents.read', (client) => client.agents.read('research'), has({ agent: 'research', decided: 1 })),
  row(
    'agents.decisions',
    (client) =>
      listed(
        () => all(client.agents.decisions('research')),
        (found) => found.length > 0,
      ),
    [expect.anything()],
  ),
  row(
    'knowledge.exchange',
    async (client) => {
      const replica = Replica.create('laptop');
      await client.knowledge.exchange(replica, { agent: 'research' });
      return replica.knowledge.set('research').has('tides');
    },
    true,
  ),
  row('knowledge.tenant', async (client) => (await client.knowledge.tenant('acme').read()).crdts, []),
  // The real server's team has no record here, so its entries count as those of an earlier release.
  row('knowledge.listUnmigrated', (client) => client.knowledge.listUnmigrated(), expect.any(Array)),
  row(
    'knowledge.migrate',
    (client) => client.knowledge.migrate('paid', { to: [''] }).catch((error: Error) => error.message),
    expect.stringContaining('a list of tenants'),
  ),
  row('knowledge.clear', (client) => client.knowledge.clear('analysis'), expect.anything()),
  row(
    'breakers.list breakers.read breakers.watch',
    async (client) => {
      await done(client, 'lookup');
      const list = await listed(
        () => client.breakers.list(),
        (found) => found[0]?.kind === 'open',
      );
      return [list, await first(client.breakers.watch()), [await client.breakers.read('search')]];
    },
    Array.from({ length: 3 }, () => [has({ key: 'search', kind: 'open' })]),
  ),
  row('breakers.operate', (client) => client.breakers.operate('search', 'reset'), has({ kind: 'closed' })),
  row(
    'leader.read leader.watch leader.resign',
    async (client) => {
      const before = await listed(
        () => client.leader.read(),
        ({ leader }) => leader !== undefined,
      );
      const resigned = await client.leader.resign();
      const after = await listed(
        () => client.leader.read(),
        ({ term, leader }) => term > before.term && leader !== undefined,
      );
      const task = await client.startSaga({
        name: 'term',
        steps: [{ id: 'book', agent: 'book', instruction: 'Book', input: 'Oslo' }],
      });
      await task.result();
      const watched = await first(client.leader.watch());
      return [resigned.term - before.term, after.term - before.term, watched?.status, after.past[0]?.how];
    },
    [0, 1, 'running', expect.stringMatching(/resigned|steppedDown/)],
  ),
  row(
    'task.cost task.calls cost',
    async (client) => {
      const task = await done(client, 'write');
      const cost = await listed(
        () => client.cost({ by: 'agent' }),
        ({ costs }) => costs.length > 0,
      );
      return [(await task.cost()).total.calls, (await task.calls('writer')).length, cost.total.calls];
    },
    [1, 1, 1],
  ),
  row(
    'budgets.list budgets.read',
    async (client) => {
      const [account] = await listed(
        () => client.budgets.list(),
        (found) => found.length > 0,
      );
      return (await client.budgets.read(account?.account ?? '')).rows.length > 0;
    },
    true,
  ),
  row(
    'inbox task.question task.answer',
    async (client, team) => {
      const task = await client.start('gated', {}, { id: 'gated' });
      await reach(task, 'awaitingApproval');
      const inbox = await listed(
        () => client.inbox(),
        (found) => found.length > 0,
      );
      await task.answer('book', 'yes', { hash: (await team.asked(task, 'book')).hash });
      return [inbox.length, await task.result()];
    },
    [1, 'Rome'],
  ),
  row(
    'cards answer',
    async (client) => {
      const task = await client.start('gated', {}, { id: 'carded' });
      await reach(task, 'awaitingApproval');
      const cards = await client.cards('carded');
      for (const card of cards) await client.answer(card, 'yes');
      return [cards, await task.result(), await client.cards('carded')];
    },
    [[has({ task: 'carded', step: 'book' })], 'Rome', []],
  ),
  row(
    'list',
    (client) =>
      listed(
        async () => ids(await all(client.list({ task: 'report' }))),
        (found) => found.length > 0,
      ),
    ['report'],
  ),
  row(
    'task.send',
    async (client) => {
      const task = await client.start('listen', {}, { id: 'heard' });
      await task.send('go', 'now');
      return task.result();
    },
    'now',
  ),
  row(
    'status watchStatus fleetAt',
    async (client) => {
      await client.start('listen', {}, { id: 'waits' });
      const status = await listed(
        () => client.status(),
        ({ open }) => JSON.stringify(open).includes('waits'),
      );
      const watched = await first(client.watchStatus());
      const fleet = await listed(
        () => client.fleetAt(),
        (cut) => JSON.stringify(cut).includes('"waits"'),
      );
      return [
        status.leader,
        JSON.stringify(status.open).includes('waits'),
        watched?.cadre === client.cadre,
        JSON.stringify(fleet).includes('"waits"'),
      ];
    },
    [has({ value: has({ status: 'running' }) }), true, true, true],
  ),
  row(
    'previewCancel cancel',
    async (client) => {
      const selection = { task: 'listen' };
      const { token } = await client.previewCancel(selection);
      await client.cancel(selection, { token });
      await reach(client.task('waits'), 'cancelled');
      return true;
    },
    true,
  ),
  row(
    'previewRetry retry previewAccept accept task.changedCalls task.resolve',
    async (client) => {
      const task = await client.start('parks', {}, { id: 'parks' });
      await reach(task, 'needsAttention');
      const selection = { task: 'parks' };
      const { token } = await listed(
        () => client.previewRetry(selection),
        (found) => JSON.stringify(found).includes('"id":"parks"'),
      );
      const preview = await client.previewAccept(selection);
      const { items } = await client.accept(selection, { token: preview.token });
      const changed = await task.changedCalls();
      await client.retry(selection, { token });
      await until(async () => (await task.describe()).state.resolutions?.['broken'] === 1);
      await reach(task, 'needsAttention');
      await task.resolve('broken', 'skip');
      return [items, changed, await task.result()];
    },
    [[], [], null],
  ),
  row(
    'task.cancel',
    async (client) => {
      const task = await client.start('gated', {}, { id: 'cancelled' });
      await reach(task, 'awaitingApproval');
      await task.cancel();
      await reach(task, 'cancelled');
      return true;
    },
    true,
  ),
  row(
    'fork family export',
    async (client) => {
      const events = await all(client.task('report').events());
      const at = events.find(({ type }) => type === 'stepCompleted')?.number;
      const { id } = await client.fork('report', { at: { number: at ?? 0 }, repeatEffects: true });
      const result = await client.task(id).result();
      const family = await listed(
        () => client.family('report'),
        (found) => JSON.stringify(found).includes(id),
      );
      return [result, JSON.stringify(family).includes(id), (await all(client.export('report'))).length > 5];
    },
    ['tides', true, true],
  ),
  row(
    'task.previewUndo task.undo',
    async (client) => {
      const task = await done(client, 'trip', 'undone');
      const preview = await task.previewUndo();
      await (await task.undo()).result();
      return JSON.stringify(preview).includes('book');
    },
    true,
  ),
  row(
    'previewUndo undo',
    async (client) => {
      await done(client, 'trip');
      const selection = { task: 'trip' };
      const { token } = await listed(
        () => client.previewUndo(selection),
        (found) => JSON.stringify(found).includes('"id":"trip"'),
      );
      const undo = await client.undo(selection, { token });
      return JSON.stringify(await undo.result());
    },
    expect.stringMatching(/"undone":1/),
  ),
  row(
    'batch openBatch',
    async (client) => {
      const batch = await client.batch({ task: 'trip', rows: [{}, {}], id: 'rows' });
      const results = await all(batch.results());
      return [results.length, (await client.openBatch('rows'))?.id];
    },
    [2, 'rows'],
  ),
  row(
    'evaluate readEvaluation',
    async (client) => {
      await client.evaluate({ task: 'trip', rows: [{ expected: 'Oslo' }], id: 'scores', allowWrites: true });
      return (await client.readEvaluation('scores')) !== undefined;
    },
    true,
  ),
  row(
    'thread threads knowledge.per previewDismiss dismiss',
    async (client) => {
      const thread = client.thread('chat', ADA);
      await (await thread.send('Hi')).result();
      const { token } = await client.previewDismiss({ agent: 'desk' });
      await client.dismiss({ agent: 'desk' }, { token });
      const memory = await client.knowledge.per('user', 'ada').read();
      return [(await thread.messages()).length, ids(await client.threads({ owner: 'ada' })), memory.crdts];
    },
    [2, ['chat'], []],
  ),
  row(
    'startSaga lockHolder sweepSagas resumeSaga task.resume',
    async (client) => {
      const steps = [{ id: 'book', agent: 'book', instruction: 'Book', input: 'Oslo', approval: {} }];
      const saga = await client.startSaga({ name: 'locked', lock: 'order', steps }, { id: 'locked' });
      await reach(saga, 'awaitingApproval');
      const holder = await client.lockHolder('order');
      await client.temporal.workflow.getHandle('locked').terminate();
      const swept = await listed(
        () => client.sweepSagas(),
        (found) => JSON.stringify(found).includes('locked'),
      );
      const resumed = await client.resumeSaga('locked');
      // Until the undo has ended, `resume` only accepts higher limits.
      await until(async () => !isOpen((await resumed.describe()).state.phase));
      return [
        JSON.stringify(holder).includes('locked'),
        JSON.stringify(swept).includes('locked'),
        resumed.id,
        await saga.resume().catch(({ type }) => type),
      ];
    },
    [true, true, 'locked.resume', 'NothingToResume'],
  ),
  row(
    'rehearse',
    async (client) => {
      const rehearsal = await rehearse(client, {
        team: TEAM,
        budget: { tokens: 100_000 },
        only: { id: 'write' },
      });
      return [rehearsal.steps, rehearsal.calls];
    },
    [1, 1],
  ),
  row(
    'task.say',
    async (client) => {
      const task = await client.start('listen', {}, { id: 'told' });
      const said = await task.say('Hurry').catch(({ type }) => type);
      await task.send('go', 'now');
      return [said, await task.result()];
    },
    ['MessageRefused', 'now'],
  ),
  row(
    'startWorkflow',
    async (client) => {
      const input = {
        name: 'own',
        steps: [{ id: 'book', agent: 'book', instruction: 'Book', input: 'Oslo' }],
      };
      return (await client.startWorkflow('saga', input)).result();
    },
    has({ book: 'Oslo' }),
  ),
  row('agents.leave', (client) => client.agents.leave('analysis'), expect.any(Array)),
  limit('delete', async (client) => (await client.delete('heard')) !== undefined, true),
  limit('erase', async (client) => (await client.erase({ owner: 'ada' })) !== undefined, true),
  row('prune', async (client) => (await client.prune({ olderThan: '400 days' })) !== undefined, true),
  row('adopt', async (client) => (await client.adopt()).differences, []),
  limit('schedules.apply', (client) => client.schedules.apply(TEAM.tasks ?? []), [has({ task: 'daily' })]),
  limit(
    'schedules.list',
    (client) =>
      listed(
        () => client.schedules.list(),
        (found) => found.length > 0,
      ),
    [has({ task: 'daily' })],
  ),
  limit('schedules.pause', (client) => client.schedules.pause('daily'), has({ task: 'daily' })),
  limit('schedules.resume', (client) => client.schedules.resume('daily'), has({ task: 'daily' })),
  limit(
    'workers.check',
    (client) => client.workers.check({ deployment: 'shop' }).catch(unlessLimit),
    expect.anything(),
  ),
  limit(
    'workers.deploy',
    (client) =>
      client.workers.deploy({ deployment: 'shop', buildId: 'none', timeout: 1000 }).catch(unlessLimit),
    expect.anything(),
  ),
];

/** `close` would end the client of all rows. The others are internal. */
const UNCHECKED = [
  'close readRowLabels addToIndexOf begin'.split(' '),
  'chatEvents retryWait acceptChanges update outputSource facts callReader stateOfTaskOrRow target refusal translate'
    .split(' ')
    .map((name) => `task.${name}`),
].flat();

function listMethods(client: CadreClient): string[] {
  const methodsOf = (prototype: object) =>
    Object.entries(Object.getOwnPropertyDescriptors(prototype))
      .filter(([name, { value }]) => name !== 'constructor' && typeof value === 'function')
      .map(([name]) => name);
  const { leader, breakers, budgets, agents, knowledge } = client;
  const groups = Object.entries({ leader, breakers, budgets, agents, knowledge });
  return [
    ...methodsOf(CadreClient.prototype),
    ...methodsOf(TaskHandle.prototype).map((name) => `task.${name}`),
    ...groups.flatMap(([group, methods]) => Object.keys(methods).map((name) => `${group}.${name}`)),
  ];
}

function unlessLimit(error: Error): Error {
  if (error.message.includes('test server')) throw error;
  return error;
}

describe.each(['real', 'time-skipping'])('on the %s server', (kind) => {
  let team: TestCadre;
  let close = async (): Promise<void> => undefined;
  beforeAll(async () => {
    if (kind !== 'real') {
      team = await TestCadre.create(TEAM);
      return;
    }
    const server = await startDevServer();
    const environment = await TestWorkflowEnvironment.createFromExistingServer({ address: server.address });
    team = await TestCadre.create({ ...TEAM, environment });
    close = () => environment.teardown().then(() => server.stop());
  });
  afterAll(() => team.close().then(close));

  test('each method of the client has a row', () => {
    const checked = [...ROWS.flatMap(({ methods }) => methods), ...UNCHECKED];
    expect(listMethods(team.client).filter((method) => !checked.includes(method))).toEqual([]);
  });

  test.each(ROWS.map((one) => [one.methods.join(', '), one] as const))(
    '%s',
    async (_title, one) => {
      if (one.limit && kind !== 'real')
        await expect(one.ask(team)).rejects.toThrow(/limit of the time-skipping test server/);
      else expect(await one.ask(team)).toEqual(one.answer);
    },
    40_000,
  );
});
