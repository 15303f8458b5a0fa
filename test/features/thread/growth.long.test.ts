// Counts the requests of a web server on PostgreSQL, and pages through threads and messages.
import { NativeConnection } from '@temporalio/worker';
import { modelAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { listRuns } from '../../../src/client/workflow-runs';
import { threadKey, threadWorkflowId } from '../../../src/core/thread/turn';
import { PROTOCOL, markAnswer } from '../../../src/features/thread/transport/protocol';
import { chatHandler } from '../../../src/entries/http';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { openDatabase } from '../../../src/storage/postgres/database';
import { PostgresArtifactStore } from '../../../src/storage/postgres/postgres-artifact-store';
import { ScriptedModel } from '../../../src/testing';
import { installRuntime } from '../../../src/workers/runtime';
import { until } from '../../support/cli';
import { type Requests, countRequests } from '../../support/count-requests';
import { startDevServer } from '../../support/dev-server';
import { HAS_POSTGRES, PostgresServer } from '../../support/postgres-server';
import { storeChat } from './stored-chat';

const REQUESTS_MAXIMUM = 20;
const ledger = new MemoryLedger();
const desk = modelAgent({
  name: 'desk',
  description: 'Helps',
  instructions: 'Help.',
  model: ScriptedModel.imitate('openai/gpt-6-luna', () => 'Hi.'),
});

let client: CadreClient;
const handler = chatHandler({
  client: () => client,
  authorize: (_request, { chatId }) => ({
    thread: chatId.replace('-', '/'),
    agent: 'desk',
    owner: chatId.split('-')[0] ?? '',
  }),
});
const open = (id: string) => client.thread(id, { agent: 'desk', owner: id.split('/')[0] ?? '' });
const say = async (id: string, options = {}) => (await open(id).send('Hello', options)).result();
const remove = (id: string) => client.delete(id, { kind: 'thread', ledger });
const count = <Value>(work: () => Promise<Value>) => countRequests(client.temporal, work);
const total = ({ statements, calls }: Requests): number => statements + calls.length;
const idsOf = (items: readonly { id: string }[]): string[] => items.map(({ id }) => id);
const times = <Value>(length: number, work: (index: number) => Promise<Value>) =>
  Promise.all(Array.from({ length }, (_, index) => work(index)));
const said = (id: string) => [{ id, role: 'user', parts: [{ type: 'text', text: id }] }];

/** Sends the first request of a page that has `history`. */
async function resume(id: string, history: readonly { id: string; role: string }[]): Promise<string> {
  const position = history.filter(({ role }) => role === 'assistant').map((one) => markAnswer(one.id, 0));
  const headers = { [PROTOCOL]: JSON.stringify({ id: 'page', position }) };
  return (
    await handler(new Request(`http://app.test/api/chat/${id.replace('/', '-')}/stream`, { headers }))
  ).text();
}

(HAS_POSTGRES ? describe : describe.skip)('on PostgreSQL', () => {
  let close: () => Promise<void>;
  beforeAll(async () => {
    installRuntime('ERROR');
    const settings = [{ key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false }];
    const [server, postgres] = await Promise.all([startDevServer({ settings }), PostgresServer.start()]);
    const address = await postgres.createDatabase();
    const openStore = (name: string) =>
      new PostgresArtifactStore(openDatabase('CADRE_ARTIFACTS', `${address}?application_name=${name}`));
    client = await CadreClient.connect({ address: server.address, artifacts: openStore('counted') });
    const connection = await NativeConnection.connect({ address: server.address });
    const artifacts = openStore('worker');
    const worker = await CadreWorker.create({
      connection,
      agents: [desk],
      artifacts,
      ledger,
      shutdownGrace: 1000,
    });
    const running = worker.run();
    close = async () => {
      worker.shutdown();
      await running;
      await Promise.all([connection.close(), client.close()]);
      await Promise.all([server.stop(), postgres.close()]);
    };
  });
  afterAll(() => close());
  afterEach(() => jest.restoreAllMocks());

  test("no request of a user grows with other users' data", async () => {
    const addOthers = async (name: string, size: number): Promise<void> => {
      await times(size, (index) => say(`${name}${index}/live`));
      await times(10 * size, (index) =>
        storeChat(client, `${name}${index}/old`, { turns: 3, at: 9, jobs: 1 }),
      );
    };
    const measure = async (owner: string) => {
      const thread = `${owner}/chat`;
      await say(thread);
      const sending = await count(() => open(thread).send('Hi'));
      await sending.value.result();
      await until(async () => {
        const turns = (await listRuns(client.temporal, 'cadre')).filter(({ id }) => id.startsWith('turn-'));
        return turns.some(({ id }) => id === sending.value.id) && turns.every(({ endedAt }) => endedAt);
      });
      return {
        sending,
        opening: await count(async () => resume(thread, await handler.messages({ thread }))),
        listing: await count(() => client.threads({ owner, limit: 100 })),
        deleting: await count(() => remove(thread)),
      };
    };
    await addOthers('few', 1);
    const small = await measure('ada');
    await addOthers('many', 9);
    const large = await measure('bob');
    // A deletion polls until Temporal has removed a history. Timing also decides which reads share a statement.
    const sizesOf = ({ statements, rows, calls, listed }: Requests) => ({
      statements,
      rows,
      calls: calls.filter((method) => method !== 'DescribeWorkflowExecution').length,
      listed,
    });
    const grown = (['sending', 'opening', 'listing', 'deleting'] as const).flatMap((action) => {
      const [before, after] = [sizesOf(small[action]), sizesOf(large[action])];
      const kinds = ['statements', 'rows', 'calls', 'listed'] as const;
      return kinds.some((kind) => after[kind] > before[kind] + (kind === 'statements' ? 10 : 5))
        ? [{ action, before, after }]
        : [];
    });
    expect(grown).toEqual([]);
    expect(large.opening.calls).toEqual(small.opening.calls);
    expect(Math.min(small.deleting.listed, small.deleting.rows)).toBeGreaterThan(0);
  });

  test('a page of 100 chats takes at most 20 statements, also with long and old chats in a new process', async () => {
    await times(120, (index) =>
      storeChat(client, `eve/${index}`, {
        turns: index > 117 ? 1000 : 1 + (index % 12),
        at: 10_000 + index,
        hasClaims: index % 7 !== 0,
      }),
    );
    await open('eve/100').setTitle('Lamps');
    const list = () => count(() => client.threads({ owner: 'eve', limit: 100 }));
    const [cold, warm] = [await list(), await list()];
    expect(idsOf(cold.value)).toEqual(Array.from({ length: 100 }, (_, index) => `eve/${119 - index}`));
    expect(cold.value[19]).toMatchObject({ title: 'Lamps', activeAt: 10_100, first: { text: 'Question 1' } });
    expect([cold.calls, warm.calls, warm.value]).toEqual([[], [], cold.value]);
    expect(cold.statements).toBeLessThanOrEqual(REQUESTS_MAXIMUM);
    expect(warm.rows).toBeLessThan(cold.rows);
  });

  test('a page takes at most 20 statements for a user with 1,000 chats', async () => {
    await times(1000, (index) => storeChat(client, `max/${index}`, { turns: 1, at: 10 + index }));
    const list = () => count(() => client.threads({ owner: 'max', limit: 100 }));
    const [cold, warm] = [await list(), await list()];
    expect(warm.value).toHaveLength(100);
    expect(Math.max(total(cold), total(warm))).toBeLessThanOrEqual(REQUESTS_MAXIMUM);
  });

  test('a chat with 1,000 turns and 100 ended jobs opens with at most 20 requests, and its jobs do not slow a turn', async () => {
    const thread = 'joe/long';
    await storeChat(client, thread, { turns: 1000, at: 10_000, jobs: 100 });
    const history = await count(() => handler.messages({ thread }));
    const stream = await count(() => resume(thread, history.value));
    expect(history.value).toHaveLength(100);
    expect(stream.value).toContain('"finish"');
    expect(total(history)).toBeLessThanOrEqual(REQUESTS_MAXIMUM);
    expect(total(stream)).toBeLessThanOrEqual(REQUESTS_MAXIMUM);

    const turn = await count(async () => {
      const body = JSON.stringify({ id: 'joe-long', messages: said('next') });
      const headers = { 'content-type': 'application/json' };
      return (
        await handler(new Request('http://app.test/api/chat', { method: 'POST', headers, body }))
      ).text();
    });
    expect(turn.value).toContain('Hi.');
    expect(turn.calls.filter((method) => method === 'DescribeWorkflowExecution').length).toBeLessThan(100);
  });

  test('pages of threads neither skip nor repeat while threads change', async () => {
    const owner = 'kim';
    await times(8, (index) =>
      storeChat(client, `kim/${index}`, { turns: 1, at: 100 + Math.floor(index / 3) }),
    );
    const all = await client.threads({ owner });
    const [, second = '', , fourth = '', fifth = ''] = idsOf(all);
    const next = (before: string | (typeof all)[number] | undefined) =>
      client.threads({ owner, limit: 2, before });
    expect([await next(undefined), await next(second)]).toEqual([all.slice(0, 2), all.slice(2, 4)]);

    await open(second).append(said('new'));
    expect(await next(all[1])).toEqual(all.slice(2, 4));
    expect((await next(undefined))[0]?.id).toBe(second);
    await client.delete(fourth, { kind: 'thread', ledger });
    expect(await next(all[3])).toEqual(all.slice(4, 6));
    await expect(next(fourth)).rejects.toMatchObject({ type: 'InputInvalid', details: { field: 'before' } });
    expect(await client.threads({ owner, before: fifth })).toEqual(all.slice(5));
    expect(await next(all[7])).toEqual([]);

    await open(fourth).append(said('again'));
    expect((await next(undefined))[0]).toMatchObject({ id: fourth, first: { text: 'again' } });
    for (const bad of [
      { limit: 0 },
      { limit: 1.5 },
      { before: '' },
      { before: { id: 'a' } },
      { before: null },
    ])
      await expect(client.threads({ owner, ...(bad as object) })).rejects.toMatchObject({
        type: 'InputInvalid',
      });
  });

  test('a page omits a chat that is being deleted, and an interrupted deletion does not hide it for good', async () => {
    const [owner, id] = ['sam', 'sam/one'];
    await open(id).append(said('one'));
    jest.spyOn(PostgresArtifactStore.prototype, 'removeRecords').mockRejectedValue(new Error('Killed'));
    await expect(remove(id)).rejects.toThrow('Killed');
    const page = await count(() => client.threads({ owner, limit: 5, before: { id, activeAt: 1e15 } }));
    expect([page.value, page.calls]).toEqual([[], []]);
    expect(await client.threads({ owner })).toMatchObject([{ id, deleting: true }]);

    const now = jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 16 * 60_000);
    expect(await client.threads({ owner, limit: 5 })).toMatchObject([{ id, deleting: true }]);
    now.mockRestore();
    const key = threadKey(client.temporal.options.namespace, 'cadre', id);
    await client.temporal.workflow.getHandle(threadWorkflowId('cadre', key)).terminate();
    await open(id).append(said('two'));
    expect(await client.threads({ owner, limit: 5 })).toEqual([
      expect.not.objectContaining({ deleting: true }),
    ]);
  });

  test('pages of messages continue after a new message and an edit, and refuse a removed message', async () => {
    const thread = 'lee/one';
    await storeChat(client, thread, { turns: 40, at: 100 });
    const all = await handler.messages({ thread });
    const page = (before: string | undefined, limit = 3) => handler.messages({ thread }, { limit, before });
    expect([await page(undefined), await page(all[77]?.id)]).toEqual([all.slice(77), all.slice(74, 77)]);
    await say(thread);
    await say(thread, { id: 'q39', replaces: 'q39' });
    expect(await page('q39')).toEqual(all.slice(73, 76));
    expect([await page('q2'), await page('q1'), await page('q30', 100)]).toEqual([
      all.slice(0, 2),
      [],
      all.slice(0, 58),
    ]);
    for (const before of ['q40', ''])
      await expect(page(before)).rejects.toMatchObject({ type: 'InputInvalid' });
  });
});
