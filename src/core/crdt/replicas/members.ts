/** The replicas of a cadre's agents and their names. */
import type { Knowledge, Place } from '../knowledge';
import { places } from '../knowledge-json';
import type { ReplicaId } from '../causal-context';
import type { ReplicaState } from '../replica';
import { fnvHash } from '../../values/fnv-hash';

/** Name of an agent's replica: the agent's name for the first one, `<agent>.<index>` for the others. */
export type Member = string;

/** The shared map of members. It is replicated like all other knowledge. */
export const MEMBERS = { type: 'lwwMap', name: '@members' } as const satisfies Place;

/** Returns the places that contain knowledge, without the map of members. */
export function knownPlaces(knowledge: Knowledge): Place[] {
  return places(knowledge).filter(({ name }) => name !== MEMBERS.name);
}

/** Returns true if an agent's replica has more than its first write, which is its own entry in the map of members. */
export function hasJoined({ context, lastWrite }: ReplicaState): boolean {
  return context.size > 1 || lastWrite > 1;
}

export const REPLICAS_MAXIMUM = 100;

export function memberOf(agent: string, index: number): Member {
  return index === 0 ? agent : `${agent}.${index}`;
}

/** Returns the agent and index of a {@link memberOf} name, or undefined if the name is invalid. */
export function readMember(member: Member): { agent: string; index: number } | undefined {
  const [, agent, index = '0'] = /^([a-z][a-z0-9-]{0,62})(?:\.([1-9][0-9]?))?$/.exec(member) ?? [];
  return agent === undefined ? undefined : { agent, index: Number(index) };
}

/**
 * Returns the id that a member writes under. The id contains the first run, so a member that lost its state
 * gets a new one.
 */
export function replicaIdOf(member: Member, firstRunId: string): ReplicaId {
  return `${member}:${firstRunId.slice(-8)}`;
}

/** Returns the name of the writer in a replica id: a member, or a replica outside the cadre's workflows. */
export function writerOf(replica: ReplicaId): string {
  return replica.split(':', 1)[0] as string;
}

/** Returns the index of the replica that stores what a task remembers. It is the same for the whole task. */
export function replicaIndex(root: string, replicas: number): number {
  return fnvHash(root) % replicas;
}

/** Returns the replica of an agent that remembers the task `root`. */
export function memberFor(
  { name, replicas }: { readonly name: string; readonly replicas: number },
  root: string,
): Member {
  return memberOf(name, replicaIndex(root, replicas));
}

/** Returns the names of all replicas of `agents`. */
export function membersOf(agents: readonly { readonly name: string; readonly replicas: number }[]): Member[] {
  return agents.flatMap(({ name, replicas }) =>
    Array.from({ length: replicas }, (_none, index) => memberOf(name, index)),
  );
}
