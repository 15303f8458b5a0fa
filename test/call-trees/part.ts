/** The input of the agents, the tools and the task: their part of the tree. */
import { z } from 'zod';
import { type Actor, type Role, isModel } from './tree';

export const part = z.object({
  /** The name of the tree's collections, and of its user. */
  tree: z.string(),
  level: z.number(),
  /** JSON, because a tool's schema cannot be recursive for every provider. */
  script: z.string(),
});

export type Part = z.infer<typeof part>;

export function pack(tree: string, level: number, script: object): Part {
  return { tree, level, script: JSON.stringify(script) };
}

export function unpack({ script }: Part): unknown {
  return JSON.parse(script);
}

/** A replacement gets the input of its predecessor, so an agent finds its actor by its role. */
export function findOwnActor(input: Part, role: Role): Actor {
  const actor = unpack(input) as Actor;
  if (actor.role === role) return actor;
  if (actor.replacement?.role === role) return actor.replacement;
  throw new Error(`The ${role} has unexpectedly replaced the ${actor.role} ${actor.id}`);
}

/** A model agent lists its delegates, so each level has its own model agents. */
export function nameAgent(role: Role, level: number): string {
  return isModel(role) ? `${role}${level}` : role;
}
