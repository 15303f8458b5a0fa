// Erases users whose chats are waiting, old or half-written, in a team with default settings.
import { NativeConnection } from '@temporalio/worker';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { connect } from '../../../src/client/connection/connection';
import { describeRun, listRuns } from '../../../src/client/workflow-runs';
import { omitUndefined } from '../../../src/core/values/omit-undefined';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { deletionMarkOf, keyOfListing } from '../../../src/storage/thread/owner-index';
import { transcriptFolder } from '../../../src/storage/thread/thread-store';
import { installRuntime } from '../../../src/workers/runtime';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { startDevServer } from '../../support/dev-server';
import { Store } from './store';

const model = modelOfFile();
const store = new Store();
const ledger = new MemoryLedger();
/** The outside world. */
const lines: string[] = [];
const input = z.object({ text: z.string() });
const described = { description: 'Works', input };

const mailer = defineAgent({
  ...described,
  name: 'mailer',
  output: z.string(),
  act: ({ text }, { once }) => once('mail', () => `mailed ${text}`),
});
const mail = defineTask({ ...described, name: 'mail', run: (given, { call }) => call(mailer, given) });
const spread = defineTask({
  ...described,
  name: 'spread',
  run: async (given, { call, map }) => void (await Promise.all([call(mailer, given), map(mail, [given])])),
});
const wait = defineTask({ ...described, name: 'wait', run: (_given, { receive }) => receive('go') });
const desk = modelAgent({
  name: 'desk',
  description: 'Helps',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
  agents: [{ agent: wait, background: true, allowWritesAfterUntrusted: true }],
  tools: {
    ship: { ...described, trusted: true, run: ({ text }, { once }) => once('ship', () => `sent ${text}`) },
    book: {
      ...described,
      trusted: true,
      run: ({ text }, { once }) => once('book', () => (lines.push(`booked ${text}`), `booked ${text}`)),
      compensate({ input: { text } }) {
        if (text.includes('stuck')) throw ApplicationFailure.nonRetryable('The hotel does not answer');
        lines.push(`cancelled ${text}`);
      },
    },
    refund: { ...described, approval: true, run: ({ text }) => lines.push(`refunded ${text}`) },
    consult: { ...described, run: (_input, { ask }) => ask({ name: 'staff', question: 'Which room?' }) },
    start: {
      ...described,
      trusted: true,
      async run({ text }, { parent }) {
        await (await client.start('spread', { text }, { id: `child-${text.length}`, parent })).result();
        return 'started';
      },
    },
  },
});

let server: Awaited<ReturnType<typeof startDevServer>>;
let client: CadreClient;
let close: () => Promise<void>;

beforeAll(async () => {
  // A message such as `book refund TEXT` calls these tools in order.
  model.becomes(({ messages }) => {
    const at = messages.findLastIndex(({ role }) => role === 'user');
    const words = /(?:[a-z]+ )*[A-Z][\w-]+/.exec(messages[at]?.text ?? '')?.[0].split(' ') ?? [];
    const name = words.slice(0, -1)[messages.slice(at).filter(({ role }) => role === 'tool').length];
    return name === undefined
      ? 'Done.'
      : { kind: 'answer', toolCalls: [{ name, input: { text: words.at(-1) } }] };
  });
  installRuntime('ERROR');
  const settings = [{ key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false, why: 'speed' }];
  server = await startDevServer({ settings });
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  client = new CadreClient(temporal, { artifacts: store });
  const connection = await NativeConnection.connect({ address: server.address });
  const { agents, tasks, onEnd, leadership } = defineTeam({
    agents: [desk, mailer],
    tasks: [mail, spread, wait],
    onEnd({ tenant }) {
      if (tenant === 'broken') throw ApplicationFailure.nonRetryable('No mailbox for HOOK-SECRET');
      if (tenant === 'down') throw new Error('The mail server is down');
    },
  });
  const worker = await CadreWorker.create({
    connection,
    agents,
    ...omitUndefined({ tasks, onEnd, leadership }),
    artifacts: store,
    ledger,
    shutdownGrace: 1000,
  });
  const running = worker.run();
  close = async () => {
    worker.shutdown();
    await running;
    await Promise.all([connection.close(), client.close()]);
    await server.stop();
  };
});
afterAll(() => close());

const chat = (owner: string, name = 'one', more: object = {}, own = client) =>
  own.thread(`${owner}/${name}`, { agent: 'desk', owner, ...more });
const erase = (owner: string, more: object = {}) => client.erase({ owner, ledger, ...more });
const said = (text: string) => [{ id: text, role: 'user', parts: [{ type: 'text', text }] }];

async function say(thread: ReturnType<typeof chat>, text: string): Promise<string> {
  const turn = await thread.send(text);
  await turn.result();
  return turn.id;
}

async function leaveAtApproval(thread: ReturnType<typeof chat>, text: string): Promise<string> {
  const turn = await thread.send(text);
  await until(async () => (await turn.describe()).state.phase.kind === 'awaitingAnswer', 100_000);
  return turn.id;
}

async function forkTurn(turn: string) {
  for await (const { type, number } of client.task(turn).events())
    if (type === 'planned') return client.fork(turn, { at: { number }, repeatEffects: true });
  throw new Error('The turn has no plan');
}

/** Returns the places that have `text`. */
async function find(text: string): Promise<string[]> {
  const records = [...store.contents].filter(([, content]) => Buffer.from(content).includes(text));
  const places = new Set(records.map(([name]) => name.replace(/\/.*/, '')));
  const actions = Reflect.get(ledger, 'entries') as Map<string, unknown>;
  if (JSON.stringify([...actions], (_key, one) => (one instanceof Map ? [...one] : one)).includes(text))
    places.add('ledger');
  for (const { id, runId } of await listRuns(client.temporal, 'cadre')) {
    const history = await client.temporal.workflow
      .getHandle(id, runId)
      .fetchHistory()
      .catch(() => undefined);
    const decode = (_key: string, one: unknown) =>
      (one as { data?: unknown })?.data instanceof Uint8Array
        ? Buffer.from((one as { data: Uint8Array }).data).toString()
        : one;
    if (
      JSON.stringify(
        history?.events?.map((event) => ({ ...event })),
        decode,
      )?.includes(text)
    )
      places.add('history');
  }
  return [...places].sort();
}

/** Removes the histories of all workflows that have begun since `since`, as the end of the retention does. */
async function expire(since: number, last: string): Promise<void> {
  const list = async () =>
    (await listRuns(client.temporal, 'cadre')).filter(
      ({ startedAt, type }) => startedAt >= since && !['agent', 'election', 'breaker'].includes(type),
    );
  const { events } = await client.temporal.workflow.getHandle(last).fetchHistory();
  const hooks = (events ?? []).flatMap(
    (event) => event.childWorkflowExecutionStartedEventAttributes?.workflowExecution?.workflowId ?? [],
  );
  await until(async () => {
    const runs = await list();
    const isListed = [last, ...hooks].every((id) => runs.some((run) => run.id === id));
    return isListed && runs.every(({ endedAt }) => endedAt);
  }, 100_000);
  for (const { id, runId } of await list()) {
    const workflowExecution = { workflowId: id, runId };
    await client.temporal.workflowService.deleteWorkflowExecution({
      namespace: server.namespace,
      workflowExecution,
    });
  }
  await until(
    async () => (await list()).length === 0 && !(await describeRun(client.temporal, last)),
    100_000,
  );
}

test('an old chat goes with its effects, children, maps, forks and failed hooks', async () => {
  const since = Date.now();
  const thread = chat('old', 'one', { tenant: 'broken' });
  const first = await say(thread, 'ship OLD-STREET');
  const fork = await forkTurn(first);
  await client.task(fork.id).result();
  await expire(since, await say(thread, 'book start OLD-CHILD'));
  expect(await find('OLD-STREET')).toContain('ledger');
  expect(await find('mailed OLD-CHILD')).toContain('ledger');
  expect(await find('HOOK-SECRET')).toEqual(['hooks']);
  expect((await client.prune({ olderThan: 0, ledger })).refused).toContainEqual({
    id: 'old/one',
    reason: expect.stringContaining('--expired'),
  });

  const { kept } = await client.delete(thread.id, { ledger });

  expect(kept).toMatchObject([{ what: 'tombstones' }]);
  expect([await find('OLD-'), await find('HOOK-SECRET')]).toEqual([[], []]);
  expect([...store.contents.keys()].filter((name) => !name.startsWith('batches/index'))).toEqual([]);
});

test('an old chat of an earlier release loses the effects that its calls name, and reports the rest', async () => {
  const since = Date.now();
  const turn = await say(chat('earlier'), 'ship book EARLIER');
  await expire(since, turn);
  for (const [name, content] of store.contents) {
    if (name.includes('/index-')) store.contents.delete(name);
    if (name.endsWith('/start'))
      store.contents.set(
        name,
        Buffer.from(Buffer.from(content).toString().replace('"isIndexed":true', '"a":0')),
      );
  }
  const { threads } = await erase('earlier');
  expect(threads[0]?.kept).toContainEqual({ what: 'effects', reason: expect.any(String), names: [turn] });
  expect(await find('EARLIER')).toEqual([]);
});

test('a waiting turn keeps its calls, a job is stopped, and a queued message never runs', async () => {
  const thread = chat('ada', 'one', { tenant: 'down' });
  await say(thread, 'book wait ADA-DONE');
  const waiting = await leaveAtApproval(thread, 'book refund ADA-OPEN');
  await thread.send('book ADA-QUEUED');
  const [job] = await thread.jobs();
  expect((await client.prune({ olderThan: 0, remove: true, deleteThreads: true, ledger })).deletions).toEqual(
    [],
  );

  const stopped = [
    { id: waiting, undoes: [], dismissal: 'dismissed' },
    { id: job?.id, undoes: [] },
  ];
  const preview = await erase('ada', { preview: true });
  expect(preview.threads[0]?.stopped).toEqual(expect.arrayContaining(stopped));
  expect(await thread.openTurns()).toHaveLength(2);
  expect(await client.threads({ owner: 'ada' })).toEqual([expect.not.objectContaining({ deleting: true })]);

  expect((await erase('ada')).threads[0]?.stopped).toEqual(expect.arrayContaining(stopped));
  expect(lines.filter((line) => line.includes('ADA-'))).toEqual(['booked ADA-DONE', 'booked ADA-OPEN']);
  expect(await find('ADA-')).toEqual([]);
});

test('a turn whose worker is too old for a dismissal is cancelled, and the report says so', async () => {
  const id = await leaveAtApproval(chat('oli'), 'book refund OLI-OPEN');
  const service = client.temporal.workflowService;
  const update = service.updateWorkflowExecution.bind(service);
  // Such a worker has no handler for the update.
  jest
    .spyOn(service, 'updateWorkflowExecution')
    .mockImplementationOnce((sent) =>
      update({ ...sent, request: { ...sent.request, input: { name: 'unknown' } } }),
    );
  expect((await erase('oli')).threads[0]?.stopped).toMatchObject([
    { id, dismissal: 'workerTooOld', undoes: [{ step: 'answer.desk--book' }] },
  ]);
  expect(lines).toContain('cancelled OLI-OPEN');
});

test('a compensation that needs a person leaves only its thread, marked, until a repeat', async () => {
  const turn = await leaveAtApproval(chat('bob'), 'book consult BOB-stuck');
  await chat('bob', 'two').append(said('BOB-OTHER'));
  await expect(erase('bob')).rejects.toMatchObject({
    type: 'DeletionUnfinished',
    message: expect.stringContaining(`${turn} waits for a person`),
    details: { erasure: { threads: [{ id: 'bob/two' }], failed: [{ id: 'bob/one' }] } },
  });
  expect(await client.threads({ owner: 'bob' })).toMatchObject([{ id: 'bob/one', deleting: true }]);
  expect(await find('BOB-OTHER')).toEqual([]);

  await client.task(turn).resolve('answer.desk--book', 'skip', 'Cancelled by phone');
  await erase('bob');
  expect([await find('BOB-'), await client.threads({ owner: 'bob' })]).toEqual([[], []]);
});

test('the remains of a deletion by an earlier release are listed and erased', async () => {
  await chat('ida').append(said('IDA-OLD'));
  const listing = [...store.contents.keys()].find(
    (name) => name.startsWith('thread-owners/') && String(store.contents.get(name)) === '"ida/one"',
  ) as string;
  const folder = listing.slice(0, listing.lastIndexOf('/'));
  // It has removed the records of one thread without a mark, and has left the mark of another one.
  await store.removeRecords(transcriptFolder(keyOfListing(listing)));
  const mark = deletionMarkOf(`${folder}/${'0'.repeat(32)}`);
  await store.record(mark, Buffer.from('{"at":0}'));
  expect(await client.threads({ owner: 'ida' })).toMatchObject([{ id: 'ida/one', deleting: true }]);
  await erase('ida', { preview: true });
  expect(store.contents.has(mark)).toBe(true);
  await erase('ida');
  expect([...store.contents.keys()].filter((name) => name.startsWith(folder))).toEqual([]);
});

test('a fork refuses a deletion before any change, and goes with an erasure', async () => {
  const thread = chat('eve');
  const first = await say(thread, 'EVE-FIRST');
  await expect(client.fork(first, { at: { number: 1 } })).rejects.toMatchObject({ type: 'ForkRefused' });
  const fork = await forkTurn(first);
  await say(thread, 'wait EVE-JOB');
  await expect(client.delete(thread.id, { ledger })).rejects.toMatchObject({
    type: 'DeletionRefused',
    message: expect.stringContaining(fork.id),
  });
  expect(await thread.jobs()).toMatchObject([{ status: 'running' }]);
  expect(await client.threads({ owner: 'eve' })).toEqual([expect.not.objectContaining({ deleting: true })]);
  await erase('eve');
  expect([await find('EVE-'), await describeRun(client.temporal, fork.id)]).toEqual([[], undefined]);
});

test('the remains of a sender or importer that dies at any write go, and start no turn', async () => {
  const before = [...store.contents.keys()];
  const file = new File(['DEAD-FILE'], 'a.txt');
  const writers = [
    (thread: ReturnType<typeof chat>) => thread.send('book DEAD-TEXT', { files: [file] }),
    (thread: ReturnType<typeof chat>) => thread.append([...said('DEAD-IMPORT'), ...said('DEAD-MORE')]),
    (thread: ReturnType<typeof chat>) => thread.setTitle('DEAD-TITLE'),
  ];
  for (const [index, write] of writers.entries()) {
    for (let point = 2; ; point += 1) {
      let writes = 0;
      const hasWrittenAll = await new Promise<boolean>((resolve, reject) => {
        const die = (): Promise<never> => (resolve(false), new Promise(() => undefined));
        const artifacts = new Store(store.contents, () => (++writes < point ? undefined : die()));
        const dying = new CadreClient(client.temporal, { artifacts });
        const start = () => (resolve(true), die());
        const temporal = Object.create(dying.temporal, {
          workflow: { value: Object.create(dying.temporal.workflow, { start: { value: start } }) },
        });
        write(chat('DEAD-OWNER', `${index}-${point}`, {}, Object.assign(dying, { temporal }))).then(
          () => resolve(true),
          reject,
        );
      });
      if (hasWrittenAll) break;
    }
  }
  expect((await erase('DEAD-OWNER')).threads.length).toBeGreaterThan(10);
  expect([...store.contents.keys()]).toEqual(before);
  expect(lines.filter((line) => line.includes('DEAD-'))).toEqual([]);
});

test('a preview lists a named memory, and deletes nothing', async () => {
  await client.knowledge.per('user.id', 'pia').change((all) => all.set('facts').add('FACT-pia'));
  await chat('pia').append(said('PIA-CHAT'));
  const memory = { field: 'user.id', id: 'pia' };
  const listed = { threads: [{ id: 'pia/one' }], memories: [{ ...memory, wasEmpty: false }] };
  expect(await erase('pia', { memories: [memory], preview: true })).toMatchObject(listed);
  // The erasure still finds all that the preview has listed.
  expect(await erase('pia', { memories: [memory] })).toMatchObject(listed);
});

test('an erasure refuses to search all tenants if no thread names one, and reports those that it searched', async () => {
  await client.knowledge
    .per('user.id', 'una', { tenant: 'a' })
    .change((all) => all.set('facts').add('FACT-una'));
  await chat('una').append(said('UNA-CHAT'));
  const memories = [{ field: 'user.id', id: 'una' }];
  const refused = { type: 'InputInvalid', message: expect.stringContaining('--tenant NAME') };
  await expect(erase('una', { memories, allTenants: true })).rejects.toMatchObject(refused);

  const { threads, kept } = await erase('una', { memories });
  expect(threads).toMatchObject([{ id: 'una/one' }]);
  expect(kept[0]?.reason).toContain('searched tenants: none');
  await expect(erase('una', { memories, allTenants: true })).rejects.toMatchObject(refused);
  expect((await erase('una', { memories, tenant: 'a' })).memories).toMatchObject([{ wasEmpty: false }]);
});

test('the restore procedure ends and deletes an open turn that its thread has lost', async () => {
  const backup = new Map(store.contents);
  const turn = await leaveAtApproval(chat('rita'), 'refund RITA-LOST');
  store.contents.clear();
  for (const [name, content] of backup) store.contents.set(name, content);

  await until(async () => {
    for await (const { id } of client.list({ since: '1h', limit: 10_000 })) if (id === turn) return true;
    return false;
  }, 100_000);
  await expect(client.delete(turn, { ledger })).rejects.toThrow('has not ended');
  await client.task(turn).cancel();
  await until(async () => (await describeRun(client.temporal, turn))?.endedAt !== undefined, 100_000);
  await client.delete(turn, { ledger });
  await until(async () => (await find('RITA-')).length === 0, 100_000);
});

test('an owner in two tenants must be named, and only named memories go', async () => {
  const context = { user: { id: 'kim' }, org: 7 };
  const remember = (field: string, id: string | number, tenant: string) =>
    client.knowledge.per(field, id, { tenant }).change((all) => all.set('facts').add(`FACT-${id}-${tenant}`));
  await Promise.all([
    remember('user.id', 'kim', 'a'),
    remember('user.id', 'kim', 'b'),
    remember('org', 7, 'a'),
  ]);
  await say(chat('kim', 'a', { tenant: 'a', context }), 'KIM-A');
  await chat('kim', 'b', { tenant: 'b' }).append(said('KIM-B'));
  const memories = [{ field: 'user.id', id: 'kim' }];
  await expect(erase('kim', { memories })).rejects.toMatchObject({
    type: 'InputInvalid',
    message: /"a", "b"/,
  });
  await expect(erase('kim', { memories, tennant: 'a' })).rejects.toThrow('tennant');
  expect(await find('FACT-kim-a')).toEqual(['knowledge']);

  expect(await erase('kim', { memories, tenant: 'a' })).toMatchObject({
    threads: [{ id: 'kim/a' }],
    memories: [{ field: 'user.id', id: 'kim', tenant: 'a', wasEmpty: false }],
    otherMemories: [{ field: 'org', id: 7, tenant: 'a' }],
    kept: [{ names: ['kim/b'] }, { reason: expect.stringContaining('without an owner') }],
  });
  const texts = ['KIM-A', 'FACT-kim-a', 'KIM-B', 'FACT-kim-b', 'FACT-7-a'];
  const isKept = await Promise.all(texts.map(async (text) => (await find(text)).length > 0));
  expect(isKept).toEqual([false, false, true, true, true]);

  // A fact arrives after the memory's first deletion, and before the thread is closed.
  const { workflow } = client.temporal;
  jest.spyOn(workflow, 'start').mockImplementationOnce(async (...args) => {
    await remember('user.id', 'kim', 'b');
    return workflow.start(...args);
  });
  await erase('kim', { memories });
  expect([await find('KIM-B'), await find('FACT-kim-b')]).toEqual([[], []]);
});

test("an erasure spares a thread that another owner has won, and reads no other user's runs", async () => {
  const mine = chat('lee');
  const other = await say(chat('max'), 'MAX');
  for (let number = 0; number < 3; number += 1) await say(mine, 'LEE');
  const winner = client.thread('shared', { owner: 'max' });
  const racing = new Store(store.contents, () => winner.append(said('MAX-SHARED')));
  await expect(
    new CadreClient(client.temporal, { artifacts: racing })
      .thread('shared', { owner: 'lee' })
      .setTitle('LEE'),
  ).rejects.toThrow('another owner');
  const list = jest.spyOn(client.temporal.workflowService, 'listWorkflowExecutions');

  expect((await erase('lee')).threads).toMatchObject([{ id: 'lee/one' }]);

  const pages = await Promise.all(list.mock.results.map(({ value }) => value));
  expect(JSON.stringify(pages)).not.toContain(other);
  expect(JSON.stringify(list.mock.calls)).not.toContain('StartTime');
  expect(JSON.stringify(list.mock.calls)).not.toContain('STARTS_WITH');
  expect(list.mock.calls.every(([{ query }]) => query?.includes('WorkflowId IN '))).toBe(true);
  expect(await winner.messages()).toHaveLength(1);
  expect(await client.threads({ owner: 'max' })).toHaveLength(2);
  expect(await erase('lee')).toMatchObject({ threads: [], failed: [] });
});

test('a terminated turn is undone before its thread goes', async () => {
  const turn = await leaveAtApproval(chat('tom'), 'book refund TOM');
  await client.temporal.workflow.getHandle(turn).terminate();
  await erase('tom');
  expect([lines.at(-1), await find('TOM')]).toEqual(['cancelled TOM', []]);
});

test('a message that no worker has taken goes without a worker', async () => {
  const alone = new CadreClient(client.temporal, { cadre: 'idle', artifacts: store });
  const turn = await chat('zelda', 'one', {}, alone).submit({ text: 'ZELDA', onDelay: () => undefined });
  await alone.erase({ owner: 'zelda', ledger });
  expect([await find('ZELDA'), await describeRun(client.temporal, turn.id)]).toEqual([[], undefined]);
});
