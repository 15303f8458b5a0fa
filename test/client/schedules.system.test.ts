import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { defineTask } from '../../src/activities/tasks/define-task';
import { step } from '../../src/activities/tasks/step';
import { CadreClient } from '../../src/assembly/cadre-client';
import { Schedules } from '../../src/client/schedules';
import type { Schedule } from '../../src/core/time/schedule';
import { agent } from '../support/agents';
import { Cli, ROOT, until } from '../support/cli';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';
import { TemporaryFolder } from '../support/temporary-folder';
import { longEnough } from '../workflows/task-workflows';

const writer = agent('writer', () => 'text');
const common = { description: 'Writes', input: z.object({ letters: z.number() }) };
const YEARLY = { cron: '0 9 1 1 *', input: { letters: 1 } };
const digest = (settings: object = {}, name = 'digest') =>
  defineTask({
    ...common,
    name,
    schedule: { ...YEARLY, ...settings },
    run: (input, { call }) => call(writer, input, { approval: true }),
  });
const often: Schedule<{ letters: number }> = { ...YEARLY, cron: '@every 1s', budget: { steps: 2 } };
const tasks = [
  digest(often),
  defineTask({ ...common, name: 'planned', schedule: often, plan: (input) => step(writer, input) }),
  defineTask({ ...common, name: 'coded', schedule: often, workflow: longEnough }),
];
const DAY = 24 * 60 * 60 * 1000;
/** Returns its first time, unless its deadline passes before a message arrives. */
const clocked = (name: string, cron: string) =>
  defineTask({
    ...common,
    name,
    schedule: { ...YEARLY, cron },
    run(_input, { now, receive, sleep }) {
      const began = now();
      return Promise.race([receive('go').then(() => began), sleep('1 hour').then(() => 'too late')]);
    },
  });
// Only backfills start these schedules during the tests.
const [daily, hourly] = [clocked('daily', '0 9 1-3 1 *'), clocked('hourly', '0 9-10 1 1 *')];

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([writer], {
    tasks: [...tasks, daily, hourly],
    workflowsPath: join(__dirname, 'schedule-workflows.ts'),
  });
});
afterAll(() => cadre.close());
const folder = TemporaryFolder.ofEachTest();
const schedulesOf = (team: string) => new CadreClient(cadre.client.temporal, { cadre: team }).schedules;

test.each([
  [{ cron: 'daily' }, 'cron'],
  [{ cron: '0 0 9 * * *' }, 'cron'],
  [{ timeZone: 'Paris' }, 'timeZone'],
  [{ timezone: 'Europe/Paris' }, 'timezone'],
  [{ cron: '@every 1h', timeZone: 'Europe/Paris' }, 'timeZone'],
  [{ budget: { steps: -1 } }, 'budget.steps'],
])('defineTask rejects the schedule %j', (settings, field) => {
  expect(() => digest(settings)).toThrow(`Expected \`schedule.${field}\` of the task "digest"`);
});

test('a wrong input is a type error, and nothing is applied', async () => {
  const schedule = { cron: '@daily', input: { letters: 'one' } };
  // @ts-expect-error -- `letters` is a number.
  const wrong = defineTask({ ...common, name: 'wrong', schedule, run: () => 1 });
  const schedules = schedulesOf('wrong');
  await expect(schedules.apply([digest(), wrong])).rejects.toThrow(
    /`schedule.input` of the task "wrong".*letters/,
  );
  expect(await schedules.list([digest()])).toMatchObject([{ state: 'notApplied', pending: 'create' }]);
  await expect(schedules.pause('digest')).rejects.toMatchObject({ type: 'InputInvalid' });
  await expect(schedules.apply([digest({ cron: '0 25 * * *' })])).rejects.toThrow(/"digest" \(0 25 .*Hour/);
});

test('apply refuses an hour that the clocks repeat, and applies nothing', async () => {
  const schedule = { ...often, cron: '0 1 * * *', timeZone: 'America/New_York' };
  const nightly = defineTask({ ...common, name: 'nightly', schedule, run: () => 1 });
  const schedules = schedulesOf('nightly');
  await expect(schedules.apply([digest(), nightly])).rejects.toThrow(/may start twice .* the hour 3/);
  expect(await schedules.list([digest()])).toMatchObject([{ state: 'notApplied' }]);
});

test('apply writes only differences, keeps a pause, and deletes only schedules of its team', async () => {
  const [schedules, other] = [schedulesOf('shop'), schedulesOf('shop-2')];
  await other.apply([digest()]);
  expect(await schedules.apply([digest()])).toEqual([{ task: 'digest', change: 'create' }]);
  await schedules.pause('digest');
  expect(await schedules.apply([digest()])).toMatchObject([{ change: 'none' }]);
  const { info } = await cadre.client.temporal.schedule.getHandle('shop.schedule.digest').describe();
  expect(info.lastUpdatedAt).toBeUndefined();
  for (const change of [{ cron: '@daily' }, { input: { letters: 2 } }, { budget: { steps: 1 } }])
    expect(await schedules.list([digest(change)])).toMatchObject([{ pending: 'update' }]);
  const moved = [digest({ timeZone: 'Asia/Tokyo', budget: { wallTime: '1h' } })];
  expect(await schedules.apply(moved)).toMatchObject([{ change: 'update' }]);
  expect(await schedules.apply(moved)).toMatchObject([{ change: 'none' }]);
  expect(await schedules.list(moved)).toMatchObject([{ state: 'paused' }]);
  const { nextAt = NaN } = await schedules.resume('digest');
  expect(new Date(nextAt).toISOString()).toMatch('-01-01T00:00');
  await until(async () => (await schedules.list()).length + (await other.list()).length === 2);
  expect(await schedules.apply([])).toEqual([{ task: 'digest', change: 'delete' }]);
  expect(await schedules.list()).toEqual([]);
  expect(await other.list()).toHaveLength(1);
});

test('tasks of all kinds start with their budget, are listed, and do not overlap', async () => {
  const { client } = cadre;
  await client.schedules.apply(tasks);
  await until(async () => (await client.inbox()).length === 1);
  await until(async () => {
    const all = await client.schedules.list(tasks);
    return all.every(({ task, lastTask, skipped }) => (task === 'digest' ? skipped > 0 : lastTask));
  });
  const paused = await Promise.all(tasks.map(({ name }) => client.schedules.pause(name)));
  const ids = paused.map(({ lastTask = '' }) => lastTask);
  expect(await client.inbox()).toMatchObject([{ task: ids[0] }]);
  const asking = client.task(ids[0] as string);
  await asking.answer('writer', 'yes', { hash: (await asking.question('writer')).hash });
  for (const id of ids) {
    expect(await client.task(id).result()).toBe('text');
    expect(JSON.stringify((await client.task(id).describe()).state.budget)).toMatch('"steps":2');
  }
  const goals = new Set<string>();
  for await (const { goal } of client.list({ limit: Infinity })) goals.add(goal);
  expect(goals).toEqual(new Set(tasks.map(({ name }) => `${name}: letters 1`)));
  const fork = await client.fork(ids[1] as string, { at: { number: 3 }, repeatEffects: true });
  expect(await client.task(fork.id).result()).toBe('text');
});

test('apply lets the daily schedule of an earlier release run late, and keeps its other policies', async () => {
  const schedules = new Schedules(cadre.client.temporal, 'earlier');
  await schedules.apply([digest()]);
  const handle = cadre.client.temporal.schedule.getHandle('earlier.schedule.digest');
  await handle.update((all) => ({ ...all, policies: { overlap: 'SKIP', pauseOnFailure: true } }));
  expect(await schedules.warnings([digest()])).toEqual([expect.stringContaining('cadre schedules apply')]);
  expect(await schedules.apply([digest()])).toMatchObject([{ change: 'update' }]);
  expect((await handle.describe()).policies).toMatchObject({ overlap: 'BUFFER_ALL', pauseOnFailure: true });
});

test('daily starts wait for the open task, and run oldest first with their own time and full deadlines', async () => {
  const { client } = cadre;
  const first = Date.parse('2025-01-01T09:00:00Z');
  await client.schedules.apply([daily, hourly]);
  for (const { name } of [daily, hourly]) {
    // Without `overlap`, a backfill follows the policy of the schedule.
    const handle = client.temporal.schedule.getHandle(`${client.cadre}.schedule.${name}`);
    await handle.backfill({ start: new Date(first - 1000), end: new Date(first + 3 * DAY) });
  }
  const readStatus = async (name: string) =>
    (await client.schedules.list([daily, hourly])).find(({ task }) => task === name);
  const finish = async (name: string, time: number): Promise<unknown> => {
    const id = `${client.cadre}_${name}-${new Date(time).toISOString().replace('.000', '')}`;
    await until(async () => (await readStatus(name))?.lastTask === id);
    const task = client.task(id);
    await until(async () => (await task.describe()).state.calls?.callers !== undefined);
    await task.send('go', null);
    return task.result();
  };
  await until(async () => (await readStatus('daily'))?.waiting === 2);
  expect(await new Schedules(client.temporal, client.cadre).warnings([daily, hourly])).toContainEqual(
    expect.stringMatching(/"daily" is 2 starts behind.*cadre show .*_daily-2025-01-01T09:00:00Z/),
  );
  for (const time of [first, first + DAY, first + 2 * DAY]) expect(await finish('daily', time)).toBe(time);
  expect(await readStatus('daily')).not.toHaveProperty('waiting');

  expect(await finish('hourly', first)).toBeGreaterThan(Date.now() - DAY);
  expect(await readStatus('hourly')).toMatchObject({ skipped: 1 });
});

test('the CLI applies and pauses, and a worker warns of a schedule that is not applied', async () => {
  const cli = Cli.at(cadre.server, folder);
  expect(await cli.json(['schedules', 'apply'])).toMatchObject({ error: { type: 'ConfigInvalid' } });
  writeFileSync(
    join(folder.path, 'cadre.config.cjs'),
    `const { defineTask } = require(${JSON.stringify(join(ROOT, 'dist'))});
    const input = { '~standard': { validate: (value) => ({ value }) } };
    const schedule = { cron: '0 9 * * MON-FRI', timeZone: 'Europe/Paris', input: {} };
    const digest = defineTask({ name: 'digest', description: 'Writes', input, schedule, run: () => 1 });
    module.exports = { cadre: 'news', tasks: [digest] };`,
  );
  const worker = await cli.worker();
  await worker.says(/"digest" is not applied/).finally(() => worker.child.kill());
  await worker.ended;
  expect((await cli.run(['schedules'])).stdout).toMatch('"digest" is not applied');
  const { stdout } = await cli.run(['schedules', 'apply']);
  expect(stdout).toMatch(/digest: created.*digest +active/s);
  expect(await cli.json(['schedules', 'pause', 'digest'])).toMatchObject({ state: 'paused' });
}, 120_000);
