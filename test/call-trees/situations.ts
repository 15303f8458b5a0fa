/** The situations that the default seeds must reach, so that a change of `draw.ts` cannot drop one unnoticed. */
import { consultOracle } from './oracle';
import type { Outcome } from './rules';
import { type Action, type Actor, isUndoable, listActions } from './tree';

type Situations = Readonly<Record<string, (outcome: Outcome) => boolean>>;

export const SITUATIONS: Situations = {
  'consecutive steps': ({ tree }) => tree.actions.length > 1,
  'parallel calls': hasAction(({ kind }) => kind === 'parallel'),
  'a handoff': hasAction(({ kind }) => kind === 'handoff'),
  'a map': hasAction(({ kind }) => kind === 'map'),
  'a retried attempt': hasAction(({ kind }) => kind === 'stumble'),
  'a change in once': hasAction((action) => action.kind === 'change' && action.way === 'once'),
  'a change in calls.run': hasAction((action) => action.kind === 'change' && action.way === 'calls.run'),
  'a called task': hasActor(({ role }) => role === 'task'),
  'a replacement': hasActor(({ replacement }) => replacement !== undefined),
  'a reused call': ({ tree }) => consultOracle(tree).reuses.size > 0,
  'an early undo': hasActor(({ fails, actions }) => fails === true && listActions(actions).some(isUndoable)),
};

export const SERVER_SITUATIONS: Situations = {
  'a vote with a quorum': hasAction((action) => action.kind === 'vote' && action.arbiter === undefined),
  'an arbiter': hasAction((action) => action.kind === 'vote' && action.arbiter !== undefined),
  'a resume': ({ wasResumed }) => wasResumed === true,
};

export function listUnreached(situations: Situations, outcomes: readonly Outcome[]): string[] {
  return Object.entries(situations).flatMap(([name, holds]) => (outcomes.some(holds) ? [] : [name]));
}

function hasAction(matches: (action: Action) => boolean): (outcome: Outcome) => boolean {
  return ({ tree }) => listActions(tree.actions).some(matches);
}

function hasActor(matches: (actor: Actor) => boolean): (outcome: Outcome) => boolean {
  return hasAction((action) => 'actor' in action && matches(action.actor));
}
