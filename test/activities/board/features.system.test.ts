// The board with encryption, deletion, forks and rehearsals.
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { CallRecords } from '../../../src/features/rehearsal/call/call-records';
import { rehearseAll } from '../../features/rehearsal/rehearse-all';
import { filesIn, storedText } from '../../support/encryption';
import { all, key, useStage } from '../../workers/extensions/stage';
import { runBatch } from './runners';
import {
  READ,
  TEAM,
  acting,
  briefed,
  fail,
  listener,
  posting,
  readValues,
  replying,
  running,
  saying,
  use,
  worker,
} from './team';

const KEYS = { encryptionKeys: key('one', 1) };
const stage = useStage(TEAM);
const artifacts = join(stage.folder.path, 'artifacts');

async function start(extensions = {}): Promise<CadreClient> {
  await stage.worker(extensions);
  return stage.client(extensions);
}

/** Returns a task in which a model gets the note `note`. */
function delivering(note: string): string {
  const [post, model] = [posting(note), saying(use('run', { key: READ }), 'Done.')];
  return running(async ({ call }) => (await call(worker, post), call(listener, model)));
}

const GZIP_START = Buffer.from([0x1f, 0x8b, 8, 0]);

function isStored(note: string): boolean {
  // A batch compresses the logs of its rows.
  const unzipped = filesIn(artifacts).map((file) => {
    const bytes = readFileSync(file);
    const offset = bytes.indexOf(GZIP_START);
    return offset < 0 ? '' : gunzipSync(bytes.subarray(offset)).toString();
  });
  return [storedText(artifacts), ...unzipped].some((text) => text.includes(note));
}

function isInDatabase(note: string): boolean {
  const files = readdirSync(stage.folder.path).filter((name) => name.startsWith('temporal.db'));
  return files.some((name) => readFileSync(join(stage.folder.path, name)).includes(note));
}

test('with a key, no history, answer of a query or stored file has a note', async () => {
  async function plant(client: CadreClient, note: string): Promise<Record<string, boolean>> {
    const task = await client.start('main', delivering(note));
    await task.result();
    await runBatch(client, { task: 'planned', rows: [posting(`${note} of a row`, fail)] });
    const { queryResult } = await client.temporal.workflowService.queryWorkflow({
      namespace: stage.server().namespace,
      execution: { workflowId: task.id },
      query: { queryType: 'board' },
    });
    const query = Buffer.from(queryResult?.payloads?.[0]?.data ?? []).includes(note);
    expect((await task.describe()).state.board).toMatchObject([{ value: note }]);
    return { database: isInDatabase(note), query, store: isStored(note), row: isStored(`${note} of a row`) };
  }
  const stop = await stage.worker({});
  expect(await plant(stage.client(), 'a clear note')).toEqual({
    database: true,
    query: true,
    store: true,
    row: true,
  });
  await stop();
  expect(await plant(await start(KEYS), 'a secret note')).toEqual({
    database: false,
    query: false,
    store: false,
    row: false,
  });
});

describe('deletion', () => {
  const DELETIONS: Record<string, (client: CadreClient, note: string) => Promise<() => Promise<unknown>>> = {
    async 'a task'(client, note) {
      const task = await client.start('main', delivering(note));
      await task.result();
      return () => client.delete(task.id);
    },
    async 'a batch'(client, note) {
      await runBatch(client, { id: 'noted', task: 'planned', rows: [posting(note, fail)] });
      await client.temporal.workflow.getHandle('noted').result();
      return () => client.delete('noted');
    },
    async 'a thread'(client, note) {
      await chat(client, 'chat', note);
      return () => client.delete('chat');
    },
    async 'a user'(client, note) {
      await chat(client, 'owned', note);
      return () => client.erase({ owner: 'owned' });
    },
  };

  async function chat(client: CadreClient, id: string, note: string): Promise<void> {
    const message = saying(use('run', { key: posting(note, readValues) }), 'Done.');
    await (await client.thread(id, { agent: 'listener', owner: id }).send(message)).result();
  }

  test.each(Object.entries(DELETIONS))('the store keeps no note of %s', async (name, prepare) => {
    const note = `the note of ${name}`;
    const remove = await prepare(await start(), note);
    expect(isStored(note)).toBe(true);
    await remove();
    expect(isStored(note)).toBe(false);
  });
});

test('a fork keeps the notes of shared steps, and its other steps post theirs again', async () => {
  const client = await start();
  let run = 'original';
  const [shared, withdrawn] = [posting('shared'), posting('withdrawn', fail)];
  const last = acting(async (context) => {
    await context.board.post('equal');
    await context.board.post(run);
    return run === 'original' ? fail() : readValues(context);
  });
  const task = await client.start(
    'main',
    running(async ({ call }) => {
      await call(worker, shared);
      await call(worker, withdrawn).catch(() => null);
      return call(worker, last);
    }),
  );
  await expect(task.result()).rejects.toThrow('failed for good');
  run = 'fork';
  const number = (await all(task.events())).findLast(({ type }) => type === 'notePosted')?.number ?? 0;
  const fork = await client.fork(task.id, { at: { number }, repeatEffects: true });
  expect(await client.task(fork.id).result()).toEqual(['shared', 'equal', 'fork']);
});

test('a rehearsal repeats the requests of a model with a board, and of prompt functions that read', async () => {
  const client = await start();
  const sent: string[] = [];
  const model = replying(({ system, messages, turn }) => {
    sent.push(JSON.stringify([system, messages]));
    return system.startsWith('You are listener') && turn === 1 ? use('postNote', { text: 'Mine' }) : 'Done.';
  });
  const [early, late] = [posting('early'), posting('late')];
  const task = await client.start(
    'main',
    running(async ({ call }) => {
      await call(worker, early);
      await call(briefed, model);
      await call(listener, model);
      return call(worker, late);
    }),
  );
  await task.result();
  const recorded = sent.splice(0);
  expect(recorded[0]).toMatch(/Known: early\\n.*Notes: early,briefed"/);
  expect(recorded).toEqual(Array(3).fill(expect.stringContaining('early')));
  const calls = await rehearseAll({ records: new CallRecords(client), config: TEAM }, task.id);
  expect(calls.map(({ kind }) => kind)).toEqual(Array(3).fill('rehearsed'));
  expect(sent).toEqual(recorded);
});
