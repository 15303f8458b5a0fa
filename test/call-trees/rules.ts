/** The rules that the reads and the save of a tree must keep. */
import { isDeepStrictEqual } from 'node:util';
import { OWNERS, type Owner, type View, type Views } from './collections';
import type { Read } from './journal';
import { type Oracle, type Past, consultOracle } from './oracle';
import { KEYS, type Key, type Tree } from './tree';

export interface Outcome {
  readonly tree: Tree;
  readonly reads: readonly Read[];
  /** The collections as a later task reads them. */
  readonly saved: Views;
  readonly failure?: string;
  readonly wasResumed?: boolean;
}

export interface Violation {
  readonly rule: string;
  readonly detail: string;
}

/** One view, with all that is needed to judge it. */
interface Subject {
  readonly view: View;
  /** The id of the read. Absent for the saved knowledge. */
  readonly id?: number;
  readonly past: Past;
  readonly owner: Owner;
  readonly outcome: Outcome;
  readonly oracle: Oracle;
}

/** Each rule returns its faults. */
const RULES: Readonly<Record<string, (subject: Subject) => string[]>> = {
  'an agent sees every change that happened before it': ({ id, view, past }) =>
    id === undefined ? [] : listMissing(view, past),

  'an agent sees no change that happens after it': ({ id, view, oracle }) =>
    view.log
      .filter((other) => id !== undefined && (other === id || oracle.pasts.get(other)?.all.has(id)))
      .map((other) => `has #${other}`),

  'an agent sees no change of a failed step': ({ id, view, past }) =>
    view.log.filter((other) => id !== undefined && past.lost.has(other)).map((other) => `has #${other}`),

  'each repetition of a read returns the same values': ({ id, view, owner, outcome }) =>
    outcome.reads
      .filter((read) => read.id === id && !isDeepStrictEqual(read.views[owner], view))
      .map((read) => `is later ${JSON.stringify(read.views[owner])}`),

  'the task saves exactly the changes of the work that it keeps': (subject) => {
    const { id, view, past } = subject;
    if (id !== undefined) return [];
    // The save at a budget includes the completed calls of a caller that fails later.
    const mayStay = (other: number) =>
      past.kept.has(other) || (wasSavedAtBudget(subject) && !past.lost.has(other));
    const extra = view.log.filter((other) => !mayStay(other));
    return [...listMissing(view, past), ...extra.map((other) => `has #${other}`)];
  },

  'each change counts once': ({ view: { log, counter } }) =>
    new Set(log).size === log.length && counter === log.length
      ? []
      : [`counts ${counter} for [${log.join()}]`],

  'a log has the changes of one save in the order of cause and effect': (subject) =>
    subject.view.log.flatMap((first, index, log) =>
      log
        .slice(index + 1)
        .filter((second) => isBefore(subject, second, first) && isSavedTogether(subject, first, second))
        .map((second) => `has #${first} before #${second}`),
    ),

  'a write replaces the values that it saw': (subject) =>
    KEYS.flatMap((key) => {
      const { map, lastWriteMap, set } = subject.view;
      const allowed = listUnreplaced(subject, key, 'set', mustReplace);
      const stale = (values: readonly (number | undefined)[]) =>
        values.filter((value) => value !== undefined && !allowed.includes(value));
      return [
        ...stale(map[key] ?? []).map((value) => `has ${key} = #${value} in the map`),
        ...stale([lastWriteMap[key]]).map((value) => `has ${key} = #${value} in the lastWriteMap`),
        ...(set.includes(key) && allowed.length === 0 ? [`has ${key} in the set`] : []),
      ];
    }),

  'a value stays until a write replaces it': (subject) =>
    KEYS.flatMap((key) => {
      const { map, lastWriteMap, set } = subject.view;
      const required = listUnreplaced(subject, key, 'set', mayReplace);
      const missing = required.filter((value) => !map[key]?.includes(value));
      // In a lastWriteMap, a removal can also win over a concurrent write.
      const mayBeEmpty =
        listUnreplaced(subject, key, 'delete', mustReplace).length > 0 ||
        listUnreplaced(subject, key, 'set', mustReplace).length === 0;
      return [
        ...missing.map((value) => `lacks ${key} = #${value} in the map`),
        ...(lastWriteMap[key] === undefined && !mayBeEmpty ? [`lacks ${key} in the lastWriteMap`] : []),
        ...(!set.includes(key) && required.length > 0 ? [`lacks ${key} in the set`] : []),
      ];
    }),
};

export function findViolations(outcome: Outcome): Violation[] {
  if (outcome.failure !== undefined) return [{ rule: 'the task completes', detail: outcome.failure }];
  const oracle = consultOracle(outcome.tree);
  const violations: Violation[] = [];
  for (const [id, past] of oracle.pasts) {
    const views = findViews(outcome, id);
    if (views === undefined) violations.push({ rule: 'each action runs', detail: `#${id} has not run` });
    for (const owner of OWNERS) {
      const view = views?.[owner];
      if (view !== undefined) violations.push(...judge({ view, id, past, owner, outcome, oracle }));
    }
  }
  for (const owner of OWNERS)
    violations.push(...judge({ view: outcome.saved[owner], past: oracle.end, owner, outcome, oracle }));
  return violations;
}

function judge(subject: Subject): Violation[] {
  const { id, owner, view } = subject;
  const name = id === undefined ? `The saved knowledge of the ${owner}` : `The read #${id} of the ${owner}`;
  return Object.entries(RULES).flatMap(([rule, listFaults]) => {
    const faults = [...new Set(listFaults(subject))];
    return faults.length === 0
      ? []
      : [{ rule, detail: `${name} ${faults.join(', ')}: ${JSON.stringify(view)}` }];
  });
}

function findViews({ reads }: Outcome, id: number): Read['views'] | undefined {
  return reads.find((read) => read.id === id)?.views;
}

function listMissing({ log }: View, { kept }: Past): string[] {
  return [...kept].filter((id) => !log.includes(id)).map((id) => `lacks #${id}`);
}

/** Returns the visible changes of a key that no other visible change replaces. */
function listUnreplaced(
  subject: Subject,
  key: Key,
  operation: 'set' | 'delete',
  replaces: (subject: Subject, later: number, earlier: number) => boolean,
): number[] {
  const { changes } = subject.oracle;
  const visible = subject.view.log.filter((id) => changes.get(id)?.key === key);
  return visible
    .filter((id) => changes.get(id)?.operation === operation)
    .filter((id) => !visible.some((other) => other !== id && replaces(subject, other, id)));
}

function isRemadeAfter({ oracle }: Subject, remade: number, discarded: number): boolean {
  return oracle.remade.get(remade)?.has(discarded) === true;
}

function isBefore(subject: Subject, earlier: number, later: number): boolean {
  return (
    subject.oracle.pasts.get(later)?.kept.has(earlier) === true && !isRemadeAfter(subject, earlier, later)
  );
}

/** A change can also see a concurrent one, which only its read shows. */
function mustReplace(subject: Subject, later: number, earlier: number): boolean {
  const seen = findViews(subject.outcome, later)?.[subject.owner]?.log ?? [];
  return (
    isBefore(subject, earlier, later) || (seen.includes(earlier) && !isRemadeAfter(subject, earlier, later))
  );
}

function mayReplace(subject: Subject, later: number, earlier: number): boolean {
  const { pasts, reuses } = subject.oracle;
  // Discarded work is before a change even if that change does not see it.
  const follows = (one: number, other: number) =>
    mustReplace(subject, one, other) || pasts.get(one)?.all.has(other) === true;
  if (follows(later, earlier)) return true;
  // A reused change also follows the earlier changes of its replacement.
  if (reuses.get(later)?.kept.has(earlier) || isRemadeAfter(subject, later, earlier)) return true;
  // A save replaces the concurrent values that the team has by then.
  return !follows(earlier, later) && !isSavedTogether(subject, later, earlier);
}

/** Rows save before their task, and so does an execution that reaches its budget. */
function isSavedTogether(subject: Subject, first: number, second: number): boolean {
  const { rows } = subject.oracle;
  return !wasSavedAtBudget(subject) && rows.get(first) === rows.get(second);
}

/** A user's memory is saved only when the task completes. */
function wasSavedAtBudget({ outcome, owner }: Subject): boolean {
  return outcome.wasResumed === true && owner === 'team';
}
