/** A call tree: the script of one task, and of all agents that it calls. It is JSON, so it can be an agent's input. */

export interface Tree {
  readonly seed: number;
  /** The actions of the task's `run`. */
  readonly actions: readonly Action[];
  /** The budget in model calls. If the task reaches it, the test resumes the task with a larger one. */
  readonly budget?: number;
}

export type Action = Change | Call | Handoff | Parallel | Vote | Rows | Stumble;

export const KEYS = ['a', 'b'] as const;
export type Key = (typeof KEYS)[number];

/** Reads all collections, and then sets or deletes one key. */
export interface Change {
  readonly kind: 'change';
  readonly id: number;
  readonly operation: 'set' | 'delete';
  readonly key: Key;
  readonly way: CodeWay | ModelWay;
}

/** The place of a change in a code agent. */
export type CodeWay = 'act' | 'once' | 'calls.run';
/** The name of a model's tool. */
export type ModelWay = 'readTool' | 'writeTool' | 'undoableTool';

export interface Call {
  readonly kind: 'call';
  readonly actor: Actor;
}

/** The last action of a model. */
export interface Handoff {
  readonly kind: 'handoff';
  readonly actor: Actor;
}

/** Branches that start together. Each branch of a model has one action, and they form one answer. */
export interface Parallel {
  readonly kind: 'parallel';
  readonly branches: readonly (readonly Action[])[];
}

/** A vote in which each voter and the arbiter only read. The numbers are the ids of their reads. */
export interface Vote {
  readonly kind: 'vote';
  readonly voters: readonly number[];
  /** Present if the voters disagree. */
  readonly arbiter?: number;
}

/** A call of `map`. Each row is the `run` of a task. */
export interface Rows {
  readonly kind: 'map';
  readonly rows: readonly (readonly Action[])[];
}

/** Fails the first attempt that gets here. */
export interface Stumble {
  readonly kind: 'stumble';
  readonly id: number;
}

/**
 * The agents, and the task that any of them can call. A `booker` has a compensation. An `expert` replaces a
 * `trainee`, and a `deputy` replaces a `lead`. A `deputy` and a `model` hand off to each other.
 */
export type Role = 'task' | 'code' | 'booker' | 'trainee' | 'expert' | ModelRole;
export type ModelRole = 'model' | 'lead' | 'deputy';

export interface Actor {
  readonly id: number;
  readonly role: Role;
  readonly actions: readonly Action[];
  /** It fails for good after its actions. Its caller catches that, unless it has a replacement. */
  readonly fails?: true;
  /** An action that the replacement shares with this actor is reused, and does not run again. */
  readonly replacement?: Actor;
}

/** The number of levels of calls below the task. */
export const DEPTH = 3;

export function isModel(role: Role): role is ModelRole {
  return role === 'model' || role === 'lead' || role === 'deputy';
}

/** Returns the sequences of actions directly below an action. */
function listSequences(action: Action): readonly (readonly Action[])[] {
  if (action.kind === 'parallel') return action.branches;
  if (action.kind === 'map') return action.rows;
  if (action.kind !== 'call' && action.kind !== 'handoff') return [];
  const { actions, replacement } = action.actor;
  return replacement === undefined ? [actions] : [actions, replacement.actions];
}

/** Returns the actions, and all actions below them. */
export function listActions(actions: readonly Action[]): Action[] {
  return actions.flatMap((action) => [action, ...listSequences(action).flatMap(listActions)]);
}

/** True for a change or a call that has its own compensation. */
export function isUndoable(action: Action): boolean {
  if (action.kind === 'change') return action.way === 'undoableTool';
  return action.kind === 'call' && action.actor.role === 'booker';
}
