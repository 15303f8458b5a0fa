// Calls, waits and messages on the command line, with a real server.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { refusalReason } from '../../../src/client/task/send-message';
import { fixFor } from '../../../src/core/errors/failures';
import { taskDetails } from '../../../src/core/task/details';
import { stepIs } from '../../activities/run/stage';
import { ROOT, json, sane, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { ONE_CALL } from '../../support/usage';

const SOURCE = `
const { defineAgent, defineTask, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const policy = { retry: { maximumAttempts: 1 } };
const make = (name, act) => defineAgent({ name, description: name, input: anything, output: anything, act, policy });
const flights = make('flights', (to) => (to === 'nowhere' ? new Map() : 'booked'));
const cars = make('cars', () => { throw new Error('sold out'); });
const lead = make('lead', async (to, { call, calls }) => {
  await calls.run({ kind: 'model', name: 'p/m', request: {}, run: async () => 'fly', usageOf: () => (${JSON.stringify(ONE_CALL)}) });
  return call(flights, to);
});
process.env.CADRE_RUN_CACHE = '0';
const trip = defineTask({
  name: 'trip',
  description: 'books a trip',
  input: anything,
  async run({ fails } = {}, { call, receive, sleep }) {
    const to = require('node:fs').existsSync(__dirname + '/changed') ? 'Oslo' : 'Rome';
    await Promise.allSettled([call(lead, to), call(cars, to)]);
    if (fails) await call(lead, 'nowhere');
    return Promise.race([receive('signed', { within: '7 days' }), sleep('9 days')]);
  },
});
module.exports = defineTeam({ agents: [flights, cars, lead], tasks: [trip] });
`;
const WAITS = /waits for the message "signed" until \d{4}-\S+ \S+ UTC/;

let cli: CliStage;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', SOURCE);
  await cli.worker();
});
afterAll(() => cli.close());

async function printed(...args: string[]): Promise<string> {
  const ended = await cli.run(args);
  sane(ended);
  return `${ended.stdout}${ended.stderr}`;
}

/** Repeats a command that has missed the wait, because the list was behind or the task was checking its code again. */
async function printChanges(...args: string[]): Promise<string> {
  let text = '';
  await until(async () => (text = await printed(...args)).includes('old input'));
  return text;
}

async function waiting(id: string): Promise<TaskHandle<unknown>> {
  const task = await (await cli.client()).start('trip', {}, { id });
  await stepIs(task, 'receive', 'suspended');
  return task;
}

async function signed(id: string): Promise<TaskHandle<unknown>> {
  const task = await waiting(id);
  await task.send('signed', 'Ada');
  await task.result();
  return task;
}

test('`run` prints calls and waits, and `send` ends the wait once per id', async () => {
  const run = cli.follow(['run', 'trip', '--input', '{}', '--id', 'sent']);
  await run.says(/run +calls lead, cars\n[^]*lead +calls lead.flights \(/);
  await run.says(/UTC\n +→ npx --no-install cadre send sent signed DATA\n +→ Ctrl-C stops only this command/);
  const send = ['send', 'sent', 'signed', '{"by":"Ada"}', '--id', 'hook-1', '--json'];
  expect(json(await cli.run(send))).toEqual({ task: 'sent', name: 'signed', id: 'hook-1', repeated: false });
  await run.says(/"by": "Ada"/);
  expect(json(await cli.run(send))).toMatchObject({ repeated: true });
  expect(await printed('send', 'sent', 'signed')).toContain('the task has ended (completed)');
});

test('the views of a waiting task show its callers and the ends of its waits', async () => {
  const task = await waiting('open');
  await task.send('other');
  const shown = await printed('show', 'open');
  expect(shown.replaceAll(/^ *│.*\n/gm, '')).toMatch(
    /\n {2}run +trip +waits for receive, sleep.*\n {4}lead .*\n {6}lead.flights .*\n {4}cars /,
  );
  expect(shown).toContain('cadre send open signed DATA\n\n  unread messages: other');
  for (const command of ['state open', 'why open', 'log open --step receive', 'saga show open'])
    expect(await printed(...command.split(' '))).toMatch(WAITS);
  const details = taskDetails((await task.describe()).state);
  expect(details).toMatch(WAITS);
  expect(details).toContain('2 of 5 steps so far');
  expect(details).toContain('| lead → lead.flights | flights |');
});

test('the views of a completed task follow its calls, and count a caller once', async () => {
  const task = await signed('done');
  expect(await printed('why', 'done', 'run')).toMatch(
    /"signed" arrived[^]*lead.flights +output "booked"[^]*called lead.flights/,
  );
  const timeline = await printed('saga', 'show', 'done');
  expect(timeline).toMatch(/run → lead +lead +- +completed +1 /);
  expect(timeline).toMatch(/run → sleep +sleep +- +cancelled/);
  expect((await task.cost()).total.calls).toBe(1);
  expect(await task.outputs()).toEqual({
    run: 'Ada',
    lead: 'booked',
    'lead.flights': 'booked',
    receive: 'Ada',
  });
  cli.folder.write('done.json', (await cli.run(['export', 'done'])).stdout);
  expect(await printed('verify', 'done.json')).toContain('unchanged');
  await signed('same');
  expect(json(await cli.run(['diff', 'done.json', 'same', '--json']))).toEqual({
    first: 'done',
    second: 'same',
    ends: [],
  });
});

test('changed code is a difference in a call, which `accept` shows and then lets stand', async () => {
  const task = await waiting('before');
  cli.folder.write('changed', '');
  try {
    await waiting('after');
    expect(await printed('diff', 'before', 'after')).toMatch(
      /first difference is in lead:[^]*input +"Rome" +"Oslo"/,
    );
    await task.send('signed');
    await stepIs(task, 'run', 'parked');
    const changedLead = /call lead .*\n +old input: "Rome"\n +new input: "Oslo"\n/;
    const shown = await printChanges('show', 'before');
    expect(shown).toMatch(/has changed its calls: .*\(retry \/ fail \/ accept\)\n/);
    expect(shown).toMatch(changedLead);
    const selection = ['accept', '--task', 'trip'];
    const preview = await printChanges(...selection);
    expect(preview).toMatch(changedLead);
    const confirm = [...selection, '--yes', '--token', /--token (\w+)/.exec(preview)?.[1] ?? '', '--json'];
    expect(json(await cli.run(confirm))).toMatchObject({
      action: 'accept',
      items: [{ id: 'before', step: 'run', status: 'requested' }],
    });
    await task.result();
  } finally {
    rmSync(join(cli.folder.path, 'changed'));
  }
});

test('the advice for a failed task is about the failure that it did not catch', async () => {
  const task = await (await cli.client()).start('trip', { fails: true });
  await task.result().catch(() => undefined);
  expect(await printed('show', task.id)).toContain(fixFor('AgentOutputInvalid'));
});

test('`send` refuses invalid data, and tasks that would never read the message', async () => {
  const task = await waiting('picky');
  expect(await cli.run(['send', 'picky', 'signed', 'Ada'])).toMatchObject({ code: 2 });
  await expect(task.send('signed', { at: new Map() })).rejects.toMatchObject({ type: 'InputInvalid' });
  expect(await printed('send', 'unknown', 'signed')).toContain('There is no task "unknown"');

  const workerless = await cli.client('workerless');
  const [named, goal] = [await workerless.start('trip', {}), await workerless.start({ goal: 'a goal' })];
  expect(await named.send('signed')).toMatchObject({ repeated: false });
  await expect(goal.send('signed')).rejects.toThrow('only a task with a function `run`');

  const { state } = await task.describe();
  const after = (length: number) =>
    refusalReason({
      state: { ...state, mailbox: { ids: Array.from({ length }, String), unread: [] } },
      isNamed: true,
    });
  expect([after(999), after(1000)]).toEqual([undefined, expect.stringContaining('limit of 1000 messages')]);
});
