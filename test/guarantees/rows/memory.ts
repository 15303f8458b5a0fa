/** Each step of an assistant saves one fact, and increments the user's counter twice. The id of the user is the cell. */
import type { PathId } from '../paths';
import type { RunOptions } from '../paths/path';
import { type Guarantee, NO_CRASH, NO_RESUME, type ScenarioContext, step } from './guarantee';
import { NO_SHARING } from './sharing';

const except = { call: '`callTask` has no client that reads the memory of a user. Use `TestCadre`.' };

const STEPS = [step('a', 'assistant'), step('b', 'assistant')];

/** Returns the values that the tools of `STEPS` read. A saga shares no changes by default. */
function countsOn(path: PathId): readonly [string, string, string, string] {
  const first = path in NO_SHARING ? 0 : 2;
  return ['a saw 0', 'a saw 1', `b saw ${first}`, `b saw ${first + 1}`];
}

export function asUser(id: string): RunOptions {
  return { context: { user: { id } } };
}

/** Checks that the store has the changes of these steps, and no others. It does not wait for them. */
export async function expectMemory(
  { client, cell }: ScenarioContext,
  steps: readonly string[],
): Promise<void> {
  const { crdts } = await client.knowledge.per('user.id', cell).read();
  // On some paths, a step's input is untrusted. Its fact is then in a second set.
  const facts = crdts.flatMap(({ type, value }) => (type === 'orSet' ? (value as string[]) : []));
  expect(facts.toSorted()).toEqual(steps.map((id) => `fact of ${id}`).toSorted());
  expect(crdts.find(({ name }) => name === cell)?.value ?? 0).toBe(2 * steps.length);
}

/** Lets the fault happen in a tool call, after its change. */
export const savesAfterFault: Guarantee['scenario'] = async (context) => {
  const { start, service, fault, cell } = context;
  const last = countsOn(context.path)[3];
  service.reply(last, 'hang');
  const run = await start(STEPS, asUser(cell));
  await service.received(last);
  await fault();
  expect(await run.outcome()).toEqual({ result: 'written' });
  await expectMemory(context, ['a', 'b']);
  expect(service.counts).toEqual([...countsOn(context.path), last]);
};

export const MEMORY: readonly Guarantee[] = [
  {
    name: 'Memory',
    claim:
      "A user's facts are saved before the task or batch ends. Later steps have them, except for other users and tenants.",
    except,
    async scenario(context) {
      const { start, service, cell, path } = context;
      service.reply('b call 2', 'fail');
      expect(await (await start(STEPS, asUser(cell))).outcome()).toEqual({ result: 'written' });
      await expectMemory(context, ['a', 'b']);
      expect(service.counts).toEqual(countsOn(context.path));
      const readInstructions = async (id: string, options: RunOptions): Promise<string | undefined> => {
        const run = await start([step(id, 'assistant'), step('z')], options);
        expect(await run.outcome()).toHaveProperty('result');
        return (await service.received(`${id} call 1`)).system;
      };
      // An input from workflow code is untrusted, so its facts arrive only through `recall`.
      const shown = path === 'code' ? 'Search them with `recall`' : 'fact of a';
      expect(await readInstructions('c', asUser(cell))).toContain(shown);
      expect(await readInstructions('d', asUser(`other-${cell}`))).not.toContain('fact of');
      expect(await readInstructions('e', { ...asUser(cell), tenant: 'other' })).not.toContain('fact of');
      await expectMemory(context, ['a', 'b', 'c']);
    },
  },
  {
    name: 'Memory after a failure',
    claim: 'A failed task saves nothing for its user, not even the facts of its completed steps.',
    except,
    async scenario(context) {
      const { start, service, cell } = context;
      service.reply('b call 3', 'refuse');
      expect(await (await start(STEPS, asUser(cell))).outcome()).toHaveProperty('failed');
      expect(service.counts).toEqual(countsOn(context.path));
      await expectMemory(context, []);
    },
  },
  {
    name: 'Memory after a cancellation',
    claim: 'A cancelled task saves nothing for its user.',
    except,
    async scenario(context) {
      const { start, service, cell } = context;
      const last = countsOn(context.path)[3];
      service.reply(last, 'hang');
      const run = await start(STEPS, asUser(cell));
      await service.received(last);
      await run.cancel();
      expect(await run.outcome()).toEqual({ stopped: 'Cancelled' });
      await expectMemory(context, []);
    },
  },
  {
    name: 'Memory at a budget',
    claim:
      'A task that reaches its budget saves nothing for its user. With a larger budget, it saves each change once.',
    except: NO_RESUME,
    async scenario(context) {
      const { start, service, cell } = context;
      const run = await start(STEPS, { ...asUser(cell), budget: { calls: 4 } });
      expect(await run.outcome()).toEqual({ stopped: 'BudgetReached' });
      await expectMemory(context, []);
      expect(await (await run.resume({ calls: 6 })).outcome()).toEqual({ result: 'written' });
      await expectMemory(context, ['a', 'b']);
      expect(service.counts).toEqual(countsOn(context.path));
    },
  },
  {
    name: 'Memory of concurrent tasks',
    claim: 'Ten tasks of one user run at the same time. Each change is saved once.',
    except,
    async scenario(context) {
      const { start, cell } = context;
      const ids = Array.from({ length: 10 }, (_, index) => `s${index}`);
      const runs = [];
      for (const id of ids) runs.push(await start([step('a'), step(id, 'assistant')], asUser(cell)));
      for (const run of runs) expect(await run.outcome()).toEqual({ result: 'written' });
      await expectMemory(context, ids);
    },
  },
];

export const MEMORY_CRASHES: readonly Guarantee[] = [
  {
    name: 'Memory after a crash',
    claim: 'The next worker continues the step. Each change to the memory is saved once.',
    except: NO_CRASH,
    scenario: savesAfterFault,
  },
  {
    name: 'Memory after a deployment',
    claim: 'An agent with new instructions keeps the facts that it has remembered in the step.',
    except: NO_CRASH,
    async scenario(context) {
      const { start, service, fault, cell } = context;
      service.reply('b call 2', 'hang');
      const run = await start([step('a', 'assistant'), step('b', 'released-assistant')], asUser(cell));
      const before = await service.received('b call 2');
      await fault();
      expect(await run.outcome()).toEqual({ result: 'written' });
      await expectMemory(context, ['a', 'b']);
      expect(service.counts).toEqual(countsOn(context.path));
      expect((await service.received('b call 2', 2)).system).not.toBe(before.system);
    },
  },
];
