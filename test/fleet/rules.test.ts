import type { Attempt } from './attempts';
import type { Fault } from './faults';
import type { Part } from './program';
import { FAILURE_RULE, RULES, USUAL_MEDIAN, checkMedian } from './rules';
import { Dossier } from './world';

const SECOND = 1000;

/** All times of these helpers are in s. */
function attempt(number: number, machine: string, start: number, more: Partial<Attempt> = {}): Attempt {
  return { task: 'job1', step: 's1', number, machine, scheduled: 0, start: start * SECOND, ...more };
}

function fault(kind: Fault['kind'], machine: string | undefined, start: number, length = 1): Fault {
  return {
    kind,
    ...(machine && { machine }),
    start: start * SECOND,
    end: (start + length) * SECOND,
    open: 1,
  };
}

function isExcused(attempts: readonly Attempt[], faults: readonly Fault[], timedOut = ['s1']): boolean {
  const job = { id: 'job1', parts: [], customer: 'customer1' };
  const failure = { type: 'TimedOut', message: 'Timed out: HEARTBEAT' };
  const ended = { job, task: job.id, start: 0, end: 400 * SECOND, failure, timedOut };
  const others = { dossier: new Dossier(job), completed: new Set<string>(), ahead: [], throttled: [] };
  return RULES[FAILURE_RULE]?.({ ended, attempts, faults, ...others }).length === 0;
}

describe('a timeout', () => {
  const [first, second, third] = [attempt(1, 'a', 10), attempt(2, 'b', 100), attempt(3, 'c', 200)];
  const attempts = [first, second, third];
  const [killA, killB, killC] = [fault('kill', 'a', 11), fault('kill', 'b', 101), fault('kill', 'c', 201)];
  const kills = [killA, killB, killC];

  test.each([
    ['a kill of its machine', killB],
    ['a long freeze of its machine', fault('freeze', 'b', 101, 20)],
    ['a long partition of its machine', fault('partition', 'b', 101, 20)],
    ['a long pause of the server', fault('server pause', undefined, 101, 20)],
  ])('is excused if two attempts are killed, and the other meets %s', (_name, one) => {
    expect(isExcused(attempts, [killA, one, killC])).toBe(true);
  });

  test.each([
    ['a kill of another machine', fault('kill', 'a', 101)],
    ['a kill before it starts', fault('kill', 'b', 50)],
    ['a kill after the next attempt has started', fault('kill', 'b', 250)],
    ['a short freeze', fault('freeze', 'b', 101, 9)],
    ['a password rotation, for which steps wait', fault('password rotation', undefined, 101, 20)],
    ['a rollback', fault('rollback', undefined, 101, 20)],
    ['an outage of the bucket, for which steps wait', fault('bucket outage', undefined, 101, 20)],
  ])('is not excused if one attempt meets only %s', (_name, one) => {
    expect(isExcused(attempts, [killA, one, killC])).toBe(false);
  });

  test('is not excused by a kill after the attempt has ended', () => {
    const ended = { ...second, end: 105 * SECOND };
    expect(isExcused([first, ended, third], [killA, fault('kill', 'b', 150), killC])).toBe(false);
  });

  test('is not excused by one fault that takes two attempts', () => {
    expect(isExcused(attempts, [fault('server pause', undefined, 11, 100), killC])).toBe(false);
  });

  test('is not excused by a retry that was handed back, since that does not count', () => {
    expect(isExcused([first, { ...second, thrown: 'HandedBack' }, third], kills)).toBe(false);
  });

  test('is not excused by faults that hit another step', () => {
    const other = attempt(1, 'a', 300, { step: 's2' });
    expect(isExcused([...attempts, other], kills, ['s2'])).toBe(false);
    expect(isExcused([...attempts, other], kills, ['s1', 's2'])).toBe(false);
  });

  test('is not excused if no step has timed out', () => {
    expect(isExcused(attempts, kills, [])).toBe(false);
  });

  test('is excused if the first attempt never began, and any machine was stalled meanwhile', () => {
    expect(isExcused([second, third], [fault('freeze', 'a', 0, 30), killB, killC])).toBe(true);
    expect(isExcused([second, third], [killB, killC, fault('freeze', 'a', 300, 30)])).toBe(false);
  });
});

test.each([
  [['completed'], 0],
  [[], 1],
  [['failed'], 1],
  [['completed', 'completed'], 1],
])('a completed background job with the notices %j has %i violations', (notices, count) => {
  const job = { id: 'job1', parts: [], customer: 'customer1', startedIn: 'thread1' };
  const ended = { job, task: job.id, start: 0, end: 0, used: [] };
  const dossier = Object.assign(new Dossier(job), { notices });
  const others = { attempts: [], faults: [], completed: new Set<string>(), ahead: [], throttled: [] };
  const rule = RULES['the end of a background job reaches its thread exactly once'];
  expect(rule?.({ ended, dossier, ...others })).toHaveLength(count);
});

test.each([
  ['+a +caught -caught +b -b -a', 1, []],
  ['+a +caught -caught +b -a -b', 1, ['a,b']],
  ['+a +caught +b -caught -b -a', 1, ['b before the undo of caught']],
  ['+a +caught +b -caught -b -a', 31, []],
])('the effects %s, %i s apart, break the order of undos in %j', (order, seconds, expected) => {
  const parts: Part[] = [
    { kind: 'book', id: 'a' },
    { kind: 'book', id: 'caught', fails: 'after', isCaught: true },
    { kind: 'book', id: 'b', fails: 'after' },
  ];
  const job = { id: 'job1', parts, customer: 'customer1' };
  const dossier = new Dossier(job);
  for (const [index, text] of order.split(' ').entries()) {
    const what = text.startsWith('+') ? 'done' : 'undone';
    const by = { job: job.id, key: text, attempt: 1, resolutions: 0, machine: 'a' };
    dossier.effects.push({ ...by, id: text.slice(1), what, at: index * seconds * SECOND });
  }
  const ended = { job, task: job.id, start: 0, end: 0 };
  const others = { attempts: [], faults: [], completed: new Set<string>(), ahead: [], throttled: [] };
  const rules = Object.entries(RULES).filter(([name]) =>
    /^(effects are|a caught failure is) undone/.test(name),
  );
  expect(rules.flatMap(([, rule]) => rule({ ended, dossier, ...others }))).toEqual(expected);
});

describe('the median duration', () => {
  const jobs = (...ratios: number[]) =>
    ratios.map((ratio) => ({ start: 0, end: ratio * USUAL_MEDIAN * SECOND }));

  test('may be three times the usual one, however long single tasks take', () => {
    expect(checkMedian(jobs(60, 1, 3), { used: 4, idle: 4 })).toEqual([]);
  });

  test.each([
    ['uses two cores', { used: 2, idle: 0 }],
    ['mostly waits', { used: 0.2, idle: 1.8 }],
    ['cannot measure its cores', undefined],
  ])('is reported if it is four times the usual one, and the fleet %s', (_name, cores) => {
    expect(checkMedian(jobs(4, 0, 4), cores)).toEqual([
      'The median task took 208 s, more than 3 times the usual 52 s',
    ]);
  });

  test('may be twice as long again if other programs take one of two cores', () => {
    expect(checkMedian(jobs(6), { used: 1, idle: 0 })).toEqual([]);
    expect(checkMedian(jobs(7), { used: 1, idle: 0 })).toHaveLength(1);
  });
});
