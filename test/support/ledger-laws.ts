/** Tests that every implementation of `EffectLedger` must pass. */
import * as fc from 'fast-check';
import type { Effect, EffectLedger, EffectStanding, Intent } from '../../src/storage/ledger/effect-ledger';

export const EFFECT: Effect = { action: 'task/run/pay/act', agent: 'payer', name: 'charge' };
export const intent = (id: string, resolutions = 0): Intent => ({
  id,
  resolutions,
  attemptAt: 1_800_000_000_000,
});

/** Runs the tests with several clients of a new ledger. */
export function ledgerLaws(clients: () => readonly EffectLedger[]): void {
  let first: EffectLedger;
  let second: EffectLedger;

  beforeEach(() => {
    const [one, other = one] = clients();
    first = one as EffectLedger;
    second = other as EffectLedger;
  });

  test('starts an effect for one intent, and returns it to all others', async () => {
    expect(await first.begin(EFFECT, intent('a', 2))).toEqual({ kind: 'fresh' });
    expect(await second.begin(EFFECT, intent('b'))).toEqual({ kind: 'unknown', intent: intent('a', 2) });
  });

  test('starts it again for the same intent, because the answer may have been lost', async () => {
    await first.begin(EFFECT, intent('a'));
    expect(await second.begin(EFFECT, intent('a'))).toEqual({ kind: 'fresh' });
  });

  test('replaces an intent only for a request that names it', async () => {
    await first.begin(EFFECT, intent('a'));
    expect(await second.begin(EFFECT, intent('b'), 'a')).toEqual({ kind: 'fresh' });
    expect(await first.begin(EFFECT, intent('c'), 'a')).toMatchObject({
      kind: 'unknown',
      intent: { id: 'b' },
    });
  });

  test.each<[string, unknown]>([
    ['an object', { deep: ['ä', null, 1.5] }],
    ['a long text', 'x'.repeat(32_000)],
    ['nothing', undefined],
    ['null', null],
  ])('returns %s as the outcome', async (_what, value) => {
    await first.begin(EFFECT, intent('a'));
    expect(await first.settle(EFFECT, { value })).toEqual({ outcome: { value }, undone: false });
    expect(await second.begin(EFFECT, intent('b'))).toEqual({ kind: 'done', outcome: { value } });
  });

  test('keeps the first outcome', async () => {
    await first.begin(EFFECT, intent('a'));
    await first.settle(EFFECT, { value: 1 });
    expect(await second.settle(EFFECT, { value: 2 })).toEqual({ outcome: { value: 1 }, undone: false });
    await first.withdraw(EFFECT, 'a');
    expect(await first.begin(EFFECT, intent('a'))).toEqual({ kind: 'done', outcome: { value: 1 } });
  });

  test('removes a withdrawn intent, but not the one that replaced it', async () => {
    await first.begin(EFFECT, intent('a'));
    await second.begin(EFFECT, intent('b'), 'a');
    await first.withdraw(EFFECT, 'a');
    expect(await first.begin(EFFECT, intent('c'))).toMatchObject({ kind: 'unknown', intent: { id: 'b' } });
    await second.withdraw(EFFECT, 'b');
    expect(await first.begin(EFFECT, intent('c'))).toEqual({ kind: 'fresh' });
  });

  test('starts nothing after a tombstone, but records outcomes, and reports the tombstone', async () => {
    await first.begin(EFFECT, intent('a'));
    expect(await second.isTombstoned(EFFECT.action)).toBe(false);
    await second.tombstone(EFFECT.action);
    await second.tombstone(EFFECT.action);
    expect(await first.isTombstoned(EFFECT.action)).toBe(true);
    expect(await first.begin(EFFECT, intent('a'))).toEqual({ kind: 'undone' });
    expect(await first.settle(EFFECT, { value: 1 })).toEqual({ outcome: { value: 1 }, undone: true });
    expect(await first.begin(EFFECT, intent('a'))).toEqual({ kind: 'undone' });
    expect(await first.begin({ ...EFFECT, action: 'task/run/pay/undo' }, intent('a'))).toEqual({
      kind: 'fresh',
    });
  });

  test.each<[string, Partial<Effect>]>([
    ['action', { action: 'task/run/other/act' }],
    ['agent', { agent: 'other' }],
    ['name', { name: 'other' }],
    ['name by its case', { name: 'CHARGE' }],
    ['name by a space at its end', { name: 'charge ' }],
  ])('distinguishes effects by %s', async (_what, other) => {
    await first.settle(EFFECT, { value: 1 });
    expect(await second.begin({ ...EFFECT, ...other }, intent('a'))).toEqual({ kind: 'fresh' });
  });

  const anyEffect = fc.constantFrom<Effect>(
    { action: 't/r/a/act', agent: 'one', name: 'charge' },
    { action: 't/r/a/act', agent: 'two', name: 'charge' },
    { action: 't/r/a/undo', agent: 'one', name: 'charge' },
  );
  const anyId = fc.constantFrom('a', 'b', 'c');
  const anyStep = fc.record({
    client: fc.nat(1),
    effect: anyEffect,
    act: fc.oneof(
      fc.record({ kind: fc.constant('begin' as const), id: anyId, replaces: fc.option(anyId) }),
      fc.record({ kind: fc.constant('settle' as const), value: fc.integer() }),
      fc.record({ kind: fc.constant('withdraw' as const), id: anyId }),
      fc.record({ kind: fc.constantFrom('tombstone' as const, 'ask' as const) }),
    ),
  });

  test('follows its rules for any order of its clients', async () => {
    await fc.assert(
      fc.property(fc.array(anyStep, { maxLength: 40 }), async (steps) => {
        const some = clients();
        const law = new Law();
        for (const { client, effect, act } of steps) {
          const ledger = (some[client] ?? some[0]) as EffectLedger;
          switch (act.kind) {
            case 'begin': {
              const replaces = act.replaces ?? undefined;
              const expected = law.begin(effect, act.id, replaces);
              expect(await ledger.begin(effect, intent(act.id), replaces)).toEqual(expected);
              break;
            }
            case 'settle':
              expect(await ledger.settle(effect, { value: act.value })).toEqual(
                law.settle(effect, act.value),
              );
              break;
            case 'withdraw':
              law.withdraw(effect, act.id);
              await ledger.withdraw(effect, act.id);
              break;
            case 'tombstone':
              law.undone.add(effect.action);
              await ledger.tombstone(effect.action);
              break;
            case 'ask':
              expect(await ledger.isTombstoned(effect.action)).toBe(law.undone.has(effect.action));
          }
        }
      }),
      { numRuns: 60 },
    );
  });

  test('lets one of many clients start an effect, in any order', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 2, max: 8 }), fc.scheduler(), async (many, scheduler) => {
        const some = clients();
        const standings = Array.from({ length: many }, async (_, index) => {
          await scheduler.schedule(Promise.resolve(), `begin ${index}`);
          return (some[index % some.length] as EffectLedger).begin(EFFECT, intent(`${index}`));
        });
        await scheduler.waitAll();
        const kinds = (await Promise.all(standings)).map(({ kind }) => kind);
        expect(kinds.filter((kind) => kind === 'fresh')).toHaveLength(1);
        expect(kinds.filter((kind) => kind === 'unknown')).toHaveLength(many - 1);
      }),
      { numRuns: 20 },
    );
  });
}

/** Simple model of a ledger, written from its documentation. It has the facts of each effect. */
class Law {
  readonly undone = new Set<string>();
  private readonly intents = new Map<string, string>();
  private readonly outcomes = new Map<string, number>();

  begin(effect: Effect, id: string, replaces?: string): EffectStanding {
    const key = Object.values(effect).join(' ');
    const outcome = this.outcomes.get(key);
    const open = this.intents.get(key);
    if (this.undone.has(effect.action)) return { kind: 'undone' };
    if (outcome !== undefined) return { kind: 'done', outcome: { value: outcome } };
    if (open !== undefined && open !== id && open !== replaces) {
      return { kind: 'unknown', intent: intent(open) };
    }
    this.intents.set(key, id);
    return { kind: 'fresh' };
  }

  settle(effect: Effect, value: number) {
    const key = Object.values(effect).join(' ');
    if (!this.outcomes.has(key)) this.outcomes.set(key, value);
    return { outcome: { value: this.outcomes.get(key) }, undone: this.undone.has(effect.action) };
  }

  withdraw(effect: Effect, id: string): void {
    const key = Object.values(effect).join(' ');
    if (this.intents.get(key) === id) this.intents.delete(key);
  }
}
