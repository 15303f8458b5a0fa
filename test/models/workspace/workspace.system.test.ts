// Workspaces with threads, approvals, batches, deletion and encryption. test/guarantees has the crashes.
import { join } from 'node:path';
import { z } from 'zod';
import {
  ApplicationFailure,
  type StoredFolder,
  defineTask,
  folder,
  localFolder,
  modelAgent,
  storeFolder,
} from '../../../src';
import type { ThreadOptions } from '../../../src/client';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { encryptArtifacts } from '../../../src/storage/encryption/encrypt-artifacts';
import { modelOfFile } from '../scripted';
import { until } from '../../support/cli';
import { NEW_KEY, keyringOf, storedText } from '../../support/encryption';
import { bash, playing, readTree, write } from '../../support/folders';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { TemporaryFolder } from '../../support/temporary-folder';

const model = modelOfFile();
const disk = TemporaryFolder.ofEachTest();
const fail = {
  description: 'Fails',
  input: z.object({}),
  effect: 'read',
  run: () => Promise.reject(ApplicationFailure.nonRetryable('broken')),
} as const;
const book = {
  description: 'Books',
  input: z.object({}),
  allowWritesAfterUntrusted: true,
  run: () => 'booked',
  compensate: () => undefined,
};
const common = { description: 'Works', model: 'openai/gpt-6-luna', workspace: true } as const;
const next = modelAgent({ ...common, name: 'next', instructions: 'next' });
const helper = modelAgent({ ...common, name: 'helper', instructions: 'helper', handoffs: [next] });
const chat = modelAgent({
  name: 'chat',
  description: 'Chats',
  model: 'openai/gpt-6-luna',
  instructions: 'chat',
  tools: { fail, book },
  agents: [helper],
  handoffs: [next],
  workspace: (_text, { context }) => (context as { repo?: StoredFolder }).repo,
});
const coder = modelAgent({
  name: 'coder',
  description: 'Codes',
  model: 'openai/gpt-6-luna',
  instructions: 'coder',
  input: z.object({ repo: folder() }),
  workspace: { from: ({ repo }) => repo, rights: { approval: ({ command }) => command.includes('ask') } },
});
const code = defineTask({
  name: 'code',
  description: 'Codes',
  input: z.object({ repo: folder() }),
  run: async (input, { call }) => (await call(coder, input)).workspace,
});
const echo = defineTask({
  name: 'echo',
  description: 'Returns its folder',
  input: z.object({ repo: folder() }),
  run: async ({ repo }) => repo,
});

let cadre: ServerCadre;
beforeAll(async () => {
  const settings = [{ key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false, why: 'speed' }];
  cadre = await startServerCadre([chat, coder], { tasks: [code, echo], settings });
});
afterAll(() => cadre.close());

const treeOf = (version: unknown) => readTree(cadre.client.artifacts, version as StoredFolder);
const hasMarker = (marker: string): boolean =>
  storedText(Reflect.get(cadre.client.artifacts, 'folder')).includes(marker);
const remove = (id: string) =>
  until(() =>
    cadre.client.delete(id).then(
      () => true,
      () => false,
    ),
  );

test('a thread keeps its files, except those of failed, replaced and undone turns', async () => {
  const add = (name: string) => bash(`echo -n ${name} >> log`);
  model.becomes(
    playing({
      a: [add('a')],
      b: [add('b')],
      c: [add('c')],
      d: [[add('d'), { name: 'book', input: {} }]],
      bad: [add('x'), { name: 'fail', input: {} }],
      show: [bash('echo "<$(cat log)>"')],
    }),
  );
  disk.write('log', 'start ');
  const options: ThreadOptions = {
    agent: 'chat',
    context: { repo: await storeFolder(cadre.client.artifacts, disk.path) } as never,
  };
  const thread = cadre.client.thread('files', options);
  const send = async (text: string, more = {}) => (await thread.send(text, { id: text, ...more })).result();
  const show = async (): Promise<string | undefined> => {
    await (await thread.send('show')).result();
    return /<(start \w*)>/.exec(model.calls.at(-1)?.request.messages.at(-1)?.text ?? '')?.[1];
  };
  expect(await send('a')).toBe('done');
  await expect(send('bad')).rejects.toThrow('broken');
  await send('b');
  expect(await show()).toBe('start ab');
  await send('c', { replaces: 'b' });
  expect(JSON.stringify(model.calls.at(-1)?.request.messages)).not.toContain('effects remain');
  const last = await thread.send('d');
  await last.result();
  await (await last.undo()).result();
  expect(await show()).toBe('start ac');
  expect(JSON.stringify(model.calls.at(-1)?.request.messages)).toContain(
    'that the undone turns made in the workspace',
  );
});

test('handoffs in a turn keep the files, also those of a delegate', async () => {
  const transfer = { name: 'transfer_to_next', input: {} };
  model.becomes(
    playing({
      chat: [{ name: 'helper', input: { input: 'Help' } }, transfer],
      helper: [transfer],
      next: [bash('echo -n x >> log; cat log'), 'handed'],
    }),
  );
  const thread = cadre.client.thread('handoffs', { agent: 'chat' });
  expect(await (await thread.send('one')).result()).toBe('handed');
  expect(await (await thread.send('two')).result()).toBe('handed');
  expect(model.calls.at(-1)?.request.messages.at(-1)?.text).toContain('\nxxx\n');
});

test('an approval in the middle of an answer keeps the order of the commands', async () => {
  model.becomes(
    playing({ coder: [[bash('echo 1 >> log'), bash('echo ask >> log'), bash('echo 3 >> log')]] }),
  );
  const task = await cadre.client.start('code', { repo: localFolder(disk.path) });
  await until(async () => (await cadre.client.inbox()).length === 1);
  await task.answer('coder', 'yes', await task.question('coder'));
  expect(await treeOf(await task.result())).toEqual({ log: '1\nask\n3\n' });
});

test('each row of a batch gets its folder', async () => {
  model.becomes(playing({ coder: [bash('cat in in > out')] }));
  const rows = ['a', 'b'].map(
    (name) => (disk.write(`${name}/in`, name), { repo: localFolder(join(disk.path, name)) }),
  );
  const trees = [];
  for await (const row of await cadre.client.batch({ task: 'code', rows }))
    trees.push(row.kind === 'completed' && (await treeOf(row.output)));
  expect(trees).toEqual(
    expect.arrayContaining([
      { in: 'a', out: 'aa' },
      { in: 'b', out: 'bb' },
    ]),
  );
});

test('a version stays whole until the last task that has it is deleted', async () => {
  model.becomes(playing({ coder: [bash('tr a-z A-Z < in > out'), write('in', '')] }));
  disk.write('in', 'planted marker');
  const first = await cadre.client.start('code', { repo: localFolder(disk.path) });
  const version = await first.result();
  const second = await cadre.client.start('echo', { repo: version });
  await second.result();
  await remove(first.id);
  expect(await treeOf(version)).toEqual({ in: '', out: 'PLANTED MARKER' });
  // `setup` needs the uploaded version.
  expect(hasMarker('planted marker')).toBe(true);
  await remove(second.id);
  expect([hasMarker('planted marker'), hasMarker('PLANTED MARKER')]).toEqual([false, false]);
});

test('with a key, the store has neither names nor contents', async () => {
  const artifacts = encryptArtifacts(new FileArtifactStore(join(disk.path, 'store')), keyringOf(NEW_KEY));
  disk.write('repo/secret-name', 'secret-content');
  const version = await storeFolder(artifacts, join(disk.path, 'repo'));
  expect(await readTree(artifacts, version)).toEqual({ 'secret-name': 'secret-content' });
  expect(storedText(join(disk.path, 'store'))).not.toContain('secret-');
});
