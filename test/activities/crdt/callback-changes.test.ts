// A change to knowledge inside `once` or `calls.run` counts once, although the callback runs in only one attempt.
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import {
  type AgentContext,
  type AnyAgent,
  ApplicationFailure,
  type ToolContext,
  defineTask,
  defineTeam,
  modelAgent,
} from '../../../src';
import { Replica } from '../../../src/knowledge';
import type { EffectLedger } from '../../../src/storage/ledger/effect-ledger';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { type CallTaskOptions, callAgent, callTask, crashTest } from '../../../src/testing';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { modelOfFile } from '../../models/scripted';
import { agent } from '../../support/agents';
import { playing } from '../../support/folders';
import { Gates } from '../../support/gates';
import { encryptLedger } from '../../../src/storage/encryption/encrypt-ledger';
import { NEW_KEY, keyringOf, withBase64 } from '../../support/encryption';

type Act = (context: AgentContext) => unknown;
type Recorded = (context: AgentContext, name: string, callback: () => unknown) => Promise<unknown>;

const model = modelOfFile();
const TASK = { name: 'work', description: 'Works', input: z.null() } as const;
const mailer = agent('mailer', () => 'sent');

const withOnce: Recorded = ({ once }, name, callback) => once(name, callback);
const withCall: Recorded = ({ calls }, name, callback) =>
  calls.run({ kind: 'tool', name, request: null, run: async () => callback() });

const delegate: Act = ({ call }) => call(mailer, null);
const failOnce: Act = ({ attempt }) => {
  if (attempt === 1) throw new Error('The connection was reset');
};
const count = ({ knowledge }: Pick<AgentContext, 'knowledge'>, by = 1): void =>
  knowledge.counter('n').increment(by);

/** Runs `cashier` as the only step of a task, and returns the team's saved knowledge. */
async function save(
  cashier: AnyAgent,
  { knowledge = Replica.create('team'), ...options }: CallTaskOptions = {},
  sharesKnowledge = true,
): Promise<Replica['knowledge']> {
  const task = defineTask({ ...TASK, sharesKnowledge, run: (_, { call }) => call(cashier, 'go') });
  const config = defineTeam({ agents: [cashier, mailer], tasks: [task] });
  await callTask('work', null, {
    config,
    knowledge,
    full: true,
    context: { user: 'ada' } as never,
    ...options,
  });
  return knowledge.knowledge;
}

/** Returns an agent that runs each of `acts` in turn. */
function makeCashier(...acts: Act[]): AnyAgent {
  return agent('cashier', async (_, context) => {
    for (const act of acts) await act(context);
  });
}

describe.each<[string, Recorded]>([
  ['once', withOnce],
  ['calls.run', withCall],
])('inside %s', (_name, recorded) => {
  const charge: Act = (context) => recorded(context, 'charge', () => count(context));

  describe.each<[string, Act]>([
    ['delegates', delegate],
    ['is retried', failOnce],
  ])('of an agent that then %s', (_how, runAgain) => {
    test.each([true, false])('an increment counts once, with sharesKnowledge %s', async (shares) => {
      const saved = await save(makeCashier(charge, runAgain), {}, shares);
      expect(saved.counter('n').value()).toBe(1);
    });

    test('a change keeps its place, and each attempt reads it', async () => {
      const seen: unknown[] = [];
      const append: Act = async (context) => {
        const log = context.knowledge.log('l');
        log.append('before');
        await recorded(context, 'append', () => log.append('inside'));
        seen.push(await log.values());
        log.append('after');
      };
      const saved = await save(makeCashier(append, runAgain));
      expect(saved.log('l').values()).toEqual(['before', 'inside', 'after']);
      expect(seen).toEqual([
        ['before', 'inside'],
        ['before', 'inside'],
      ]);
    });

    test("a removal takes out saved entries and the agent's own, also without `await`", async () => {
      const team = Replica.create('team');
      for (const value of ['saved', 'kept', 'again']) team.knowledge.set('s').add(value);
      const remove: Act = async (context) => {
        const set = context.knowledge.set('s');
        set.add('own');
        await recorded(context, 'remove', () => {
          for (const value of ['saved', 'own', 'again']) void set.remove(value);
          set.add('again');
        });
      };
      const saved = await save(makeCashier(remove, runAgain), { knowledge: team });
      expect(saved.set('s').values()).toEqual(['kept', 'again']);
    });

    test("a change for a user reaches only that user's knowledge", async () => {
      const seen: number[] = [];
      const remember: Act = async (context) => {
        const knowledge = context.knowledge.per('user');
        await recorded(context, 'remember', () => knowledge.counter('n').increment());
        seen.push(await knowledge.counter('n').value());
      };
      const saved = await save(makeCashier(remember, runAgain));
      expect([seen, saved.counter('n').value()]).toEqual([[1, 1], 0]);
    });

    test('a change of other code at the same time is not recorded', async () => {
      const gates = new Gates();
      const both: Act = async (context) => {
        const charging = recorded(context, 'charge', async () => {
          gates.open('begun');
          await gates.pass('counted');
          count(context);
        });
        await gates.pass('begun');
        count(context, 10);
        gates.open('counted');
        await charging;
      };
      expect((await save(makeCashier(both, runAgain))).counter('n').value()).toBe(11);
    });

    test('parallel callbacks keep the order of their changes', async () => {
      const gates = new Gates();
      const parallel: Act = async (context) => {
        const log = context.knowledge.log('l');
        const slow = recorded(context, 'slow', async () => {
          log.append(1);
          gates.open('begun');
          await gates.pass('ended');
          log.append(4);
        });
        await recorded(context, 'second', () => gates.pass('begun').then(() => log.append(2)));
        await recorded(context, 'third', () => log.append(3));
        gates.open('ended');
        await slow;
      };
      expect((await save(makeCashier(parallel, runAgain))).log('l').values()).toEqual([1, 2, 3, 4]);
    });

    test.each([withOnce, withCall])('a nested callback counts once (%#)', async (inner) => {
      const nested: Act = (context) =>
        recorded(context, 'outer', async () => {
          count(context, 10);
          await inner(context, 'inner', () => count(context));
        });
      expect((await save(makeCashier(nested, runAgain))).counter('n').value()).toBe(11);
    });

    test('a tool of a framework counts once, in its own knowledge and in that of the agent', async () => {
      const useTool: Act = (context) => {
        const tool = context.tool('count', (_: null, own) => {
          count(own);
          count(context, 10);
        });
        return recorded(context, 'outer', () => tool(null));
      };
      expect((await save(makeCashier(useTool, runAgain))).counter('n').value()).toBe(11);
    });
  });

  test.each([0, 1, 2])('a change after %i calls is ordered among those of the delegates', async (calls) => {
    const seen: unknown[] = [];
    const shipper = agent('shipper', async (status, { knowledge }) => {
      seen.push(await knowledge.map('order').getAll('status'));
      knowledge.map('order').set('status', status as string);
      knowledge.set('open').add('ship');
      knowledge.log('l').append(status as string);
    });
    const lead = agent('lead', async (_, context) => {
      const { knowledge, call } = context;
      for (let made = 0; made < calls; made += 1) await call(shipper, 'packed');
      await recorded(context, 'hold', () => {
        knowledge.map('order').set('status', 'held');
        void knowledge.set('open').remove('ship');
        knowledge.log('l').append('held');
        count(context);
      });
      await call(mailer, null);
      const open = await knowledge.set('open').values();
      await call(shipper, 'shipped');
      return open;
    });
    const task = defineTask({ ...TASK, run: (_, { call }) => call(lead, null) });
    const team = Replica.create('team');
    const config = defineTeam({ agents: [lead, shipper, mailer], tasks: [task] });
    const open: unknown = await callTask('work', null, { config, knowledge: team, full: true });
    const { knowledge } = team;
    expect([seen.at(-1), open]).toEqual([['held'], []]);
    expect(knowledge.map('order').getAll('status')).toEqual(['shipped']);
    expect(knowledge.log('l').values()).toEqual([...Array<string>(calls).fill('packed'), 'held', 'shipped']);
    expect([knowledge.set('open').values(), knowledge.counter('n').value()]).toEqual([['ship'], 1]);
  });

  test('a callback that runs again records the replayed changes of an inner one', async () => {
    const outer: Act = (context) =>
      withCall(context, 'outer', async () => {
        await charge(context);
        failOnce(context);
      });
    expect((await save(makeCashier(outer, delegate))).counter('n').value()).toBe(1);
  });

  test('replayed changes count towards the limit of a step', async () => {
    const append = ({ knowledge }: AgentContext): void => {
      for (let entry = 0; entry < 5; entry += 1) knowledge.log('l').append('x'.repeat(8000));
    };
    const cashier = makeCashier(
      (context) => recorded(context, 'append', () => append(context)),
      delegate,
      append,
    );
    await expect(save(cashier)).rejects.toThrow('64 KiB in total');
  });

  test('each row of a map counts once', async () => {
    const cashier = makeCashier(charge, failOnce, delegate);
    const row = defineTask({
      ...TASK,
      name: 'row',
      input: z.object({}),
      run: (_, { call }) => call(cashier, 1),
    });
    const task = defineTask({ ...TASK, run: (_, { map }) => map(row, [{}, {}, {}]) });
    const team = Replica.create('team');
    const config = defineTeam({ agents: [cashier, mailer], tasks: [row, task] });
    await callTask('work', null, { config, knowledge: team, full: true });
    expect(team.knowledge.counter('n').value()).toBe(3);
  });

  test('a compensation cannot write', async () => {
    const errors: unknown[] = [];
    const cashier = agent('cashier', () => Promise.reject(ApplicationFailure.nonRetryable('broken')), {
      compensate: async (_, context) =>
        void (await Promise.resolve(charge(context)).catch((error) => errors.push(error))),
    });
    await expect(save(cashier)).rejects.toThrow('broken');
    expect(errors).toMatchObject([{ type: 'InputInvalid' }]);
  });
});

test('the changes of a run that threw are recorded with the next run of the effect', async () => {
  const chargeTwice: Act = async (context) => {
    const decline = (): never => {
      count(context, 10);
      throw new Error('The card was declined');
    };
    await context
      .once('charge', decline, { notApplied: () => true })
      .catch(() => context.once('charge', () => count(context)));
  };
  expect((await save(makeCashier(chargeTwice, delegate))).counter('n').value()).toBe(11);
});

test('the changes of an effect that threw are dropped with its attempt, and those of `reconcile` count', async () => {
  const charge: Act = (context) => {
    const run = (): never => {
      count(context, 10);
      throw new Error('The connection was reset');
    };
    const reconcile = async () => (count(context), { done: true as const, result: null });
    return context.once('charge', run, { reconcile });
  };
  expect((await save(makeCashier(charge, delegate))).counter('n').value()).toBe(1);
});

test('an attempt that reads its own outcome does not replay it', async () => {
  const ledger = new MemoryLedger();
  const settle = ledger.settle.bind(ledger);
  jest.spyOn(ledger, 'settle').mockImplementationOnce(async (effect, outcome) => {
    await settle(effect, outcome);
    throw new Error('The answer was lost');
  });
  const charge: Act = (context) => withOnce(context, 'charge', () => count(context));
  const cashier = makeCashier((context) => Promise.resolve(charge(context)).catch(() => charge(context)));
  expect((await callAgent(cashier, null, { ledger })).knowledge.counter('n').value()).toBe(1);
});

test('the order does not depend on which outcome the ledger returns first', async () => {
  const ledger = new MemoryLedger();
  const assign: Act = (context) =>
    Promise.all(
      ['old', 'new'].map((value) => context.once(value, () => context.knowledge.register('r').assign(value))),
    );
  await callAgent(makeCashier(assign), null, { ledger });
  const begin = ledger.begin.bind(ledger);
  jest.spyOn(ledger, 'begin').mockImplementationOnce((...given) => delay(50).then(() => begin(...given)));
  const { knowledge } = await callAgent(makeCashier(assign), null, { ledger, attempt: 2 });
  expect(knowledge.register('r').value()).toBe('new');
});

test('an encrypted ledger hides the changes, and they are replayed', async () => {
  const plain = new MemoryLedger();
  const settle = jest.spyOn(plain, 'settle');
  const note: Act = (context) => context.once('note', () => context.knowledge.set('s').add('planted 6464'));
  const saved = await save(makeCashier(note, delegate), { ledger: encryptLedger(plain, keyringOf(NEW_KEY)) });
  expect([saved.set('s').values(), settle.mock.calls.length]).toEqual([['planted 6464'], 1]);
  expect(withBase64(JSON.stringify(settle.mock.calls))).not.toContain('planted 6464');
});

describe('`once` inside a tool', () => {
  function makeClerk(after: (context: ToolContext) => unknown, more: object = {}): AnyAgent {
    model.becomes(
      playing({
        clerk: [
          { name: 'charge', input: {} },
          { name: 'mailer', input: { input: 1 } },
        ],
      }),
    );
    const run = async (_: object, context: ToolContext): Promise<void> => {
      await context.once('charge', () => count(context));
      await after(context);
    };
    const charge = { description: 'Charges', input: z.object({}), trusted: true, run, ...more };
    return modelAgent({
      name: 'clerk',
      description: 'Sells',
      model: 'openai/gpt-6-luna',
      instructions: 'clerk',
      tools: { charge },
      agents: [mailer],
    });
  }
  const askPerson = ({ ask }: ToolContext): Promise<unknown> => ask({ name: 'ok', question: 'Continue?' });
  const askAndThrow = (context: ToolContext): Promise<never> =>
    askPerson(context).then(() => Promise.reject(new Error('broken')));

  test.each<[string, (context: ToolContext) => unknown, object, number]>([
    ['counts once if the tool returns', () => null, {}, 1],
    ['counts once if the tool runs again after a question', askPerson, {}, 1],
    ['counts once in a tool with compensate', askPerson, { compensate: () => undefined }, 1],
    ['is discarded if the tool then throws', askAndThrow, { onFailure: 'return' }, 0],
  ])('%s', async (_case, after, more, expected) => {
    const saved = await save(makeClerk(after, more), { answers: { ok: 'yes', '1.ok': 'yes' } });
    expect(saved.counter('n').value()).toBe(expected);
  });
});

describe('the outcome of an effect', () => {
  async function readOutcome(change: Act): Promise<unknown> {
    const ledger: EffectLedger = new MemoryLedger();
    const settle = jest.spyOn(ledger, 'settle');
    const cashier = makeCashier((context) => context.once('charge', () => (change(context), 'charged')));
    await save(cashier, { ledger, artifacts: new MemoryArtifacts() });
    return settle.mock.calls[0]?.[1];
  }

  test('has only the result if there are no changes', async () => {
    expect(await readOutcome(() => null)).toEqual({ value: 'charged' });
  });

  test('has the changes next to its result', async () => {
    expect(await readOutcome(count)).toEqual({ value: 'charged', changes: expect.anything() });
  });

  test('has no value of a user', async () => {
    const outcome = await readOutcome(({ knowledge }) => knowledge.per('user').set('s').add('Lives in Oslo'));
    expect(outcome).toEqual({
      value: 'charged',
      changes: { artifact: expect.any(String), bytes: expect.any(Number) },
    });
  });
});

test('after a crash at any point, each change counts once', async () => {
  const cashier = makeCashier(
    (context) => context.once('charge', () => count(context), { reconcile: async () => ({ done: false }) }),
    (context) => withCall(context, 'fee', () => count(context, 10)),
    delegate,
  );
  const reader = agent('reader', (_, { knowledge }) => knowledge.counter('n').value());
  const task = defineTask({ ...TASK, run: async (_, { call }) => (await call(cashier, 1), call(reader, 1)) });
  const seen: unknown[] = [];
  await crashTest('work', null, {
    config: defineTeam({ agents: [cashier, mailer, reader], tasks: [task] }),
    check: (end) => void (end.outcome === 'completed' && seen.push(end.result)),
  });
  expect([seen.length > 10, new Set(seen)]).toEqual([true, new Set([11])]);
});
