import type { ParentTask } from '../../../src';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { PathId } from '../paths';
import type { Outcome } from '../paths/path';
import { type Guarantee, NO_RESUME, type ScenarioContext, step } from './guarantee';

/** Two steps with two model calls each. A call uses up to 10,100 tokens, which cost $0.0201. */
const FOUR_CALLS = [step('a', 'writer'), step('b', 'writer')];
const REACHED: Outcome = { stopped: 'BudgetReached' };
const STAYS_RESUMABLE =
  'A batch that reaches its budget undoes nothing, so that it can continue. `cadre cancel BATCH --undo` undoes its half-done rows.';

/** Returns the outcome at a daily budget. Workflow code without a task budget gets StepFailed, as released. */
function dailyOutcome(path: PathId): Outcome {
  return path === 'code' ? { failed: 'BudgetReached' } : REACHED;
}

/** Starts a task with the step `id`, as a child of the task that has run the step `of`. */
async function startChild(
  { client, cell, service }: ScenarioContext,
  of: string,
  id: string,
): Promise<TaskHandle<unknown>> {
  const parent = (await service.received(`${of} act`)).parent as ParentTask;
  return client.start('called', { cell, steps: [step(id)] }, { parent });
}

export const BUDGETS: readonly Guarantee[] = [
  {
    name: 'Cost',
    claim: "The reported cost equals the provider's bill, including the calls of a failed step.",
    async scenario({ start, service }) {
      service.reply('c call 2', 'refuse');
      const run = await start([...FOUR_CALLS, step('c', 'writer')]);
      expect(await run.outcome()).toHaveProperty('failed');
      expect(service.billed).toEqual({ calls: 5, tokens: 50_500, microUsd: 100_500 });
      expect(await run.cost()).toMatchObject(service.billed);
    },
  },
  {
    name: 'Budget of calls',
    claim: 'The provider gets at most `calls` calls. Their cost is reported after the stop.',
    async scenario({ start, service }) {
      const run = await start(FOUR_CALLS, { budget: { calls: 3 } });
      expect(await run.outcome()).toEqual(REACHED);
      expect(service.billed.calls).toBe(3);
      expect(await run.cost()).toMatchObject(service.billed);
    },
  },
  {
    name: 'Budget of tokens',
    claim: 'The provider bills at most `tokens` tokens.',
    async scenario({ start, service }) {
      const run = await start(FOUR_CALLS, { budget: { tokens: 28_000 } });
      expect(await run.outcome()).toEqual(REACHED);
      expect(service.billed.calls).toBe(3);
      expect(service.billed.tokens).toBeLessThanOrEqual(28_000);
    },
  },
  {
    name: 'Budget of money',
    claim: 'The provider bills at most `money` dollars.',
    async scenario({ start, service }) {
      const run = await start(FOUR_CALLS, { budget: { money: 0.055 } });
      expect(await run.outcome()).toEqual(REACHED);
      expect(service.billed.calls).toBe(3);
      expect(service.billed.microUsd).toBeLessThanOrEqual(55_000);
    },
  },
  {
    name: 'Budget of steps',
    claim: 'At most `steps` steps start. Retries do not count.',
    async scenario({ start, service }) {
      service.reply('a act', 'fail');
      const run = await start([step('a'), step('b'), step('c')], { budget: { steps: 2 } });
      expect(await run.outcome()).toEqual(REACHED);
      expect(service.log).toEqual(['a act', 'a act', 'b act']);
    },
  },
  {
    name: 'Budget of depth',
    claim: 'At most `depth` levels of child tasks start.',
    async scenario(context) {
      const run = await context.start([step('a'), step('b')], { budget: { depth: 1 } });
      const child = await startChild(context, 'b', 'child');
      await expect(startChild(context, 'child', 'grandchild')).rejects.toMatchObject({
        type: 'BudgetReached',
      });
      expect(await child.result()).toEqual(['child']);
      expect(await run.outcome()).toEqual({ result: ['a', 'b'] });
    },
  },
  {
    name: 'Budget of time',
    claim: 'After `wallTime`, the running step is aborted and no other starts.',
    async scenario({ start, service }) {
      service.reply('b act', 'hang');
      const run = await start([step('a'), step('b'), step('c')], { budget: { wallTime: '3s' } });
      expect(await run.outcome()).toEqual(REACHED);
      await service.aborted();
      expect(service.log).not.toContain('c act');
    },
  },
  {
    name: 'Budget of an agent',
    claim: 'An agent stays within its daily budget.',
    async scenario({ start, service, path }) {
      const run = await start([step('a', `capped-${path}`), step('b', `capped-${path}`)]);
      expect(await run.outcome()).toEqual(dailyOutcome(path));
      expect(service.billed.calls).toBe(3);
    },
  },
  {
    name: 'Budget of the team',
    claim: 'All agents together stay within the daily budget of the team.',
    config: { budget: { calls: 3 } },
    async scenario({ start, service, path }) {
      const run = await start([step('a', 'writer'), step('b', `capped-${path}`)]);
      expect(await run.outcome()).toEqual(dailyOutcome(path));
      expect(service.billed.calls).toBe(3);
    },
  },
  {
    name: 'Undo at a budget',
    claim: 'If a budget is reached, the completed steps are undone.',
    except: { row: STAYS_RESUMABLE, 'row-task': STAYS_RESUMABLE },
    async scenario({ start, service }) {
      const run = await start([step('a', 'booker'), step('b', 'booker'), step('c')], {
        budget: { steps: 2 },
      });
      expect(await run.outcome()).toEqual(REACHED);
      expect(service.log).toEqual(['a act', 'b act', 'b undo', 'a undo']);
    },
  },
  {
    name: 'Larger budget',
    claim: 'If nothing was undone, the work continues with a larger budget. No call is paid twice.',
    except: NO_RESUME,
    async scenario({ start, service }) {
      const run = await start(FOUR_CALLS, { budget: { calls: 3 } });
      expect(await run.outcome()).toEqual(REACHED);
      const resumed = await run.resume({ calls: 4 });
      const outcome = await resumed.outcome();
      expect(service.log).toEqual(['a call 1', 'a tool', 'a call 2', 'b call 1', 'b tool', 'b call 2']);
      expect(outcome).toEqual({ result: 'written' });
      expect(await resumed.cost()).toMatchObject(service.billed);
    },
  },
];
