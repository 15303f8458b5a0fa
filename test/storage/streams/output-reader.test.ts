import { setImmediate as nextTurn } from 'node:timers/promises';
import { readOutput } from '../../../src/client/streams/output-reader';
import type { StreamEntry } from '../../../src/core/streams/entry';
import type { LoggedTaskEvent } from '../../../src/core/event-log/projection';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { openStreams } from '../../../src/storage/streams/open-streams';
import { streamName } from '../../../src/storage/streams/stream-name';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const logged = (time: number, event: object) => ({ ...event, time }) as LoggedTaskEvent;

test('a line waits for its step if an earlier event has the same time and arrives alone', async () => {
  const artifacts = new FileArtifactStore(folder.path);
  const entry: StreamEntry = {
    step: 'a',
    agent: 'writer',
    kind: 'act',
    scheduled: 20,
    retry: 1,
    attempt: 1,
    time: 30,
    items: [{ type: 'text', id: 'answer', at: 0, text: 'Hello' }],
  };
  const store = openStreams(artifacts);
  await store.append(streamName('default', 'task'), [JSON.stringify(entry)]);
  await store.close();

  let markAsUsed = (): void => undefined;
  const used = new Promise<void>((resolve) => (markAsUsed = resolve));
  async function* events(): AsyncGenerator<LoggedTaskEvent> {
    yield logged(10, { type: 'taskStarted', root: 'task/run', goal: 'a goal' });
    yield logged(20, { type: 'pinned', policies: {} });
    await used;
    await nextTurn();
    yield logged(20, { type: 'stepAdded', step: { id: 'a', agent: 'writer' } });
    yield logged(20, { type: 'stepScheduled', step: 'a', agent: 'writer', term: 0 });
  }

  const types: string[] = [];
  for await (const item of readOutput(
    { namespace: 'default', id: 'task', artifacts, events },
    { follow: false },
  )) {
    if (item.kind === 'part') types.push(item.part.body.type);
    else if (item.event.type === 'pinned') markAsUsed();
  }
  expect(types).toEqual(['step', 'text']);
});
