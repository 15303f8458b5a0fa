/**
 * Tells a pool from a race. A pool races only to wait for a free slot, and removes each finished call from its
 * collection. The contestants of a real race may remove themselves too, but only a pool then waits for the rest.
 */
type AnyPromise = Promise<unknown>;

export class Pools {
  /** The contestants that each collection has had, until a join covers them. */
  private readonly contestants = new WeakMap<object, Set<AnyPromise>>();
  /** The first join of a contestant's collection after that contestant has settled. */
  private readonly joins = new WeakMap<AnyPromise, AnyPromise>();
  private readonly settled = new WeakSet<AnyPromise>();
  /** The Set, Map or object whose members the running handler has listed last. */
  private lastRead: unknown;

  noteSettled(promise: AnyPromise): void {
    this.settled.add(promise);
  }

  noteRead(collection: unknown): void {
    this.lastRead = collection;
  }

  noteHandlerEnded(): void {
    this.lastRead = undefined;
  }

  /** A pool may replace its array by a filtered one. */
  noteFiltered(array: object, rest: object): void {
    const contestants = this.contestants.get(array);
    if (contestants !== undefined) this.contestants.set(rest, contestants);
  }

  /** Returns the members of the argument of a race or a join, and the collection that they come from. */
  readMembers(given: Iterable<unknown>): { readonly members: unknown[]; readonly collection: object } {
    const members = [...given];
    const { lastRead } = this;
    const isCopy = typeof lastRead === 'object' && lastRead !== null && hasExactly(lastRead, members);
    this.lastRead = undefined;
    // `Object` boxes a string, which is iterable too.
    return { members, collection: isCopy ? lastRead : (Object(given) as object) };
  }

  noteRace(collection: object, members: readonly unknown[], race: AnyPromise): void {
    // A race of the last member waits for the whole collection.
    if (members.length === 1) return this.noteJoin(collection, race);
    const contestants = this.contestants.getOrInsert(collection, new Set());
    for (const member of members) if (member instanceof Promise) contestants.add(member);
  }

  noteJoin(collection: object, join: AnyPromise): void {
    const contestants = this.contestants.get(collection);
    contestants?.forEach((contestant) => {
      if (!this.settled.has(contestant)) return;
      this.joins.set(contestant, join);
      contestants.delete(contestant);
    });
  }

  /** Returns true if one of `used` has waited for the rest of the contestant's collection. */
  isJoined(contestant: AnyPromise, used: ReadonlySet<AnyPromise>): boolean {
    const join = this.joins.get(contestant);
    return join !== undefined && used.has(join);
  }
}

/** Returns true if `members` are all entries of `collection`. A Map may have them as its keys or as its values. */
function hasExactly(collection: object, members: readonly unknown[]): boolean {
  const lists: unknown[][] =
    collection instanceof Set || collection instanceof Map
      ? [[...collection.keys()], [...collection.values()]]
      : [Object.values(collection)];
  return lists.some(
    (list) => list.length === members.length && list.every((one, index) => one === members[index]),
  );
}
