// Senders that wait for a paused deletion of their thread.
import { artifacts, connectPausing, deleteWith, prepare, raceAt, send, useStage } from './races';

useStage();

test(
  'a message is deleted or starts a new thread if its send begins between two writes of a deletion',
  async () => expect(await raceAt('all', (point) => [0, point])).toEqual(['deleted', 'kept']),
  600_000,
);

test('a sender that gives up on a slow deletion leaves no record', async () => {
  await prepare(['slow']);
  const sender = await connectPausing(1);
  const sending = send('slow', 'new', sender.client).catch((error: unknown) => error);
  await sender.paused;
  await deleteWith('slow', { before: () => (sender.resume(), sender.seesHold), after: () => sending });
  expect(await sending).toMatchObject({ type: 'DeletionUnfinished' });
  expect([...artifacts.contents.keys()]).toEqual([]);
});
