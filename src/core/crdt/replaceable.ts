import { covers } from './causal-context';
import { type ContextJson, decodeContext } from './knowledge-json';
import { type Sibling, dotOf } from './sibling';

/** The saved values under a key of a `map` or a `multiValueRegister`, when an agent read that key. */
export interface SavedRead {
  /** All of them. A later view of the task shows any other value next to the agent's write. */
  readonly found: ContextJson;
  /** Those that the agent got, because no unsaved write hid them. The task's save replaces these. */
  readonly shown: ContextJson;
}

/** The saved values that a task may replace under one key of a `map` or a `multiValueRegister`. The others stay. */
export interface Replaceable {
  /** The start of the task, in ms since 1970. It replaces the values that were written until then. */
  readonly until: number;
  /** The later values that it replaces too. */
  readonly writes: ContextJson;
}

/** Returns a function that is true for the saved values that stay. Throws InputInvalid. */
export function selectIrreplaceable({ until, writes }: Replaceable): (saved: Sibling) => boolean {
  const named = decodeContext(writes, '`replaces.writes`');
  return (saved) => saved[2] > until && !covers(named, ...dotOf(saved));
}
