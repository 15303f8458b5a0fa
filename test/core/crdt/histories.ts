/** Random histories of a few replicas: operations, and exchanges, many of them partial. */
import * as fc from 'fast-check';
import type { Json } from '../../../src/core/values/json';
import type { CausalContext } from '../../../src/core/crdt/causal-context';
import type { Knowledge } from '../../../src/core/crdt/knowledge';
import type { StringMap } from '../../../src/core/crdt/layered-map';
import { join, noKnowledge } from '../../../src/core/crdt/knowledge';
import { encodeContext, encodeKnowledge } from '../../../src/core/crdt/knowledge-json';
import { type Operation, ReplicaState } from '../../../src/core/crdt/replica';
import type { CrdtName } from '../../../src/core/crdt/types';
import { cases } from '../../support/size';
import { operationOf } from './operations';

/** 2023-11-14, in ms. */
export const T = 1_700_000_000_000;
const NAMES = ['facts', '__proto__'] as const;

/** Texts that cause errors in objects, sorting or encodings. */
export const ODD_TEXTS = [
  '__proto__',
  'constructor',
  'toString',
  'hasOwnProperty',
  '',
  ' ',
  '0',
  '1',
  '-1',
  'a:b',
  '"\\\n\u0000',
  'ключ',
  '鍵',
  'é',
  'e\u0301',
  '🦀',
  '\ud83e',
  '\udd80',
];
const LONG_TEXTS = ['x'.repeat(1000), '鍵'.repeat(1000)];

export const anyText = fc.oneof(
  { weight: 20, arbitrary: fc.constantFrom(...ODD_TEXTS) },
  { weight: 6, arbitrary: fc.string({ maxLength: 8, unit: 'binary' }) },
  { weight: 1, arbitrary: fc.constantFrom(...LONG_TEXTS) },
);

export const anyValue: fc.Arbitrary<Json> = fc.oneof(
  fc.constantFrom<Json>(null, true, 0, 1, '', 'yes', [], {}, [1, { a: [] }], { b: 1, a: 2 }),
  anyText,
  anyText.map((key): Json => Object.fromEntries([[key, 'x'.repeat(80)]])),
);

/** Step as small numbers. Each selects an option by its remainder. */
type Step = readonly [
  kind: number,
  replica: number,
  other: number,
  key: number,
  value: number,
  amount: number,
];

/** Description from which a history is made. */
export interface Plan {
  readonly replicas: readonly string[];
  readonly keys: readonly string[];
  readonly values: readonly Json[];
  readonly maxEntries: number;
  readonly steps: readonly Step[];
}

/** Result of a history. */
export interface History {
  readonly plan: Plan;
  readonly states: readonly ReplicaState[];
  /** Deltas of all operations that changed something, in order. */
  readonly deltas: readonly Knowledge[];
  /** Messages between replicas. */
  readonly messages: readonly Knowledge[];
}

/** Callbacks during a history. */
export interface Watch {
  before?(replica: ReplicaState, operation: Operation, now: number): void;
  applied?(replica: ReplicaState, operation: Operation, delta: Knowledge | undefined): void;
  /**
   * Called after a replica received something new. `source`: the replica that sent all its knowledge, or the
   * sent deltas.
   */
  exchanged?(to: ReplicaState, source: ReplicaState | readonly Knowledge[]): void;
  /** Called after each operation and exchange. */
  changed?(replica: ReplicaState): void;
}

export const anyPlan: fc.Arbitrary<Plan> = fc.record({
  replicas: fc.uniqueArray(anyText, { minLength: 2, maxLength: 4 }),
  keys: fc.uniqueArray(anyText, { minLength: 1, maxLength: 3 }),
  values: fc.array(anyValue, { minLength: 1, maxLength: 3 }),
  maxEntries: fc.constantFrom(1, 2, 1000),
  steps: fc.array(fc.tuple(fc.nat(15), fc.nat(3), fc.nat(3), fc.nat(2), fc.nat(2), fc.nat(9)), {
    minLength: 3,
    maxLength: 14,
    size: 'max',
  }),
});

/** Runs `plan` with operations of one kind of CRDT. */
export function play(plan: Plan, type: CrdtName, watch: Watch = {}): History {
  const { replicas, keys, values, maxEntries, steps } = plan;
  const states = replicas.map((id) => ReplicaState.create(id));
  const deltas: Knowledge[] = [];
  const messages: Knowledge[] = [];
  /** Selects what to send: everything, what a third replica lacks, or what `to` lacks. */
  const seenFor = (kind: number, to: ReplicaState, at: number): CausalContext =>
    kind === 11 ? new Map() : (kind === 12 ? pick(states, at) : to).context;
  const exchange = (kind: number, to: ReplicaState, from: ReplicaState, at: number, now: number): void => {
    const [delta, next] = deltas.length === 0 ? [] : [pick(deltas, at), pick(deltas, at + 1)];
    const source = kind < 13 || !delta || !next ? from : kind === 13 ? [delta, next] : [delta];
    const message = 'id' in source ? from.since(seenFor(kind, to, at)) : joinedDeltas(...source);
    messages.push(message);
    if (to.merge(message, now)) watch.exchanged?.(to, source);
    watch.changed?.(to);
  };
  for (const [index, [kind, by, other, key, value, amount]] of steps.entries()) {
    const mine = pick(states, by);
    const theirs = pick(states, other);
    // Clocks differ by up to 4 minutes and sometimes go back.
    const now = T + 60_000 * (by % states.length) + (amount > 7 ? -index : index);
    if (kind >= 9) {
      exchange(kind, mine, theirs, 7 * key + value + amount, now);
      continue;
    }
    const operation = operationOf(
      { type, name: kind === 0 ? NAMES[1] : NAMES[0] },
      {
        key: pick(keys, key),
        value: pick(values, value),
        amount: amount + 1,
        term: amount < 5 ? undefined : amount % 3,
        removes: kind >= 6,
        read: kind === 6 ? theirs : mine,
      },
    );
    watch.before?.(mine, operation, now);
    const delta = mine.apply(operation, now, maxEntries);
    if (delta !== undefined) deltas.push(delta);
    watch.applied?.(mine, operation, delta);
    watch.changed?.(mine);
  }
  return { plan, states, deltas, messages };
}

export function pick<Value>(values: readonly Value[], index: number): Value {
  const value = values[index % values.length];
  if (value === undefined) throw new RangeError('Expected at least one value, got none');
  return value;
}

export function joined(...parts: readonly Knowledge[]): Knowledge {
  const whole = noKnowledge('all');
  for (const part of parts) join(whole, part);
  return whole;
}

/** Joins parts of knowledge. Without parts, the result is empty. */
export function joinedDeltas(...parts: readonly Knowledge[]): Knowledge {
  const part = noKnowledge('keys');
  for (const one of parts) join(part, one);
  return part;
}

export function textOf(knowledge: Knowledge): string {
  return JSON.stringify(encodeKnowledge(knowledge));
}

export function contextText({ context }: Knowledge): string {
  return JSON.stringify(encodeContext(context));
}

/** Compares knowledge like {@link same} compares texts, but faster if it is equal. */
export function sameKnowledge(actual: Knowledge, expected: Knowledge, what: string): void {
  if (!isEqual(actual, expected)) same(textOf(actual), textOf(expected), what);
}

function isEqual(a: Knowledge, b: Knowledge): boolean {
  const contexts = [
    [a.context, b.context],
    [a.replaced, b.replaced],
    [a.leftOut, b.leftOut],
  ] as const;
  return (
    a.reach === b.reach &&
    contexts.every(([x, y]) => areEqual(x, y, (i, j) => areListsEqual(i, j))) &&
    areEqual(a.crdts, b.crdts, (x, y) => areEqual(x, y, (i, j) => areEqual(i, j, areListsEqual)))
  );
}

function areEqual<Value>(
  a: StringMap<Value>,
  b: StringMap<Value>,
  isSame: (a: Value, b: Value) => boolean,
): boolean {
  if (a.size !== b.size) return false;
  for (const [key, value] of a) {
    const other = b.get(key);
    if (other === undefined || !isSame(value, other)) return false;
  }
  return true;
}

function areListsEqual(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((item, index) => item === b[index]);
}

/** Throws a one-line message if two texts differ. */
export function same(actual: string, expected: string, what: string): void {
  if (actual === expected) return;
  let at = 0;
  while (actual[at] === expected[at]) at += 1;
  const from = Math.max(0, at - 60);
  throw new Error(
    `${what}: from character ${at} on …${actual.slice(from, at + 60)}… is not …${expected.slice(from, at + 60)}…`,
  );
}

const { CADRE_LAW_CASES, CADRE_LAW_SEED } = process.env;
/**
 * Seed of the random cases. It is fixed in `npm test`, and new in each run with `--soak` and
 * `npm run laws`.
 */
const SEED = Number(
  CADRE_LAW_SEED ?? (CADRE_LAW_CASES === undefined ? cases(1, 1).seed : undefined) ?? Date.now() % 1_000_000,
);

/** Returns random plans. All laws share them, because making them takes the most time. */
export function somePlans(count: number): Promise<readonly Plan[]> {
  return fc.sample(anyPlan, { numRuns: count, seed: SEED });
}

/**
 * Returns a short description of the first plan for which `check` throws, or an empty text. CADRE_LAW_SEED
 * repeats the case.
 */
export async function failureIn(plans: readonly Plan[], check: (plan: Plan) => void): Promise<string> {
  for (const plan of plans) {
    const reason = reasonOf(() => check(plan));
    if (reason === undefined) continue;
    const shrunk = await fc
      .assert(fc.property(anyPlan, check), { numRuns: plans.length, seed: SEED })
      .then(() => JSON.stringify(plan), String);
    return `CADRE_LAW_SEED=${SEED}: ${reason}\n${shrunk.slice(0, 2000)}`;
  }
  return '';
}

/** Returns the message of the error that `act` throws. */
export function reasonOf(act: () => void): string | undefined {
  try {
    act();
    return undefined;
  } catch (error) {
    return String(error);
  }
}
