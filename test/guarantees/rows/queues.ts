/** Several tasks of one key. A start resolves when the task has its place in the queue. */
import type { Run } from '../paths/path';
import { type Guarantee, type ScenarioContext, exceptAllBut, step } from './guarantee';
import { bookings, map } from './maps';

export const NO_QUEUE = exceptAllBut(
  ['queued'],
  'Only a task with `queue` waits for other tasks of its key.',
);
const except = NO_QUEUE;
const KEY = { key: 'customer' };

/** Starts a task with the step `x`, and then one with the step `y`. */
async function startWaiters({ start }: ScenarioContext): Promise<readonly [Run, Run]> {
  return [await start(bookings('x'), KEY), await start(bookings('y'), KEY)];
}

async function expectCompleted([first, second]: readonly [Run, Run]): Promise<void> {
  expect(await first.outcome()).toEqual({ result: ['x'] });
  expect(await second.outcome()).toEqual({ result: ['y'] });
}

/** Lets the fault happen in a model call of the first task. The next worker has other instructions. */
export const keepsOrder: Guarantee['scenario'] = async (context) => {
  const { start, service, fault } = context;
  service.reply('a call 2', 'hang');
  const holder = await start([step('a', 'released'), step('b')], KEY);
  const waiters = await startWaiters(context);
  await service.received('a call 2');
  await fault();
  expect(await holder.outcome()).toEqual({ result: ['written', 'b'] });
  await expectCompleted(waiters);
  expect(service.log).toEqual(['a call 1', 'a tool', 'a call 2', 'a call 2', 'b act', 'x act', 'y act']);
};

export const QUEUES: readonly Guarantee[] = [
  {
    name: 'Queue',
    claim: 'The tasks of one key run one at a time, in the order of their starts. Other keys do not wait.',
    except,
    async scenario(context) {
      const { start, service } = context;
      service.reply('a act', 'hold');
      const holder = await start([step('a'), step('b')], KEY);
      await service.received('a act');
      const waiters = await startWaiters(context);
      expect(await (await start([step('other')])).outcome()).toEqual({ result: ['other'] });
      service.release();
      expect(await holder.outcome()).toEqual({ result: ['a', 'b'] });
      await expectCompleted(waiters);
      expect(service.log).toEqual(['a act', 'other act', 'b act', 'x act', 'y act']);
    },
  },
  {
    name: 'Queue after a failure',
    claim: 'The next task starts when the failed one is undone, including its mapped rows.',
    except,
    async scenario(context) {
      const { start, service } = context;
      service.reply('c act', 'refuse');
      service.reply('b undo', 'hold');
      const holder = await start([map(bookings('a', 'b')), step('c')], KEY);
      await service.received('b undo');
      const waiters = await startWaiters(context);
      service.release();
      expect(await holder.outcome()).toEqual({ failed: 'Refused' });
      await expectCompleted(waiters);
      expect(service.log).toEqual(['a act', 'b act', 'c act', 'b undo', 'a undo', 'x act', 'y act']);
    },
  },
  {
    name: 'Queue after a cancellation',
    claim: 'A waiting task never starts. A running task is undone before the next one starts.',
    except,
    async scenario(context) {
      const { start, service } = context;
      service.reply('b act', 'hang');
      const holder = await start(bookings('a', 'b'), KEY);
      const [cancelled, next] = await startWaiters(context);
      await service.received('b act');
      for (const run of [cancelled, holder]) {
        await run.cancel();
        expect(await run.outcome()).toEqual({ stopped: 'Cancelled' });
      }
      expect(await next.outcome()).toEqual({ result: ['y'] });
      expect(service.log).toEqual(['a act', 'b act', 'b undo', 'a undo', 'y act']);
    },
  },
  {
    name: 'Queue at a budget',
    claim:
      'A task that reaches its budget gives up its turn. With a larger budget, it joins the queue again.',
    except,
    async scenario({ start, service }) {
      service.reply('a call 1', 'hold');
      service.reply('x act', 'hold');
      const first = await start([step('a', 'writer')], { ...KEY, budget: { calls: 1 } });
      await service.received('a call 1');
      const second = await start([step('x'), step('y')], KEY);
      service.release();
      expect(await first.outcome()).toEqual({ stopped: 'BudgetReached' });
      await service.received('x act');
      const resumed = await first.resume({ calls: 2 });
      await resumed.queued?.();
      service.release();
      expect(await second.outcome()).toEqual({ result: ['x', 'y'] });
      expect(await resumed.outcome()).toEqual({ result: 'written' });
      expect(service.log).toEqual(['a call 1', 'a tool', 'x act', 'y act', 'a call 2']);
      expect(await resumed.cost()).toMatchObject(service.billed);
    },
  },
  {
    name: 'Requested undo in a queue',
    claim: 'The undo of a completed task waits for its turn.',
    except,
    async scenario({ start, service }) {
      const first = await start(bookings('a'), KEY);
      expect(await first.outcome()).toEqual({ result: ['a'] });
      service.reply('x act', 'hold');
      const second = await start([step('x'), step('y')], KEY);
      await service.received('x act');
      const undo = await first.undo();
      await undo.queued?.();
      service.release();
      expect(await second.outcome()).toEqual({ result: ['x', 'y'] });
      expect(await undo.result()).toEqual({ undone: 1, skipped: 0 });
      expect(service.log).toEqual(['a act', 'x act', 'y act', 'a undo']);
    },
  },
];

export const QUEUE_CRASHES: readonly Guarantee[] = [
  {
    name: 'Queue after a crash',
    claim:
      'The next worker continues the first task of a key, with new instructions. The others follow in order.',
    except,
    scenario: keepsOrder,
  },
];
