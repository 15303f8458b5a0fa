/** Deletions that must work with every store. Each test leaves no records. */
import { CadreClient } from '../../../src/assembly/cadre-client';
import { type Run, describeRun, listRuns } from '../../../src/client/workflow-runs';
import type { EffectLedger } from '../../../src/storage/ledger/effect-ledger';
import { until } from '../../support/cli';
import type { Stage } from './stage';
import type { DeletingStore } from '../../../src/storage/owner-folder';
import { withFlatCalls } from '../../support/earlier-data';

const ROWS = [{ text: 'a' }, { text: 'b' }];

export function refused(reason: RegExp): object {
  return { type: 'DeletionRefused', message: expect.stringMatching(reason) };
}

export function deletionScenarios(
  current: () => { stage: Stage; artifacts: DeletingStore; ledger: EffectLedger },
): void {
  const remove = (id: string) => current().stage.client.delete(id, { ledger: current().ledger });

  async function runBatch(id: string): Promise<void> {
    const { stage } = current();
    for await (const _ of await stage.client.batch({ id, task: 'look', rows: ROWS }));
    await stage.settled(id);
  }

  test('a task goes with its child, hooks, account, records and effects, but not while the child runs', async () => {
    const { stage, ledger } = current();
    await (
      await stage.start('parent', 'held', { budget: { steps: 5 }, tenant: 'broken' }, 'starter')
    ).result();
    await stage.settled('parent');
    const listed = (): Promise<Run[]> => listRuns(stage.client.temporal, 'cadre');
    await until(async () => (await listed()).some(({ id }) => id === 'child-of-parent'));
    await expect(remove('parent')).rejects.toMatchObject(refused(/child-of-parent has not ended/));
    stage.gates.open('child-of-parent');
    await stage.settled('child-of-parent');
    const { root } = (await stage.client.task('child-of-parent').describe()).state;
    const before = await listed();
    expect(new Set((await stage.records()).map((name) => name.split('/')[0]))).toEqual(
      new Set(['hooks', 'streams', 'tasks']),
    );

    const deletion = await remove('parent');
    expect(deletion).toMatchObject({ kind: 'task', histories: 5, removed: { effects: 1 } });
    expect(deletion.kept).toMatchObject([{ what: 'tombstones', names: [`${root}/one/act`] }]);
    expect(await stage.records()).toEqual([]);
    // Check runs, not ids: a late report of a worker can start an account again.
    for (const { id, runId, type } of before)
      expect([id, (await describeRun(stage.client.temporal, id, runId)) !== undefined]).toEqual([
        id,
        ['agent', 'election'].includes(type),
      ]);
    const late = { id: 'late', resolutions: 0, attemptAt: 0 };
    expect(await ledger.begin({ action: `${root}/one/act`, agent: 'caller', name: 'pay' }, late)).toEqual({
      kind: 'undone',
    });
    await expect(remove('parent')).rejects.toMatchObject({ type: 'TaskNotFound' });
  });

  test('an interrupted deletion of a batch holds its id, and the next one finishes it', async () => {
    const { stage, artifacts, ledger } = current();
    await runBatch('rows');
    expect((await stage.records()).filter((name) => name.includes('/events-'))).toHaveLength(1);
    const original = artifacts.removeRecords.bind(artifacts);
    const failing = jest.spyOn(artifacts, 'removeRecords').mockImplementation(async (folder) => {
      if (folder.startsWith('batches/')) throw new Error('interrupted');
      return original(folder);
    });
    await expect(remove('rows')).rejects.toThrow('interrupted');
    failing.mockRestore();
    await expect(stage.client.batch({ id: 'rows', task: 'look', rows: ROWS })).rejects.toMatchObject({
      type: 'TaskExists',
    });
    await expect(
      new CadreClient(stage.client.temporal, { artifacts, cadre: 'other' }).delete('rows', { ledger }),
    ).rejects.toMatchObject(refused(/task queue/));

    expect(await remove('rows')).toMatchObject({
      kind: 'batch',
      kept: [],
    });
    expect(await stage.records()).toEqual([]);
    expect(await stage.exists('rows')).toBe(false);
  });

  test('a thread goes with its turns, and a message during the deletion starts a new conversation', async () => {
    const { stage, artifacts } = current();
    const thread = stage.client.thread('Ann "1"', { agent: 'caller', budget: { steps: 9 } });
    const turn = await thread.send('first');
    await turn.result();
    await stage.settled(turn.id);
    await expect(remove(turn.id)).rejects.toMatchObject(refused(/is a turn/));
    const send = () => thread.send('second', { id: 'second' });
    let sent: ReturnType<typeof thread.send> | undefined;
    const original = artifacts.removeRecords.bind(artifacts);
    const sending = jest.spyOn(artifacts, 'removeRecords').mockImplementation((folder) => {
      if (folder.startsWith('threads/')) sent ??= send().catch(send);
      return original(folder);
    });
    expect(await remove(thread.id)).toMatchObject({
      kind: 'thread',
      histories: 3,
      kept: [{ what: 'tombstones' }],
    });
    sending.mockRestore();
    const second = await (sent as NonNullable<typeof sent>);
    await second.result();
    await stage.settled(second.id);
    expect(JSON.stringify(await thread.messages())).not.toContain('first');
    expect(await thread.messages()).toHaveLength(2);
    expect(await stage.exists(turn.id)).toBe(false);
    await remove(thread.id);
    expect(await stage.records()).toEqual([]);
  });

  test('a batch goes with the task of a row, and with calls in the flat folders', async () => {
    const { stage } = current();
    await withFlatCalls(async () => {
      const batch = await stage.client.batch({
        id: 'asks',
        task: 'look',
        rows: [{ text: 'a' }, { text: 'ask' }],
      });
      await until(async () => (await stage.client.inbox()).length > 0);
      await expect(remove('asks')).rejects.toMatchObject(refused(/asks has not ended/));
      const [{ step, hash }] = (await stage.client.inbox()) as unknown as [{ step: string; hash: string }];
      await stage.client.task('asks.row-2').answer(step, 'Rome', { hash });
      for await (const _ of batch);
      await stage.settled('asks', 'asks.row-2');
    });
    expect((await stage.records()).filter((name) => name.startsWith('calls/'))).toHaveLength(4);
    await expect(remove('asks.row-2')).rejects.toMatchObject(refused(/is a row/));
    await remove('asks');
    expect([await stage.records(), await stage.exists('asks.row-2')]).toEqual([[], false]);
  });

  test('tasks that start during deletions, also with the same id, keep their records', async () => {
    const { stage } = current();
    await (await stage.start('same', 'old')).result();
    await stage.settled('same');
    const deleting = remove('same').then(
      () => 'deleted',
      (error: { type: string }) => error.type,
    );
    await until(
      async () =>
        (
          await stage.client.temporal.workflow
            .getHandle('same')
            .describe()
            .catch(() => undefined)
        )?.type !== 'saga',
    );
    const others = await Promise.all(['s1', 's2', 's3'].map((id) => stage.start(id, 'held')));
    await until(() =>
      stage.start('same', 'held').then(
        () => true,
        (error: { type: string }) => (expect(error.type).toBe('TaskExists'), false),
      ),
    );
    expect(await deleting).toBe('deleted');
    await until(
      async () => (await stage.records()).filter((name) => /calls\/\w+\/[\w-]+$/.test(name)).length === 8,
    );
    expect(
      await stage.client.prune({
        olderThan: 0,
        remove: true,
        deleteThreads: true,
        expired: true,
        ledger: current().ledger,
      }),
    ).toMatchObject({ deletions: [], failed: [] });
    // Each task has the start and the result of a call, and an entry in its index.
    expect((await stage.records()).filter((name) => name.startsWith('tasks/'))).toHaveLength(12);
    const ids = ['same', ...others.map(({ id }) => id)];
    for (const id of ids) stage.gates.open(id);
    await stage.settled(...ids);
    await Promise.all(ids.map(remove));
    expect(await stage.records()).toEqual([]);
  });
}
