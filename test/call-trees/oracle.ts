/** Derives from a tree alone what happened before each read. It knows nothing of steps, rounds or histories. */
import { assertNever } from '../../src/core/values/json';
import { type Action, type Actor, type Change, type Tree, isUndoable, listActions } from './tree';

/** The changes before a point of the tree, by their ids. */
export interface Past {
  /** A read must see these changes. */
  readonly kept: ReadonlySet<number>;
  /** A read must not see these changes, because their step has failed. */
  readonly lost: ReadonlySet<number>;
  /** All changes, including the discarded or undone calls of a failed caller. A read may see those. */
  readonly all: ReadonlySet<number>;
}

export interface Oracle {
  /** The past of each read, by the id of its change, voter or arbiter. */
  readonly pasts: ReadonlyMap<number, Past>;
  /** For each change that a replacement reuses, its past in that replacement. */
  readonly reuses: ReadonlyMap<number, Past>;
  /** A replacement makes the change of a reused tool again. For each such change, the discarded ones that it then follows. */
  readonly remade: ReadonlyMap<number, ReadonlySet<number>>;
  readonly changes: ReadonlyMap<number, Change>;
  /** For each change in a map, its row. Each row saves separately from its task. */
  readonly rows: ReadonlyMap<number, readonly Action[]>;
  /** The past of the task's end. */
  readonly end: Past;
}

const START: Past = { kept: new Set(), lost: new Set(), all: new Set() };

export function consultOracle(tree: Tree): Oracle {
  const pasts = new Map<number, Past>();
  const reuses = new Map<number, Past>();
  const remade = new Map<number, ReadonlySet<number>>();
  const rows = new Map<number, readonly Action[]>();

  function walk(actions: readonly Action[], past: Past): Past {
    return actions.reduce((before, action) => walkAction(action, before), past);
  }

  function walkAction(action: Action, past: Past): Past {
    switch (action.kind) {
      case 'change':
        (pasts.has(action.id) ? reuses : pasts).set(action.id, past);
        return keep(past, action.id);
      case 'call':
      case 'handoff':
        return walkActor(action.actor, past);
      case 'parallel':
        return join([past, ...action.branches.map((branch) => walk(branch, past))]);
      case 'map':
        for (const row of action.rows) for (const { id } of listChanges(row)) rows.set(id, row);
        return join([past, ...action.rows.map((row) => walk(row, past))]);
      case 'vote':
        for (const id of [...action.voters, action.arbiter])
          if (id !== undefined && !pasts.has(id)) pasts.set(id, past);
        return past;
      case 'stumble':
        return past;
      default:
        return assertNever(action);
    }
  }

  function walkActor(actor: Actor, past: Past): Past {
    const end = walk(actor.actions, past);
    if (!actor.fails) return end;
    const lost = listOwnChanges(actor.actions).map(({ id }) => id);
    const failed = { kept: past.kept, lost: new Set([...end.lost, ...lost]), all: end.all };
    if (actor.replacement === undefined) return failed;
    const replaced = walkActor(actor.replacement, failed);
    const discarded = new Set([...end.all].filter((id) => !replaced.kept.has(id)));
    for (const id of lost) if (replaced.kept.has(id)) remade.set(id, discarded);
    return replaced;
  }

  const end = walk(tree.actions, START);
  const changes = new Map(listChanges(tree.actions).map((change) => [change.id, change]));
  return { pasts, reuses, remade, changes, rows, end };
}

function keep({ kept, lost, all }: Past, id: number): Past {
  return {
    kept: new Set([...kept, id]),
    lost: new Set([...lost].filter((other) => other !== id)),
    all: new Set([...all, id]),
  };
}

/** Returns the past after parallel branches. A change that one of them has reused is no longer lost. */
function join(pasts: readonly Past[]): Past {
  const collect = (field: keyof Past) => pasts.flatMap((past) => [...past[field]]);
  const kept = new Set(collect('kept'));
  return { kept, lost: new Set(collect('lost').filter((id) => !kept.has(id))), all: new Set(collect('all')) };
}

function listChanges(actions: readonly Action[]): Change[] {
  return listActions(actions).filter((action) => action.kind === 'change');
}

/** Returns the changes of an actor's own step. A tool with a compensation is a separate step. */
function listOwnChanges(actions: readonly Action[]): Change[] {
  return actions.flatMap((action) => {
    if (action.kind === 'parallel') return action.branches.flatMap(listOwnChanges);
    return action.kind === 'change' && !isUndoable(action) ? [action] : [];
  });
}
