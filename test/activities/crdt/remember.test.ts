// Tests the activities that send a task's knowledge to its agents and start replicas, with an artifact store
// in a folder.
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { ensureAgentActivity, rememberActivity } from '../../../src/activities/crdt/remember';
import { readRemember } from '../../../src/core/crdt/replicas/replica-messages';
import { evolveAgent, newAgent, rememberedEvent } from '../../../src/core/crdt/replicas/replica-state';
import { jsonBytes } from '../../../src/core/values/json';
import { foldTask } from '../../../src/core/event-log/fold';
import type { RememberOutcome, RememberRequest, RememberedStep } from '../../../src/core/crdt/saving/memory';
import { selectAfterFailure } from '../../../src/core/crdt/saving/saves';
import type { TaskState } from '../../../src/core/event-log/state';
import type { ChangesReference } from '../../../src/core/task/step-changes';
import { store } from '../../../src/storage/stored-values';
import { defineAgent } from '../../../src/activities/define-agent';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { z } from 'zod';
import { TemporaryFolder } from '../../support/temporary-folder';
import { NotingReplicas } from './replicas';

const MESSAGE_MAXIMUM_BYTES = 256 * 1024;
const research = defineAgent({
  name: 'research',
  description: 'finds',
  input: z.unknown(),
  output: z.unknown(),
  memory: { replicas: 3 },
  act: () => null,
});
const agents = new Map([[research.name, research]]);
const decision = (type: string) => ({ type, rationale: 'because' });
const counted = (by: number) => ({ type: 'gCounter', name: 'n', by }) as const;

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

function stage() {
  const replicas = new NotingReplicas();
  const artifacts = new FileArtifactStore(join(folder.path, randomUUID()));
  return { replicas, artifacts, remember: rememberActivity(agents, artifacts, replicas) };
}

function request(steps: RememberedStep[], agent = 'research'): RememberRequest {
  return { root: 'order-42/run', task: 'order-42', agents: [{ agent, steps }] };
}

describe('remember', () => {
  test('sends all steps of the task to one replica, in one message', async () => {
    const { replicas, remember } = stage();
    const steps: RememberedStep[] = [
      { step: 'a', decisions: { value: [decision('x')] }, knowledge: { value: [counted(1)] } },
      { step: 'b', knowledge: { value: [counted(2)] } },
      { step: 'c', decisions: { value: [decision('y')] } },
    ];
    await expect(remember(request(steps))).resolves.toEqual({ agents: ['research'] });
    expect(replicas.told).toEqual([
      {
        member: expect.stringMatching(/^research(\.[12])?$/) as string,
        message: {
          version: 1,
          id: 'order-42/run',
          task: 'order-42',
          keepsEntries: true,
          whole: true,
          decisions: [
            { ...decision('x'), task: 'order-42', step: 'a' },
            { ...decision('y'), task: 'order-42', step: 'c' },
          ],
          operations: [counted(1), counted(2)],
        },
      },
    ]);
  });

  test('saves once into the room that another agent of the task has made', async () => {
    const { replicas, remember } = stage();
    const catchUp = jest.spyOn(replicas, 'catchUp');
    jest.spyOn(replicas, 'confirm').mockImplementation(async (member, id) => {
      const isFull = member === 'writer' && !catchUp.mock.calls.some(([caughtUp]) => caughtUp === member);
      return { id, reversals: [], ...(isFull && { refusal: { type: 'KnowledgeFull', message: 'No room' } }) };
    });
    const removal = { type: 'orSet', name: 'facts', remove: '1', dots: [['cleaner:1', 2]] } as const;
    const both: RememberRequest = {
      ...request([]),
      agents: [
        { agent: 'cleaner', steps: [{ step: 'a', knowledge: { value: [removal] } }] },
        { agent: 'writer', steps: [{ step: 'b', knowledge: { value: [counted(1)] } }] },
      ],
    };
    await expect(remember(both)).resolves.toEqual({ agents: ['cleaner', 'writer'] });
    await expect(remember(both)).resolves.toEqual({ agents: ['cleaner', 'writer'] });
    const sent = replicas.told.filter(({ member }) => member === 'writer');
    expect(sent.map(({ message }) => message.id)).toEqual(['order-42/run', 'order-42/run@1']);
  });

  test("does not skip an agent's own entry among the votes if the replica is full", async () => {
    const { replicas, remember } = stage();
    const refusal = { type: 'KnowledgeFull', message: 'No room' };
    jest
      .spyOn(replicas, 'confirm')
      .mockImplementation(async (_member, id) => ({ id, reversals: [], refusal }));
    const own = { type: 'lwwMap', name: 'votes', set: 'own/key', value: 1 } as const;
    expect(await remember(request([{ step: 'a', knowledge: { value: [own] } }]))).toMatchObject({
      failed: { failure: { type: 'KnowledgeFull' } },
    });
  });

  test('loads values from the artifact store', async () => {
    const { replicas, artifacts, remember } = stage();
    const stored = await artifacts.put(Buffer.from(JSON.stringify([counted(7)])));
    const decisions = await artifacts.put(Buffer.from(JSON.stringify([decision('large')])));
    await remember(request([{ step: 'a', decisions, knowledge: stored }]));
    expect(replicas.told[0]?.message).toMatchObject({
      operations: [counted(7)],
      decisions: [{ type: 'large', step: 'a' }],
    });
  });

  test('reports a missing value, and saves the other steps only in the last try', async () => {
    const { replicas, remember } = stage();
    const lost = { artifact: `sha256:${'0'.repeat(64)}`, bytes: 3 };
    const both = request([
      { step: 'a', knowledge: lost },
      { step: 'b', knowledge: { value: [counted(1)] } },
    ]);
    expect(await remember(both)).toMatchObject({
      failed: { failure: { type: 'ArtifactMissing' }, done: [] },
    });
    expect(replicas.told).toEqual([]);
    expect(await remember({ ...both, isLast: true })).toMatchObject({ failed: { done: ['research'] } });
    expect(replicas.told.map(({ message }) => message.operations)).toEqual([[counted(1)]]);
  });

  test('does not finish while the replica has not processed the message, and sends it once', async () => {
    const { replicas, remember } = stage();
    const saving = request([{ step: 'a', knowledge: { value: [counted(1)] } }]);
    const confirm = jest.spyOn(replicas, 'confirm').mockResolvedValue('waits');
    for (const checks of [0, 1])
      expect(await remember({ ...saving, checks })).toEqual({ isUnfinished: true });
    expect(await remember({ ...saving, checks: 110 })).toMatchObject({
      failed: { failure: { type: 'NoWorker' } },
    });
    confirm.mockRestore();
    expect(await remember({ ...saving, checks: 2 })).toEqual({ agents: ['research'] });
    expect(replicas.told).toHaveLength(1);
  });

  test("gives the agent no text of a user that Cadre's decisions quote", async () => {
    const { replicas, remember } = stage();
    const types = ['steered', 'toolRefused', 'personAnswered', 'mergeConflict', 'answerSentBack'];
    const value = types.map((type) => ({ type, rationale: 'card 4111', evidence: { note: 'card 4111' } }));
    await remember(request([{ step: 'a', decisions: { value } }]));
    expect(replicas.told[0]?.message.decisions.map(({ type }) => type)).toEqual(types);
    expect(JSON.stringify(replicas.told)).not.toContain('4111');
  });

  test('fails if a replica cannot be reached', async () => {
    const { replicas, remember } = stage();
    replicas.fails = new Error('the server is away');
    await expect(remember(request([{ step: 'a', knowledge: { value: [counted(1)] } }]))).rejects.toThrow(
      'the server is away',
    );
  });

  test('treats an agent that this worker does not know as one with a single replica', async () => {
    const { replicas, remember } = stage();
    await remember(request([{ step: 'a', knowledge: { value: [counted(1)] } }], 'stranger'));
    expect(replicas.told).toMatchObject([{ member: 'stranger' }]);
  });

  test('sends a message to each agent of the task', async () => {
    const { replicas, remember } = stage();
    const knowledge = { value: [counted(1)] };
    const told = ['research', 'stranger'].map((agent) => ({ agent, steps: [{ step: agent, knowledge }] }));
    await expect(remember({ ...request([]), agents: told })).resolves.toEqual({
      agents: ['research', 'stranger'],
    });
    expect(replicas.told).toHaveLength(2);
  });

  test('sends the log entries of a step from an earlier release to its own agent', async () => {
    const { replicas, artifacts, remember } = stage();
    const told = ['north', 'south'].map(async (agent, at) => {
      const stored = await store(
        artifacts,
        { changes: [{ type: 'appendLog', name: 'log', append: agent }] },
        0,
      );
      const knowledge = { ...stored, holds: 'changes' } as ChangesReference;
      return { agent, steps: [{ step: agent, knowledge, order: { at, saw: at } }] };
    });
    await remember({ ...request([]), agents: await Promise.all(told) });
    expect(replicas.told.map(({ member }) => member).sort()).toEqual(['north', 'south']);
  });

  test("takes back an undone agent's value that another replica has saved before the task failed", async () => {
    const { replicas, remember } = stage();
    const told = ['north', 'south'].map((agent) => {
      const value = [
        { type: 'mvRegister', name: 'price', assign: agent },
        { ...counted(1), type: 'pnCounter' },
      ] as const;
      return { agent, steps: [{ step: agent, knowledge: { value } }] };
    });
    const { saves } = (await remember({ ...request([]), agents: told })) as RememberOutcome;
    expect(replicas.told.find(({ member }) => member === 'south')?.message.operations).toHaveLength(3);
    const state = {
      ...foldTask([]),
      saves,
      saving: { done: ['north', 'south'] },
      compensations: [{ step: 'north', agent: 'north' }],
    } as unknown as TaskState;
    const selected = selectAfterFailure(state, { type: 'KnowledgeFull', message: 'A third replica is full' });
    expect(selected.saves.map(({ target }) => target)).toEqual(['north', 'south']);
  });

  describe('with more than 256 KiB', () => {
    test('keeps concurrent values that are in different parts', async () => {
      const { replicas, remember } = stage();
      const values = facts.slice(0, 50);
      const steps = values.map(
        (assign, index): RememberedStep => ({
          step: `step-${index}`,
          knowledge: { value: [{ type: 'mvRegister', name: 'drafts', assign }] },
        }),
      );
      await remember(request(steps));
      let state = newAgent('cadre', 'research', 'research:1');
      for (const { message } of replicas.told) ({ state } = evolveAgent(state, rememberedEvent(message, 1)));
      expect(replicas.told).toHaveLength(2);
      expect(state.replica.value('mvRegister', 'drafts')).toEqual(values);
    });

    const facts = Array.from({ length: 90 }, (_none, index) => `${index}${'x'.repeat(7000)}`);
    const large: RememberedStep[] = [
      {
        step: 'a',
        decisions: { value: [decision('first')] },
        knowledge: { value: facts.map((add) => ({ type: 'orSet', name: 'facts', add }) as const) },
      },
      { step: 'b', decisions: { value: [decision('last')] } },
    ];

    test('sends several parts, each with its own id', async () => {
      const { replicas, remember } = stage();
      await remember(request(large));
      const messages = replicas.told.map(({ message }) => message);
      expect(messages.map(({ id }) => id)).toEqual(['order-42/run', 'order-42/run#1', 'order-42/run#2']);
      for (const message of messages) expect(jsonBytes(message)).toBeLessThan(MESSAGE_MAXIMUM_BYTES + 1024);
      expect(messages.flatMap(({ operations }) => operations)).toHaveLength(90);
      expect(messages.flatMap(({ decisions }) => decisions.map(({ type }) => type))).toEqual([
        'first',
        'last',
      ]);
    });

    test('sends the same parts in a retry, so that each counts once', async () => {
      const { replicas, remember } = stage();
      await remember(request(large));
      await remember(request(large));
      let state = newAgent('cadre', 'research', 'research:1');
      for (const { message } of replicas.told) state = evolveAgent(state, rememberedEvent(message, 1)).state;
      expect(state).toMatchObject({ remembered: 3, decided: 2, refused: 0 });
      expect(state.replica.value('orSet', 'facts')).toEqual(facts);
    });
  });

  test('leaves out the evidence of a decision that is too large', async () => {
    const { replicas, remember } = stage();
    const evidence = 'e'.repeat(3 * 1024 * 1024);
    const decisions = {
      value: [{ ...decision('x'), rationale: 'r'.repeat(300_000), evidence }, decision('y')],
    };
    await remember(request([{ step: 'a', decisions }]));
    const told = replicas.told.flatMap(({ message }) => message.decisions);
    expect(told.map(({ type, evidence: left }) => [type, left])).toEqual([
      ['x', undefined],
      ['y', undefined],
    ]);
    for (const { message } of replicas.told) {
      expect(jsonBytes(message)).toBeLessThan(MESSAGE_MAXIMUM_BYTES + 1024);
      expect(readRemember(message).kind).toBe('message');
    }
  });

  test('sends nothing if the steps have no knowledge or decisions', async () => {
    const { replicas, remember } = stage();
    await remember(request([{ step: 'a', decisions: { value: [] } }]));
    expect(replicas.told).toEqual([]);
  });
});

describe('ensureAgent', () => {
  const replicas = new NotingReplicas();
  replicas.left = ['research.1'];
  const ensure = ensureAgentActivity(agents, replicas);

  test('starts a replica that an agent of this worker has', async () => {
    await expect(ensure('research')).resolves.toBe('started');
    await expect(ensure('research.2')).resolves.toBe('started');
    expect(replicas.ensured).toEqual(['research', 'research.2']);
  });

  test.each([
    'stranger',
    'research.3',
    'research.0',
    'research.01',
    'Research',
    '',
    '__proto__',
    'research.1',
  ])('does not know %j', async (member) => {
    replicas.ensured.length = 0;
    await expect(ensure(member)).resolves.toBe('unknown');
    expect(replicas.ensured).toEqual([]);
  });
});
