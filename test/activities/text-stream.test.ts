// Unit tests of streamed text in heartbeats. The test controls the clock.
import type { Info } from '@temporalio/activity';
import { ActivityCancellationDetails } from '@temporalio/common';
import { MockActivityEnvironment } from '@temporalio/testing';
import { agentActivity } from '../../src/activities/agent-activity';
import { TextStream } from '../../src/activities/text-stream';
import type { Envelope } from '../../src/core/envelope';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { MemoryLedger } from '../../src/testing';
import { agent } from '../support/agents';
import { TemporaryFolder } from '../support/temporary-folder';

let streams: TextStream[] = [];
beforeEach(() => void jest.useFakeTimers());
afterEach(() => {
  for (const stream of streams) stream.stop();
  streams = [];
  jest.useRealTimers();
});

/** Returns a stream, and the details of the heartbeats that were sent for it. */
function started() {
  const beats: unknown[] = [];
  const stream: TextStream = new TextStream(() => void beats.push(stream.take()));
  streams.push(stream);
  return { stream, beats };
}

test('a token every 10 ms causes two heartbeats per second, each with the latest text', () => {
  const { stream, beats } = started();
  for (let token = 0; token < 200; token += 1) {
    stream.write('ab');
    jest.advanceTimersByTime(10);
  }
  jest.advanceTimersByTime(1000);
  expect(beats).toHaveLength(4);
  expect(beats[0]).toEqual({ characters: 100, text: 'ab'.repeat(50) });
  expect(beats[3]).toEqual({ characters: 400, text: 'ab'.repeat(200) });
});

test('while no client follows, text is sent with the regular heartbeats', () => {
  let followed = false;
  const beats: unknown[] = [];
  const stream: TextStream = new TextStream(
    () => void beats.push(stream.take()),
    () => followed,
  );
  streams.push(stream);
  stream.write('unseen ');
  jest.advanceTimersByTime(5000);
  expect(beats).toEqual([]);
  followed = true;
  stream.write('seen');
  jest.advanceTimersByTime(500);
  expect(beats).toEqual([{ characters: 11, text: 'unseen seen' }]);
});

test('a heartbeat contains the last 1,024 characters, and the total number', () => {
  const { stream } = started();
  stream.write('a'.repeat(1000));
  stream.write('b'.repeat(1000));
  expect(stream.take()).toEqual({ characters: 2000, text: 'a'.repeat(24) + 'b'.repeat(1000) });
});

test('without streamed text, there are no additional heartbeats', () => {
  const { stream, beats } = started();
  stream.write('');
  jest.advanceTimersByTime(5000);
  expect(beats).toEqual([]);
  expect(stream.take()).toBeUndefined();
});

test('text that was sent two seconds ago leaves the heartbeats, and unsent text stays', () => {
  const { stream } = started();
  stream.write('Good ');
  jest.advanceTimersByTime(400);
  // Another heartbeat takes the text before the stream's own heartbeat is due.
  expect(stream.take()).toEqual({ characters: 5, text: 'Good ' });
  jest.advanceTimersByTime(1900);
  expect(stream.take()).toEqual({ characters: 5, text: 'Good ' });
  jest.advanceTimersByTime(200);
  expect(stream.take()).toEqual({ characters: 5, text: '' });
  stream.write('day.');
  expect(stream.take()).toEqual({ characters: 9, text: 'day.' });
});

test('one heartbeat without the text follows, and no more', () => {
  const { stream, beats } = started();
  stream.write('Good day.');
  jest.advanceTimersByTime(60_000);
  expect(beats).toEqual([
    { characters: 9, text: 'Good day.' },
    { characters: 9, text: '' },
  ]);
});

test('fifty streams together cause eight heartbeats per second', () => {
  const many = Array.from({ length: 50 }, started);
  for (let tenth = 0; tenth < 300; tenth += 1) {
    for (const { stream } of many) stream.write('ab');
    jest.advanceTimersByTime(100);
  }
  const sent = many.reduce((sum, { beats }) => sum + beats.length, 0);
  expect(sent / 30).toBeGreaterThan(5);
  expect(sent / 30).toBeLessThan(12);
});

test('a stream sends nothing after its attempt has ended, and no longer counts', () => {
  const { stream, beats } = started();
  stream.write('Good ');
  stream.stop();
  stream.write('day.');
  jest.advanceTimersByTime(5000);
  expect(beats).toEqual([]);
  expect(jest.getTimerCount()).toBe(0);
});

test('streamed text is in heartbeats next to the checkpoint, but does not reach the next attempt', async () => {
  jest.useRealTimers();
  const folder = new TemporaryFolder();
  const before = { checkpoint: 1, stream: { characters: 7, text: 'of once' } };
  const environment = new MockActivityEnvironment({ attempt: 2, heartbeatDetails: before });
  const beats: unknown[] = [];
  environment.on('heartbeat', (details: unknown) => beats.push(details));
  const speaking = agent('speaking', (_input, { heartbeat, stream, checkpoint }) => {
    heartbeat();
    stream('Good day.');
    heartbeat();
    checkpoint(2);
    environment.cancel('WORKER_SHUTDOWN', new ActivityCancellationDetails({ workerShutdown: true }));
    throw new Error('stopped');
  });
  const stores = { artifacts: new FileArtifactStore(folder.path), ledger: new MemoryLedger() };
  const envelope: Envelope = { root: 'task/run', step: 'a', kind: 'act', term: 1, version: 1 };
  const request = { goal: 'a goal', instruction: 'do', outputs: {}, inlineMaximum: 1000 };
  const ended = environment.run(agentActivity(speaking, stores), envelope, request);
  await expect(ended).rejects.toMatchObject({
    type: 'HandedBack',
    details: [{ attemptsUsed: 1, checkpoint: 2 }],
  });
  const stream = { characters: 9, text: 'Good day.' };
  expect(beats).toEqual([{ checkpoint: 1 }, { checkpoint: 1, stream }, { checkpoint: 2, stream }]);
  folder.remove();
});

describe('the end of a stream', () => {
  /** Runs an agent that ends right after its text, and returns its heartbeats. The first one cancels it. */
  async function heartbeats(followed: boolean, info: Partial<Info> = {}): Promise<unknown[]> {
    jest.useRealTimers();
    const folder = new TemporaryFolder();
    const limits = { startToCloseTimeoutMs: 60_000, scheduleToCloseTimeoutMs: 0 };
    const environment = new MockActivityEnvironment({ ...limits, ...info });
    const beats: unknown[] = [];
    environment.on('heartbeat', (details: unknown) => {
      beats.push(details);
      environment.cancel();
    });
    const speaking = agent('speaking', (_input, { stream }) => {
      stream('Bye.');
      return 'done';
    });
    const activity = agentActivity(speaking, {
      artifacts: new FileArtifactStore(folder.path),
      ledger: new MemoryLedger(),
      followers: { isFollowed: () => followed, confirmFollowed: () => Promise.resolve(followed) },
    });
    const envelope: Envelope = { root: 'task/run', step: 'a', kind: 'act', term: 1, version: 1 };
    const request = { goal: 'a goal', instruction: 'do', outputs: {}, inlineMaximum: 1000 };
    expect(await environment.run(activity, envelope, request)).toEqual({ output: { value: 'done' } });
    folder.remove();
    return beats;
  }

  test('is sent to a client that follows, and a cancellation during the wait keeps the result', async () => {
    expect(await heartbeats(true)).toEqual([{ stream: { characters: 4, text: 'Bye.' } }]);
  });

  test('is not sent if no client follows', async () => {
    expect(await heartbeats(false)).toEqual([]);
  });

  test('is not sent if the attempt is close to a time limit', async () => {
    expect(await heartbeats(true, { startToCloseTimeoutMs: 2000 })).toEqual([]);
    const late = { scheduleToCloseTimeoutMs: 60_000, scheduledTimestampMs: Date.now() - 58_000 };
    expect(await heartbeats(true, late)).toEqual([]);
  });
});
