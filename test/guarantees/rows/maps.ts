/** Tasks with a `map` of several rows. The path `mapped` runs all other guarantees inside one row. */
import type { JobStep } from '../team/job';
import { type Guarantee, NO_CRASH, NO_UNDO, exceptAllBut, step } from './guarantee';

export const NO_MAP = exceptAllBut(
  ['run', 'nested', 'queued', 'lambda', 'call'],
  'Not tested on this path. Only a task with `run` can call `map`, and not in a row.',
);
const except = NO_MAP;

/** Returns a map whose output is the outcomes of its rows. */
export function map(...rows: (readonly JobStep[])[]): JobStep {
  return { id: 'map', agent: 'reader', rows };
}

export function bookings(...ids: string[]): JobStep[] {
  return ids.map((id) => step(id, 'booker'));
}

/** Checks that `undos` undo the rows `a, b` and `c, d`. Completed rows are undone in parallel, each in reverse order. */
function expectRowsUndone(undos: readonly string[]): void {
  expect(undos.filter((name) => name < 'c')).toEqual(['b undo', 'a undo']);
  expect(undos.filter((name) => name >= 'c')).toEqual(['d undo', 'c undo']);
}

/** Lets the fault happen in the second of three rows, after its effect. */
export const continuesMap: Guarantee['scenario'] = async ({ start, service, fault }) => {
  service.reply('b receipt', 'hang');
  const run = await start([step('first'), map([step('a')], [step('b', 'payer')], [step('c')])]);
  await service.received('b receipt');
  await fault();
  expect(await run.outcome()).toEqual({ result: [{ result: ['a'] }, { result: 'paid' }, { result: ['c'] }] });
  expect(service.log).toEqual(['first act', 'a act', 'b charge', 'b receipt', 'b receipt', 'c act']);
};

export const MAPS: readonly Guarantee[] = [
  {
    name: 'Map',
    claim:
      'Each row runs once, and an agent reads the outcomes in order. A failed row undoes only its own steps.',
    except,
    async scenario({ start, service }) {
      service.reply('c act', 'refuse');
      const run = await start([map(bookings('a'), bookings('b', 'c'), bookings('d'))]);
      expect(await run.outcome()).toEqual({
        result: [{ result: ['a'] }, { failed: 'Refused' }, { result: ['d'] }],
      });
      expect(service.log.filter((name) => name !== 'd act')).toEqual([
        'a act',
        'b act',
        'c act',
        'c undo',
        'b undo',
      ]);
      expect(service.log).toHaveLength(6);
    },
  },
  {
    name: 'Map after a failure',
    claim:
      "If a later step fails, the rows are undone in the map's place among the steps. The cost equals the bill.",
    except,
    async scenario({ start, service }) {
      service.reply('last act', 'refuse');
      const rows = map(bookings('a', 'b'), bookings('c', 'd'), [step('e', 'writer')]);
      const run = await start([
        step('first', 'booker'),
        step('draft', 'writer'),
        rows,
        step('last', 'booker'),
      ]);
      expect(await run.outcome()).toEqual({ failed: 'Refused' });
      const undos = service.log.slice(service.log.indexOf('last act') + 1);
      expect([undos[0], undos.at(-1)]).toEqual(['last undo', 'first undo']);
      expectRowsUndone(undos.slice(1, -1));
      expect(service.billed.calls).toBe(4);
      expect(await run.cost()).toMatchObject(service.billed);
    },
  },
  {
    name: 'Map after a cancellation',
    claim:
      'The running row is aborted and undone, and then the completed ones. No other row starts. The cost equals the bill.',
    except,
    async scenario({ start, service }) {
      service.reply('c act', 'hang');
      const rows = map(bookings('a'), [step('b', 'writer'), step('c', 'booker')], bookings('d'));
      const run = await start([step('first', 'booker'), rows]);
      await service.received('c act');
      await run.cancel();
      expect(await run.outcome()).toEqual({ stopped: 'Cancelled' });
      expect(service.log.slice(service.log.indexOf('c act'))).toEqual([
        'c act',
        'c undo',
        'a undo',
        'first undo',
      ]);
      expect(await run.cost()).toMatchObject({ ...service.billed, calls: 2 });
      await service.aborted();
    },
  },
  {
    name: 'Map at a budget',
    claim:
      'The task and its rows share one budget. If it is reached, the rows are undone. The cost equals the bill.',
    except,
    async scenario({ start, service }) {
      const rows = ['a', 'b', 'c'].map((id) => [step(id, 'booker'), step(`${id}2`, 'writer')]);
      const run = await start([step('draft', 'writer'), map(...rows)], { budget: { calls: 5 } });
      expect(await run.outcome()).toEqual({ stopped: 'BudgetReached' });
      expect(service.billed.calls).toBe(5);
      expect(await run.cost()).toMatchObject(service.billed);
      expect(service.log.filter((name) => /act|undo/.test(name))).toEqual([
        'a act',
        'b act',
        'b undo',
        'a undo',
      ]);
    },
  },
  {
    name: 'Requested undo of a map',
    claim:
      "The rows of a completed task are undone in the map's place among the steps. Repeated requests undo them once.",
    except: { ...NO_MAP, ...NO_UNDO },
    async scenario({ start, service }) {
      const rows = map(bookings('a', 'b'), bookings('c', 'd'));
      const run = await start([step('first', 'booker'), rows, step('last', 'booker')]);
      expect(await run.outcome()).toHaveProperty('result');
      const before = service.log.length;
      const undo = async (): Promise<unknown> => (await run.undo()).result();
      await Promise.all([undo(), undo()]);
      await undo();
      const undos = service.log.slice(before);
      expect([undos[0], undos.at(-1)]).toEqual(['last undo', 'first undo']);
      expectRowsUndone(undos.slice(1, -1));
    },
  },
];

export const MAP_CRASHES: readonly Guarantee[] = [
  {
    name: 'Map after a crash',
    claim: 'The next worker continues the map. It repeats no ended row and no effect of `once`.',
    except: { ...NO_MAP, ...NO_CRASH },
    scenario: continuesMap,
  },
  {
    name: 'Undo of a map after a crash',
    claim: 'The next worker continues the undo of the rows, and repeats no finished compensation.',
    except: { ...NO_MAP, ...NO_CRASH },
    async scenario({ start, service, fault }) {
      service.reply('last act', 'refuse');
      service.reply('b undo', 'hang');
      const run = await start([step('first', 'booker'), map(bookings('a', 'b', 'c')), step('last')]);
      await service.received('b undo');
      await fault();
      expect(await run.outcome()).toEqual({ failed: 'Refused' });
      expect(service.log.slice(5)).toEqual(['c undo', 'b undo', 'b undo', 'a undo', 'first undo']);
    },
  },
  {
    name: 'Map after a deployment',
    claim:
      'New instructions apply to the running row and to later ones. The cost counts the calls of both releases.',
    except: { ...NO_MAP, ...NO_CRASH },
    async scenario({ start, service, fault }) {
      service.reply('b call 2', 'hang');
      const run = await start([map(...['a', 'b', 'c'].map((id) => [step(id, 'released')]))]);
      const before = await service.received('b call 2');
      await fault();
      expect(await run.outcome()).toEqual({
        result: Array.from({ length: 3 }, () => ({ result: 'written' })),
      });
      expect(service.log.join(', ')).toBe(
        'a call 1, a tool, a call 2, b call 1, b tool, b call 2, b call 2, c call 1, c tool, c call 2',
      );
      for (const { system } of service.requests.slice(6)) expect(system).not.toBe(before.system);
      // The interrupted call counts too, as on every path.
      expect(await run.cost()).toMatchObject({ calls: service.billed.calls + 1 });
    },
  },
];
