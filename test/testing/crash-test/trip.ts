/** A team with effects on a fake bank. Each field of {@link Mistakes} plants one mistake. */
import assert from 'node:assert/strict';
import { z } from 'zod';
import { type CadreConfig, defineAgent, defineTask, defineTeam, step } from '../../../src';
import type { AnyAgent } from '../../../src/activities/define-agent';
import type { CrashTestOptions } from '../../../src/testing/crash-test/crash-test';

export class Bank {
  charges: { readonly key: string }[] = [];

  charge(key: string): string {
    this.charges.push({ key });
    return key;
  }

  has(key: string): boolean {
    return this.charges.some((charge) => charge.key === key);
  }

  /** Refuses a charge that does not exist, as a real bank does. */
  refund(key: string): void {
    const position = this.charges.findIndex((charge) => charge.key === key);
    if (position < 0) throw new Error(`No charge ${key}`);
    this.charges.splice(position, 1);
  }

  /** Options for a task that makes `count` charges. */
  expects(count: number): Pick<CrashTestOptions, 'reset' | 'check'> {
    return {
      reset: () => (this.charges = []),
      check: ({ outcome }) => assert.equal(this.charges.length, outcome === 'completed' ? count : 0),
    };
  }
}

export interface Mistakes {
  readonly noOnce?: true;
  readonly noReconcile?: true;
  readonly undo?: 'missing' | 'skipsUnknown' | 'readsOutput' | 'notRepeatable';
  readonly clock?: () => unknown;
}

export const common = { description: 'For tests', input: z.string(), output: z.string() };
export const confirm = defineAgent({ ...common, name: 'confirm', act: (text) => `confirmed ${text}` });

export function payAgent(bank: Bank, { noOnce, noReconcile, undo }: Mistakes = {}) {
  const pay = defineAgent({
    ...common,
    name: 'pay',
    act(_city, { once, idempotencyKey: key }) {
      if (noOnce) return bank.charge(key);
      const reconcile = async () =>
        bank.has(key) ? { done: true as const, result: key } : { done: false as const };
      return once('charge', () => bank.charge(key), noReconcile ? {} : { reconcile });
    },
    compensate({ outcome, output, action }) {
      if (undo === 'skipsUnknown' && outcome === 'unknown') return;
      const key = undo === 'readsOutput' ? (output as string).trim() : action;
      if ((undo === 'notRepeatable' && outcome === 'completed') || bank.has(key)) bank.refund(key);
    },
  });
  return undo === 'missing'
    ? defineAgent({ ...common, name: 'pay', act: (...given) => pay.act(...given) })
    : pay;
}

export function configOf(
  task: NonNullable<CadreConfig['tasks']>[number],
  ...agents: AnyAgent[]
): CadreConfig {
  return defineTeam({ agents, tasks: [task] });
}

export const TRIP = { name: 'trip', description: 'For tests', input: z.string() } as const;

export function trip(form: 'run' | 'plan', bank: Bank, mistakes: Mistakes = {}): CadreConfig {
  const pay = payAgent(bank, mistakes);
  const task =
    form === 'run'
      ? defineTask({
          ...TRIP,
          async run(city, { call, now, sleep }) {
            await call(pay, `${city} ${String((mistakes.clock ?? now)())}`);
            await sleep('2 days');
            return call(confirm, city);
          },
        })
      : defineTask({ ...TRIP, plan: (city) => step(confirm, step(pay, city).output) });
  return configOf(task, pay, confirm);
}
