// Workers that share an account and are killed at random, with the account in memory and a fake clock.
import * as fc from 'fast-check';
import { Budgets, type StepCharge } from '../../../src/activities/budget/budgets';
import { type AccountState, exchange, newAccount } from '../../../src/core/budget/account';
import { readExchange } from '../../../src/core/budget/start';
import type { Envelope } from '../../../src/core/attempt/envelope';
import type { Amount } from '../../../src/core/budget/usage';
import { cases } from '../../support/size';

const NOON = Date.UTC(2026, 0, 31, 12);
const LIMIT = 10_000;
const { signal } = new AbortController();
const cost = (tokens: number): Amount => ({ tokens, microUsd: 0, calls: 1 });

/** The daily account of the team. */
let state: AccountState;

afterEach(() => void jest.useRealTimers());

class Worker {
  isKilled = false;
  private readonly budgets = new Budgets(
    (_account, message) => {
      if (this.isKilled) return new Promise(() => undefined);
      const [after, reply] = exchange(state, readExchange(message), Date.now());
      state = after;
      return Promise.resolve(reply);
    },
    { tokens: LIMIT },
  );

  attempt(step: string): StepCharge {
    const envelope: Envelope = { root: 'root', step, kind: 'act', term: 1, version: 1 };
    return this.budgets.openCharge({ name: 'writer' }, envelope, signal) as StepCharge;
  }
}

test('with random calls and kills, an account holds exactly the reported costs and the open calls', async () => {
  const move = fc.record({
    does: fc.constantFrom('start', 'start', 'start', 'start', 'end', 'end', 'end', 'kill'),
    worker: fc.nat(1),
    tokens: fc.oneof({ arbitrary: fc.nat(100), weight: 9 }, fc.nat(9000)),
  });
  const property = fc.property(fc.array(move, { minLength: 40, maxLength: 120 }), async (moves) => {
    jest.useFakeTimers({ now: NOON }).clearAllTimers();
    state = newAccount('cadre');
    const workers = [new Worker(), new Worker()];
    const running: { by: Worker; step: string; maximum: number }[] = [];
    let used = 0;
    for (const [index, { does, worker, tokens }] of moves.entries()) {
      const by = workers[worker] as Worker;
      if (does === 'start') {
        const step = `step-${index}`;
        const fits = running.reduce((sum, one) => sum + one.maximum, used + tokens) <= LIMIT;
        const reserved = by.attempt(step).reserve('a', cost(tokens));
        expect(await Promise.allSettled([reserved])).toMatchObject([
          { status: fits ? 'fulfilled' : 'rejected' },
        ]);
        if (fits) running.push({ by, step, maximum: tokens });
      }
      const ended = does === 'end' ? running.shift() : undefined;
      if (ended !== undefined) {
        const amount = Math.min(ended.maximum, tokens);
        // After a kill, the next attempt reports the recorded cost.
        await (ended.by.isKilled ? by : ended.by).attempt(ended.step).settle('a', cost(amount));
        used += amount;
      }
      if (does === 'kill') {
        by.isKilled = true;
        workers[worker] = new Worker();
      }
      expect(state.used.tokens).toBe(used);
      expect(state.reserved.tokens).toBe(running.reduce((sum, one) => sum + one.maximum, 0));
    }
  });
  await fc.assert(property, cases(20, 500));
}, 600_000);
