// `map` on a real server.
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { type CadreError, defineTask } from '../../../src';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { modelOfFile } from '../../models/scripted';
import {
  book,
  broken,
  echo,
  hang,
  lead,
  mail,
  origin,
  stepIs,
  useStage,
  world,
} from '../../activities/run/stage';
import { type PageServer, servePage } from '../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../src/features/workbench/server/team-api';
import { browserTest, useBrowser } from '../../support/browser';
import { longTest } from '../../support/long-test';
import {
  booking,
  each,
  final,
  numbered,
  picky,
  planned,
  reader,
  eachRow,
  stubborn,
  team,
  whose,
  writer,
  writing,
} from './team';
import { batchFolder } from '../../../src/features/batch/core/batch';
import type { RunContext } from '../../../src/activities/run/run-context';
import { readShortfall } from '../../../src/core/budget/account';
import { fixFor } from '../../../src/core/errors/failures';

const model = modelOfFile();
const { start, end, run, client, batchId } = useStage(team);
const messageOf = (error: unknown): string => (error as Error).message;
const undone = (items: string[]): string[] => items.flatMap((item) => [item, `undo ${item}`]).sort();

async function batchOf(task: TaskHandle<unknown>): Promise<string> {
  for await (const event of task.events()) if (event.type === 'rowsCounted') return event.batch;
  throw new Error('The task has no map that has ended');
}

async function until(holds: () => unknown): Promise<void> {
  while (!(await holds())) await delay(50);
}

test('a map counts its rows, and an agent reads their outcomes in pages', async () => {
  eachRow.run = (item, { call }) => call(picky, item);
  const long = 'x'.repeat(200_000);
  const result = await run(async ({ map, call }) => {
    const { rows, ...counts } = await map(each, ['a', 'bad', long, 'd'], { atOnce: 2 });
    return [counts, await call(reader, { rows, from: 2, pageSize: 2 })];
  });
  expect(result).toEqual([
    { completed: 3, failed: 1 },
    [
      [
        { row: 2, kind: 'failed', failure: { type: 'Refused', message: 'not this one' } },
        { row: 3, kind: 'completed', output: long },
      ],
      [{ row: 4, kind: 'completed', output: 'd' }],
    ],
  ]);
});

longTest('pages continue across the ranges of a batch, and no items give no pages', async () => {
  eachRow.run = (item) => item;
  const result = await run(async ({ map, call }) => {
    const [many, none] = await Promise.all([map(each, numbered(1100)), map(each, [])]);
    const pages = (await call(reader, { rows: many.rows, pageSize: 400 })) as { output: string }[][];
    return [pages.map((page) => [page[0]?.output, page.length]), await call(reader, { rows: none.rows })];
  });
  expect(result).toEqual([
    [
      ['1', 400],
      ['401', 400],
      ['801', 300],
    ],
    [],
  ]);
});

test('equal items in another step or task have their own effects', async () => {
  await run(async ({ map }) => [await map(booking, ['a']), await map(booking, ['a'])]);
  await run(({ map }) => map(booking, ['a']));
  expect(world.log).toEqual(['a', 'a', 'a']);
});

test('a cancellation stops the rows, and undoes the completed, the running and the waiting ones', async () => {
  eachRow.run = async (item, { call, ask }) => {
    await call(book, item);
    if (item === 'asks') await ask('Ready?');
    if (item === 'hangs') await call(hang, 'hang');
  };
  const task = await start(({ map }) => map(each, ['done', 'asks', 'hangs', 'never'], { atOnce: 1 }));
  await until(() => world.log.includes('hangs'));
  await task.cancel();
  expect(await end(task)).toMatchObject({ type: 'Cancelled' });
  expect(world.log.filter((one) => one !== 'undo hang').sort()).toEqual(undone(['done', 'asks', 'hangs']));
});

longTest('a row waits for a person, and the task continues after the answer', async () => {
  eachRow.run = async (_item, { ask }) => (await ask('Ready?')).answer;
  const task = await start(async ({ map, call }) => call(reader, { rows: (await map(each, ['a'])).rows }));
  const find = async () => (await client().inbox()).find((item) => item.task.endsWith('.row-1'));
  await until(find);
  const row = client().task((await find())?.task ?? '');
  await row.answer('ask', 'yes', await row.question('ask'));
  expect(await end(task)).toEqual([[{ row: 1, kind: 'completed', output: 'yes' }]]);
});

longTest(
  'the task waits for failed compensations of its rows, and a person skips each once',
  async () => {
    eachRow.run = async (item, { call }) => {
      await call(stubborn, item);
      if (item === 'half') await Promise.all([call(mail, item), call(hang, item)]);
    };
    const task = await start(({ map }) => map(each, ['done', 'half'], { atOnce: 1 }));
    await until(() => world.log.includes('half'));
    await task.cancel();
    for (const ending of ['.row-2', '.row-1.resume']) {
      const find = async () => (await client().inbox()).find((item) => item.task.endsWith(ending));
      await until(find);
      await client()
        .task((await find())?.task ?? '')
        .resolve('stubborn', 'skip');
    }
    expect(await end(task)).toMatchObject({ type: 'Cancelled' });
    expect((await task.describe()).state.compensations).toMatchObject([
      { step: 'map', kind: 'skipped', failure: { message: '2 compensations of its rows failed' } },
    ]);
  },
  240_000,
);

test('the undo of a completed task undoes its rows, and only the task may ask for it', async () => {
  eachRow.run = (item, { call }) => call(echo, item);
  const task = await start(async ({ map }) => [await map(booking, ['a', 'b']), await map(each, ['c'])]);
  await end(task);
  expect(await task.previewUndo()).toMatchObject({
    undoes: [{ name: 'book', step: 'map', count: 2 }],
    stays: [{ name: 'echo', step: 'map-2', count: 1 }],
  });
  const id = await batchOf(task);
  await expect((await client().openBatch(id))?.cancel({ undo: true })).rejects.toThrow(
    'is a step of the task',
  );
  await expect(client().task(id).undo()).rejects.toThrow(`it is a step of the task ${task.id}`);
  await expect(client().batch({ id, task: 'book', rows: ['a', 'b'] })).rejects.toThrow(
    'is a step of the task',
  );
  await (await task.undo()).result();
  expect(world.log.sort()).toEqual(undone(['a', 'b']));
});

longTest('an undo fails if the records of the rows are gone', async () => {
  const task = await start(({ map }) => map(booking, ['a']));
  await end(task);
  await client().artifacts.removeRecords?.(
    batchFolder((await client().openBatch(await batchOf(task)))?.root ?? ''),
  );
  const undoing = client().task((await task.undo()).id);
  const phase = async () => (await undoing.describe()).state.phase;
  await until(async () => (await phase()).kind === 'needsAttention');
  expect(await phase()).toMatchObject({ failure: { type: 'ArtifactMissing' } });
  await undoing.resolve('map', 'skip');
});

test('rows that use up a budget of steps are undone', async () => {
  const task = await start(({ map }) => map(booking, ['a', 'b'], { atOnce: 1 }), { budget: { steps: 1 } });
  expect([await end(task), world.log]).toMatchObject([{ type: 'BudgetReached' }, ['a', 'undo a']]);
});

longTest('the resume of a terminated task undoes its rows', async () => {
  eachRow.run = async (item, { call }) => (await call(book, item), item === 'b' && call(hang, 'hang'));
  const task = await start(({ map }) => map(each, ['a', 'b'], { atOnce: 1 }));
  await until(() => world.log.includes('b'));
  await client().temporal.workflow.getHandle(task.id).terminate();
  await end(await client().resumeSaga(task.id));
  expect(world.log.filter((one) => one !== 'undo hang').sort()).toEqual(undone(['a', 'b']));
});

test('rows share the budget, and a larger budget pays only for the rest', async () => {
  const before = model.calls.length;
  const task = await start(async ({ map }) => (await map(writing, numbered(30), { atOnce: 1 })).completed, {
    budget: { calls: 2 },
  });
  expect(await end(task)).toMatchObject({ type: 'BudgetReached' });
  expect([model.calls.length - before, (await task.cost()).total.calls]).toEqual([2, 2]);
  const resumed = await task.resume({ budget: { calls: 30 } });
  expect(await end(resumed)).toBe(30);
  expect([model.calls.length - before, (await resumed.cost()).total.calls]).toEqual([30, 30]);
});

test.each([
  ['calls', 9],
  ['steps', 9],
] as const)('the suggested limit of %s finishes the map', async (limit, allowed) => {
  eachRow.run = async (item, { call }) => [await call(writer, String(item)), await call(writer, 'again')];
  const task = await start(async ({ map }) => (await map(each, numbered(12), { atOnce: 3 })).completed, {
    budget: { [limit]: allowed },
  });
  const { message, details } = (await end(task)) as CadreError;
  expect(message).toContain(`Step "map" failed: The budget for the task "${task.id}" allows 9 ${limit}`);
  const fix = fixFor('BudgetReached', { short: readShortfall(details) });
  const suggested = Number(/--budget \w+=(\d+)/.exec(fix ?? '')?.[1]);
  expect(suggested).toBeLessThan(40);
  expect(await end(await task.resume({ budget: { [limit]: suggested } }))).toBe(12);
});

test('a map that the budget of another step has stopped continues with a larger budget', async () => {
  const before = model.calls.length;
  const gate = { isOpen: false };
  eachRow.run = async (item, { call }) => (
    await call(writer, String(item)), call(lead, item, { compensate: false })
  );
  world.lead = async (_item, { signal }) => {
    world.log.push('paid');
    while (!gate.isOpen) await delay(50, undefined, { signal });
    return null;
  };
  const body = async ({ map, call, receive }: RunContext) =>
    (await Promise.all([map(each, ['a']), receive('go').then(() => call(writer, 'more'))]))[0].completed;
  const task = await start(body, { budget: { calls: 1 } });
  await until(() => world.log.includes('paid'));
  await task.send('go');
  expect(await end(task)).toMatchObject({ type: 'BudgetReached' });
  gate.isOpen = true;
  expect([await end(await task.resume({ budget: { calls: 2 } })), model.calls.length - before]).toEqual([
    1, 2,
  ]);
});

test('the cost of the task has its rows, and the team counts each call once', async () => {
  const task = await start(async ({ map, call }) => [
    await map(writing, numbered(3)),
    await call(writer, 'sum'),
  ]);
  await end(task);
  expect((await task.cost()).steps).toMatchObject([
    { step: 'map', agent: 'agent', calls: 3 },
    { step: 'agent', calls: 1 },
  ]);
  expect((await task.timeline()).usage).toMatchObject([{ calls: 4 }]);
  await until(async () => (await client().cost()).total.calls >= model.calls.length);
  const { costs, total } = await client().cost({ by: 'task' });
  expect([total.calls, costs.find(({ key }) => key === task.id)?.calls]).toEqual([model.calls.length, 4]);
});

test('rows get the context, the tenant and the mark of untrusted text', async () => {
  eachRow.run = async (_item, { call }) => [await call(origin, 1), await call(whose, 1)];
  world.run = async ({ map, call }) => {
    await call(echo, 1);
    const maps = [await map(each, ['a']), await map(each, ['a'], { trusted: true })];
    return Promise.all(maps.map(({ rows }) => call(reader, { rows })));
  };
  const scope = { context: { user: { id: 'ann' } }, tenant: 'acme' };
  expect(await end(await client().start('job', {}, scope))).toMatchObject([
    [[{ output: [['echo'], scope] }]],
    [[{ output: [[], scope] }]],
  ]);
});

test('the deletion of the task removes its batch, which cannot be deleted alone', async () => {
  eachRow.run = (item, { call }) => call(book, `${String(item)} ${'x'.repeat(50_000)}`);
  const task = await start(async ({ map }) => (await map(each, ['secret'])).rows);
  const reference = (await end(task)) as Parameters<ReturnType<typeof client>['artifacts']['get']>[0];
  await (await task.undo()).result();
  const id = await batchOf(task);
  await expect(client().delete(id)).rejects.toThrow(`is a step of the task ${task.id}`);
  expect(await client().delete(task.id)).toMatchObject({
    kind: 'task',
    kept: [{ what: 'tombstones', names: [expect.stringMatching(/1.book.act$/)] }],
  });
  for (const gone of [id, `${id}.map`, `${id}.resume`, `${id}.row-1.resume`])
    await expect(client().temporal.workflow.getHandle(gone).describe()).rejects.toThrow('not found');
  await expect(client().artifacts.get(reference)).rejects.toMatchObject({ type: 'ArtifactMissing' });
  expect(await client().openBatch(id)).toBeUndefined();
});

longTest('a pivot or a map in a row is refused', async () => {
  eachRow.run = (item, { call, map }) =>
    item === 'pivot' ? call(mail, 'pay', { kind: 'pivot' }) : map(booking, ['a']);
  const result = await run(async ({ map, call }) => {
    const maps = await Promise.all([map(each, ['pivot', 'map']), map(final, ['pay'])]);
    return Promise.all(maps.map(({ rows }) => call(reader, { rows })));
  });
  expect((result as { failure: CadreError }[][][]).flat(2).map(({ failure }) => failure.message)).toEqual([
    expect.stringContaining('is a pivot in a row of `map`'),
    expect.stringContaining('is a map in a row of a batch'),
    expect.stringContaining('is a pivot in a row of `map`'),
  ]);
  world.run = ({ map }) => map(booking, ['a']);
  for await (const row of await client().batch({ id: batchId(), task: 'job', rows: [{}] }))
    expect(row).toMatchObject({ failure: { type: 'CallInvalid' } });
  expect(world.log).toEqual([]);
});

longTest('an item that is too large fails the step before any row runs', async () => {
  const items = ['a', 'x'.repeat(1_100_000)];
  expect(await run(({ map }) => map(booking, items).catch(messageOf))).toContain('Row 2 has 1100002 bytes');
  expect(world.log).toEqual([]);
});

longTest('a row whose plan is too large for an undo fails before its effect', async () => {
  const items = ['a', 'x'.repeat(400_000)];
  expect(await run(async ({ map }) => (await map(planned, items, { atOnce: 1 })).failed)).toBe(1);
  expect(world.log).toEqual(['a']);
});

longTest('rows that continue after their batch was terminated are undone', async () => {
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => (release = resolve));
  world.lead = async (item) => (world.log.push('started'), await released, item);
  eachRow.run = async (item, { call }) => (await call(lead, item, { compensate: false }), call(book, item));
  const task = await start(({ map }) => map(each, numbered(5)));
  await until(() => world.log.length === 5);
  const { raw } = await client().temporal.workflow.getHandle(task.id).describe();
  const id = raw.pendingChildren?.[0]?.workflowId?.replace(/\.map$/, '') ?? '';
  await client().temporal.workflow.getHandle(id).terminate();
  await stepIs(task, 'map', 'failed');
  release();
  expect(await end(task)).toMatchObject({ type: 'StepFailed' });
  expect(
    numbered(5).filter((item) => world.log.includes(item) && !world.log.includes(`undo ${item}`)),
  ).toEqual([]);
});

test('a fork pays for no completed row again, and repeats only the undone steps', async () => {
  const before = model.calls.length;
  eachRow.run = async (item, { call }) => {
    await call(writer, String(item));
    if (item === '2') await call(book, item);
    return item;
  };
  const task = await start(async ({ map, call }) => {
    const { rows } = await map(each, numbered(3));
    await call(broken, 'c');
    return call(reader, { rows });
  });
  await end(task);
  const failing = client().task((await client().fork(task.id, { repeatEffects: true })).id);
  await end(failing);
  world.isBroken = false;
  const fork = client().task((await client().fork(failing.id, { repeatEffects: true })).id);
  expect(await end(fork)).toMatchObject([numbered(3).map((output) => ({ output }))]);
  expect(world.log.filter((line) => line.endsWith('2'))).toEqual(['2', 'undo 2', '2', 'undo 2', '2']);
  expect([model.calls.length - before, (await fork.cost()).total.calls]).toEqual([3, 0]);
});

describe('the page of the batch of a map', () => {
  const open = useBrowser();
  let server: PageServer | undefined;
  afterAll(() => server?.close());

  browserTest('links to its task, and offers neither a retry nor an undo', async () => {
    eachRow.run = async (item, { call }) => call(writer, String(await call(picky, item)));
    const task = await start(({ map }) => map(each, ['bad', 'a', 'b'], { atOnce: 1 }), {
      budget: { calls: 1 },
    });
    await end(task);
    const api = new TeamApi(client(), {
      info: { version: '1', user: 'ada' },
      tasks: [],
      agents: () => [],
      checkGoal: () => Promise.resolve(),
      webUi: (id) => `https://temporal.example/${id}`,
    });
    server = await servePage(api, { port: 0 });
    const page = await open(server.link(await batchOf(task)));
    await page.getByRole('link', { name: `Map of the task ${task.id}` }).waitFor();
    expect(await page.getByRole('button', { name: /Retry|Undo/ }).count()).toBe(0);
    expect(await page.locator('main').innerText()).not.toContain('cadre batch');
  });
});

longTest('a fork runs a map again, although the compensation of one row was skipped', async () => {
  eachRow.run = (item, { call }) => call(item === 'a' ? stubborn : book, item);
  const task = await start(async ({ map, call }) => (await map(each, ['a', 'b']), call(broken, 'c')));
  const find = async () => (await client().inbox()).find((item) => item.task.endsWith('.row-1.resume'));
  await until(find);
  await client()
    .task((await find())?.task ?? '')
    .resolve('stubborn', 'skip');
  await end(task);
  world.isBroken = false;
  await end(client().task((await client().fork(task.id, { repeatEffects: true })).id));
  expect(world.log).toEqual(['b', 'undo c', 'undo b', 'b']);
});

longTest('a task that is not in the configuration is refused', async () => {
  const unlisted = defineTask({ name: 'unlisted', description: 'Works', input: z.string(), run: () => 1 });
  expect(messageOf(await run(({ map }) => map(unlisted, ['a'])))).toContain('list it in `tasks`');
});

longTest('a map whose batch or workflow is ended from outside fails, and its rows are undone', async () => {
  for (const stop of ['cancel', 'terminate'] as const) {
    world.log = [];
    eachRow.run = async (item, { call, receive }) => (await call(book, item), receive('never'));
    const task = await start(({ map }) => map(each, ['a']).catch(({ type }: CadreError) => type));
    await stepIs(task, 'map', 'scheduled');
    await until(() => world.log.includes('a'));
    const { raw } = await client().temporal.workflow.getHandle(task.id).describe();
    const id = raw.pendingChildren?.[0]?.workflowId ?? '';
    const handle = client().temporal.workflow.getHandle(stop === 'cancel' ? id.replace(/\.map$/, '') : id);
    await handle[stop]();
    expect([await end(task), world.log]).toEqual(['StepFailed', ['a', 'undo a']]);
  }
});
