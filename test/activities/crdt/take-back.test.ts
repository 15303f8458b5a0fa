// Random saves are undone in random orders, also concurrently. The scheduler interleaves all calls of the store and the replicas.
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { type SaveDependencies, saveForAgent, saveForUser } from '../../../src/activities/crdt/save';
import { takeBackGroup } from '../../../src/activities/crdt/take-back';
import { type Remember, encodeRemember } from '../../../src/core/crdt/replicas/replica-messages';
import {
  type Applied,
  evolveAgent,
  newAgent,
  rememberedEvent,
} from '../../../src/core/crdt/replicas/replica-state';
import { type Operation, ReplicaState } from '../../../src/core/crdt/replica';
import { valueOf } from '../../../src/core/crdt/sibling';
import type { Save } from '../../../src/core/crdt/saving/save-state';
import { FileArtifactStore, type ArtifactStore } from '../../../src/storage/artifact-store';
import { pruneUndoneWrites } from '../../../src/storage/knowledge/undone-writes';
import { UserStore } from '../../../src/storage/knowledge/user-store';
import { idFolder } from '../../../src/storage/owner-folder';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { Gates } from '../../support/gates';
import { rounds } from '../../support/size';
import { TemporaryFolder } from '../../support/temporary-folder';
import { operationOf } from '../../core/crdt/operations';
import { NotingReplicas } from './replicas';

const folder = TemporaryFolder.ofEachTest();

const TYPES = ['lwwRegister', 'mvRegister', 'orSet', 'lwwMap', 'orMap'] as const;
type Type = (typeof TYPES)[number];
type Pause = () => Promise<unknown>;

/** Replicas that exchange knowledge only if a worker asks for that. */
class Team extends NotingReplicas {
  pause: Pause = async () => {};
  now = 0;
  private readonly states = new Map(['a', 'b'].map((name) => [name, newAgent('cadre', name, name)]));
  private readonly applied = new Map<string, Applied | undefined>();

  override async remember(member: string, message: Remember): Promise<void> {
    await this.pause();
    const event = rememberedEvent(JSON.parse(JSON.stringify(encodeRemember(message))), (this.now += 1));
    const { state, applied } = evolveAgent(
      this.states.get(member) ?? newAgent('cadre', member, member),
      event,
    );
    this.states.set(member, state);
    if (applied) this.applied.set(message.id, applied);
  }

  override async confirm(_member: string, id: string): Promise<Applied | undefined> {
    return this.applied.get(id);
  }

  override async catchUp(member = ''): Promise<void> {
    await this.pause();
    this.states.get(member)?.replica.merge(this.merged().knowledge, this.now);
  }

  merged(): ReplicaState {
    const all = ReplicaState.create('all');
    for (const { replica } of this.states.values()) all.merge(replica.knowledge, this.now);
    return all;
  }
}

class Stage {
  readonly team = new Team();
  readonly dependencies: SaveDependencies;
  private readonly saves = new Map<number, readonly Save[]>();

  constructor(readonly artifacts: ArtifactStore = new MemoryArtifacts()) {
    const paused: ArtifactStore = Object.assign(Object.create(artifacts), {
      record: (name: string, content: Uint8Array) =>
        this.team.pause().then(() => artifacts.record(name, content)),
      recall: (name: string) => this.team.pause().then(() => artifacts.recall(name)),
    });
    this.dependencies = { agents: new Map(), artifacts: paused, replicas: this.team };
  }

  /** The task with this number writes its number. In a set, all tasks add the same value. */
  async save(task: number, target: string, type: Type): Promise<void> {
    const draw = { key: 'k', value: type === 'orSet' ? 0 : task, amount: 1, term: undefined, removes: false };
    const operations: Operation[] = [operationOf({ type, name: 'x' }, { ...draw, read: this.team.merged() })];
    const options = { root: `task-${task}`, id: `task-${task}`, task: `task-${task}` };
    const step = { operations, at: 0, saw: 0, lastWrite: Infinity, startedAt: 1, user: target };
    const { saves } = await (target.length === 1
      ? saveForAgent(this.dependencies, target, [{ decisions: [], operations }], options)
      : saveForUser(this.dependencies.artifacts, target, [step], options));
    this.saves.set(task, saves);
  }

  async undo(...tasks: number[]): Promise<void> {
    const group = tasks.flatMap((task) => this.saves.get(task) ?? []);
    assert.equal(await takeBackGroup(this.dependencies, group, { task: 'undo', isSent: false }), undefined);
  }

  async read(type: Type, user?: string): Promise<unknown[]> {
    const replica = user ? (await new UserStore(this.artifacts, user).read()).replica : this.team.merged();
    return [...new Set([...replica.entries({ type, name: 'x' }).values()].flat().map(valueOf))];
  }
}

const round = fc.record({
  saves: fc.array(fc.constantFrom('a', 'b'), { maxLength: 4 }),
  /** Undos that run at the same time. Each takes back one task, or several, like the rows of a batch. */
  undos: fc.array(fc.array(fc.nat(), { minLength: 1, maxLength: 2 }), { maxLength: 3 }),
});

test.each([undefined, 'ada'])(
  'after any undos, a key has the last value that is not undone (user: %s)',
  async (user) => {
    await fc.assert(
      fc.property(
        fc.scheduler(),
        fc.constantFrom(...TYPES),
        fc.array(round, { minLength: 2, maxLength: 6 }),
        async (scheduler, type, script) => {
          const stage = new Stage();
          const kept: number[] = [];
          let tasks = 0;
          for (const { saves, undos } of script) {
            for (const agent of saves) {
              kept.push((tasks += 1));
              await stage.save(tasks, user ?? agent, type);
            }
            const groups = undos.map((picks) => picks.flatMap((pick) => kept.splice(pick % kept.length, 1)));
            stage.team.pause = () => scheduler.schedule(Promise.resolve());
            await scheduler.waitFor(
              Promise.all(groups.map(async (group) => group.length > 0 && stage.undo(...group))),
            );
            stage.team.pause = async () => {};
            expect(await stage.read(type, user)).toEqual(
              kept.slice(-1).map((task) => (type === 'orSet' ? 0 : task)),
            );
          }
        },
      ),
      { numRuns: rounds(50, 2000), endOnFailure: true },
    );
  },
);

test('an undone value does not return if another undo uncovers the value above it', async () => {
  const stage = new Stage();
  await stage.save(1, 'a', 'lwwRegister');
  await stage.save(2, 'a', 'lwwRegister');
  await stage.save(3, 'b', 'lwwRegister');
  await stage.undo(1);
  const { team } = stage;
  const remember = team.remember.bind(team);
  const gates = new Gates();
  let undoOfSecond: Promise<void> | undefined;
  jest
    .spyOn(team, 'remember')
    // The undo of 3 has found no note of 2. It restores that value, and the other replica learns it.
    .mockImplementationOnce(async (member, message) => {
      undoOfSecond = stage.undo(2);
      await gates.pass('chain of 2');
      await remember(member, message);
      await team.catchUp('a');
    })
    // The chain of 2 arrives while 3 still covers the value.
    .mockImplementationOnce(remember)
    // The reversal of 2 arrives last, and restores 1.
    .mockImplementationOnce(async (member, message) => {
      gates.open('chain of 2');
      await undoOfThird;
      await remember(member, message);
    });
  const undoOfThird = stage.undo(3);
  await undoOfThird;
  await undoOfSecond;
  expect(await stage.read('lwwRegister')).toEqual([]);
});

test.each(['lwwRegister', 'mvRegister', 'lwwMap', 'orMap'] as const)(
  'an undo restores the value that another replica wrote to a %s at the same time as an undone one',
  async (type) => {
    const stage = new Stage();
    const { team } = stage;
    const catchUp = jest.spyOn(team, 'catchUp').mockResolvedValue();
    const merged = jest.spyOn(team, 'merged').mockReturnValue(ReplicaState.create('none'));
    team.now = 100;
    await stage.save(1, 'a', type);
    team.now = 100;
    await stage.save(2, 'b', type);
    catchUp.mockRestore();
    merged.mockRestore();
    await stage.save(3, 'a', type);
    await stage.undo(1);
    await stage.undo(3);
    expect(await stage.read(type)).toEqual([2]);
  },
);

test('an undo for one user changes nothing for another who wrote at the same time', async () => {
  const clock = jest.spyOn(Date, 'now').mockReturnValue(1000);
  try {
    const stage = new Stage();
    for (const [task, user] of ['ada', 'bob', 'ada', 'bob', 'ada', 'bob'].entries())
      await stage.save(task, user, 'lwwMap');
    await stage.undo(2);
    await stage.undo(5);
    expect(await stage.read('lwwMap', 'bob')).toEqual([3]);
  } finally {
    clock.mockRestore();
  }
});

test('the value of an undone task does not return after its deletion, and prune removes only unneeded notes', async () => {
  const artifacts = new FileArtifactStore(folder.path);
  const stage = new Stage(artifacts);
  const countNotes = async () => {
    await pruneUndoneWrites(artifacts, undefined, Infinity);
    let count = 0;
    for await (const _note of artifacts.listRecords('undone-writes')) count += 1;
    return count;
  };
  for (const task of [1, 2, 3]) await stage.save(task, 'a', 'lwwMap');
  await stage.undo(1);
  await stage.undo(2);
  await artifacts.removeRecords(idFolder('task-1'));
  expect(await countNotes()).toBe(2);
  await stage.undo(3);
  expect(await stage.read('lwwMap')).toEqual([]);
  await artifacts.removeRecords('tasks');
  expect(await countNotes()).toBe(0);
});
