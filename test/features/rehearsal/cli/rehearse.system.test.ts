// `cadre rehearse` against a real server, on chats that a stopped worker has recorded.
import { CadreClient } from '../../../../src/client';
import { livePollers } from '../../../../src/client/deployment/queue';
import { readRehearsal } from '../../../../src/features/rehearsal/client/read-rehearsal';
import { NEW_KEY, storedText } from '../../../support/encryption';
import { describeSharedStores, startDatabase } from '../../../support/shared-stores';
import { SOAK } from '../../../support/size';
import {
  artifacts,
  cli,
  client,
  folder,
  hooks,
  model,
  readEffects,
  readHistories,
  recordChats,
  rehearse,
  useRecordedChats,
} from './stage';

useRecordedChats();

test('a rehearsal reports different writes, and uses nothing of the team', async () => {
  let pollers: unknown;
  hooks.beforeAnswer = async () => (pollers = await livePollers(client.temporal, 'cadre'));
  const production = { SPENT: '1', TEMPORAL_DEPLOYMENT_NAME: 'shop', TEMPORAL_WORKER_BUILD_ID: '1' };
  const { total } = await client.cost();
  const { code, text, ...report } = await rehearse(
    '--agent support --since 1d --budget money=5 --baseline --max-changed 2',
    production,
  );
  expect(text).toMatch(
    /openai \(127.*12 calls.*\$[^]*3 steps, 6 model calls.*\n {2}3 steps would write differently\n +3 {2}refund: dollars 40 → 400 +turn-/,
  );
  expect(report).toMatchObject({
    compared: 6,
    unscored: 3,
    baseline: { compared: 6, changed: 0 },
    problems: ['3 steps would change, and the maximum is 2'],
  });
  expect([code, readEffects(), pollers, (await client.cost()).total]).toEqual([1, '', [], total]);
  expect(await readHistories(report.id)).not.toContain('order-');
  expect(await readRehearsal(client, report.id)).toEqual(report);
});

test('a spent budget fails the gate, stays spent, and continues with a larger one', async () => {
  const line = '--since 2d --max-changed 9 --budget calls=';
  const first = await rehearse(`${line}2`);
  expect(first).toMatchObject({ code: 1, compared: 2, pending: 4, stopped: { type: 'BudgetReached' } });
  expect(await rehearse(`${line}3`)).toMatchObject({ code: 1, id: first.id, compared: 3 });
  expect(await rehearse(`${line}6`)).toMatchObject({ code: 0, compared: 6, usage: [{ calls: 6 }] });
  expect(model.calls).toHaveLength(6);
});

test('a judge cannot have an effect', async () => {
  const report = await rehearse('--since 6d --budget money=5 --judge payer');
  expect([report.code, report.failed[0]?.summary, readEffects()]).toEqual([
    1,
    expect.stringContaining('cannot have effects'),
    '',
  ]);
});

test('a thread that is erased during or after a rehearsal leaves no word, and prune removes the rest', async () => {
  const team = new CadreClient(client.temporal, { cadre: 'erased', artifacts: client.artifacts });
  await recordChats(team, ['during', 'after']);
  let erasure: Promise<unknown> | undefined;
  hooks.beforeAnswer = (order) =>
    order === 'order-during' ? (erasure ??= team.delete('during')) : undefined;
  const report = await rehearse('--cadre erased --since 1d --budget money=5 --judge grader --max-changed 9');
  expect(report).toMatchObject({
    code: 1,
    compared: 2,
    texts: { steps: 1 },
    notRehearsed: [{ reason: 'dataMissing' }],
  });
  expect(report.text).toContain('The judge grader (openai/gpt-6-luna) will get');
  expect(report.text).toContain('rude to order-after');
  expect(report.text).not.toContain('\u001b');
  await team.delete('after');
  const left = [
    storedText(artifacts),
    await readHistories(report.id),
    JSON.stringify(await readRehearsal(team, report.id)),
  ];
  expect(left.join().match(/order-(during|after)/g)).toBeNull();
  expect(await team.prune({ olderThan: 0, remove: true })).toMatchObject({
    deletions: [{ id: report.id }],
    failed: [],
    refused: [],
  });
  expect(storedText(artifacts).includes(report.id)).toBe(false);
});

describeSharedStores((startStore) => {
  // Only `--soak` repeats it in a bucket.
  const it = SOAK || startStore === startDatabase ? test : test.skip;
  it('the rows of an encrypted batch are rehearsed, and no answer is readable', async () => {
    const store = await startStore();
    try {
      const more = { ...store.environment, CADRE_ENCRYPTION_KEYS: NEW_KEY };
      const name = `rows-${Date.now()}`;
      folder.write('prompt', 'Careful.');
      folder.write('rows.csv', 'text\norder-secret1\norder-secret2\n');
      await cli.start(['batch', 'rows.csv', '--task', 'help', '--cadre', name, '--id', name], more).ended;
      folder.write('prompt', 'Generous.');
      expect(await rehearse(`${name} --cadre ${name} --budget money=5`, more)).toMatchObject({
        code: 0,
        compared: 4,
        changed: 2,
      });
      expect((await store.readText()).includes('order-secret')).toBe(false);
    } finally {
      await store.close();
    }
  });
});
