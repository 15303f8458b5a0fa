// Unit tests for the choice of a replica for a task, and for the check of its free space.
import { Memory } from '../../../src/activities/crdt/memory';
import { memberFor } from '../../../src/core/crdt/replicas/members';
import {
  OPERATION_OVERHEAD_BYTES,
  REPLICA_MAXIMUM_BYTES,
} from '../../../src/core/crdt/replicas/replica-state';
import { ReplicaState } from '../../../src/core/crdt/replica';
import { jsonBytes } from '../../../src/core/values/json';
import { withSharedReads } from '../../../src/features/batch/worker/range-knowledge';
import { agent } from '../../support/agents';
import { NotingReplicas } from './replicas';

const LIMITS = { signal: new AbortController().signal, readCancellation: () => undefined };
const research = agent('research', () => null);
const add = [{ type: 'orSet', name: 'facts', add: 'yes' }] as const;
const removal = [{ type: 'orSet', name: 'facts', remove: '"yes"', dots: [] }] as const;

beforeEach(() => {
  jest.useFakeTimers({ doNotFake: ['setTimeout', 'setImmediate', 'nextTick', 'queueMicrotask'] });
});
afterEach(() => {
  jest.useRealTimers();
});

/** Resolves when all requests are answered. */
async function answered(): Promise<void> {
  await new Promise((resolve) => {
    setImmediate(resolve);
  });
}

function memoryOf(bytes: number | undefined): { memory: Memory; replicas: NotingReplicas } {
  const replicas = new NotingReplicas();
  replicas.bytes = bytes;
  return { memory: new Memory(replicas), replicas };
}

describe('the replica of a task', () => {
  test('is the agent itself if it has only one', () => {
    expect(memberFor(research, 'order-42/run')).toBe('research');
  });

  test('is always the same one if there are several, and all are used', () => {
    const of = { name: 'research', replicas: 4 };
    const roots = Array.from({ length: 400 }, (_none, index) => `task-${index}/run`);
    const counts = new Map<string, number>();
    for (const root of roots) {
      expect(memberFor(of, root)).toBe(memberFor(of, root));
      counts.set(memberFor(of, root), (counts.get(memberFor(of, root)) ?? 0) + 1);
    }
    expect([...counts.keys()].sort()).toEqual(['research', 'research.1', 'research.2', 'research.3']);
    expect(Math.min(...counts.values())).toBeGreaterThan(50);
  });

  test('is the one that an attempt reads', async () => {
    const { memory, replicas } = memoryOf(0);
    await memory.read(research, 'order-42/run', LIMITS);
    expect(replicas.asked).toEqual(['research']);
  });
});

describe('a read of a replica', () => {
  /** Returns the limits of an attempt that was aborted. */
  const aborted = (workerShutdown: boolean) => ({
    signal: AbortSignal.abort(new Error('aborted')),
    readCancellation: () => ({ workerShutdown }) as never,
  });

  /** Returns replicas whose first read never ends. */
  function behind() {
    const replicas = new NotingReplicas();
    return { replicas, read: jest.spyOn(replicas, 'read').mockReturnValueOnce(new Promise(() => undefined)) };
  }

  test('that is quick succeeds after an abort, so that the agent can clean up', async () => {
    const reading = memoryOf(0).memory.read(research, 'a/run', aborted(true));
    await expect(reading).resolves.toBeInstanceOf(ReplicaState);
  });

  test('that waits rejects if the worker stops', async () => {
    const reading = new Memory(behind().replicas).read(research, 'a/run', aborted(true));
    await expect(reading).rejects.toThrow('aborted');
  });

  test('that waits returns what the replica has if a row of a batch is cancelled', async () => {
    const { replicas, read } = behind();
    const reading = new Memory(withSharedReads(replicas)).read(research, 'a/run', aborted(false));
    await expect(reading).resolves.toBeInstanceOf(ReplicaState);
    expect(read).toHaveBeenLastCalledWith('research', { timeLimit: 0 });
  });

  test('is shared by the rows of a batch, except by a row that cannot wait as long', async () => {
    const replicas = new NotingReplicas();
    const read = jest.spyOn(replicas, 'read');
    const memory = new Memory(withSharedReads(replicas));
    const row = (timeLeft: number) => memory.read(research, 'a/run', { ...LIMITS, attempt: { timeLeft } });
    await Promise.all([row(120_000), row(60_000), row(3000), row(3000)]);
    // A finished read needs no wait.
    await row(100);
    expect(read.mock.calls).toStrictEqual([
      ['research', { timeLimit: 20_000 }],
      ['research', { timeLimit: 1500 }],
    ]);
  });
});

describe('room in a replica', () => {
  /** Maximum number of bytes that `add` adds to a replica. */
  const growth = jsonBytes(add[0]) + OPERATION_OVERHEAD_BYTES;
  const full = REPLICA_MAXIMUM_BYTES - growth + 1;
  const note = (key: number, length: number) =>
    ({ type: 'lwwMap', name: 'notes', set: `${key}`, value: 'n'.repeat(length) }) as const;
  const saved = ReplicaState.create('research');
  for (let key = 0; key < 160; key += 1) saved.apply(note(key, 7000), 1);
  const open = async () => ({ saved, current: saved });

  test('is available for a shorter value, for an entry that displaces larger ones, and after an earlier step has made it', async () => {
    const { memory } = memoryOf(REPLICA_MAXIMUM_BYTES);
    await expect(memory.checkRoom(research, 'a/run', [note(0, 6000)], open)).resolves.toBeUndefined();
    await expect(
      memory.checkRoom(research, 'a/run', [{ ...note(160, 10), maxEntries: 160 }], open),
    ).resolves.toBeUndefined();
    const current = saved.copy('');
    current.apply(note(0, 10), 2);
    await expect(
      memory.checkRoom(research, 'a/run', add, async () => ({ saved, current })),
    ).resolves.toBeUndefined();
  });

  test('is missing if the replica is too full for the changes, even at the first check', async () => {
    await expect(memoryOf(full).memory.checkRoom(research, 'a/run', add, open)).rejects.toMatchObject({
      type: 'KnowledgeFull',
      message: expect.stringMatching(
        /^The replica "research" has \d+ of at most 1048576 bytes, .*--clear NAME/,
      ),
    });
    await expect(memoryOf(full - 1).memory.checkRoom(research, 'a/run', add, open)).resolves.toBeUndefined();
  });

  test('is available again as soon as something was removed', async () => {
    const { memory, replicas } = memoryOf(full);
    await expect(memory.checkRoom(research, 'a/run', add, open)).rejects.toThrow('no room');
    replicas.bytes = full - 1;
    await expect(memory.checkRoom(research, 'a/run', add, open)).resolves.toBeUndefined();
  });

  test('is always available for removals and for no changes, without a request', async () => {
    const { memory, replicas } = memoryOf(full);
    await memory.checkRoom(research, 'a/run', removal, open);
    await memory.checkRoom(research, 'a/run', [], open);
    expect(replicas.asked).toEqual([]);
  });

  test('is checked every 10 s in the background for a small replica, and each time for a large one', async () => {
    const { memory, replicas } = memoryOf(REPLICA_MAXIMUM_BYTES / 2 - 1);
    await memory.checkRoom(research, 'a/run', add, open);
    await memory.checkRoom(research, 'b/run', add, open);
    expect(replicas.asked).toHaveLength(1);
    replicas.bytes = full;
    jest.setSystemTime(Date.now() + 10_001);
    await expect(memory.checkRoom(research, 'a/run', add, open)).resolves.toBeUndefined();
    await answered();
    expect(replicas.asked).toHaveLength(2);
    await expect(memory.checkRoom(research, 'a/run', add, open)).rejects.toThrow('no room');
    await expect(memory.checkRoom(research, 'a/run', add, open)).rejects.toThrow('no room');
    expect(replicas.asked).toHaveLength(4);
  });

  test('counts as available if the replica does not exist or does not answer', async () => {
    for (const fails of [undefined, new Error('nobody')]) {
      const { memory, replicas } = memoryOf(undefined);
      replicas.fails = fails;
      await expect(memory.checkRoom(research, 'a/run', add, open)).resolves.toBeUndefined();
      expect(replicas.asked).toHaveLength(1);
    }
  });
});
