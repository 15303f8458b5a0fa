// Plants a marker in every kind of data, and searches the store, Redis and all histories before and after a deletion.
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { hasRedis, startRedis } from '../../../scripts/redis-server';
import { defineAgent, defineTask, modelAgent } from '../../../src';
import { person } from '../../../src/activities/questions/person';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { connect } from '../../../src/client/connection/connection';
import { FileLedger } from '../../../src/storage/ledger/file-ledger';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openLedger } from '../../../src/storage/ledger/open-ledger';
import { storeFile } from '../../../src/storage/store-file';
import { installRuntime } from '../../../src/workers/runtime';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { startDevServer } from '../../support/dev-server';
import { storedText, withBase64 } from '../../support/encryption';
import { HAS_POSTGRES } from '../../support/postgres-server';
import { HAS_REAL_S3, RealS3 } from '../../support/real-s3';
import { startDatabase } from '../../support/shared-stores';
import { bucketContents, redisContents } from '../../support/stack/store-contents';
import { TemporaryFolder } from '../../support/temporary-folder';

const model = modelOfFile();
/** The kinds of data that the agents below make. A marker is `MARK-owner-kind`. */
const MADE = ['answer', 'arguments', 'result', 'delegate', 'output', 'once', 'checkpoint'];
const mark = (owner: string, kind: string): string => `MARK-${owner}-${kind}.`;
/** The scripted model streams each word as an event, so a large text has few words. */
const large = (owner: string, kind: string): string => `${mark(owner, kind)} ${'x-'.repeat(25_000)}`;
const fileOf = (owner: string, kind: string): File =>
  new File([mark(owner, kind)], 'a.txt', { type: 'text/plain' });

const clerk = defineAgent({
  name: 'clerk',
  description: 'Leaves data',
  input: z.object({ owner: z.string(), text: z.string() }),
  output: z.object({ text: z.string() }),
  async act({ owner }, { once, stream, checkpoint, calls }) {
    await once('pay', () => mark(owner, 'once'));
    stream(mark(owner, 'stream'));
    checkpoint(mark(owner, 'checkpoint'));
    await calls.run({ kind: 'tool', name: 'note', request: {}, run: async () => mark(owner, 'checkpoint') });
    return { text: large(owner, 'output') };
  },
  compensate: () => undefined,
});
const keeper = defineAgent({
  name: 'keeper',
  description: 'Saves its input as knowledge',
  input: z.unknown(),
  output: z.null(),
  act: (file, { knowledge }) => (knowledge.map('files').set('logo', file as never), null),
});
const input = z.object({ owner: z.string(), text: z.string() });
const support = modelAgent({
  name: 'support',
  description: 'Calls a tool and a delegate',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
  agents: [{ agent: clerk, allowWritesAfterUntrusted: true }],
  tools: {
    look: { description: 'Looks', input, effect: 'read', run: ({ owner }) => large(owner, 'result') },
  },
});
const noter = modelAgent({
  name: 'noter',
  description: "Reads and writes a user's knowledge",
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
  memory: { per: 'user.id' },
  agents: [{ agent: clerk, allowWritesAfterUntrusted: true }],
  tools: {
    look: {
      description: 'Notes a fact',
      input,
      effect: 'read',
      run: ({ owner }, { knowledge }) => (
        knowledge.per('user.id').set('facts').add(mark(owner, 'fact')), 'ok'
      ),
    },
  },
});
const note = defineTask({
  name: 'note',
  description: 'Shares knowledge',
  input: z.object({ text: z.string() }),
  sharesKnowledge: true,
  run: async ({ text }, { call }) => call(noter, text),
});
const help = defineTask({
  name: 'help',
  description: 'Asks the model',
  input: z.object({ text: z.string(), file: z.unknown().optional() }),
  run: async ({ text }, { call }) => call(support, text.slice(0, 100)),
});
const keep = defineTask({
  name: 'keep',
  description: 'Keeps a file',
  input: z.object({ file: z.unknown() }),
  run: async ({ file }, { call }) => (await call(keeper, file), file),
});
const echo = defineTask({
  name: 'echo',
  description: 'Returns its input',
  input: z.object({ file: z.unknown() }),
  run: async ({ file }) => file,
});

function setScript(): void {
  model.becomes(({ messages }) => {
    const owner = /MARK-(\w+)-/.exec(JSON.stringify(messages))?.[1] ?? '';
    if (messages.at(-1)?.role === 'tool') return large(owner, 'answer');
    const toolCalls = [
      { name: 'look', input: { owner, text: large(owner, 'arguments') } },
      { name: 'clerk', input: { owner, text: large(owner, 'delegate') } },
    ];
    return { kind: 'answer', toolCalls };
  });
}

const STORES = [
  { name: 'a folder', runs: true },
  { name: 'a bucket and Redis', runs: HAS_REAL_S3 && hasRedis() },
  { name: 'PostgreSQL', runs: HAS_POSTGRES },
] as const;

async function startTeam(store: (typeof STORES)[number]['name']) {
  installRuntime('ERROR');
  const folder = new TemporaryFolder();
  const [s3, redis] =
    store === 'a bucket and Redis'
      ? await Promise.all([RealS3.start(), startRedis({ password: 'secret' })])
      : [];
  if (redis) process.env['CADRE_STREAMS'] = redis.url;
  const database = store === 'PostgreSQL' ? await startDatabase() : undefined;
  const environment = { CADRE_DATA: folder.path, ...s3?.environment('a'), ...database?.environment };
  const artifacts = openArtifacts(environment);
  const ledger = openLedger(environment);
  const settings = [{ key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false, why: 'speed' }];
  const server = await startDevServer({ settings });
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  const client = new CadreClient(temporal, { artifacts });
  const connection = await NativeConnection.connect({ address: server.address });
  const team = {
    agents: [person, support, keeper, noter],
    tasks: [help, echo, keep, note],
    artifacts,
    ledger,
    onEnd: () => undefined,
  };
  const worker = await CadreWorker.create({ connection, ...team, shutdownGrace: 1000 });
  const running = worker.run();

  async function readEverything(): Promise<string> {
    const texts = [storedText(folder.path), (await database?.readText()) ?? ''];
    for (const contents of s3 && redis ? [bucketContents(s3.port), redisContents(redis.url)] : [])
      for await (const { name, content } of contents)
        texts.push(name, withBase64(content.toString('latin1')));
    for await (const { workflowId, runId } of temporal.workflow.list()) {
      const handle = temporal.workflow.getHandle(workflowId, runId);
      texts.push(withBase64(JSON.stringify(await handle.fetchHistory().catch(() => ''))));
    }
    return texts.join('\n');
  }

  return {
    client,
    ledger,
    /** Returns the kinds of data of `owner` that are stored anywhere. */
    async search(owner: string): Promise<string[]> {
      const found = (await readEverything()).matchAll(new RegExp(`MARK-${owner}-(\\w+)\\.`, 'g'));
      return [...new Set([...found].map(([, kind]) => kind ?? ''))].sort();
    },
    /** Waits for the hooks of a task, which a deletion refuses. */
    async remove(id: string) {
      let deletion: Awaited<ReturnType<typeof client.delete>> | undefined;
      await until(async () => {
        deletion = await client.delete(id, { ledger }).catch((error: Error) => {
          if (/has not ended/.test(error.message)) return undefined;
          throw error;
        });
        return deletion !== undefined;
      }, 100_000);
      return deletion;
    },
    async close(): Promise<void> {
      delete process.env['CADRE_STREAMS'];
      worker.shutdown();
      await running;
      await connection.close();
      await client.close();
      await Promise.all([server.stop(), s3?.close(), redis?.kill(), database?.close()]);
      if (ledger instanceof FileLedger) await ledger.close();
      folder.remove();
    },
  };
}

describe.each(STORES.filter(({ runs }) => runs))('with $name', ({ name: store }) => {
  let team: Awaited<ReturnType<typeof startTeam>>;

  beforeAll(async () => {
    setScript();
    team = await startTeam(store);
  }, 600_000);
  afterAll(() => team.close());

  /** Returns the kinds of data that are left. */
  async function erase(owner: string, id: string, given: string[]): Promise<string[]> {
    expect(await team.search(owner)).toEqual([...MADE, ...given].sort());
    expect((await team.remove(id))?.kept).toMatchObject([{ what: 'tombstones' }]);
    return team.search(owner);
  }

  test('an undone task leaves nothing', async () => {
    const given = { text: large('task', 'input'), file: fileOf('task', 'upload') };
    const task = await team.client.start('help', given, {
      id: 'task',
      context: { user: { id: mark('task', 'context') } },
    });
    await task.result();
    await (await task.undo()).result();
    expect(await erase('task', 'task', ['input', 'upload', 'context', 'stream'])).toEqual([]);
  });

  test('a thread leaves nothing, also of a replaced turn and its owner', async () => {
    const options = {
      agent: 'support',
      owner: mark('thread', 'owner'),
      context: { user: { id: mark('thread', 'context') } },
    };
    const thread = team.client.thread(mark('thread', 'id'), options);
    const files = [fileOf('thread', 'upload')];
    await (await thread.send(large('thread', 'replaced'), { id: 'a', files })).result();
    await (await thread.send(mark('thread', 'edit'), { replaces: 'a', undo: true })).result();
    expect(
      await erase('thread', thread.id, ['id', 'owner', 'context', 'upload', 'replaced', 'edit', 'stream']),
    ).toEqual([]);
    expect(await team.client.threads({ owner: options.owner })).toEqual([]);
  });

  test('an undone batch leaves nothing', async () => {
    const rows = [
      { text: mark('batch', 'row'), file: fileOf('batch', 'upload') },
      { text: large('batch', 'large') },
    ];
    const batch = await team.client.batch({ id: 'batch', task: 'help', rows });
    for await (const _ of batch);
    await team.client.temporal.workflow.getHandle('batch').result();
    await (await team.client.task('batch').undo()).result();
    expect(await erase('batch', 'batch', ['row', 'upload', 'large'])).toEqual([]);
  });

  test("a file stays until the last task that has it is deleted, and a program's own file stays", async () => {
    const { client } = team;
    const own = await storeFile(client.artifacts, fileOf('file', 'own'));
    const first = await client.start('echo', { file: fileOf('file', 'upload') });
    const file = (await first.result()) as typeof own;
    const second = await client.start('echo', { file: [file, own] });
    await second.result();
    await team.remove(first.id);
    expect(Buffer.from(await client.artifacts.get(file)).toString()).toBe(mark('file', 'upload'));
    expect((await team.remove(second.id))?.kept).toContainEqual(
      expect.objectContaining({ what: 'artifacts', names: [own.artifact] }),
    );
    expect(await team.search('file')).toEqual(['own']);
  });

  test('a file that knowledge refers to stays, and is reported', async () => {
    const task = await team.client.start('keep', { file: fileOf('known', 'upload') });
    const { artifact } = (await task.result()) as { artifact: string };
    expect((await team.remove(task.id))?.kept).toMatchObject([{ what: 'artifacts', names: [artifact] }]);
    expect(await team.search('known')).toEqual(['upload']);
  });

  test.each(['task', 'thread'])("a %s leaves a user's saved knowledge, but no copy of it", async (kind) => {
    const { client } = team;
    const id = `noted${kind}`;
    const user = client.knowledge.per('user.id', id);
    await user.change((knowledge) => knowledge.set('facts').add(mark(id, 'saved')));
    const [text, context] = [mark(id, 'input'), { user: { id } }];
    const listReads = async (): Promise<string[]> => {
      const names: string[] = [];
      for await (const { name } of client.artifacts.listRecords?.('tasks') ?? []) names.push(name);
      return names.filter((name) => name.includes('/knowledge/'));
    };
    const before = await listReads();
    if (kind === 'thread') await (await client.thread(id, { agent: 'noter', context }).send(text)).result();
    else {
      const task = await client.start('note', { text }, { id, context });
      await task.result();
      expect((await task.previewUndo()).undoes).toContainEqual({
        name: 'memory',
        count: 1,
        subject: 'memory',
      });
    }
    expect(await listReads()).not.toEqual(before);
    expect((await team.remove(id))?.kept).toMatchObject([{ what: 'tombstones' }]);
    expect(await listReads()).toEqual(before);
    expect((await user.read()).crdts).toMatchObject([{ value: [mark(id, 'saved'), mark(id, 'fact')] }]);
    await user.delete();
    expect(await team.search(id)).toEqual([]);
  });

  test('prune removes an upload whose task never started', async () => {
    const { client, ledger } = team;
    const start = jest.spyOn(client.temporal.workflowService, 'startWorkflowExecution');
    start.mockRejectedValue(new Error('no connection'));
    await expect(client.start('help', { text: '', file: fileOf('lost', 'upload') })).rejects.toBeInstanceOf(
      Error,
    );
    start.mockRestore();
    await client.prune({ olderThan: '1h', remove: true, ledger });
    expect(await team.search('lost')).toEqual(['upload']);
    await client.prune({ olderThan: 0, remove: true, deleteThreads: true, ledger });
    expect(await team.search('lost')).toEqual([]);
  });
});
