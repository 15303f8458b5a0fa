// Plays random teams, and compares each advanced view with one that is built from the start.
import { z } from 'zod';
import { type AgentContext, type AnyAgent, type TaskContext, defineTask, defineTeam } from '../../src';
import { SeenChanges } from '../../src/activities/crdt/seen-changes';
import { eachKey } from '../../src/core/crdt/knowledge';
import type { ReplicaState } from '../../src/core/crdt/replica';
import { Replica } from '../../src/knowledge';
import { callTask } from '../../src/testing';
import { MemoryArtifacts } from '../../src/testing/memory-artifacts';
import { agent } from '../support/agents';
import { readSeeds } from '../support/seeds';
import { rounds } from '../support/size';

const SEEDS = readSeeds(rounds(12, 300));
const ROUNDS = [0, 3, 5];

interface Play {
  readonly seed: number;
  /** Number of levels of calls below the agent. */
  readonly depth: number;
}

/** Each attempt of an agent gets the same numbers. */
function makePicker(seed: number): (count: number) => number {
  let state = seed;
  return (count) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * count);
  };
}

async function useKnowledge({ knowledge }: AgentContext, pick: (count: number) => number): Promise<void> {
  const of = pick(5) === 0 ? knowledge.per('user') : knowledge;
  const [key, value] = [`k${pick(2)}`, pick(1000)];
  const writes = [
    () => of.map('map').set(key, value),
    () => of.lastWriteMap('last').set(key, value),
    () => of.set('set').add(key),
    () => of.counter('counter').increment(1),
    () => of.log('log').append(value),
  ];
  const removals = [() => of.map('map').delete(key), () => of.set('set').remove(key)];
  if (pick(3) > 0) await of.map('map').getAll(key);
  const moves: (() => unknown)[] = pick(8) === 0 ? removals : writes;
  await moves[pick(moves.length)]?.();
}

const player: AnyAgent = agent('player', async (input, context) => {
  const { seed, depth } = input as Play;
  const pick = makePicker(seed);
  const useSome = async (): Promise<void> => {
    for (let left = pick(4); left > 0; left -= 1) await useKnowledge(context, pick);
  };
  for (let round = 0; round < (ROUNDS[depth] ?? 0); round += 1) {
    await useSome();
    const plays = Array.from({ length: 1 + pick(2) }, () => ({
      seed: pick(2 ** 30),
      depth: pick(5) === 0 ? depth - 1 : 0,
    }));
    await Promise.all(plays.map((play) => context.call(player, play)));
  }
  await useSome();
});

const task = defineTask({
  name: 'play',
  description: 'Plays',
  input: z.number(),
  run: (seed, { call }) =>
    Promise.all(
      [0, 1].slice(seed % 2).map((side) => call(player, { seed: seed * 7919 + side * 104_729, depth: 2 })),
    ),
});
const config = defineTeam({ agents: [player], tasks: [task] });

/** Leaves out the times, which are those of the merge. */
function listWrites({ knowledge }: ReplicaState): string[] {
  const keys = [...eachKey(knowledge)].map(({ siblings, ...place }) => ({
    ...place,
    writes: siblings.map(([replica, write, _ms, _logical, ...value]) => [replica, write, ...value]),
  }));
  return keys.map((key) => JSON.stringify(key)).sort();
}

afterEach(() => jest.restoreAllMocks());

test('an advanced view has the same writes as one that is built from the start', async () => {
  const { advance, applyTo } = Object.getOwnPropertyDescriptors(SeenChanges.prototype);
  const savedOf = new WeakMap<ReplicaState, ReplicaState>();
  const pairs: [string[], string[]][] = [];
  let refused = 0;
  jest.spyOn(SeenChanges.prototype, 'applyTo').mockImplementation(function (
    this: SeenChanges,
    saved,
    ...rest
  ) {
    const built = applyTo.value?.call(this, saved, ...rest) as ReplicaState;
    savedOf.set(built, saved);
    return built;
  });
  jest.spyOn(SeenChanges.prototype, 'advance').mockImplementation(function (
    this: SeenChanges,
    expired,
    ...rest
  ) {
    const advanced = advance.value?.call(this, expired, ...rest);
    const saved = savedOf.get(expired.replica) as ReplicaState;
    if (advanced === undefined) refused += 1;
    else pairs.push([listWrites(advanced), listWrites(this.applyTo(saved, ...rest))]);
    return advanced;
  });

  for (const seed of SEEDS) {
    const team = Replica.create('team');
    team.knowledge.map('map').set('k0', 'saved');
    team.knowledge.set('set').add('k0');
    const context = { user: 'ada' } as unknown as TaskContext;
    await callTask('play', seed, { config, knowledge: team, context, artifacts: new MemoryArtifacts() });
  }

  for (const [advanced, built] of pairs) expect(advanced).toEqual(built);
  expect(pairs.length).toBeGreaterThan(SEEDS.length);
  expect(refused).toBeGreaterThan(0);
});
