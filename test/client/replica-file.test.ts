// Saves and loads replicas in Node.js. Each save leaves a claim in the machine's temporary folder.
import { Replica } from '../../src/client/crdt';

const T = 1_700_000_000_000;

function load(file: string): Replica {
  return Replica.load(JSON.parse(file), { now: () => T });
}

function create(): Replica {
  return Replica.create('laptop', { now: () => T });
}

/** Loads the file, increments a counter, and saves the file. */
function run(file: string): string {
  const replica = load(file);
  replica.knowledge.counter('runs').increment();
  return JSON.stringify(replica);
}

function meet(...replicas: Replica[]): number[] {
  for (const to of replicas) for (const from of replicas) to.merge(from.delta(to.seen));
  return replicas.map(({ knowledge }) => knowledge.counter('runs').value());
}

test('a file does not grow with the number of runs that write to it', () => {
  let file = run(JSON.stringify(create()));
  const { length } = file;
  for (let runs = 2; runs <= 99; runs += 1) file = run(file);
  expect(Object.values(load(file).versionVector)).toEqual([99]);
  expect(load(file).knowledge.counter('runs').value()).toBe(99);
  // Three numbers gain a digit, and times within the same millisecond need one more.
  expect(file.length).toBeLessThan(length + 10);
});

test('reading a file does not change its id', () => {
  const file = run(JSON.stringify(create()));
  expect(load(file).knowledge.counter('runs').value()).toBe(1);
  expect(Object.values(load(run(file)).versionVector)).toEqual([2]);
});

test('copies of a file, and the replica that saved it, write with their own ids', () => {
  const saved = create();
  saved.knowledge.counter('runs').increment();
  const file = JSON.stringify(saved);
  const replicas = [load(file), saved, load(file), load(file)];
  for (const { knowledge } of replicas) knowledge.counter('runs').increment(10);
  expect(new Set(replicas.map(({ id }) => id)).size).toBe(4);
  expect(meet(...replicas)).toEqual([41, 41, 41, 41]);
});

test('a file that is restored from a backup loses neither earlier nor later writes', () => {
  const backup = run(JSON.stringify(create()));
  const other = load(run(run(backup)));
  const restored = load(run(run(backup)));
  expect(meet(other, restored)).toEqual([5, 5]);
});

test('knowledge that a run has shared counts, even if the run never saved its file', () => {
  const file = run(JSON.stringify(create()));
  const crashed = load(file);
  crashed.knowledge.counter('runs').increment();
  const other = Replica.create('other', { now: () => T });
  other.merge(crashed.delta());
  const next = load(file);
  next.knowledge.counter('runs').increment();
  expect(meet(next, other)).toEqual([3, 3]);
});

test('a replica takes a new id if it receives more under its id than it wrote', () => {
  const file = run(JSON.stringify(create()));
  const [a, b] = [load(file), load(file)];
  a.knowledge.counter('runs').increment();
  b.merge(a.delta(b.seen));
  expect(b.id).not.toBe(a.id);
  b.knowledge.counter('runs').increment();
  expect(meet(a, b)).toEqual([3, 3]);
});
