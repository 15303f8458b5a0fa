import { UnwrittenResults, writeResults } from '../../src/activities/attempt/unwritten-results';
import { MemoryLedger } from '../../src/storage/ledger/memory-ledger';
import { MemoryArtifacts } from '../../src/testing/memory-artifacts';

const effect = { action: 'order/pay', agent: 'payer', name: 'charge' };
const intent = { id: 'first', resolutions: 0, attemptAt: 0 };
const outcome = { value: 'receipt' };

test.each([
  ['has its intent', { kind: 'done', outcome }, (ledger: MemoryLedger) => ledger.begin(effect, intent)],
  ['has lost its intent', { kind: 'fresh' }, () => undefined],
  ['has undone its action', { kind: 'undone' }, (ledger: MemoryLedger) => ledger.tombstone(effect.action)],
])('an outcome for a ledger that %s leaves the effect as %j', async (_state, standing, prepare) => {
  const ledger = new MemoryLedger();
  await prepare(ledger);
  await writeResults([{ effect, outcome }], { artifacts: new MemoryArtifacts(), ledger });
  expect(await ledger.begin(effect, { ...intent, id: 'second' })).toEqual(standing);
});

test('only unwritten results are passed on, with the effects first if they exceed the limit', () => {
  const results = new UnwrittenResults();
  const json = JSON.stringify('x'.repeat(150));
  results.track('record', ['calls/ab/begun-000001', Buffer.from('{}')]);
  results.track('record', ['calls/ab/000000-aa', Buffer.from('{}')])?.();
  results.track('record', ['calls/ab/000001-bb', Buffer.from(json)]);
  results.track('settle', [effect, outcome]);
  expect(results.list()).toEqual([
    { effect, outcome },
    { record: 'calls/ab/000001-bb', json },
  ]);
  expect(results.list(200)).toEqual([{ effect, outcome }]);
});
