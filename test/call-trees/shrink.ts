/** Makes a tree smaller for as long as it breaks the same rule. */
import { type Outcome, findViolations } from './rules';
import type { Action, Actor, Tree } from './tree';

export type Play = (tree: Tree) => Promise<Outcome>;

/** `deadline`: in ms since 1970. */
export async function shrink(outcome: Outcome, rule: string, play: Play, deadline: number): Promise<Outcome> {
  let smallest = outcome;
  // A success shifts the list, so the same index then has the next candidate.
  for (let index = 0; Date.now() < deadline;) {
    const actions = listSmallerSequences(smallest.tree.actions)[index];
    if (actions === undefined) break;
    const next = await play({ ...smallest.tree, actions });
    if (findViolations(next).some((violation) => violation.rule === rule)) smallest = next;
    else index += 1;
  }
  return smallest;
}

function listSmallerSequences(actions: readonly Action[]): (readonly Action[])[] {
  return actions.flatMap((action, index) => [
    actions.toSpliced(index, 1),
    ...listSmallerActions(action).map((smaller) => actions.with(index, smaller)),
  ]);
}

function listSmallerActions(action: Action): Action[] {
  if (action.kind === 'parallel')
    return listSmallerGroups(action.branches).map((branches) => ({ ...action, branches }));
  if (action.kind === 'map') return listSmallerGroups(action.rows).map((rows) => ({ ...action, rows }));
  if ('actor' in action) return listSmallerActors(action.actor).map((actor) => ({ ...action, actor }));
  return [];
}

/** Leaves at least one sequence, and no empty one. */
function listSmallerGroups(group: readonly (readonly Action[])[]): (readonly Action[])[][] {
  return group
    .flatMap((actions, index) => listSmallerSequences(actions).map((smaller) => group.with(index, smaller)))
    .map((smaller) => smaller.filter((actions) => actions.length > 0))
    .filter((smaller) => smaller.length > 0);
}

/** A reused action must stay equal to its original, so a predecessor keeps it until the replacement has lost it. */
function listSmallerActors(actor: Actor): Actor[] {
  const { actions, replacement } = actor;
  const own = listSmallerSequences(actions).map((smaller) => ({ ...actor, actions: smaller }));
  if (replacement === undefined) return own;
  const replacements = listSmallerActors(replacement).map((smaller) => ({ ...actor, replacement: smaller }));
  return [...replacements, ...own].filter(isReusedUnchanged);
}

function isReusedUnchanged({ actions, replacement }: Actor): boolean {
  if (replacement?.role !== 'deputy') return true;
  const originals = new Set(actions.map((action) => JSON.stringify(action)));
  return replacement.actions.every(
    (action) =>
      (action.kind === 'change' && action.way === 'readTool') || originals.has(JSON.stringify(action)),
  );
}
