/** Each call of the tool `count` reports the counter and increments it, so a lost or repeated change shows. */
import { type Guarantee, NO_CRASH, NO_RESUME, type ScenarioContext, step } from './guarantee';

const NO_SAGA = 'The steps of a saga share no knowledge. Use a task with `run` or `plan`.';
export const NO_SHARING = { saga: NO_SAGA, code: NO_SAGA };

const HALF_DONE = 'A cancelled batch saves no knowledge of its half-done rows.';

const STEPS = [step('a', 'collector'), step('b', 'collector')];
const COUNTS = ['a saw 0', 'a saw 1', 'b saw 2', 'b saw 3'];

/** Checks the value of the counter that a later task reads. */
export async function expectSaved(
  { start, service }: ScenarioContext,
  count: number,
  agent = 'collector',
): Promise<void> {
  const run = await start([step('y'), step('z', agent)]);
  expect(await run.outcome()).toEqual({ result: 'written' });
  expect(service.counts.slice(-2)).toEqual([`z saw ${count}`, `z saw ${count + 1}`]);
}

/** Lets the fault happen in a tool call, after its change. */
export const sharesAfterFault: Guarantee['scenario'] = async (context) => {
  const { start, service, fault } = context;
  service.reply('b saw 3', 'hang');
  const run = await start(STEPS);
  await service.received('b saw 3');
  await fault();
  expect(await run.outcome()).toEqual({ result: 'written' });
  expect(service.counts).toEqual([...COUNTS, 'b saw 3']);
  await expectSaved(context, 4);
};

export const SHARING: readonly Guarantee[] = [
  {
    name: 'Shared knowledge',
    claim: "A step sees the changes of earlier steps. A retry counts a tool's change once.",
    except: NO_SHARING,
    async scenario(context) {
      const { start, service } = context;
      service.reply('b call 2', 'fail');
      expect(await (await start(STEPS)).outcome()).toEqual({ result: 'written' });
      expect(service.counts).toEqual(COUNTS);
      await expectSaved(context, 4);
    },
  },
  {
    name: 'Shared knowledge after a failure',
    claim: "The team keeps the changes of the completed steps, but not those of the failed step's tools.",
    except: NO_SHARING,
    async scenario(context) {
      const { start, service } = context;
      service.reply('b call 3', 'refuse');
      expect(await (await start(STEPS)).outcome()).toHaveProperty('failed');
      expect(service.counts).toEqual(COUNTS);
      await expectSaved(context, 2);
    },
  },
  {
    name: 'Shared knowledge after a cancellation',
    claim: "The team keeps the changes of the completed steps, but not those of the aborted step's tools.",
    except: { ...NO_SHARING, row: HALF_DONE, 'row-task': HALF_DONE, mapped: HALF_DONE },
    async scenario(context) {
      const { start, service } = context;
      service.reply('b saw 3', 'hang');
      const run = await start(STEPS);
      await service.received('b saw 3');
      await run.cancel();
      expect(await run.outcome()).toEqual({ stopped: 'Cancelled' });
      await expectSaved(context, 2);
    },
  },
  {
    name: 'Shared knowledge at a budget',
    claim: 'A larger budget continues with the same knowledge. Each change counts once.',
    except: { ...NO_RESUME, ...NO_SHARING },
    async scenario(context) {
      const { start, service } = context;
      const run = await start([...STEPS, step('c', 'collector')], { budget: { calls: 4 } });
      expect(await run.outcome()).toEqual({ stopped: 'BudgetReached' });
      expect(service.counts).toEqual(COUNTS.slice(0, 3));
      expect(await (await run.resume({ calls: 9 })).outcome()).toEqual({ result: 'written' });
      expect(service.counts).toEqual([...COUNTS, 'c saw 4', 'c saw 5']);
      await expectSaved(context, 6);
    },
  },
  {
    name: 'Shared knowledge in a long task',
    claim: 'Each of 20 steps sees the changes of all steps before it.',
    except: NO_SHARING,
    async scenario(context) {
      const { start, service } = context;
      const steps = Array.from({ length: 20 }, (_, index) => step(`s${index}`, 'collector'));
      expect(await (await start(steps)).outcome()).toEqual({ result: 'written' });
      expect(service.counts).toEqual(Array.from({ length: 40 }, (_, count) => `s${count >> 1} saw ${count}`));
      await expectSaved(context, 40);
    },
  },
];

export const SHARING_CRASHES: readonly Guarantee[] = [
  {
    name: 'Shared knowledge after a crash',
    claim: "The next worker sees the same knowledge. The interrupted tool's change counts once.",
    except: { ...NO_CRASH, ...NO_SHARING },
    scenario: sharesAfterFault,
  },
  {
    name: 'Shared knowledge after a deployment',
    claim: 'An agent with new instructions keeps the changes of its earlier tool calls.',
    except: { ...NO_CRASH, ...NO_SHARING },
    async scenario(context) {
      const { start, service, fault } = context;
      const agent = 'released-collector';
      service.reply('b call 2', 'hang');
      const run = await start([step('a', agent), step('b', agent)]);
      const before = await service.received('b call 2');
      await fault();
      expect(await run.outcome()).toEqual({ result: 'written' });
      expect(service.counts).toEqual(COUNTS);
      expect((await service.received('b call 2', 2)).system).not.toBe(before.system);
      await expectSaved(context, 4, agent);
    },
  },
  {
    name: 'Fixed knowledge',
    claim:
      "After a crash, a delegating agent repeats its reads. It sees its delegate's changes after the call, and none of another task.",
    except: { ...NO_CRASH, ...NO_SHARING },
    async scenario({ start, service, fault }) {
      service.reply('b2 call 2', 'hang');
      const run = await start([step('a', 'collector'), step('b', 'surveyor')]);
      await service.received('b2 call 2');
      const other = await start([step('y'), step('z', 'surveyor')]);
      expect(await other.outcome()).toEqual({ result: 3 });
      await fault();
      expect(await run.outcome()).toEqual({ result: 5 });
      const reads = service.log.filter((name) => name.startsWith('b read'));
      expect(reads.length).toBeGreaterThan(1);
      expect([...new Set(reads)]).toEqual(['b read 2']);
      expect(service.counts.filter((name) => name.startsWith('b'))).toEqual(['b2 saw 3', 'b2 saw 4']);
    },
  },
];
