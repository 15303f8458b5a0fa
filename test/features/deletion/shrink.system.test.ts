// `prune` with `keepThreads`, on a real server. Histories expire by their removal.
import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, utimes } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { type AgentContext, defineTeam, modelAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { connect } from '../../../src/client/connection/connection';
import { takeHold } from '../../../src/client/deletion-hold';
import { describeRun, listRuns } from '../../../src/client/workflow-runs';
import { threadKey, threadWorkflowId } from '../../../src/core/thread/turn';
import { chatHandler } from '../../../src/entries/http';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import type { EffectLedger } from '../../../src/storage/ledger/effect-ledger';
import { layersOf } from '../../../src/storage/encryption/overlay';
import { encryptArtifacts } from '../../../src/storage/encryption/encrypt-artifacts';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { type DeletingStore, idFolder } from '../../../src/storage/owner-folder';
import { indexName } from '../../../src/storage/task-index';
import { JobList } from '../../../src/storage/thread/job-list';
import { TurnRecords } from '../../../src/storage/thread/thread-store';
import type { ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { installRuntime } from '../../../src/workers/runtime';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { HAS_POSTGRES } from '../../support/postgres-server';
import { startDatabase } from '../../support/shared-stores';
import { BrowserChat } from '../thread/http/browser-chat';

const model = modelOfFile();
const cancel = jest.fn();
/** The idempotency key of each tool call. */
const actions: string[] = [];
const input = z.object({ what: z.string() });
const agent = { description: 'For tests', model: 'openai/gpt-6-luna', instructions: 'Help.' };
const tool = {
  description: 'For tests',
  input,
  trusted: true,
  run({ what }: { what: string }, context: Pick<AgentContext, 'idempotencyKey' | 'once'>) {
    actions.push(context.idempotencyKey);
    return context.once('send', () => `sent ${what}`);
  },
};
const desk = modelAgent({
  ...agent,
  name: 'desk',
  agents: [{ agent: modelAgent({ ...agent, name: 'research', input }), background: true }],
  tools: { book: { ...tool, compensate: cancel }, mail: tool },
});

/** Makes the call of a message such as "book:hall". */
function reply({ messages }: ScriptedRequest): ScriptedReply {
  const { role, text = '' } = messages.at(-1) ?? {};
  const [, name, what] = /^(book|mail|research):(\S+)/.exec(role === 'user' ? text : '') ?? [];
  return name === undefined ? 'Done.' : { kind: 'answer', toolCalls: [{ name, input: { what } }] };
}

interface OpenStore {
  readonly store: DeletingStore;
  close(): Promise<unknown>;
}

async function openFolder(): Promise<OpenStore> {
  const folder = await mkdtemp(join(tmpdir(), 'cadre-shrink-'));
  return { store: new FileArtifactStore(folder), close: () => rm(folder, { recursive: true, force: true }) };
}

async function openDatabase(): Promise<OpenStore> {
  const database = await startDatabase();
  const store = layersOf(openArtifacts(database.environment)).plain as DeletingStore;
  return { store, close: () => database.close() };
}

const stores: [string, () => Promise<OpenStore>][] = [['a folder', openFolder]];
if (HAS_POSTGRES) stores.push(['PostgreSQL', openDatabase]);

describe.each(stores)('in %s', (_name, openStore) => {
  const ledger: EffectLedger = new MemoryLedger();
  let server: DevServer;
  let store: DeletingStore;
  let client: CadreClient;
  let close: () => Promise<void>;
  let id: string;
  let threads = 0;

  beforeAll(async () => {
    installRuntime('ERROR');
    const settings = [
      { key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false, why: 'speed' },
    ];
    const opened = await openStore();
    ({ store } = opened);
    server = await startDevServer({ settings });
    const { address, namespace } = server;
    const artifacts = encryptArtifacts(store, undefined);
    client = new CadreClient(await connect({ address, namespace, configured: true }), { artifacts });
    const connection = await NativeConnection.connect({ address });
    const { agents } = defineTeam({ agents: [desk] });
    const worker = await CadreWorker.create({ connection, agents, artifacts, ledger, shutdownGrace: 1000 });
    const running = worker.run();
    close = async () => {
      worker.shutdown();
      await running;
      await connection.close();
      await client.close();
      await server.stop();
      await opened.close();
    };
  }, 600_000);
  afterAll(() => close());
  beforeEach(() => {
    id = `chat-${threads++}`;
    actions.length = 0;
    model.becomes(reply);
  });
  afterEach(() => jest.restoreAllMocks());

  const thread = () => client.thread(id, { agent: 'desk' });
  const key = () => threadKey(server.namespace, 'cadre', id);
  const prune = (options: object = {}, by = client) =>
    by.prune({ olderThan: 0, keepThreads: true, remove: true, ledger, ...options });
  const shrink = async (options?: object, by?: CadreClient) =>
    (await prune(options, by)).shrunk?.find((one) => one.id === id);
  const indexOf = (task: string) =>
    `${idFolder(task)}/${indexName({ namespace: server.namespace, cadre: 'cadre' })}`;
  const listCalls = async (task: string) =>
    (await list(idFolder(task))).filter((name) => name.includes('/calls/'));
  const isListed = async (task: string) =>
    (await listRuns(client.temporal, 'cadre')).some((run) => run.id === task);

  async function list(...folders: string[]): Promise<string[]> {
    const names: string[] = [];
    for (const folder of folders) for await (const { name } of store.listRecords(folder)) names.push(name);
    return names.sort();
  }

  async function say(text: string, options: object = {}): Promise<string> {
    const turn = await thread().send(text, options);
    await turn.result();
    return turn.id;
  }

  async function expire(...tasks: string[]): Promise<void> {
    for (const workflowId of tasks) {
      await until(async () =>
        (await listRuns(client.temporal, 'cadre')).some((run) => run.id === workflowId && run.endedAt),
      );
      const request = { namespace: server.namespace, workflowExecution: { workflowId } };
      await client.temporal.workflowService.deleteWorkflowExecution(request);
    }
    for (const task of tasks)
      await until(async () => !(await describeRun(client.temporal, task)) && !(await isListed(task)));
  }

  /** Makes the records of `turn` look like those of a release without an index. */
  async function removeIndex(turn: string): Promise<void> {
    const { start } = new TurnRecords(store, turn);
    const started = await start.read();
    if (started?.kind !== 'started') throw new Error(`${turn} has not started`);
    const { isIndexed: _isIndexed, ...earlier } = started;
    await start.remove();
    await start.write(earlier);
    await store.removeRecords(indexOf(turn));
  }

  test('a shrunk chat opens as before, continues, and can be edited and deleted', async () => {
    const files = [new File(['secret file'], 'a.txt', { type: 'text/plain' })];
    const earlier = await say('book:secret-1', { files });
    const old = [earlier, await say('mail:secret-2'), await say('book:secret-3', { id: 'booking' })];
    const recent = await say('Hello, secret');
    await expire(...old);
    await removeIndex(earlier);
    const open = async () => ({
      messages: await thread().messages({ ui: true }),
      cost: await thread().cost(),
      records: await list('threads', 'turns', 'copies', 'owners', idFolder(recent)),
    });
    const [before, all] = [await open(), await list('tasks')];

    const listed = await shrink({ remove: false });
    expect(listed).toEqual({ id, tasks: 3, records: expect.any(Number) });
    expect(await shrink({ olderThan: '1h' })).toBeUndefined();
    expect(
      await shrink({}, new CadreClient(client.temporal, { artifacts: client.artifacts, cadre: 'other' })),
    ).toBeUndefined();
    await expect(prune({ keepThreads: 'yes' })).rejects.toMatchObject({ type: 'InputInvalid' });
    expect(await list('tasks')).toEqual(all);

    expect(await prune({ expired: true })).toMatchObject({ shrunk: [listed], deletions: [], failed: [] });
    for (const turn of old) expect(await listCalls(turn)).toEqual([]);
    expect(await open()).toEqual(before);
    expect(await prune()).toMatchObject({ shrunk: [], kept: [], refused: [], failed: [] });

    await say('And now?');
    expect(JSON.stringify(model.calls.at(-1)?.request)).toMatch(/secret file.*sent secret-2.*sent secret-3/);
    const refusal = { type: 'UndoRefused', message: expect.stringContaining('has expired') };
    await expect(client.task(old[2] ?? '').previewUndo()).rejects.toMatchObject(refusal);
    await expect(client.task(old[2] ?? '').undo()).rejects.toMatchObject(refusal);

    const messages = await thread().messages();
    await expect(say('No booking', { replaces: 'booking', undo: 'all' })).rejects.toMatchObject(refusal);
    expect(await thread().messages()).toEqual(messages);
    await say('No booking', { replaces: 'booking' });
    expect(model.calls.at(-1)?.request.messages.at(-2)?.text).toMatch(/their effects remain.*secret-3/s);
    expect(cancel).not.toHaveBeenCalled();

    await client.delete(id, { ledger });
    expect(await list('tasks', 'threads', 'turns', 'copies', 'owners')).toEqual([]);
    expect(actions).toHaveLength(3);
    for (const action of actions) expect(await ledger.erase?.(action)).toBe(0);
  });

  test('calls stay while a turn is open, a fork exists or a deletion runs, and an interrupted run can be repeated', async () => {
    const turn = await say('mail:ada');
    await expire(turn);
    await removeIndex(turn);
    const all = await list(idFolder(turn));
    const expectUntouched = async (): Promise<void> => {
      expect(await shrink()).toBeUndefined();
      expect(await list(idFolder(turn))).toEqual(all);
    };

    const { end } = new TurnRecords(store, turn);
    const outcome = await end.read();
    await end.remove();
    await expectUntouched();
    await end.write(outcome ?? { output: null as never });

    const fork = await client.temporal.workflow.start('fork', {
      workflowId: `${turn}.fork-1`,
      taskQueue: 'other',
    });
    await expectUntouched();
    const workflowExecution = { workflowId: fork.workflowId };
    await client.temporal.workflowService.deleteWorkflowExecution({
      namespace: server.namespace,
      workflowExecution,
    });
    await until(async () => !(await describeRun(client.temporal, fork.workflowId)));

    // A deletion takes its hold just before the first write to the index.
    const hold = threadWorkflowId('cadre', key());
    const record = store.record.bind(store);
    jest.spyOn(store, 'record').mockImplementationOnce(async (name, content) => {
      await takeHold(client.temporal, 'cadre', hold, {});
      return record(name, content);
    });
    await expectUntouched();
    await client.temporal.workflow.getHandle(hold).terminate();

    // A bucket may remove any record of a folder before the failure.
    jest.spyOn(store, 'removeRecords').mockImplementationOnce(async (folder) => {
      await store.removeRecord((await list(folder)).find((name) => name.endsWith('/begun-000001')) ?? 'none');
      throw new Error('Killed');
    });
    const remove = jest.spyOn(store, 'removeRecord');
    remove.mockRejectedValueOnce(new Error('Killed'));
    expect((await prune()).failed).toEqual([{ id: turn, reason: 'Killed' }]);
    expect((await prune()).failed).toEqual([{ id: turn, reason: 'Killed' }]);
    expect((await prune()).failed).toEqual([]);
    expect(await listCalls(turn)).toEqual([]);
    expect(await thread().messages()).toHaveLength(2);
  });

  test('a job is shrunk once its notice and usage are stored, and keeps its cost', async () => {
    await say('research:market');
    await until(async () => (await thread().messages()).some(({ notice }) => notice));
    const job = (await thread().jobs())[0]?.id ?? '';
    await expire(job);
    const open = async () => [await thread().jobs(), await thread().cost()];
    const before = await open();
    const usage = new JobList(store, key()).usage(job);
    const stored = await usage.read();
    await usage.remove();
    expect(await shrink()).toBeUndefined();
    await usage.write(stored ?? {});
    expect(await shrink()).toMatchObject({ tasks: 1 });
    expect(await listCalls(job)).toEqual([]);
    expect(await open()).toEqual(before);
  });

  test('a retry on a page is refused if its undo comes too late', async () => {
    const authorize = () => ({ thread: id, agent: 'desk', undo: true });
    const chat = new BrowserChat(chatHandler({ client: () => client, authorize }), { id });
    await chat.sendMessage({ text: 'book:hall' });
    await expire(chat.lastMessage?.id ?? '');
    await chat.regenerate();
    expect(chat.error?.message).toContain('too old to be undone');
    expect(actions).toHaveLength(1);
  });

  test('a retry of an expired turn without a compensation reports the effects that remain', async () => {
    const authorize = () => ({ thread: id, agent: 'desk', undo: true });
    const chat = new BrowserChat(chatHandler({ client: () => client, authorize }), { id });
    await chat.sendMessage({ text: 'mail:ada' });
    await expire(chat.lastMessage?.id ?? '');
    expect(await shrink()).toMatchObject({ tasks: 1 });
    const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
    await chat.regenerate();
    expect(JSON.stringify(model.calls.at(-1)?.request)).toContain('too old to be undone');
    expect(warn).toHaveBeenCalledWith(expect.any(String), { code: 'CADRE_UNDO_EXPIRED' });
  });

  test('the ended turns of an earlier release are shrunk, and its open turns stay', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'cadre-shrink-'));
    try {
      execFileSync('tar', ['xzf', join(__dirname, '../../released/b730a9a5/stored.tar.gz'), '-C', folder]);
      const artifacts = new FileArtifactStore(join(folder, 'data/artifacts'));
      for await (const { name } of artifacts.listRecords('tasks'))
        await utimes(join(artifacts.folder, name), 1, 1);
      for await (const { name } of artifacts.listRecords('turns'))
        await utimes(join(artifacts.folder, name), 1, 1);
      const hotel = new CadreClient(client.temporal, { artifacts, cadre: 'hotel' });
      const open = async () => (await hotel.thread('job').messages({ ui: true })).slice(0, 2);
      const before = await open();
      expect(before).toHaveLength(2);
      expect(await prune({}, hotel)).toMatchObject({
        shrunk: [
          { id: 'busy', tasks: 1 },
          { id: 'job', tasks: 1 },
        ],
        failed: [],
      });
      expect(await open()).toEqual(before);
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });

  test('an interrupted deletion of a thread is finished', async () => {
    await say('Hello');
    const hold = threadWorkflowId('cadre', key());
    await takeHold(client.temporal, 'cadre', hold, {});
    await until(async () =>
      (await listRuns(client.temporal, 'cadre.deletions')).some((run) => run.id === hold),
    );
    expect((await prune()).deletions).toMatchObject([{ id, kind: 'thread' }]);
  });
});
