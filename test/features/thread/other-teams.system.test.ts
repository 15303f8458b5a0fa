// A store whose threads and memories belong to another namespace or team.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { Client } from '@temporalio/client';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { describeOtherTeams, findOtherTeams } from '../../../src/client/other-teams';
import { chatHandler } from '../../../src/entries/http';
import { type ArtifactStore, FileArtifactStore } from '../../../src/storage/artifact-store';
import { pollUntil } from '../../../src/util/waiting';
import { json } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { TemporaryFolder } from '../../support/temporary-folder';
import { HELLO, addNamespace, collectWarnings, firstWarning, moveChat } from './other-teams';

const warnings = collectWarnings();
const KEYS = `one:${Buffer.alloc(32, 'k').toString('base64')}`;
let cli: CliStage;
let from: Client;
let to: Client;
let folder: TemporaryFolder;

beforeAll(async () => {
  cli = await CliStage.start();
  from = (await cli.client()).temporal;
  to = await addNamespace(from, 'moved');
});
afterAll(() => cli.close());
beforeEach(() => void (folder = new TemporaryFolder()));
afterEach(() => folder.remove());

const open = (): FileArtifactStore => new FileArtifactStore(join(folder.path, 'data', 'artifacts'));
const connect = (temporal: Client, cadre: string, artifacts: ArtifactStore = open()): CadreClient =>
  new CadreClient(temporal, { cadre, artifacts });

function unpack(release: string): void {
  const archive = join(__dirname, '..', '..', 'released', release, 'stored.tar.gz');
  execFileSync('tar', ['-xzf', archive, '-C', folder.path, 'data/artifacts']);
}

test('a client in a new namespace warns once, and a new user in the old one causes no warning', async () => {
  await moveChat({ from, to }, open, warnings);
  expect(warnings()).toHaveLength(1);
});

test.each<[string, (client: CadreClient) => Promise<unknown>]>([
  ['thread.messages', (client) => client.thread('one').messages()],
  [
    'the chat handler',
    (client) => chatHandler({ client: () => client, authorize: () => undefined }).messages({ thread: 'one' }),
  ],
  ['a deletion', (client) => expect(client.delete('one')).rejects.toMatchObject({ type: 'TaskNotFound' })],
])('%s warns a renamed team of an imported chat without an owner', async (_, use) => {
  await connect(from, 'shop').thread('one').append(HELLO);
  await use(connect(from, 'renamed'));
  expect(await firstWarning(warnings)).toContain('has threads of another Temporal namespace or team');
});

test.each(['9ef85176', 'abab908d', 'b730a9a5'])(
  'the warning names the team of a store of %s',
  async (release) => {
    unpack(release);
    expect(await findOtherTeams(connect(from, 'hotel'), 'threads', { size: 8, time: 2000 })).toBeUndefined();
    await connect(to, 'renamed').threads({ owner: 'ada' });
    expect(await firstWarning(warnings)).toContain('threads of the team "hotel" in the namespace "default"');
  },
);

test.each(['read', 'delete'] as const)(
  '`%s` of a memory warns in a store without threads',
  async (method) => {
    unpack('9ef85176');
    await open().removeRecords('threads');
    await connect(from, 'hotel').knowledge.per('user', 'new-user')[method]();
    await connect(to, 'hotel').knowledge.per('user', 'ada')[method]();
    expect(await firstWarning(warnings)).toMatch(/memories.*none were found for .* "moved"/);
    expect(warnings()).toHaveLength(1);
  },
);

test('a shared store causes no warning, and an erasure still learns of the other threads', async () => {
  for (const temporal of [from, to]) await connect(temporal, 'shop').thread('one').append(HELLO);
  await connect(to, 'shop').threads({ owner: 'new-user' });
  expect(await describeOtherTeams(connect(to, 'shop'))).toContain(
    'also has threads of the team "shop" in the namespace "default"',
  );
  expect(warnings()).toEqual([]);
});

test('a team outside the sample is recognised by its turns in Temporal', async () => {
  await connect(from, 'small').thread('one').append(HELLO);
  const hasOwn = async (): Promise<boolean> =>
    (await findOtherTeams(connect(to, 'small'), 'threads', { size: 8, time: 2000 }))?.hasOwn === true;
  expect(await hasOwn()).toBe(false);
  await to.workflow.start('task', { workflowId: `turn-${'0'.repeat(32)}`, taskQueue: 'small' });
  expect(await pollUntil(hasOwn, { interval: 50, timeLimit: 10_000 })).toBe(true);
});

test('the check of an endless store ends after a few requests', async () => {
  const store = open();
  let names = 0;
  jest.spyOn(store, 'listRecords').mockImplementation(async function* (listed) {
    if (listed !== 'threads' && listed !== 'thread-owners') return;
    for (;;) {
      const key = String((names += 1)).padStart(32, '0');
      const name = listed === 'threads' ? `threads/${'a'.repeat(32)}/${names}` : `${listed}/${key}/${key}`;
      yield await Promise.resolve({ name, writtenAt: 0 });
    }
  });
  const recall = jest.spyOn(store, 'recall');
  await findOtherTeams(connect(to, 'shop', store), 'threads', { size: 8, time: 60_000 });
  expect([names, recall.mock.calls.length]).toEqual([404, 5]);
});

test.each<[string, ArtifactStore['listRecords']]>([
  ['is missing', undefined],
  [
    'is refused',
    () => ({ [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(new Error('403')) }) }),
  ],
  ['never answers', () => ({ [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => undefined) }) })],
])('an empty chat opens if `listRecords` %s', async (_, listRecords) => {
  await connect(from, 'shop').thread('one').append(HELLO);
  const store = Object.assign(open(), { listRecords });
  expect(await connect(to, 'shop', store).thread('one').messages()).toEqual([]);
  expect(warnings()).toEqual([]);
});

test('encrypted threads are reported only with their key', async () => {
  const withKey = (temporal: Client): CadreClient =>
    new CadreClient(temporal, { cadre: 'shop', artifacts: open(), encryptionKeys: () => KEYS });
  await withKey(from).thread('one', { owner: 'ada' }).append(HELLO);
  expect(await describeOtherTeams(connect(to, 'keyless'))).toBeUndefined();
  expect(await describeOtherTeams(withKey(to))).toContain('"default"');
});

test('cadre doctor warns after a move, and still informs after the first new chat', async () => {
  const check = async (): Promise<unknown> => {
    const ended = await cli.run(['doctor', '--json', '--namespace', 'moved']);
    const { findings } = json(ended) as { findings: { check: string }[] };
    return findings.find((finding) => finding.check === 'shared store');
  };
  const store = new FileArtifactStore(cli.artifacts);
  const told = { message: expect.stringContaining('"default"'), fix: expect.stringContaining('erase') };
  await connect(from, 'cadre', store).thread('one').append(HELLO);
  expect(await check()).toMatchObject({ kind: 'warning', ...told });
  await connect(to, 'cadre', store).thread('two').append(HELLO);
  expect(await check()).toMatchObject({ kind: 'ok', ...told });
});
