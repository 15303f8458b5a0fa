import { AsyncResource } from 'node:async_hooks';
import { join } from 'node:path';
import type { Charge } from '../../../src/activities/calls/charge';
import type { Call } from '../../../src/activities/calls/call';
import { AttemptCalls, type CallOptions } from '../../../src/activities/calls/recorded-calls';
import type { MaximumCost } from '../../../src/core/budget/account';
import { CadreError } from '../../../src/core/errors/failures';
import type { Amount, ModelUsage } from '../../../src/core/budget/usage';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { TemporaryFolder } from '../../support/temporary-folder';
import { ONE_CALL } from '../../support/usage';

const folder = TemporaryFolder.ofEachTest();
let warnings: string[];

beforeEach(() => {
  warnings = [];
});

/** Returns the calls of a new attempt. All attempts of a test share a store. */
function attempt(overrides: Partial<CallOptions> = {}): AttemptCalls {
  const ignore = (): void => undefined;
  const warn = (message: string): void => void warnings.push(message);
  return new AttemptCalls({
    artifacts: new FileArtifactStore(join(folder.path, 'artifacts')),
    action: 'task/run/step/act',
    agent: 'scout',
    signal: new AbortController().signal,
    log: { debug: ignore, info: ignore, warn, error: ignore },
    ...overrides,
  });
}

const paid = ONE_CALL;
const most: MaximumCost = { tokens: 100, microUsd: 50, calls: 1 };

/** Model that counts how often it was paid. */
class Model {
  paid = 0;

  ask(prompt: string, changes: Partial<Call<string>> = {}): Call<string> {
    return {
      kind: 'model',
      name: 'p/m',
      request: { prompt },
      reserves: most,
      run: () => Promise.resolve(`${prompt}, answered ${++this.paid}`),
      usageOf: () => paid,
      ...changes,
    };
  }
}

/** Call during which the worker dies. */
const dies = (): Promise<never> => Promise.reject(new Error('killed'));
const neverPaid = { unpaid: (): boolean => false };

test('a recorded call is not repeated by the next attempt, which gets the same result', async () => {
  const model = new Model();
  const first = await attempt().run(model.ask('one'));
  expect(await attempt().run(model.ask('one'))).toBe(first);
  expect(model.paid).toBe(1);
});

test('a call is identified by its number and its whole request, in any order of the fields', async () => {
  const model = new Model();
  const before = attempt();
  await before.run(model.ask('', { request: { a: 1, b: 2 } }));
  await before.run(model.ask('', { request: { a: 1, b: 2 } }));
  expect(model.paid).toBe(2);
  const after = attempt();
  await after.run(model.ask('', { request: { b: 2, a: 1 } }));
  expect(model.paid).toBe(2);
  await after.run(model.ask('', { request: { a: 1, b: 3 } }));
  expect(model.paid).toBe(3);
});

test.each([
  ['action', { action: 'other/run/step/act' }],
  ['agent', { agent: 'other' }],
] as const)('the calls of another %s are separate', async (_what, other) => {
  const model = new Model();
  await attempt().run(model.ask('one'));
  await attempt(other).run(model.ask('one'));
  expect(model.paid).toBe(2);
});

test('concurrent calls keep the order in which they were made', async () => {
  const model = new Model();
  const prompts = Array.from({ length: 50 }, (_, index) => `call ${index}`);
  const before = attempt();
  const first = await Promise.all(prompts.map((prompt) => before.run(model.ask(prompt))));
  const after = attempt();
  expect(await Promise.all(prompts.map((prompt) => after.run(model.ask(prompt))))).toEqual(first);
  expect(model.paid).toBe(50);
  expect((await after.report(false)).usage).toEqual([
    { ...paid, tokens: 600, microUsd: 150, calls: 50, inputTokens: 500, outputTokens: 100 },
  ]);
});

test('a result is converted to JSON, in the first attempt, too', async () => {
  const run = (): Promise<unknown> => Promise.resolve({ at: new Date(0), none: undefined });
  const call = { kind: 'tool' as const, name: 'clock', request: null, run };
  expect(await attempt().run(call)).toEqual({ at: '1970-01-01T00:00:00.000Z' });
  const none = { kind: 'tool' as const, name: 'none', request: null, run: () => Promise.resolve() };
  expect(await attempt({ agent: 'other' }).run(none)).toBeUndefined();
});

test("a result that is not JSON fails as the agent's output, and the message names the call", async () => {
  const call = new Model().ask('one', { run: () => Promise.resolve(1n as never), usageOf: () => paid });
  await expect(attempt().run(call)).rejects.toMatchObject({
    type: 'AgentOutputInvalid',
    message: expect.stringMatching(
      /^Expected the result of the model p\/m to be JSON .*: .* BigInt$/,
    ) as string,
  });
  const ring: Record<string, unknown> = {};
  ring['itself'] = ring;
  const run = (): Promise<unknown> => Promise.resolve(ring);
  await expect(attempt().run({ kind: 'tool', name: 'order', request: null, run })).rejects.toMatchObject({
    type: 'AgentOutputInvalid',
    message: expect.stringMatching(
      /^Expected the result of the tool order .*circular references: .*circular/,
    ) as string,
  });
  const seen = (): Promise<unknown> => Promise.resolve({ seen: new Set() });
  await expect(attempt().run({ kind: 'tool', name: 'look', request: null, run: seen })).rejects.toThrow(
    'seen is a Set, which JSON cannot hold',
  );
});

test('a call with an unknown outcome is repeated, counted with its reservation, and logged', async () => {
  const model = new Model();
  const before = attempt();
  await before.run(model.ask('one'));
  await expect(before.run(model.ask('two', { run: dies, ...neverPaid }))).rejects.toThrow('killed');

  const after = attempt();
  await after.run(model.ask('one'));
  await after.run(model.ask('two'));
  expect(model.paid).toBe(2);
  expect(await after.report(false)).toEqual({
    usage: [{ ...paid, tokens: 124, microUsd: 56, calls: 3, inputTokens: 20, outputTokens: 4, unseen: 1 }],
    decisions: [
      {
        type: 'callRepeated',
        rationale: expect.stringContaining('Call 2 (p/m)') as string,
        evidence: { call: 1, kind: 'model', name: 'p/m', tries: 2, unseen: 1 },
      },
    ],
  });
  expect(warnings).toHaveLength(1);
  // A later attempt reports the same.
  expect(await attempt().report(true)).toEqual(await after.report(false));
});

test('a call that its provider rejected costs nothing, and is not logged', async () => {
  const model = new Model();
  const run = (): Promise<never> =>
    Promise.reject(Object.assign(new Error('slow down'), { statusCode: 429 }));
  await expect(attempt().run(model.ask('one', { run }))).rejects.toThrow('slow down');
  const after = attempt();
  await after.run(model.ask('one'));
  expect(await after.report(false)).toEqual({ usage: [paid], decisions: [] });
  expect(warnings).toEqual([]);
});

test('a tool that throws has ended, and an interrupted one may have had its effect', async () => {
  const tool = (run: () => Promise<string>): Call<string> => ({
    kind: 'tool',
    name: 'file',
    request: 1,
    run,
  });
  await expect(attempt().run(tool(dies))).rejects.toThrow('killed');
  const cut = new AbortController();
  const cutShort = tool(() => {
    cut.abort(new Error('cut'));
    return dies();
  });
  await expect(attempt({ signal: cut.signal }).run(cutShort)).rejects.toThrow('killed');
  const last = attempt();
  await last.run(tool(() => Promise.resolve('done')));
  const { usage, decisions } = await last.report(false);
  expect(usage).toEqual([]);
  expect(decisions).toMatchObject([{ type: 'callRepeated', evidence: { tries: 3, unseen: 1 } }]);
});

test('calls that an earlier attempt paid for and the next does not make count, too', async () => {
  const model = new Model();
  await attempt().run(model.ask('one'));
  const after = attempt();
  await after.run(model.ask('another'));
  expect(await after.report(false)).toMatchObject({
    usage: [{ calls: 2, tokens: 24, unseen: 0 }],
    decisions: [{ type: 'callRepeated', evidence: { changed: 1, names: ['p/m'] } }],
  });
});

test('only repeated calls that may have been paid before are reported', async () => {
  const model = new Model();
  const before = attempt();
  const refused = (): Promise<never> => Promise.reject(Object.assign(new Error('no'), { statusCode: 400 }));
  await expect(before.run(model.ask('one', { run: refused }))).rejects.toThrow('no');
  await before.run(model.ask('two'));
  const after = attempt();
  await after.run(model.ask('another'));
  expect((await after.report(false)).decisions).toEqual([]);
  await after.run(model.ask('another'));
  expect((await after.report(false)).decisions).toMatchObject([{ evidence: { changed: 1 } }]);
});

test("a tool's call is identified by its request and its number among identical calls, at any position", async () => {
  let ran = 0;
  const tool = (request: unknown): Call<number> => ({
    kind: 'tool',
    name: 'count',
    request,
    run: () => Promise.resolve((ran += 1)),
  });
  const before = attempt();
  for (const request of ['a', 'a', 'b']) await before.run(tool(request));
  const after = attempt();
  const results: number[] = [];
  for (const request of ['b', 'c', 'a', 'a']) results.push(await after.run(tool(request)));
  expect(results).toEqual([3, 4, 1, 2]);
  // A tool's call does not change the numbers of the model's calls.
  const model = new Model();
  await before.run(model.ask('one'));
  await after.run(model.ask('one'));
  expect(model.paid).toBe(1);
});

test("two concurrent attempts see each other's calls, and share one result", async () => {
  const model = new Model();
  const [late, early] = [attempt(), attempt()];
  let release = (): void => undefined;
  const held = new Promise<void>((resolve) => (release = resolve));
  let begun = (): void => undefined;
  const running = new Promise<void>((resolve) => (begun = resolve));
  const slow = late.run(
    model.ask('one', {
      run: async () => {
        begun();
        await held;
        return 'slow';
      },
    }),
  );
  await running;
  const fast = await early.run(model.ask('one'));
  release();
  expect(await slow).toBe(fast);
  expect((await early.report(false)).usage).toMatchObject([{ calls: 2, unseen: 1 }]);
});

test('two attempts that start the same calls at the same time write each entry once', async () => {
  const model = new Model();
  const prompts = Array.from({ length: 20 }, (_, index) => `call ${index}`);
  const both = [attempt(), attempt()];
  const results = await Promise.all(
    both.map((one) => Promise.all(prompts.map((prompt) => one.run(model.ask(prompt))))),
  );
  expect(results[0]).toEqual(results[1]);
  const { usage } = await attempt().report(true);
  expect(usage[0]?.calls).toBe(model.paid);
});

test('an attempt without calls does not use the store, unless an earlier one may have made calls', async () => {
  const artifacts = new FileArtifactStore(join(folder.path, 'artifacts'));
  const asked = jest.spyOn(artifacts, 'recall');
  expect(await attempt({ artifacts }).report(false)).toEqual({ usage: [], decisions: [] });
  expect(asked).not.toHaveBeenCalled();
  expect(await attempt({ artifacts }).report(true)).toEqual({ usage: [], decisions: [] });
  expect(asked).toHaveBeenCalledTimes(1);
});

test('no call starts after the attempt was interrupted', async () => {
  const model = new Model();
  const calls = attempt({ signal: AbortSignal.abort(new Error('cancelled')) });
  await expect(calls.run(model.ask('one'))).rejects.toThrow('cancelled');
  expect(model.paid).toBe(0);
});

test('each record is reported with the usage so far', async () => {
  const model = new Model();
  await attempt().run(model.ask('one'));
  const told: [string, readonly ModelUsage[]][] = [];
  const calls = attempt({ onRecord: (call, usage) => void told.push([call.slice(0, 6), usage]) });
  await calls.run(model.ask('one'));
  await calls.run(model.ask('two'));
  expect(told).toMatchObject([
    ['000000', [{ calls: 1 }]],
    ['000001', [{ calls: 2 }]],
  ]);
});

describe('with a budget', () => {
  /** Accounts that record requests in order. */
  class Accounts implements Charge {
    readonly log: [what: string, id: string, amount: Amount][] = [];
    readonly names: string[] = [];
    refuses = false;
    /** Resolves when the accounts have received a cost. */
    hearing: Promise<void> = Promise.resolve();

    reserve(id: string, amount: MaximumCost, name = ''): Promise<void> {
      this.names.push(name);
      this.log.push(['reserve', id, amount]);
      return this.refuses ? Promise.reject(new CadreError('BudgetReached', 'no more')) : Promise.resolve();
    }

    async settle(id: string, amount: Amount): Promise<void> {
      this.log.push(['settle', id, amount]);
      await this.hearing;
    }
  }

  const used = { tokens: 12, microUsd: 3, calls: 1 };
  const nothing = { tokens: 0, microUsd: 0, calls: 0 };
  /** Returns the number of the try in a reservation's id. */
  const tryOf = (id: string): string => id.split('.')[1] ?? '';
  const what = (accounts: Accounts): string[] => accounts.log.map(([verb, id]) => `${verb} ${tryOf(id)}`);

  test('a call reserves its maximum cost first, and then settles the actual cost', async () => {
    const accounts = new Accounts();
    await attempt({ charge: accounts }).run(new Model().ask('one'));
    const id = expect.stringMatching(/^000000-[0-9a-f]{12}\.1\.[0-9a-f]{8}$/) as string;
    expect(accounts.log).toEqual([
      ['reserve', id, most],
      ['settle', id, used],
    ]);
    expect(accounts.log[0]?.[1]).toBe(accounts.log[1]?.[1]);
    expect(accounts.names).toEqual(['p/m']);
  });

  test('a refused call does not start, and the next attempt has its own reservation id', async () => {
    const accounts = new Accounts();
    const model = new Model();
    accounts.refuses = true;
    await expect(attempt({ charge: accounts }).run(model.ask('one'))).rejects.toMatchObject({
      type: 'BudgetReached',
    });
    expect(model.paid).toBe(0);
    accounts.refuses = false;
    await attempt({ charge: accounts }).run(model.ask('one'));
    expect(what(accounts)).toEqual(['reserve 1', 'reserve 1', 'settle 1']);
    const [first, second, settled] = accounts.log.map(([, id]) => id);
    expect(second).not.toBe(first);
    expect(settled).toBe(second);
  });

  test('a call with an unknown outcome stays reserved, and the next try has its own id', async () => {
    const accounts = new Accounts();
    const model = new Model();
    // The call of a killed worker never ends.
    await new Promise((sent) => {
      const run = (): Promise<never> => new Promise(sent);
      void attempt({ charge: accounts }).run(model.ask('one', { run, ...neverPaid }));
    });
    await attempt({ charge: accounts }).run(model.ask('one'));
    expect(what(accounts)).toEqual(['reserve 1', 'reserve 2', 'settle 2']);
  });

  test('a failed call that may be paid and has no estimate is settled with its reservation', async () => {
    const accounts = new Accounts();
    const failing = new Model().ask('one', { run: dies, ...neverPaid });
    await expect(attempt({ charge: accounts }).run(failing)).rejects.toThrow('killed');
    expect(what(accounts)).toEqual(['reserve 1', 'settle 1']);
    expect(accounts.log[1]?.[2]).toEqual(accounts.log[0]?.[2]);
  });

  test('a call that cost nothing releases its whole reservation', async () => {
    const accounts = new Accounts();
    const model = new Model();
    const run = (): Promise<never> => Promise.reject(Object.assign(new Error('no'), { status: 400 }));
    await expect(attempt({ charge: accounts }).run(model.ask('one', { run }))).rejects.toThrow('no');
    expect(accounts.log[1]).toEqual(['settle', expect.any(String) as string, nothing]);
  });

  test('a recorded call is settled again, because the worker may have died before', async () => {
    const accounts = new Accounts();
    const model = new Model();
    const before = new Accounts();
    await attempt({ charge: before }).run(model.ask('one'));
    const id = before.log[0]?.[1];
    await attempt({ charge: accounts }).run(model.ask('one'));
    expect(accounts.log).toMatchObject([['settle', id, used]]);
  });

  test('an attempt ends only after its accounts have received its costs', async () => {
    const accounts = new Accounts();
    let heard = (): void => undefined;
    accounts.hearing = new Promise((resolve) => (heard = resolve));
    const calls = attempt({ charge: accounts });
    await calls.run(new Model().ask('one'));
    let ended = false;
    const report = calls.report(false).then(() => (ended = true));
    await new Promise((resolve) => setImmediate(resolve));
    expect(ended).toBe(false);
    heard();
    await report;
  });

  test('a tool reserves nothing', async () => {
    const accounts = new Accounts();
    const run = (): Promise<number> => Promise.resolve(1);
    await attempt({ charge: accounts }).run({ kind: 'tool', name: 'add', request: 1, run });
    expect(accounts.log).toEqual([]);
  });

  test('a call that is cancelled before it starts releases its reservation', async () => {
    const accounts = new Accounts();
    const stop = new AbortController();
    accounts.refuses = false;
    jest.spyOn(accounts, 'reserve').mockImplementation((id, amount) => {
      accounts.log.push(['reserve', id, amount]);
      stop.abort(new Error('cancelled'));
      return Promise.resolve();
    });
    const calls = attempt({ charge: accounts, signal: stop.signal });
    await expect(calls.run(new Model().ask('one'))).rejects.toThrow('cancelled');
    const id = accounts.log[0]?.[1];
    expect(accounts.log).toEqual([
      ['reserve', id, most],
      ['settle', id, nothing],
    ]);
  });

  test('if two attempts reserve for one call, the one that does not make it releases only its own reservation', async () => {
    const accounts = new Accounts();
    const model = new Model();
    const results = await Promise.all([1, 2].map(() => attempt({ charge: accounts }).run(model.ask('one'))));
    expect(new Set(results).size).toBe(1);
    const open = new Set<string>();
    for (const [verb, id] of accounts.log) {
      if (verb === 'reserve') expect(open.has(id)).toBe(false);
      if (verb === 'reserve') open.add(id);
      else open.delete(id);
    }
    expect(open.size).toBe(0);
    const paidFor = accounts.log.filter(([verb, , { tokens }]) => verb === 'settle' && tokens > 0);
    expect(new Set(paidFor.map(([, id]) => id)).size).toBe(model.paid);
  });

  /** Accounts with room for a limited number of calls at a time, including reservations of other attempts. */
  class Narrow extends Accounts {
    /** Number of reservations of other attempts. */
    others = 0;
    private open = 0;

    constructor(private readonly room = 1) {
      super();
    }

    override async reserve(id: string, amount: MaximumCost, name = ''): Promise<void> {
      const reserved = this.others + this.open * 100;
      const allowed = this.room * 100;
      if (reserved + 100 > allowed) {
        const later = this.others > 0 ? { later: true } : {};
        const account = 'task.0123456789abcdef';
        const details = { account, limit: 'tokens', allowed, used: 0, reserved, asked: 100, ...later };
        throw new CadreError('BudgetReached', 'no room', { details });
      }
      this.open += 1;
      // Takes time, as if another account were asked, too.
      await new Promise((resolve) => setImmediate(resolve));
      await super.reserve(id, amount, name);
    }

    override async settle(id: string, amount: Amount): Promise<void> {
      this.open -= 1;
      await super.settle(id, amount);
    }
  }

  test('concurrent calls that fit one after the other wait for each other', async () => {
    const accounts = new Narrow();
    const held = jest.fn();
    const calls = attempt({ charge: accounts, onHeld: held });
    const model = new Model();
    const answers = await Promise.all(['one', 'two', 'three'].map((prompt) => calls.run(model.ask(prompt))));
    expect(answers).toHaveLength(3);
    const each = ['reserve 1', 'settle 1'];
    expect(what(accounts)).toEqual([...each, ...each, ...each]);
    expect(held).not.toHaveBeenCalled();
  });

  test('reservations of other attempts end the attempt, but only after its own calls are recorded', async () => {
    const accounts = new Narrow();
    const stop = new AbortController();
    const told: string[] = [];
    const onHeld = (reached: CadreError): undefined => {
      told.push('held');
      stop.abort(reached);
    };
    const onRecord = (): void => void told.push('recorded');
    const calls = attempt({ charge: accounts, signal: stop.signal, onHeld, onRecord });
    const model = new Model();
    const first = model.ask('one', {
      run: async () => {
        accounts.others = 100;
        await new Promise((resolve) => setImmediate(resolve));
        return `answered ${++model.paid}`;
      },
    });
    const [one, two] = await Promise.allSettled([calls.run(first), calls.run(model.ask('two'))]);
    expect(one.status).toBe('fulfilled');
    expect(two).toMatchObject({ status: 'rejected', reason: { type: 'BudgetReached' } });
    expect(told).toEqual(['recorded', 'held']);
    expect(model.paid).toBe(1);
  });

  test('a call asks again as often as it should, and is made when others have settled', async () => {
    const accounts = new Narrow();
    accounts.others = 100;
    const waits: number[] = [];
    const onHeld = (_reached: CadreError, waited: number): number => {
      waits.push(waited);
      if (waits.length === 3) accounts.others = 0;
      return waits.length;
    };
    const calls = attempt({ charge: accounts, onHeld });
    expect(await calls.run(new Model().ask('one'))).toBe('one, answered 1');
    expect(waits).toEqual([0, 1, 3]);
    expect(what(accounts)).toEqual(['reserve 1', 'settle 1']);
  });

  test('a waiting call ends with its attempt, and has reserved nothing', async () => {
    const accounts = new Narrow();
    accounts.others = 100;
    const stop = new AbortController();
    const onHeld = (): number => {
      setImmediate(() => stop.abort(new Error('cancelled')));
      return 60_000;
    };
    const calls = attempt({ charge: accounts, onHeld, signal: stop.signal });
    await expect(calls.run(new Model().ask('one'))).rejects.toThrow('cancelled');
    expect(accounts.log).toEqual([]);
  });

  test('a call inside another one does not wait for it', async () => {
    const calls = attempt({ charge: new Narrow() });
    const model = new Model();
    const outer = model.ask('outer', { run: () => calls.run(model.ask('inner')) });
    await expect(calls.run(outer)).rejects.toMatchObject({ type: 'BudgetReached' });
  });

  test('calls inside two concurrent calls do not wait for each other', async () => {
    const calls = attempt({ charge: new Narrow(2) });
    const model = new Model();
    const begun: string[] = [];
    const outer = (prompt: string): Call<string> =>
      model.ask(prompt, {
        run: async () => {
          begun.push(prompt);
          while (begun.length < 2) await new Promise((resolve) => setImmediate(resolve));
          return calls.run(model.ask(`in ${prompt}`));
        },
      });
    const ends = await Promise.allSettled([calls.run(outer('one')), calls.run(outer('two'))]);
    expect(ends.map(({ status }) => status)).toContain('rejected');
  });

  test('concurrent calls inside another one wait for each other', async () => {
    const calls = attempt({ charge: new Narrow(2) });
    const model = new Model();
    const inner = () => Promise.all(['one', 'two', 'three'].map((prompt) => calls.run(model.ask(prompt))));
    const outer = model.ask('outer', { run: async () => (await inner()).join() });
    expect(await calls.run(outer)).toBe('one, answered 1,two, answered 2,three, answered 3');
  });

  test('a call that outlives the one that made it no longer counts as inside', async () => {
    const calls = attempt({ charge: new Narrow() });
    const model = new Model();
    let after = (): Promise<string[]> => Promise.resolve([]);
    const run = (): Promise<string> => {
      after = AsyncResource.bind(() => Promise.all(['two', 'three'].map((one) => calls.run(model.ask(one)))));
      return Promise.resolve('said');
    };
    await calls.run(model.ask('one', { run }));
    const other = calls.run(model.ask('beside'));
    expect(await after()).toHaveLength(2);
    await other;
  });

  test('a refusal that no wait can change is returned at once', async () => {
    const accounts = new Accounts();
    accounts.refuses = true;
    const onHeld = jest.fn();
    const failing = attempt({ charge: accounts, onHeld }).run(new Model().ask('one'));
    await expect(failing).rejects.toMatchObject({ type: 'BudgetReached' });
    expect(onHeld).not.toHaveBeenCalled();
  });

  test('a call that is cancelled as it starts is not sent, and costs nothing', async () => {
    const accounts = new Accounts();
    const model = new Model();
    const stop = new AbortController();
    const artifacts = new FileArtifactStore(join(folder.path, 'artifacts'));
    const record = artifacts.record.bind(artifacts);
    jest.spyOn(artifacts, 'record').mockImplementation(async (name, content) => {
      stop.abort(new Error('cancelled'));
      return record(name, content);
    });
    const calls = attempt({ charge: accounts, artifacts, signal: stop.signal });
    await expect(calls.run(model.ask('one'))).rejects.toThrow('cancelled');
    expect(model.paid).toBe(0);
    expect(accounts.log.at(-1)).toEqual(['settle', expect.any(String) as string, nothing]);
    expect(await attempt().report(true)).toEqual({ usage: [], decisions: [] });
  });

  test('an agent that replaces another pays for its own calls', async () => {
    const [own, others] = [new Accounts(), new Accounts()];
    const model = new Model();
    const before = attempt({ charge: own });
    await before.run(model.ask('one'));
    await before.paidBy('other', others).run(model.ask('two'));
    expect(what(own)).toEqual(['reserve 1', 'settle 1']);
    expect(what(others)).toEqual(['reserve 1', 'settle 1']);
    expect((await before.report(false)).usage).toMatchObject([{ calls: 2 }]);
    // The worker may have died before the accounts received the cost.
    const [again, othersAgain] = [new Accounts(), new Accounts()];
    const after = attempt({ charge: again });
    await after.run(model.ask('one'));
    await after.paidBy('other', othersAgain).run(model.ask('two'));
    expect(model.paid).toBe(2);
    expect(again.log).toEqual([own.log[1]]);
    expect(othersAgain.log).toEqual([others.log[1]]);
  });

  test('a call without a reservation is charged its actual cost', async () => {
    const accounts = new Accounts();
    const { reserves: _none, ...call } = new Model().ask('one');
    await attempt({ charge: accounts }).run(call);
    const id = accounts.log[0]?.[1];
    expect(accounts.log).toEqual([
      ['reserve', id, nothing],
      ['settle', id, used],
    ]);
  });

  test('fractions are rounded up in reservations, charges and totals', async () => {
    const accounts = new Accounts();
    const calls = attempt({ charge: accounts });
    const reserves = { tokens: 99.1, microUsd: 49.5, calls: 1 };
    const usageOf = (): ModelUsage => ({ ...paid, tokens: 11.5, microUsd: 2.25, inputTokens: 9.5 });
    await calls.run(new Model().ask('one', { reserves, usageOf }));
    expect(accounts.log.map(([, , amount]) => amount)).toEqual([most, used]);
    expect((await calls.report(false)).usage).toEqual([paid]);
  });

  test.each([-1, Number.NaN, Infinity])('a call that reserves %p is not made', async (tokens) => {
    const accounts = new Accounts();
    const model = new Model();
    const call = model.ask('one', { reserves: { ...most, tokens } });
    await expect(attempt({ charge: accounts }).run(call)).rejects.toMatchObject({
      type: 'AgentOutputInvalid',
      message: expect.stringContaining('p/m') as string,
    });
    expect(model.paid).toBe(0);
    expect(accounts.log).toEqual([]);
  });

  test('a call with an invalid usage stays reserved', async () => {
    const accounts = new Accounts();
    const call = new Model().ask('one', { usageOf: () => ({ ...paid, microUsd: Number.NaN }) });
    await expect(attempt({ charge: accounts }).run(call)).rejects.toMatchObject({
      type: 'AgentOutputInvalid',
    });
    expect(what(accounts)).toEqual(['reserve 1']);
  });
});
