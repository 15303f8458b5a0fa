/** Each tenant has its own throttles, and the tenant is the cell. The agent `exclusive` has one permit. */
import { readFacts } from '../../../src/client/event-log/history-reader';
import { throttleId } from '../../../src/core/naming/names';
import type { Run } from '../paths/path';
import { pollServer } from '../stage/poll-server';
import { type Guarantee, NO_CRASH, type ScenarioContext, step } from './guarantee';

const except = { call: 'Throttles are workflows, and `callTask` has no server. Use `TestCadre`.' };

/** A refusal with a timer of at least 6,000 ms. */
const LONG_TIMER = /"refused":\{"\d+":(?:[6-9]\d{3}|\d{5})/;

/** Starts the steps `a` and `b`, and resolves when `b` has the permit. */
async function startHolder({ start, service, cell }: ScenarioContext, reply: 'hold' | 'hang'): Promise<Run> {
  service.reply('b act', reply);
  const run = await start([step('a'), step('b', 'exclusive')], { tenant: cell });
  await service.received('b act');
  return run;
}

/** Starts the steps `c` and `d`, and resolves when the throttle has refused `d`. */
async function startWaiter(context: ScenarioContext): Promise<Run> {
  const run = await context.start([step('c', 'booker'), step('d', 'exclusive')], { tenant: context.cell });
  await untilRecorded(context, /"refused":\{"/);
  return run;
}

/** Resolves when a report to the throttle of `exclusive`, or its reply, matches `pattern`. */
function untilRecorded({ client, cell }: ScenarioContext, pattern: RegExp): Promise<void> {
  return pollServer(async () => {
    for await (const fact of readFacts(client.temporal, throttleId(client.cadre, `exclusive-${cell}`)))
      if (pattern.test(JSON.stringify(fact))) return true;
    return false;
  });
}

/** Lets the fault happen while one step has the permit and another one waits for it. */
export const returnsPermit: Guarantee['scenario'] = async (context) => {
  const { service, fault } = context;
  const holder = await startHolder(context, 'hang');
  const waiter = await startWaiter(context);
  expect(service.log).toEqual(['a act', 'b act', 'c act']);
  await fault();
  expect(await holder.outcome()).toEqual({ result: ['a', 'b'] });
  expect(await waiter.outcome()).toEqual({ result: ['c', 'd'] });
  expect(service.log.slice(3).toSorted()).toEqual(['b act', 'd act']);
};

export const THROTTLES: readonly Guarantee[] = [
  {
    name: 'Throttle',
    claim: 'At most `atOnce` attempts of a key run. Waiting uses no attempt, and other keys do not wait.',
    except,
    async scenario(context) {
      const { start, service, cell } = context;
      service.reply('d act', 'fail', 'fail');
      const holder = await startHolder(context, 'hold');
      const waiter = await startWaiter(context);
      const other = await start([step('e'), step('f', 'exclusive')], { tenant: `other-${cell}` });
      expect(await other.outcome()).toEqual({ result: ['e', 'f'] });
      expect(service.log).toEqual(['a act', 'b act', 'c act', 'e act', 'f act']);
      service.release();
      expect(await holder.outcome()).toEqual({ result: ['a', 'b'] });
      expect(await waiter.outcome()).toEqual({ result: ['c', 'd'] });
      expect(service.log.slice(5)).toEqual(['d act', 'd act', 'd act']);
    },
  },
  {
    name: 'Rate',
    claim: 'At most `perSecond` attempts of a key start in any second, including retries.',
    except,
    async scenario({ start, service, cell }) {
      service.reply('b act', 'fail', 'fail');
      const steps = ['a', 'b', 'c'].map((id) => step(id, 'paced'));
      expect(await (await start(steps, { tenant: cell })).outcome()).toEqual({ result: ['a', 'b', 'c'] });
      expect(service.log).toEqual(['a act', 'b act', 'b act', 'b act', 'c act']);
      const gaps = service.times.slice(2).map((time, index) => time - (service.times[index] ?? 0));
      expect(Math.min(...gaps)).toBeGreaterThanOrEqual(1000);
    },
  },
  {
    name: 'Throttle after a cancellation',
    claim: 'A step that waits on a timer never starts, and is not undone. A running step returns its permit.',
    except,
    async scenario(context) {
      const { start, service, cell } = context;
      const holder = await startHolder(context, 'hang');
      const waiter = await startWaiter(context);
      // The first timers are so short that the cancellation could meet the step's next attempt.
      await untilRecorded(context, LONG_TIMER);
      for (const run of [waiter, holder]) {
        await run.cancel();
        expect(await run.outcome()).toEqual({ stopped: 'Cancelled' });
      }
      const next = await start([step('e'), step('f', 'exclusive')], { tenant: cell });
      expect(await next.outcome()).toEqual({ result: ['e', 'f'] });
      expect(service.log).toEqual(['a act', 'b act', 'c act', 'c undo', 'b undo', 'e act', 'f act']);
    },
  },
  {
    name: 'Throttled undo',
    claim: 'A compensation waits for a permit too.',
    except,
    async scenario(context) {
      const { start, service, cell } = context;
      const first = await start([step('y'), step('z', 'exclusive')], { tenant: cell });
      expect(await first.outcome()).toEqual({ result: ['y', 'z'] });
      const holder = await startHolder(context, 'hold');
      const undo = await first.undo();
      await untilRecorded(context, /"undoes":true/);
      expect(service.log).toEqual(['y act', 'z act', 'a act', 'b act']);
      service.release();
      expect(await undo.result()).toEqual({ undone: 1, skipped: 0 });
      expect(await holder.outcome()).toEqual({ result: ['a', 'b'] });
      expect(service.log.slice(4)).toEqual(['z undo']);
    },
  },
];

export const THROTTLE_CRASHES: readonly Guarantee[] = [
  {
    name: 'Throttle after a crash',
    claim: "The dead worker's permit returns. Its step and the waiting step complete.",
    except: NO_CRASH,
    scenario: returnsPermit,
  },
];
