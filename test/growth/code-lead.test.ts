// Counts the bytes, reads and merged operations of a lead in code, at two sizes.
import { z } from 'zod';
import { type AgentContext, ApplicationFailure, defineTask, defineTeam } from '../../src';
import { AgentCalls } from '../../src/activities/delegation/agent-calls';
import { ReplicaState } from '../../src/core/crdt/replica';
import { splitCalls } from '../../src/core/delegation/stored-calls';
import type { CallRecord } from '../../src/core/delegation/types';
import type { TaskEvent } from '../../src/core/event-log/event';
import { jsonBytes } from '../../src/core/values/json';
import { type CallTaskOptions, callTask } from '../../src/testing';
import { MemoryArtifacts } from '../../src/testing/memory-artifacts';
import { agent } from '../support/agents';

const helper = agent('helper', (input, { knowledge }) => {
  const { item, fails, key, padding = 0 } = input as Record<string, number>;
  if (fails) throw ApplicationFailure.nonRetryable(`Item ${item} is broken`);
  if (key !== undefined) knowledge.lastWriteMap('items').set(`${key}`, 'done');
  return { item, text: '.'.repeat(padding) };
});

function runLead(act: (context: AgentContext) => unknown, options: CallTaskOptions = {}): Promise<unknown> {
  const lead = agent('lead', (_, context) => act(context));
  const task = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    run: (_, { call }) => call(lead, null),
  });
  const config = defineTeam({ agents: [lead, helper], tasks: [task] });
  return callTask('work', null, { config, full: true, ...options });
}

afterEach(() => jest.restoreAllMocks());

test('the results of a lead with ten times the calls have at most twelve times the bytes', async () => {
  const measure = async (calls: number): Promise<number> => {
    let bytes = 0;
    const onEvent = (event: TaskEvent): void => void (bytes += jsonBytes(event));
    const act = async ({ call }: AgentContext): Promise<void> => {
      for (let item = 0; item < calls; item += 1) await call(helper, { item });
    };
    await runLead(act, { onEvent });
    return bytes;
  };
  expect(await measure(200)).toBeLessThan(12 * (await measure(20)));
});

test('a lead gets its own copy of each stored output and failure, and reads none twice', async () => {
  const artifacts = new MemoryArtifacts();
  const reads = jest.spyOn(artifacts, 'get');
  const added = jest.spyOn(AgentCalls.prototype, 'addEarlier');
  const act = async ({ call }: AgentContext): Promise<unknown[]> => {
    const results: unknown[] = [];
    for (let item = 0; item < 40; item += 1) {
      try {
        const output = (await call(helper, { item, fails: item % 9 === 0, padding: 20_000 })) as {
          item: number;
        };
        results.push(output.item);
        output.item = -1;
      } catch (error) {
        results.push(/Item \d+/.exec(String(error))?.[0]);
      }
    }
    return results;
  };

  const expected = Array.from({ length: 40 }, (_, item) => (item % 9 === 0 ? `Item ${item}` : item));
  expect(await runLead(act, { artifacts })).toEqual(expected);
  expect(added.mock.lastCall?.[0]).toHaveLength(32);
  const read = reads.mock.calls.map(([{ artifact }]) => artifact);
  expect(read).toEqual([...new Set(read)]);
});

test('a lead that no longer makes a stored call fails with CodeChanged', async () => {
  let first = 0;
  const act = async ({ call }: AgentContext): Promise<void> => {
    for (let item = first; item < 30; item += 1) {
      await call(helper, { item });
      if (item === 25) first = 1;
    }
  };
  await expect(runLead(act)).rejects.toThrow(/does not repeat its call "lead\.helper"/);
});

test('an attempt of a lead merges each change to knowledge once', async () => {
  const CALLS = 40;
  const applied = jest.spyOn(ReplicaState.prototype, 'apply');
  const act = async ({ call, knowledge }: AgentContext): Promise<unknown> => {
    applied.mockClear();
    const values = new Set<unknown>();
    for (let item = 0; item < CALLS; item += 1) {
      knowledge.lastWriteMap('items').set(`${item}`, 'open');
      await call(helper, { item, key: item });
      values.add(await knowledge.lastWriteMap('items').get(`${item}`));
    }
    return { values: [...values], merged: applied.mock.calls.length };
  };
  expect(await runLead(act)).toEqual({ values: ['done'], merged: 2 * CALLS });
});

describe('a request', () => {
  const last = { artifact: 'sha256:block', bytes: 1 };
  const calls = Array.from(
    { length: 40 },
    (_, position): CallRecord => ({ id: `c${position}`, key: 'k', agent: 'helper', position }),
  );
  const stored = {
    count: 20,
    checksum: splitCalls(calls.slice(0, 20), undefined).callsToStore?.checksum ?? 0,
    last,
  };

  test('leaves out the stored calls, and asks to store the next block', () => {
    expect(splitCalls(calls, stored)).toEqual({
      called: calls.slice(20),
      storedCalls: stored,
      callsToStore: { count: 20, checksum: splitCalls(calls, undefined).callsToStore?.checksum },
    });
  });

  test('has all calls again after a person has accepted the change of a stored one', () => {
    const accepted = calls.with(3, { ...(calls[3] as CallRecord), key: 'new', firstKey: 'k' });
    const { called, storedCalls } = splitCalls(accepted, stored);
    expect({ called, storedCalls }).toEqual({ called: accepted, storedCalls: undefined });
  });

  test('never asks to store the calls of a model', () => {
    const ofModel = calls.map((call) => ({ ...call, place: call.id }));
    expect(splitCalls(ofModel, undefined)).toEqual({ called: ofModel });
  });
});
