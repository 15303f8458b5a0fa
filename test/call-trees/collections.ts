/** The collections that each change writes, in the team's knowledge and in the user's memory. */
import type { AgentContext } from 'cadre';
import type { Change, Key } from './tree';

export const OWNERS = ['team', 'user'] as const;
export type Owner = (typeof OWNERS)[number];

/** The collections of one owner, as one read has found them. Each value is the id of the change that wrote it. */
export interface View {
  readonly log: readonly number[];
  readonly counter: number;
  readonly map: Partial<Record<Key, readonly number[]>>;
  readonly lastWriteMap: Partial<Record<Key, number>>;
  readonly set: readonly Key[];
}

export type Views = Readonly<Record<Owner, View>>;

type Knowledge = AgentContext['knowledge'];
type Collections = ReturnType<Knowledge['per']>;

/** Reads the collections called `name`. Trees share a team, so each has its own name. */
export async function readViews(knowledge: Knowledge, name: string): Promise<Views> {
  return { team: await readView(knowledge, name), user: await readView(knowledge.per('user'), name) };
}

export async function writeChange(knowledge: Knowledge, name: string, change: Change): Promise<void> {
  await write(knowledge, name, change);
  await write(knowledge.per('user'), name, change);
}

export async function readView(collections: Collections, name: string): Promise<View> {
  return {
    log: (await collections.log(name).values()) as number[],
    counter: await collections.counter(name).value(),
    map: await collections.map(name).value(),
    lastWriteMap: await collections.lastWriteMap(name).value(),
    set: (await collections.set(name).values()) as Key[],
  };
}

async function write(collections: Collections, name: string, { id, operation, key }: Change): Promise<void> {
  collections.log(name).append(id);
  collections.counter(name).increment(1);
  if (operation === 'set') {
    collections.map(name).set(key, id);
    collections.lastWriteMap(name).set(key, id);
    collections.set(name).add(key);
  } else {
    await collections.map(name).delete(key);
    await collections.lastWriteMap(name).delete(key);
    await collections.set(name).remove(key);
  }
}
