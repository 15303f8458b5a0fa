// Deletions with encryption, Redis and a server with default settings.
import { join } from 'node:path';
import { createClient } from '@redis/client';
import type { PayloadCodec } from '@temporalio/common';
import { hasRedis, startRedis } from '../../../scripts/redis-server';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { TemporalLocks } from '../../../src/client/saga/locks';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { FileLedger } from '../../../src/storage/ledger/file-ledger';
import { until } from '../../support/cli';
import { OLD_KEY, WRONG_KEY, filesIn } from '../../support/encryption';
import { TemporaryFolder } from '../../support/temporary-folder';
import { refused } from './scenarios';
import { type Stage, startStage } from './stage';

/** Like a codec with a key per workflow, it cannot decode without the context. */
const needsContext: PayloadCodec = {
  encode: async (payloads) => payloads,
  decode: async (payloads, context) => (context ? payloads : Promise.reject(new Error('no context'))),
};

(hasRedis() || process.env['CI'] ? describe : describe.skip)('with encryption', () => {
  const folder = new TemporaryFolder();
  const artifacts = new FileArtifactStore(join(folder.path, 'artifacts'));
  const ledger = new FileLedger(join(folder.path, 'ledger.db'));
  let redis: Awaited<ReturnType<typeof startRedis>>;
  let stage: Stage;
  const remove = (id: string) => stage.client.delete(id, { ledger });

  async function streams(): Promise<string[]> {
    const client = await createClient({ url: redis.url }).connect();
    return client.keys('*').finally(() => client.destroy());
  }

  beforeAll(async () => {
    redis = await startRedis({ password: 'secret' });
    process.env['CADRE_STREAMS'] = redis.url;
    stage = await startStage(artifacts, ledger, {
      isDefault: true,
      encryptionKeys: OLD_KEY,
      dataConverter: { payloadCodecs: [needsContext] },
    });
  }, 300_000);
  afterAll(async () => {
    delete process.env['CADRE_STREAMS'];
    await stage.close();
    await Promise.all([ledger.close(), redis.kill()]);
    folder.remove();
  });

  test('nothing goes without the key, a held lock or half-done row is refused, and then everything goes', async () => {
    const { client, gates, temporal } = stage;
    const task = await client.startSaga(
      { name: 'test', steps: [{ id: 'one', agent: 'listener', input: 'held' }] as never },
      { id: 'task', budget: { steps: 5 } },
    );
    await until(async () => (await streams()).length === 1);
    const said = task.say('hello').catch(() => undefined);
    await until(async () => (await stage.records()).some((name) => name.includes('/texts/')));
    gates.open('task');
    await said;
    const turn = await client.thread('chat', { agent: 'caller' }).send('first');
    await turn.result();
    const batch = await client.batch({ id: 'rows', task: 'book', rows: [{ text: 'fail' }] });
    await until(() => stage.calls.includes('fail'));
    await batch.cancel();
    await stage.settled('task', turn.id, 'rows');

    const records = await stage.records();
    for (const keys of [{}, { encryptionKeys: WRONG_KEY }]) {
      const other = new CadreClient(temporal, { artifacts, ...keys });
      for (const id of ['task', 'chat', 'rows'])
        await expect(other.delete(id, { ledger, expired: true })).rejects.toMatchObject({
          type: 'EncryptionKeyMissing',
        });
      expect(
        await other.prune({ olderThan: 0, remove: true, deleteThreads: true, expired: true, ledger }),
      ).toMatchObject({
        deletions: [],
        failed: { length: 3 },
      });
    }
    expect(await stage.records()).toEqual(records);

    await expect(remove('rows')).rejects.toMatchObject(refused(/1 half-done row/));
    await batch.cancel({ undo: true });
    await stage.settled('rows');

    const locked = await client.startSaga(
      { name: 'test', lock: 'seat', steps: [{ id: 'one', agent: 'booker' }] as never },
      { id: 'locked' },
    );
    await stage.settled('locked');
    const locks = new TemporalLocks(client.temporal, 'cadre');
    await until(async () => (await locks.holderOf('seat')) === undefined);
    const { root } = (await locked.describe()).state;
    await locks.acquire('seat', { workflowId: 'locked', root });
    await expect(remove('locked')).rejects.toMatchObject(refused(/holds the lock "seat"/));
    await locks.release('seat', root);
    await until(async () => (await locks.holderOf('seat')) === undefined);

    const ids = ['task', 'chat', 'rows', 'locked'];
    const deletions = await Promise.all(ids.map(remove));
    expect(deletions.map(({ removed }) => removed?.effects)).toEqual([1, 1, 0, 0]);
    expect([await stage.records(), await streams()]).toEqual([[], []]);
    for (const id of [...ids, turn.id]) expect(await stage.exists(id)).toBe(false);
    const reported = deletions.flatMap(({ kept }) => kept.filter(({ what }) => what === 'artifacts'));
    expect(deletions[1]?.kept).toMatchObject([{ what: 'tombstones' }]);
    const left = filesIn(artifacts.folder).filter((file) => !/\/(store-id|team-records\/\w+)$/.test(file));
    expect(left).toHaveLength(reported.flatMap(({ names }) => names).length);
  }, 600_000);
});
