// Checks which replicas exchange updates in each round, for all teams of up to 120 replicas.
import {
  FANOUT,
  ROUND,
  peersIn,
  roundAt,
  roundsToAll,
  successor,
} from '../../../../src/core/crdt/replicas/gossip';
import type { Member } from '../../../../src/core/crdt/replicas/members';

const SIZES = Array.from({ length: 120 }, (_none, index) => index + 1);

function membersOf(size: number): Member[] {
  return Array.from({ length: size }, (_none, index) => `agent-${String(index).padStart(3, '0')}`);
}

/** Returns the messages of all members in `round`, as pairs of sender and receiver. */
function tellings(round: number, members: readonly Member[], origin?: Member): [Member, Member][] {
  return members.flatMap((self) =>
    peersIn(round, members, self, origin).map((peer): [Member, Member] => [self, peer]),
  );
}

/**
 * Returns the members that know something from `origin` after all rounds from `first` on, and the number of
 * messages.
 */
function spread(
  first: number,
  members: readonly Member[],
  origin: Member,
  tree: boolean,
): { knowing: Set<Member>; messages: number } {
  let knowing = new Set([origin]);
  let messages = 0;
  for (let round = first; round < first + roundsToAll(members.length); round += 1) {
    const told = tellings(round, members, tree ? origin : undefined).filter(([from]) => knowing.has(from));
    messages += told.length;
    knowing = new Set([...knowing, ...told.map(([, to]) => to)]);
  }
  return { knowing, messages };
}

/** Describes the `candidates` for which `isWrong` is true. */
function wrongs<Candidate>(candidates: readonly Candidate[], isWrong: (one: Candidate) => boolean): string[] {
  return candidates.filter(isWrong).map((one) => JSON.stringify(one));
}

/** All rounds of one period, for each size. */
const ROUNDS = SIZES.flatMap((size) =>
  Array.from({ length: Math.max(1, roundsToAll(size)) }, (_none, round) => ({ size, round })),
);

/** The same with the first, a middle and the last member as the origin. */
const ORIGINS = ROUNDS.flatMap(({ size, round }) =>
  [0, Math.floor(size / 3), size - 1].map((origin) => ({ size, round, origin })),
);

test('no member sends to itself, twice to the same member, or to more than three members', () => {
  const wrong = wrongs(ROUNDS, ({ size, round }) => {
    const members = membersOf(size);
    return members.some((self) => {
      const peers = peersIn(round, members, self);
      return peers.includes(self) || new Set(peers).size < peers.length || peers.length > FANOUT;
    });
  });
  expect(wrong).toEqual([]);
});

test('no member receives from more than three members in a round', () => {
  const wrong = wrongs(ROUNDS, ({ size, round }) => {
    const told = new Map<Member, number>();
    for (const [, to] of tellings(round, membersOf(size))) told.set(to, (told.get(to) ?? 0) + 1);
    return Math.max(0, ...told.values()) > FANOUT;
  });
  expect(wrong).toEqual([]);
});

test('new knowledge reaches every member within the expected rounds, whichever round is the first', () => {
  const wrong = wrongs(ORIGINS, ({ size, round, origin }) => {
    const members = membersOf(size);
    return spread(round, members, members[origin] as Member, false).knowing.size !== size;
  });
  expect(wrong).toEqual([]);
});

test('in the tree of the origin, each member receives it once', () => {
  const wrong = wrongs(ORIGINS, ({ size, round, origin }) => {
    const members = membersOf(size);
    const { knowing, messages } = spread(round, members, members[origin] as Member, true);
    return knowing.size !== size || messages !== size - 1;
  });
  expect(wrong).toEqual([]);
});

test('in the tree, each member receives it once, also if all pass it on at once', () => {
  const wrong = wrongs(ORIGINS, ({ size, round: first, origin }) => {
    const members = membersOf(size);
    const knowing = new Set([members[origin] as Member]);
    let messages = 0;
    for (let round = first; round < first + roundsToAll(size); round += 1) {
      // The loop also visits members that it adds.
      for (const self of knowing) {
        const peers = peersIn(round, members, self, members[origin]);
        messages += peers.length;
        for (const peer of peers) knowing.add(peer);
      }
    }
    return knowing.size !== size || messages !== size - 1;
  });
  expect(wrong).toEqual([]);
});

test('connections of a tree are among the connections of a round', () => {
  const wrong = wrongs(ORIGINS, ({ size, round, origin }) => {
    const members = membersOf(size);
    return members.some((self) => {
      const peers = peersIn(round, members, self);
      return peersIn(round, members, self, members[origin]).some((peer) => !peers.includes(peer));
    });
  });
  expect(wrong).toEqual([]);
});

test('knowledge of an agent that is not a member is sent over all connections', () => {
  const members = membersOf(25);
  for (let round = 0; round < roundsToAll(25); round += 1) {
    for (const self of members) {
      expect(peersIn(round, members, self, 'laptop')).toEqual(peersIn(round, members, self));
    }
  }
});

test('an agent that is not a member sends nothing', () => {
  expect(peersIn(0, membersOf(5), 'laptop')).toEqual([]);
  expect(peersIn(0, [], 'laptop')).toEqual([]);
});

test('the number of rounds is the number of digits of the size in base 4', () => {
  expect([1, 2, 4, 5, 16, 17, 25, 64, 65, 100].map(roundsToAll)).toEqual([0, 1, 1, 2, 2, 3, 3, 3, 4, 4]);
});

test('a round lasts a second', () => {
  expect(roundAt(5 * ROUND - 1)).toBe(4);
  expect(roundAt(5 * ROUND)).toBe(5);
});

test('the successors form one ring of all members', () => {
  for (const size of SIZES.slice(1)) {
    const members = membersOf(size);
    const ring = [members[0] as Member];
    while (ring.length <= size) ring.push(successor(members, ring.at(-1) as Member) as Member);
    expect(ring.at(-1)).toBe(members[0]);
    expect(new Set(ring).size).toBe(size);
  }
});

test('a single member has no successor', () => {
  expect(successor(['agent'], 'agent')).toBeUndefined();
});
