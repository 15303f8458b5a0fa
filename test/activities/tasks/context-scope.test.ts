// Tests without a server.
import { z } from 'zod';
import { defineAgent, defineTask } from '../../../src';
import { tenantLine } from '../../../src/activities/budget/tenant-budget';
import { takeScopeFlags } from '../../../src/cli-kit/options/scope-flags';
import { readScope } from '../../../src/core/task/task-scope';
import { foldTask } from '../../../src/core/event-log/fold';
import { parseTaskInput } from '../../../src/core/task/input';
import { startEvents } from '../../../src/core/event-log/start-events';
import { callAgent, callTask } from '../../../src/testing';
import { resolveConfig } from '../../../src/assembly/config';
import { shortfallFix } from '../../../src/core/budget/format';

const context = { user: { id: 'ada' } };
const common = { description: 'For tests', input: z.object({}) };
const cycle: Record<string, unknown> = {};
cycle['self'] = cycle;

test.each([[[]], ['ada'], [null], [{ at: new Date(0) }], [{ load: () => 1 }], [{ id: 1n }], [cycle]])(
  'the context %p is refused',
  (given) =>
    expect(() => readScope({ context: given })).toThrow('Expected `context` to be an object of JSON'),
);

test('a context has up to 2,048 bytes', () => {
  const sized = (bytes: number): object => ({ a: 'x'.repeat(bytes - '{"a":""}'.length) });
  expect(readScope({ context: sized(2048) })).toEqual({ context: sized(2048) });
  expect(() => readScope({ context: sized(2049) })).toThrow('The context is 2049 bytes; the limit is 2048');
});

test.each(['', 'a b', '"a"', '-a', 'é', 'a'.repeat(65), 7])(
  'the tenant %p is refused, also in a parent',
  (tenant) => {
    expect(() => parseTaskInput({ goal: 'g', tenant })).toThrow('Expected `tenant`');
    expect(() => parseTaskInput({ goal: 'g', parent: { task: 't', lines: [], tenant } })).toThrow(
      'Expected `tenant`',
    );
  },
);

test("a child's own value replaces the parent's", () => {
  const parent = { task: 't', lines: [], context, tenant: 'acme' };
  expect(foldTask(startEvents({ goal: 'g', parent, tenant: 'globex' }, 'root', 0))).toMatchObject({
    context,
    tenant: 'globex',
  });
});

test('fields of the input of workflow code are neither context nor tenant', () => {
  const state = foldTask(startEvents({ context, tenant: 'acme' }, 'root', 0, {}));
  expect([state.context, state.tenant]).toEqual([undefined, undefined]);
});

const changer = defineAgent({
  ...common,
  name: 'changer',
  output: z.string(),
  act: (_input, given) => `${given.tenant} ${(given.context.user.id += '!')}`,
});

test('callAgent passes the context and the tenant', async () => {
  expect((await callAgent(changer, {}, { context, tenant: 'acme' })).output).toBe('acme ada!');
});

test('a change of the context affects no other step', async () => {
  const twice = defineTask({
    ...common,
    name: 'twice',
    run: async (_input, given) => [
      (given.context.user.id += '?'),
      await given.call(changer, {}),
      await given.call(changer, {}),
    ],
  });
  const config = { agents: [changer], tasks: [twice] };
  expect(await callTask('twice', {}, { config, context, tenant: 'acme' })).toEqual([
    'ada?',
    'acme ada!',
    'acme ada!',
  ]);
});

test("the fix for a tenant's budget names the setting", () => {
  const short = {
    account: 'tenant.acme',
    limit: 'calls',
    allowed: 1,
    used: 1,
    reserved: 0,
    asked: 1,
  } as const;
  expect(shortfallFix(short)).toContain('raise calls in `tenantBudget` and restart');
});

test('an invalid tenantBudget is refused, and never counts as unlimited', () => {
  expect(() => resolveConfig({ tenantBudget: { steps: 1 } }, '.')).toThrow('`tenantBudget.steps`');
  expect(() => tenantLine((() => Promise.resolve({ calls: 1 })) as never, 'acme')).toThrow('got a promise');
  expect(() => tenantLine(() => ({ calls: -1 }), 'acme')).toThrow('`tenantBudget` of the tenant "acme"');
  expect(tenantLine(() => undefined, 'acme')).toBeUndefined();
});

test("cadre run leaves an option to a task's field of that name, except before the task's name", () => {
  const input = z.object({ tenant: z.string() });
  const tasks = [defineTask({ ...common, name: 'rent', input, run: () => null })];
  expect(takeScopeFlags(['--tenant=acme', 'rent', '--tenant', 'Ms Lee', '--context', '{}'], tasks)).toEqual({
    flags: { tenant: 'acme', context: '{}' },
    rest: ['rent', '--tenant', 'Ms Lee'],
  });
  expect(() => takeScopeFlags(['a goal', '--tenant'], tasks)).toThrow('Expected a value after --tenant');
});
