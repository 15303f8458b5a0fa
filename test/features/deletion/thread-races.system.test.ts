// Races between a sender and a deletion of the same thread.
import { CadreClient } from '../../../src/assembly/cadre-client';
import { until } from '../../support/cli';
import { Store } from './store';
import {
  artifacts,
  connectPausing,
  deleteWith,
  ledger,
  open,
  prepare,
  raceAt,
  send,
  stage,
  useStage,
} from './races';

useStage();

describe('a message is deleted with its thread and its history, or starts a new thread,', () => {
  const TIME_LIMIT = 600_000;
  test(
    'if its writes come between two writes of a deletion',
    async () => expect(await raceAt([1, 12], (point) => [1, point])).toEqual(['deleted', 'kept']),
    TIME_LIMIT,
  );
  test(
    'if a whole deletion comes between two of its writes',
    async () => expect(await raceAt([4, 6], (point) => [point, Infinity])).toEqual(['deleted', 'kept']),
    TIME_LIMIT,
  );
});

test('a half-deleted thread has no unfinished turn', async () => {
  await prepare(['half']);
  let turns: string[] | undefined;
  await deleteWith('half', {
    before: async () => (turns = (await open('half').openTurns()).map(({ id }) => id)),
  });
  expect(turns).toEqual([]);
});

test('a sender starts no turn while a deletion holds its thread', async () => {
  await prepare(['held']);
  const sender = await connectPausing(1);
  const sending = send('held', 'new', sender.client);
  await sender.paused;
  let outcome: string | undefined;
  await deleteWith('held', {
    async before() {
      sender.resume();
      outcome ??= await Promise.race([sending.then(() => 'started'), sender.seesHold.then(() => 'waits')]);
    },
  });
  expect(outcome).toBe('waits');
  const turn = await sending;
  await turn.result();
  expect((await open('held').messages()).map(({ text }) => text)).toEqual(['new held.', 'done']);
  await stage.settled(turn.id);
  await stage.client.delete('held', { ledger });
});

test('prune deletes nothing if it would delete a thread without `deleteThreads`', async () => {
  const turn = await open('idle').send('hello');
  await turn.result();
  await (await stage.start('old', 'text')).result();
  await stage.settled(turn.id, 'old');
  const records = [...artifacts.contents.keys()];
  const options = { olderThan: 0, remove: true, ledger };
  await expect(stage.client.prune(options)).rejects.toThrow(/"idle".*--keep-threads and --delete-threads/);
  const both = { ...options, keepThreads: true, deleteThreads: true };
  await expect(stage.client.prune(both)).rejects.toThrow('got both');
  expect([...artifacts.contents.keys()]).toEqual(records);
  const { deletions } = await stage.client.prune({ ...options, deleteThreads: true });
  expect(deletions).toMatchObject([{ id: 'idle', kind: 'thread' }, { id: 'old' }]);
});

test('prune ends a terminated turn that no client has read, instead of refusing its thread', async () => {
  const turn = await open('cut').send('ask');
  await until(async () => (await turn.describe()).state.phase.kind === 'awaitingAnswer');
  await stage.temporal.workflow.getHandle(turn.id).terminate();
  await stage.settled(turn.id);
  const report = await stage.client.prune({ olderThan: 0, remove: true, deleteThreads: true, ledger });
  expect(report).toMatchObject({ refused: [], deletions: [{ id: 'cut' }] });
  expect([...artifacts.contents.keys()]).toEqual([]);
});

test('prune finds the histories of a thread in a store that cannot list records', async () => {
  await prepare(['plain']);
  const plain = Object.assign(new Store(artifacts.contents), { listRecords: undefined });
  const client = new CadreClient(stage.temporal, { artifacts: plain });
  const { deletions } = await client.prune({ olderThan: 0, remove: true, deleteThreads: true, ledger });
  expect(deletions).toMatchObject([{ id: 'plain', histories: 2 }]);
});
