// Unit tests for the choice of a replica for a task, and for its reads.
import { Memory } from '../../../src/activities/crdt/memory';
import { memberFor } from '../../../src/core/crdt/replicas/members';
import { ReplicaState } from '../../../src/core/crdt/replica';
import { withSharedReads } from '../../../src/features/batch/worker/range-knowledge';
import { agent } from '../../support/agents';
import { NotingReplicas } from './replicas';

const LIMITS = { signal: new AbortController().signal, readCancellation: () => undefined };
const research = agent('research', () => null);

beforeEach(() => {
  jest.useFakeTimers({ doNotFake: ['setTimeout', 'setImmediate', 'nextTick', 'queueMicrotask'] });
});
afterEach(() => {
  jest.useRealTimers();
});

function memoryOf(): { memory: Memory; replicas: NotingReplicas } {
  const replicas = new NotingReplicas();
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
    const { memory, replicas } = memoryOf();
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
    const reading = memoryOf().memory.read(research, 'a/run', aborted(true));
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
