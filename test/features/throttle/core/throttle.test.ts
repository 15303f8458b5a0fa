import * as fc from 'fast-check';
import {
  type Claim,
  IDLE_THROTTLE,
  LEASE,
  type ThrottleReply,
  answerReport,
  checkReport,
} from '../../../../src/features/throttle/core/throttle';
import { cases } from '../../../support/size';

/** Returns a function that sends a report to a new throttle. */
function open(limits: Pick<Claim, 'atOnce' | 'perSecond'>) {
  let state = IDLE_THROTTLE;
  let turns = 0;
  return (now: number, worker: string, claims: Claim[], turn = (turns += 1)): ThrottleReply => {
    const report = { worker, turn, claims: claims.map((claim) => ({ ...limits, ...claim })) };
    const [after, reply] = answerReport(state, report, now, () => 0.5);
    state = JSON.parse(JSON.stringify(after)) as typeof state;
    return reply;
  };
}

const asks = (id: string): Claim => ({ id, patience: 2000 });
const ended = (id: string): Claim => ({ id, ended: true, calledAgo: 0 });
const STAYS = { granted: {}, refused: {} };

test('a permit lasts as long as its worker reports, and returns when it is silent', () => {
  const report = open({ atOnce: 1 });
  expect(report(0, 'a', [asks('1')]).granted).toEqual({ 1: 0 });
  for (let now = 5000; now <= 90_000; now += 5000) {
    report(now, 'a', [{ id: '1' }]);
    expect(report(now, 'b', [asks(`${now}`)]).granted).toEqual({});
  }
  expect(report(90_000 + LEASE - 1, 'b', [asks('x')]).granted).toEqual({});
  expect(report(90_000 + LEASE, 'b', [asks('y')]).granted).toEqual({ y: 0 });
});

test('an overtaken report does not free a permit', () => {
  const report = open({ atOnce: 1 });
  report(0, 'a', [asks('1')], 2);
  report(1, 'a', [], 1);
  expect(report(2, 'b', [asks('1')]).granted).toEqual({});
});

test('a permit that the throttle does not know counts again', () => {
  const report = open({ atOnce: 1 });
  report(0, 'a', [{ id: '1' }]);
  expect(report(1, 'b', [asks('2')]).granted).toEqual({});
});

test('a permit counts if the throttle has its claim in line, as after a replay with other rules', () => {
  const report = open({ atOnce: 1 });
  report(0, 'a', [asks('1')]);
  expect(report(1, 'b', [asks('2')])).toEqual(STAYS);
  expect(report(5000, 'b', [{ id: '2' }])).toEqual({ granted: { 2: 0 }, refused: {} });
  expect(report(5001, 'a', [ended('1'), asks('3')]).granted).toEqual({});
});

test('permits go to compensations first, and then in order across workers', () => {
  const report = open({ atOnce: 1 });
  report(0, 'a', [asks('1')]);
  expect(report(1, 'b', [asks('2')])).toEqual(STAYS);
  expect(report(2, 'c', [{ ...asks('3'), undoes: true }])).toEqual(STAYS);
  expect(report(3, 'a', [ended('1'), asks('4')])).toEqual(STAYS);
  expect(report(4, 'c', [asks('3')]).granted).toEqual({ 3: 0 });
  report(5, 'c', [ended('3')]);
  expect(report(6, 'b', [asks('2')]).granted).toEqual({ 2: 0 });
});

test('a step that was refused more often goes ahead of other steps, but not of a compensation', () => {
  const report = open({ atOnce: 1 });
  report(0, 'a', [asks('1')]);
  report(1, 'b', [{ ...asks('2'), throttled: 1 }]);
  report(2, 'c', [{ ...asks('3'), throttled: 2 }]);
  report(3, 'a', [{ id: '1' }, { ...asks('4'), undoes: true }]);
  expect(report(4, 'a', [ended('1'), asks('4')]).granted).toEqual({ 4: 0 });
  report(5, 'a', [ended('4')]);
  expect(report(6, 'b', [asks('2')])).toEqual(STAYS);
  expect(report(7, 'c', [asks('3')]).granted).toEqual({ 3: 0 });
});

describe('while a step with 13 refusals waits on its timer', () => {
  /** Fills a throttle with slow calls, and ends them after the step's refusal. `due`: when the step should return. */
  function openWithOldStep(limits: Pick<Claim, 'atOnce' | 'perSecond'>) {
    const report = open(limits);
    const ids = Array.from({ length: limits.atOnce ?? 1 }, (_, index) => `slow${index}`);
    report(0, 'a', ids.map(asks));
    const slow = ids.map((id) => ({ id, ran: 15_000, calledAgo: 0 }));
    report(15_000, 'a', slow);
    const { refused } = report(15_000, 'b', [{ id: 'old', patience: 0, throttled: 12 }]);
    report(15_001, 'a', ids.map(ended));
    return { report, due: 15_000 + (refused['old'] ?? NaN) };
  }

  test.each([{ atOnce: 1 }, { perSecond: 0.1 }])('the last permit of %j is kept for it', (limits) => {
    const { report, due } = openWithOldStep(limits);
    expect(report(due, 'a', [{ ...asks('new'), throttled: 4 }]).granted).toEqual({});
    expect(report(due, 'b', [{ ...asks('back'), throttled: 13 }]).granted).toHaveProperty('back');
  });

  test('new steps get the other permits', () => {
    const { report } = openWithOldStep({ atOnce: 3 });
    expect(report(15_002, 'a', ['1', '2', '3'].map(asks)).granted).toEqual({ 1: 0, 2: 0 });
  });

  test.each([{ throttled: 5 }, { undoes: true as const }])(
    'a claim with %j can take that permit',
    (claim) => {
      const { report } = openWithOldStep({ atOnce: 1 });
      expect(report(15_002, 'a', [{ ...asks('1'), ...claim }]).granted).toEqual({ 1: 0 });
    },
  );

  test('no permit is kept after the step has got one', () => {
    const { report, due } = openWithOldStep({ atOnce: 1 });
    report(due, 'b', [{ ...asks('back'), throttled: 13 }]);
    expect(report(due + 1, 'b', [ended('back'), asks('1')]).granted).toEqual({ 1: 0 });
  });

  test('no permit is kept once the step is 5 s late, as after its cancellation', () => {
    const { report, due } = openWithOldStep({ atOnce: 1 });
    expect(report(due + 4999, 'a', [asks('1')]).granted).toEqual({});
    expect(report(due + 5000, 'a', [asks('2')]).granted).toEqual({ 2: 0 });
  });
});

test('the lower limit applies while two deployments differ', () => {
  const report = open({});
  report(0, 'new', [{ ...asks('1'), atOnce: 1 }]);
  expect(report(1, 'old', [{ ...asks('2'), atOnce: 5 }]).granted).toEqual({});
});

test('steps beyond a short line get separate times, of at most 30 s', () => {
  const claims = Array.from({ length: 500 }, (_, id) => asks(`${id}`));
  const { granted, refused } = open({ atOnce: 3, perSecond: 5 })(0, 'a', claims);
  const waits = Object.values(refused);
  expect(Object.keys(granted)).toHaveLength(3);
  expect(waits).toHaveLength(490);
  expect(new Set(waits.slice(0, 100)).size).toBe(100);
  expect(Math.max(...waits)).toBeLessThanOrEqual(30_000);
});

test('a fraction allows one call in several seconds', () => {
  const report = open({ perSecond: 0.1 });
  report(0, 'a', [asks('1')]);
  expect(report(100, 'a', [ended('1'), asks('2')]).refused).toEqual({ 2: 9000 });
  expect(report(9100, 'a', [asks('3')]).granted).toEqual({ 3: 1000 });
});

test('calls keep both limits, however long messages and calls take', async () => {
  const turn = fc.record({ worker: fc.nat(2), before: fc.nat(300), reply: fc.nat(400), call: fc.nat(600) });
  const limit = fc.integer({ min: 1, max: 5 });
  const property = fc.property(
    limit,
    limit,
    fc.array(turn, { minLength: 80 }),
    (atOnce, perSecond, turns) => {
      const report = open({ atOnce, perSecond });
      const calls = new Map<string, { from: number; to: number }>();
      const claimsOf: string[][] = [[], [], []];
      let now = 0;
      for (const [index, { worker, before, reply, call }] of turns.entries()) {
        now += before;
        const claims = [...(claimsOf[worker] ?? []), `${index}`].map((id): Claim => {
          const made = calls.get(id);
          if (made === undefined) return asks(id);
          return {
            id,
            ...(made.from < now && { calledAgo: now - made.from }),
            ...(made.to < now && { ended: true }),
          };
        });
        const { granted, refused } = report(now, `${worker}`, claims);
        for (const [id, wait] of Object.entries(granted))
          if (!calls.has(id)) calls.set(id, { from: now + reply + wait, to: now + reply + wait + call });
        claimsOf[worker] = claims.filter((one) => !one.ended && !(one.id in refused)).map(({ id }) => id);
      }
      const all = [...calls.values()];
      expect(all.length).toBeGreaterThan(0);
      for (const { from: at } of all) {
        expect(all.filter(({ from, to }) => from <= at && at < to).length).toBeLessThanOrEqual(atOnce);
        expect(all.filter(({ from }) => from >= at && from < at + 1000).length).toBeLessThanOrEqual(
          perSecond,
        );
      }
    },
  );
  await fc.assert(property, cases(50, 2000));
});

test.each([null, { worker: 'a', turn: 1 }, { worker: 'a', turn: 1, claims: [{ id: '1', atOnce: 0 }] }])(
  'the report %j is rejected',
  (report) => expect(() => checkReport(report)).toThrow('Expected the report'),
);
