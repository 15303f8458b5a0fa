// Runs `npm run demo` on a real server with three worker processes, and kills the leader. Then tests the demo's checks
// with copies of that run in which one value at a time is changed.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { INVARIANTS } from '../../examples/one-system/invariants';
import type { LoggedTaskEvent } from '../../src/core/event-log/projection';
import { Cli, type Ended, ROOT, sane } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

const EXAMPLE = join(ROOT, 'examples', 'one-system');
const folder = new TemporaryFolder();
const evidenceFile = join(folder.path, 'evidence.json');

/** Parts of the evidence that the tests change. */
interface Evidence {
  workers: number;
  leader: { term: number; past: { term: number; to: number }[]; leader: { identity: string; since: number } };
  tasks: Record<'issue' | 'printing', LoggedTaskEvent[]>;
  breaker: { changes: { time: number; kind: string }[] };
  knowledge: { crdts: { name: string; value: unknown }[] };
  check: { agree: boolean };
  laptop: { versionVector: Record<string, number>; facts: string[] };
  ledger: Record<'effects' | 'undone', { key: string }[]> & { model: { at: number; failed: boolean }[] };
}

let server: DevServer | undefined;
let ended: Ended;

beforeAll(async () => {
  server = await startDevServer();
  ended = await Cli.at(server, folder).spawn(process.execPath, [
    join(EXAMPLE, 'demo.js'),
    '--evidence',
    evidenceFile,
  ]).ended;
});

afterAll(async () => {
  await server?.stop();
  folder.remove();
});

const readEvidence = (): Evidence => JSON.parse(readFileSync(evidenceFile, 'utf8')) as Evidence;
const lines = (): string[] => ended.stdout.trimEnd().split('\n');

test('one run uses all patterns, and all invariants hold', () => {
  sane(ended);
  expect({ code: ended.code, stderr: ended.stderr }).toMatchObject({ code: 0 });
  const checks = lines().filter((line) => /^[✓✗]/.test(line));
  expect(checks).toHaveLength(Object.keys(INVARIANTS).length);
  expect(checks.every((line) => line.startsWith('✓'))).toBe(true);
});

test('the output has fewer than forty lines, in the order of time', () => {
  expect(lines().length).toBeLessThan(40);
  const times = lines().flatMap((line) => /^ *(\d+\.\d)s {2}/.exec(line)?.[1] ?? []);
  expect(times.length).toBeGreaterThan(15);
  expect(times.map(Number)).toEqual(times.map(Number).toSorted((a, b) => a - b));
});

test.each([
  ['two leaders', /leader +worker \d+ leads in term (\d+)[^]*leader +worker (?!\1)\d+ leads in term \d+/],
  [
    'a leader that was lost with a decision',
    /was lost with the leader[^]*archive is assigned to reporter in term/,
  ],
  ['steps that went on at another worker', /lost with their worker and started again on another/],
  ['a breaker that opened and recovered', /model opens for all workers[^]*half-open[^]*model closes/],
  ['steps that waited for it', /6 steps wait for the breaker model/],
  ['a saga that was undone', /print failed[^]*print, charge, reserve undone/],
  [
    'a disconnected laptop',
    /laptop +offline, changes[^]*laptop +is online again[^]*Buoys of spring, Tides of spring/,
  ],
])('the output shows %s', (_what, pattern) => {
  expect(ended.stdout).toMatch(pattern);
});

test('the leader was busy when it was killed', () => {
  const { tasks } = readEvidence();
  expect(tasks.issue.filter(({ type }) => type === 'leaderWorkReturned').length).toBeGreaterThan(0);
  expect(tasks.issue.filter(({ type }) => type === 'stepRetried').length).toBeGreaterThan(0);
});

test('the evidence gives the same output again, without a server', () => {
  const { status, stdout } = spawnSync(process.execPath, [join(EXAMPLE, 'tell.js'), evidenceFile]);
  expect(stdout.toString()).toBe(ended.stdout);
  expect(status).toBe(0);
});

test('a broken invariant is reported, and the exit code is 1', () => {
  const evidence = readEvidence();
  evidence.ledger.effects.pop();
  const file = folder.write('changed.json', JSON.stringify(evidence));
  const { status, stdout } = spawnSync(process.execPath, [join(EXAMPLE, 'tell.js'), file]);
  expect(stdout.toString()).toContain('✗ each effect happened once: ');
  expect(status).toBe(1);
});

/** Returns the first event of `type`. */
function eventOf(
  events: LoggedTaskEvent[],
  type: LoggedTaskEvent['type'],
): LoggedTaskEvent & { term: number } {
  const found = events.find((event) => event.type === type);
  if (found === undefined) throw new Error(`There is no ${type}`);
  return found as LoggedTaskEvent & { term: number };
}

/** For each invariant: a change that breaks it, and the expected message. */
const BROKEN: readonly [keyof typeof INVARIANTS, string, RegExp, (evidence: Evidence) => void][] = [
  [
    'each effect happened once',
    'an effect that happened twice',
    /had its effect 2 times/,
    ({ ledger }) => ledger.effects.push({ ...(ledger.effects[0] as { key: string }) }),
  ],
  [
    'each effect happened once',
    'an effect that was not taken back',
    /was undone 0 times, expected 1/,
    ({ ledger }) => ledger.undone.pop(),
  ],
  [
    'each effect happened once',
    'an effect of nobody',
    /had an effect, but belongs to no completed step/,
    ({ ledger }) => ledger.effects.push({ key: 'other' }),
  ],
  [
    'completed steps do not run again',
    'a step that ends a second time',
    /: stepCompleted after it was completed/,
    ({ tasks }) => tasks.issue.push(eventOf(tasks.issue, 'stepCompleted')),
  ],
  [
    'terms only increase',
    'a lower term',
    /came after term/,
    ({ leader }) => {
      leader.term = (leader.past[0]?.term ?? 0) - 1;
    },
  ],
  [
    'terms only increase',
    'a leader before its predecessor was over',
    /started before the previous term had ended/,
    ({ leader }) => {
      leader.leader.since = (leader.past[0]?.to ?? 0) - 1;
    },
  ],
  [
    'decisions of old terms are ignored',
    'a result of the old term',
    /aggregated in term \d+, after term/,
    ({ tasks, leader }) => {
      eventOf(tasks.issue, 'aggregated').term = leader.past.at(-1)?.term ?? 0;
    },
  ],
  [
    'decisions of old terms are ignored',
    'a decision of a term that nobody led',
    /which had no leader/,
    ({ tasks }) => {
      eventOf(tasks.issue, 'planned').term = 1;
    },
  ],
  [
    'the saga is undone in reverse order',
    'an undoing in the order of the starts',
    /reserve, charge, print, expected print, charge, reserve/,
    ({ tasks }) => {
      const undoing = tasks.printing.filter(({ type }) => type.startsWith('compensat')).toReversed();
      tasks.printing = [...tasks.printing.filter((event) => !undoing.includes(event)), ...undoing];
    },
  ],
  [
    'a half-open breaker allows only test calls',
    'a second call while it is half-open',
    /2 calls in a half-open phase/,
    ({ breaker, ledger }) => {
      const at = breaker.changes.find(({ kind }) => kind === 'halfOpen')?.time ?? 0;
      ledger.model.push({ at, failed: false });
    },
  ],
  [
    'a half-open breaker allows only test calls',
    'a breaker that does not close again',
    /the breaker is halfOpen/,
    ({ breaker }) => breaker.changes.pop(),
  ],
  [
    'all replicas agree',
    'a laptop that lacks something',
    /the laptop has other knowledge/,
    ({ laptop }) => {
      laptop.versionVector = {};
    },
  ],
  [
    'all replicas agree',
    'something that an undone step learnt',
    /facts of steps that were undone: stock has paper/,
    ({ knowledge }) => {
      const facts = knowledge.crdts.find(({ name }) => name === 'facts');
      if (facts !== undefined) facts.value = [...(facts.value as string[]), 'stock has paper'];
    },
  ],
];

test.each(BROKEN)('"%s" does not hold with %s', (name, _what, words, change) => {
  const evidence = readEvidence();
  expect(INVARIANTS[name](evidence).problems).toEqual([]);
  change(evidence);
  expect(INVARIANTS[name](evidence).problems.join('\n')).toMatch(words);
});

test('there is a test that breaks each invariant', () => {
  expect(new Set(BROKEN.map(([name]) => name))).toEqual(new Set(Object.keys(INVARIANTS)));
});
