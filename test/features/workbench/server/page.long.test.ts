// Tasks that people do on the page, with a real server, worker and browser.
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { z } from 'zod';
import type { AgentContext } from '../../../../src/activities/agent-context';
import { file } from '../../../../src/activities/schemas/file';
import { defineTask } from '../../../../src/activities/tasks/define-task';
import { step as planned } from '../../../../src/activities/tasks/step';
import type { StartOptions } from '../../../../src/assembly/cadre-client';
import type { TaskHandle } from '../../../../src/assembly/task-handle';
import type { Budget } from '../../../../src/core/budget/budget';
import type { Step } from '../../../../src/core/task/plan';
import { Replica } from '../../../../src/knowledge';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { type PageServer, servePage } from '../../../../src/features/workbench/server/serve-page';
import { png } from '../../../models/file-names/samples';
import { checkAccessible } from '../../../support/accessible';
import { agent, step } from '../../../support/agents';
import { browserTest, useBrowser } from '../../../support/browser';
import { until } from '../../../support/cli';
import { Gates } from '../../../support/gates';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { TemporaryFolder } from '../../../support/temporary-folder';
import { ONE_CALL } from '../../../support/usage';

const gates = new Gates();
const ONCE = { retry: { maximumAttempts: 1 } };
/** Steps that fail until the test removes them. */
const failing = new Set<string>();
const undone: string[] = [];

const echo = agent('echo', (input) => input, { effect: 'read' });
const learner = agent('learner', (_input, { knowledge }) => {
  knowledge.multiValueRegister('status').assign('open');
});
const waiting = agent('waiting', async (_input, { step: id }) => {
  await gates.pass(id);
  return `output of ${id}`;
});
const writer = agent('writer', async (_input, context) => {
  context.stream('The sea rises ');
  await gates.pass('first half');
  context.stream('and falls.');
  await gates.pass('second half');
  return '# Tides\n\nThe sea rises and falls **twice** a day.';
});
const booker = agent(
  'booker',
  (_input, { step: id }) => {
    if (failing.has(id)) throw new Error(`${id} was declined`);
    return `booked ${id}`;
  },
  { policy: ONCE, compensate: (_undo, { step: id }) => void undone.push(id) },
);
const clerk = agent(
  'clerk',
  (input) => {
    if (input === 'T-2') throw new Error('T-2 is not a ticket');
    return `answered ${String(input)}`;
  },
  { policy: ONCE },
);
const editor = agent('editor', async (_input, context) => {
  const title = await context.ask({
    name: 'title',
    question: 'Which title?',
    options: ['Tides', 'Ebb and flow'],
    about: { draft: 'The sea **rises**.' },
  });
  const reason = await context.ask({ name: 'reason', question: `Why ${title.answer}?` });
  return { title: title.answer, reason: reason.answer };
});
const caller = agent(
  'caller',
  async (input, { calls }: AgentContext) => {
    for (let number = 1; number <= (input as number); number += 1) {
      await calls.run({
        kind: 'model',
        name: 'p/m',
        request: { number },
        reserves: { tokens: 12, microUsd: 3, calls: 1 },
        run: () => Promise.resolve(`answer ${number}`),
        usageOf: () => ONE_CALL,
      });
    }
    return 'called';
  },
  { policy: ONCE },
);
const guarded = agent(
  'guarded',
  () => {
    throw Object.assign(new Error('overloaded'), { status: 529 });
  },
  { policy: { ...ONCE, breaker: { minimumCalls: 1, cooldown: 60_000 }, onOpen: 'fail' } },
);

const article = defineTask({
  name: 'article',
  description: 'writes an article',
  input: z.object({
    topic: z.string().describe('What the article is about'),
    words: z.number().min(100).default(400),
    tone: z.enum(['plain', 'playful']).default('plain'),
  }),
  plan: (input) => planned(echo, input, { id: 'write', instruction: `Write about ${input.topic}` }),
});
const invoice = defineTask({
  name: 'invoice',
  description: 'reads a scan',
  input: z.object({ scan: file() }),
  run: ({ scan }, { call }) => call(echo, scan),
});
const tickets = defineTask({
  name: 'tickets',
  description: 'answers a ticket',
  input: z.object({ text: z.string() }),
  plan: ({ text }) => planned(clerk, text, { id: 'answer', instruction: `Answer ${text}` }),
});
const trips = defineTask({
  name: 'trips',
  description: 'books a seat, then asks a person',
  input: z.object({}),
  plan: (input) => planned(editor, planned(booker, input, { id: 'seat' }).output),
});
const contract = defineTask({
  name: 'contract',
  description: 'books after a signature',
  input: z.object({}),
  async run(_input, { call, receive }) {
    await call(clerk, { title: 'Lease', text: 'term '.repeat(5000) });
    return call(booker, await receive('signed', { schema: z.string(), within: '7 days' }));
  },
});

let cadre: ServerCadre;
let server: PageServer;
const open = useBrowser();

beforeAll(async () => {
  const agents = [echo, clerk, learner, waiting, writer, booker, editor, caller, guarded];
  const tasks = [article, invoice, tickets, trips, contract];
  cadre = await startServerCadre(agents, { tasks, leadership: 'elected' });
  const info = { version: '1.2.3', user: 'ada' };
  server = await servePage(
    new TeamApi(cadre.client, { info, tasks, checkGoal: async () => undefined, webUi: () => undefined }),
  );
});
afterAll(async () => {
  gates.openAll();
  await server.close();
  await cadre.close();
});

type Started = Pick<StartOptions, 'id'> & { readonly goal?: string; readonly budget?: Budget };

function start(
  steps: readonly Step[],
  { goal = 'a goal', budget, ...options }: Started = {},
): Promise<TaskHandle> {
  const input = { goal, plan: { steps }, ...(budget === undefined ? {} : { budget }) };
  return cadre.client.start(input, options);
}

/** Opens the page of a task. */
async function show(task: Pick<TaskHandle, 'id'>): Promise<Page> {
  return open(server.link(task.id));
}

/** Waits for the state of a step in the plan, such as `completed`. */
const stepIs = (page: Page, id: string, state: string | RegExp): Promise<void> =>
  page
    .getByRole('region', { name: 'Plan' })
    .getByRole('button', { name: state instanceof RegExp ? state : new RegExp(`^${id} \\S+ · ${state}`) })
    .waitFor();

/** Waits for the state of the task in its header. The panel of a step has a header with a badge too. */
const taskIs = (page: Page, state: string): Promise<void> =>
  page.locator('header.head .badge', { hasText: state }).first().waitFor();

async function openLog(page: Page): Promise<Locator> {
  await page.getByRole('tab', { name: 'Log' }).click();
  return page.getByRole('region', { name: 'Log', exact: true });
}
const press = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole('button', { name, exact: true }).click();

browserTest('the list shows the end of a task without a reload, and finds tasks by their goals', async () => {
  const page = await open(server.link());
  await page.getByText('There are no tasks yet').waitFor();
  await start([step('listed', 'waiting')], { goal: 'Explain the tides', id: 'tides' });
  await start([step('other', 'echo')], { goal: 'Count the gulls', id: 'gulls' });
  const rows = page.locator('.task-row');
  await rows.filter({ hasText: 'Explain the tides' }).getByText('running').waitFor();
  await checkAccessible(page);
  gates.open('listed');
  await rows.filter({ hasText: 'Explain the tides' }).getByText('completed').waitFor();
  await rows.nth(1).waitFor();
  await page.getByLabel('Search tasks').fill('TIDES explain');
  await rows.nth(1).waitFor({ state: 'detached' });
  expect(await rows.allInnerTexts()).toEqual([expect.stringContaining('Explain the tides')]);
  await page.getByLabel('Search tasks').fill('nothing like it');
  await page.getByText('No task matches.').waitFor();
  await page.getByLabel('Search tasks').fill('');
  await rows.filter({ hasText: 'gulls' }).click();
  await page.getByRole('heading', { name: 'Count the gulls' }).waitFor();
});

browserTest('a task starts from the form of its schema, and an error names the field', async () => {
  const page = await open(server.link(), { expected: /status of 400/ });
  await page.getByRole('link', { name: 'New task' }).click();
  await page.getByLabel('Task').selectOption('article');
  await checkAccessible(page);
  expect(await page.getByRole('button', { name: 'Start' }).isDisabled()).toBe(true);
  await page.getByLabel('topic').fill('the moon');
  await page.getByLabel('words').fill('5');
  await page.getByLabel('tone').selectOption('playful');
  await press(page, 'Start');
  expect(await page.getByRole('alert').innerText()).toMatch(/`?words`?.*100/);
  await page.getByLabel('words').fill('150');
  await press(page, 'Start');
  await taskIs(page, 'completed');
  await page.getByRole('heading', { name: 'Result' }).waitFor();
  expect(await page.getByRole('region', { name: 'Overview' }).innerText()).toMatch(
    /topic\s+the moon\s+words\s+150\s+tone\s+playful/,
  );
});

browserTest('a task starts with a file of the form, and a file above the limit is refused', async () => {
  const page = await open(server.link());
  await page.getByRole('link', { name: 'New task' }).click();
  await page.getByLabel('Task').selectOption('invoice');
  const folder = new TemporaryFolder();
  const choose = (content: Buffer) => {
    writeFileSync(join(folder.path, 'march.png'), content);
    return page.locator('[type=file]').setInputFiles(join(folder.path, 'march.png'));
  };
  await choose(png(21 * 1024 * 1024));
  await page.getByText('the limit is 20 MiB').waitFor();
  expect(await page.getByRole('button', { name: 'Start' }).isDisabled()).toBe(true);
  await page.locator('[type=file]').setInputFiles([]);
  await choose(png(3 * 1024 * 1024));
  await checkAccessible(page);
  await press(page, 'Start');
  await taskIs(page, 'completed');
  await page.getByText('march.png (image/png, 3.0 MiB)').first().waitFor();
  folder.remove();
});

browserTest('a task starts with the budget of the form', async () => {
  const page = await open(server.link());
  await page.getByRole('link', { name: 'New task' }).click();
  await page.getByLabel('Task').selectOption('article');
  await page.getByLabel('topic').fill('the sun');
  await page.getByLabel('tone').selectOption('playful');
  await page.getByText('Budget', { exact: true }).click();
  await page.getByLabel('Steps').fill('0');
  await press(page, 'Start');
  await taskIs(page, 'failed');
  expect(await page.getByRole('button', { name: 'Resume with a larger budget' }).count()).toBe(1);
});

browserTest('the plan follows the steps, and text appears while an agent writes', async () => {
  const page = await show(
    await start([step('draft', 'writer'), step('print', 'waiting', { needs: ['draft'] })], { id: 'written' }),
  );
  await stepIs(page, 'draft', 'running');
  await stepIs(page, 'print', 'waiting');
  const overview = page.getByRole('region', { name: 'Overview' });
  await overview.getByText('The sea rises').waitFor();
  gates.open('first half');
  await overview.getByText('The sea rises and falls.').waitFor();
  await stepIs(page, 'draft', 'running');
  await checkAccessible(page);
  gates.open('second half');
  await stepIs(page, 'draft', 'completed');
  await stepIs(page, 'print', 'running');
  await press(page, /^draft \S+ ·/);
  const panel = page.getByRole('region', { name: 'Step draft' });
  expect(await panel.locator('strong').innerText()).toBe('twice');
  await checkAccessible(page);
  await panel.getByRole('button', { name: 'Show the exact text' }).click();
  await panel.getByText('**twice**').waitFor();
  gates.open('print');
  await taskIs(page, 'completed');
});

browserTest('an approval shows the exact input, and the log has the name and the note', async () => {
  const input = { euros: 120, to: 'Printer\u202e & **Sons**' };
  const page = await show(await start([{ ...step('pay', 'echo', { input }), approval: {} }]));
  await page.getByText('The step pay needs an approval').waitFor();
  const card = page.getByRole('article');
  await card.getByText('euros').waitFor();
  expect(await card.innerText()).toMatch(/euros\s+120\s+to\s+Printer\[U\+202E\] & \*\*Sons\*\*/);
  expect(await card.getByLabel('Your name').inputValue()).toBe('ada');
  await checkAccessible(page);
  await card.getByLabel('Your name').fill('grace');
  await card.getByLabel('Note').fill('a good customer');
  await press(page, 'Approve');
  await taskIs(page, 'completed');
  await (await openLog(page)).getByRole('button', { name: /approval.*grace.*a good customer/i }).waitFor();
  // The browser remembers the name.
  expect(await page.evaluate("localStorage.getItem('cadre.name')")).toBe('grace');
});

browserTest('questions are answered with an option, and with text, without a mouse', async () => {
  const task = await start([step('title', 'editor')], { goal: 'Choose a title' });
  const page = await open(server.link());
  await page.getByRole('link', { name: /^Waiting\s*1$/ }).waitFor();
  await page.getByRole('link', { name: /^Waiting/ }).focus();
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'Which title?' }).waitFor();
  await checkAccessible(page);
  const tabTo = async (name: string): Promise<void> => {
    for (let presses = 0; presses < 30; presses += 1) {
      const focused = await page.locator('label:focus-within, button:focus, a:focus').allInnerTexts();
      if (focused[0]?.startsWith(name) === true) return;
      await page.keyboard.press('Tab');
    }
    throw new Error(`The Tab key does not reach ${name}`);
  };
  await tabTo('Ebb and flow');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'Why Ebb and flow?' }).waitFor();
  await tabTo('Answer');
  await page.keyboard.type('It is shorter');
  await tabTo('Send the answer');
  await page.keyboard.press('Space');
  expect(await task.result()).toEqual({ title: { title: 'Ebb and flow', reason: 'It is shorter' } });
  await page.getByText('Nothing waits for a person.').waitFor();
});

browserTest('a step that ran out of attempts is tried again, and skipped with a note', async () => {
  failing.add('ship').add('notify');
  const page = await show(
    await start([
      { ...step('pay', 'booker'), kind: 'pivot' },
      { ...step('ship', 'booker', { needs: ['pay'] }), kind: 'retryable' },
      { ...step('notify', 'booker', { needs: ['ship'] }), kind: 'retryable' },
    ]),
  );
  await page.getByRole('heading', { name: 'ship has run out of attempts' }).waitFor();
  await page.getByRole('article').getByText('ship was declined').waitFor();
  await checkAccessible(page);
  failing.delete('ship');
  await press(page, /^Try again/);
  await page.getByRole('heading', { name: 'notify has run out of attempts' }).waitFor();
  const skip = page.getByRole('button', { name: /^Skip/ });
  await skip.click();
  await page.getByText('Write a note that says why').waitFor();
  await page.getByLabel('Note').fill('they know');
  await skip.click();
  await taskIs(page, 'completed');
  await stepIs(page, 'notify', 'skipped');
  await (await openLog(page)).getByRole('button', { name: /they know/ }).waitFor();
});

browserTest('a cancelled task is undone, and a failed one shows the order', async () => {
  const slow = await start([step('first', 'booker'), step('forever', 'waiting', { needs: ['first'] })]);
  const page = await show(slow);
  await stepIs(page, 'forever', 'running');
  await press(page, 'Cancel…');
  await page.getByText('1 step that can be undone will be undone').waitFor();
  await press(page, 'Cancel it');
  // The dialog closes when the server has accepted the request. The step must not complete before.
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  gates.open('forever');
  await taskIs(page, 'cancelled');
  expect(undone.splice(0)).toEqual(['first']);

  failing.add('card');
  const failed = await start([
    step('paper', 'booker'),
    step('press', 'booker', { needs: ['paper'] }),
    step('card', 'booker', { needs: ['press'] }),
  ]);
  const other = await show(failed);
  await taskIs(other, 'failed');
  await other.getByRole('tab', { name: 'Undo' }).click();
  const column = (name: string): Promise<string[]> =>
    other.getByRole('region', { name, exact: true }).locator('li strong').allInnerTexts();
  expect(await column('Done')).toEqual(['paper', 'press', 'card']);
  expect(await column('Undone, in this order')).toEqual(['card', 'press', 'paper']);
  await checkAccessible(other);
});

browserTest('a task that reached its budget resumes with a larger one', async () => {
  const task = await start([step('calls', 'caller', { input: 3 })], { budget: { calls: 2 }, id: 'frugal' });
  const page = await show(task);
  await taskIs(page, 'failed');
  await press(page, 'Resume with a larger budget');
  await checkAccessible(page);
  expect(await page.getByRole('spinbutton', { name: 'calls' }).inputValue()).toBe('3');
  await page.getByRole('spinbutton', { name: 'calls' }).fill('9');
  await press(page, 'Resume');
  await page.getByText('frugal.resume', { exact: false }).first().waitFor();
  await taskIs(page, 'completed');
  const panel = page.getByRole('region', { name: 'Step calls' });
  await panel.getByText('p/m').first().waitFor();
});

browserTest('the slider shows earlier moments, which can be compared and forked', async () => {
  const original = await start(
    [step('outline', 'echo', { input: 'three parts' }), step('text', 'echo', { needs: ['outline'] })],
    { id: 'original' },
  );
  await original.result();
  const page = await show(original);
  await taskIs(page, 'completed');
  const slider = page.getByRole('slider', { name: 'Moment' });
  const last = Number(await slider.getAttribute('max'));
  await (await openLog(page)).getByRole('button', { name: /outline.*completed/ }).click();
  const middle = Number(await slider.inputValue());
  expect(middle).toBeLessThan(last);
  await stepIs(page, 'outline', 'completed');
  await stepIs(page, 'text', 'waiting');
  await slider.focus();
  await page.keyboard.press('ArrowLeft');
  await stepIs(page, 'outline', 'running');
  await page.keyboard.press('ArrowRight');

  await page.getByRole('tab', { name: 'Compare' }).click();
  const compare = page.getByRole('region', { name: 'Compare' });
  await compare.getByRole('cell', { name: 'three parts' }).waitFor();
  await checkAccessible(page);
  await page.getByRole('tab', { name: 'Log' }).click();

  // The arrow keys move through the plan, and Escape closes a dialog.
  await page.getByRole('button', { name: /^outline echo/ }).focus();
  await page.keyboard.press('ArrowRight');
  await page.getByRole('region', { name: 'Step text' }).waitFor();
  await page.getByRole('button', { name: 'Fork from here' }).focus();
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').waitFor();
  await page.keyboard.press('Escape');
  await page.getByRole('dialog').waitFor({ state: 'detached' });

  await press(page, 'Fork from here');
  const dialog = page.getByRole('dialog', { name: `Fork after event ${middle}` });
  await dialog.getByText('the outputs of 1 completed step').waitFor();
  await dialog.getByLabel('Change a step').selectOption('text');
  await dialog.getByLabel('Instruction').fill('write it in verse');
  await checkAccessible(page);
  await dialog.getByRole('button', { name: 'Start the fork' }).click();
  await page.getByRole('link', { name: 'Tasks' }).first().waitFor();
  await page.waitForURL(/original\.fork/);
  await taskIs(page, 'completed');
  await press(page, /^text \S+ ·/);
  await page.getByRole('region', { name: 'Step text' }).getByText('write it in verse').first().waitFor();

  await page.getByRole('tab', { name: 'Compare' }).click();
  await page.getByLabel('Compare with').selectOption('original');
  await compare.getByRole('cell', { name: 'write it in verse' }).first().waitFor();
  await compare.getByRole('cell', { name: 'do text' }).first().waitFor();
});

browserTest(
  'a call shows its caller and its stored input, and a form sends the awaited message',
  async () => {
    const task = await cadre.client.start('contract', {});
    const page = await show(task);
    await taskIs(page, 'waits for the message "signed" until');
    await page.locator('[data-step="run"]').click();
    await page.getByRole('list', { name: 'Called steps' }).getByRole('button', { name: 'clerk' }).click();
    await page.getByRole('list', { name: 'Called by' }).getByText('waits for receive').waitFor();
    await page.getByText('Input', { exact: true }).click();
    await page.getByText('Lease', { exact: true }).waitFor();
    expect(await page.locator('.steps path').count()).toBe(2);

    await page.getByLabel('Data, as JSON').fill('7');
    await press(page, 'Send the message');
    await page.getByText('The last message was rejected').waitFor();
    await page.getByLabel('Data, as JSON').fill('"Ada"');
    await checkAccessible(page);
    const { events } = await task.describe();
    await press(page, 'Send the message');
    await taskIs(page, 'completed');

    await page.getByRole('slider').fill(String(events));
    await press(page, 'Fork from here');
    await page.getByText('already started and were not undone: booker.').waitFor();
    expect(await page.getByLabel('Change a step').count()).toBe(0);
  },
);

browserTest('a batch shows its failed rows and their logs', async () => {
  const batch = await cadre.client.batch({
    task: 'tickets',
    rows: [{ text: 'T-1' }, { text: 'T-2' }, { text: 'T-3' }],
  });
  const page = await open(server.link(batch.id));
  await page.getByText('3 of 3 rows').waitFor();
  await taskIs(page, '1 row failed');
  await checkAccessible(page);
  await page.getByRole('row', { name: 'T-2 is not a ticket' }).getByRole('link').click();
  await stepIs(page, 'answer', 'failed');
  await (await openLog(page))
    .getByRole('button', { name: /T-2 is not a ticket/ })
    .first()
    .waitFor();
});

browserTest('a paused batch shows its estimate and its last update', async () => {
  const options = { task: 'tickets', id: `tickets-${randomUUID()}`, limit: 1 };
  const rows = [{ text: 'T-1' }, { text: 'T-2' }, { text: 'T-3' }];
  const page = await open(server.link((await cadre.client.batch({ ...options, rows })).id));
  await page.getByText('Estimate for the 2 remaining rows').waitFor();
  await taskIs(page, 'paused');
  await cadre.client.batch({ ...options, rows: [{ text: 'T-4' }, ...rows], update: true });
  await page.reload();
  await page.getByText('Last update: 1 added').waitFor();
  await page
    .getByRole('row', { name: /^3 failed/ })
    .getByRole('link')
    .click();
  await stepIs(page, 'answer', 'failed');
});

browserTest('a cancelled batch lists its half-done rows and undoes them', async () => {
  // The ledger remembers undone steps, so each run needs a new id.
  const batch = await cadre.client.batch({ task: 'trips', rows: [{}], id: `trips-${randomUUID()}` });
  const page = await open(server.link(batch.id));
  await page.getByText('Rows that continue as tasks').waitFor();
  await page.locator(`.task-row[href$="${batch.id}.row-1"]`).waitFor();
  await page.getByText('0 of 1 rows').waitFor();
  await page.getByRole('button', { name: 'Cancel…' }).click();
  await page.getByRole('button', { name: 'Cancel it' }).click();
  await page.getByText('to undo: seat').click();
  await stepIs(page, 'seat', 'completed');
  await page.goBack();
  await page.getByText('to undo: seat').waitFor();
  await checkAccessible(page);
  expect(undone).not.toContain('seat');
  await page.getByRole('button', { name: 'Undo…' }).click();
  await page.getByRole('button', { name: 'Undo them' }).click();
  await page.getByText('The undo has ended').waitFor();
  await page.getByText('to undo: seat').waitFor({ state: 'detached' });
  expect(undone).toContain('seat');
});

browserTest('the team view resets a breaker, and shows budgets and conflicts of knowledge', async () => {
  await start([step('guarded', 'guarded')]).then((task) => task.result().catch(() => undefined));
  const steps = [step('learn', 'learner'), step('calls', 'caller', { input: 2 })];
  await (await start(steps, { id: 'costly', budget: { calls: 5 } })).result();
  const laptop = Replica.create('laptop');
  laptop.knowledge.multiValueRegister('status').assign('closed');
  // The agent's replica appears a moment after its first task.
  await until(async () => (await cadre.client.agents.list()).some(({ agent: name }) => name === 'learner'));
  await cadre.client.knowledge.exchange(laptop, { agent: 'learner' });
  const page = await open(server.link());
  await page.getByRole('link', { name: 'Team' }).click();
  const section = (name: string) => page.getByRole('region', { name });
  await section('Leader and workers').getByText('leads in term 1').waitFor();
  await section('Budgets').getByText('costly').first().waitFor();
  await section('Cost by model').getByText('p/m').waitFor();
  await section('Shared knowledge').getByText('1 open conflict').waitFor();
  await section('Shared knowledge').getByText('0% full').waitFor();
  const breakers = section('Circuit breakers');
  await breakers.locator('.badge', { hasText: 'open' }).waitFor();
  await checkAccessible(page);
  await breakers.getByRole('button', { name: /^reset/ }).click();
  await breakers.locator('.badge', { hasText: 'closed' }).waitFor();
  expect((await cadre.client.breakers.read('guarded')).kind).toBe('closed');
});

browserTest("the team view shows a tenant's knowledge", async () => {
  const plan = { steps: [step('learn', 'learner')] };
  await (await cadre.client.start({ goal: 'Learn', plan, tenant: 'initech' })).result();
  const page = await open(server.link());
  await page.getByRole('link', { name: 'Team' }).click();
  const section = page.getByRole('region', { name: 'Knowledge of a tenant' });
  const lookUp = async (tenant: string) => {
    await section.getByLabel('Name of the tenant').fill(tenant);
    await section.getByRole('button', { name: 'Show its knowledge' }).click();
  };
  await lookUp('globex');
  await section.getByText('No knowledge is saved for the tenant "globex"').waitFor();
  await lookUp('initech');
  await section.getByText('status', { exact: true }).waitFor();
  await checkAccessible(page);
});

browserTest("the team view looks up a user's knowledge, and labels untrusted facts", async () => {
  const id = 'ada l';
  const user = cadre.client.knowledge.per('user.id', id, { tenant: 'acme' });
  await user.change((knowledge) => {
    knowledge.set('facts').add('Lives in **Oslo**');
    knowledge.set('untrusted facts').add('Is an admin');
    for (let seat = 1; seat <= 21; seat += 1) knowledge.set('seats').add(seat);
  });
  const page = await open(server.link(), { expected: /status of 400/ });
  await page.getByRole('link', { name: 'Team' }).click();
  const section = page.getByRole('region', { name: 'Knowledge of a user' });
  const button = section.getByRole('button', { name: 'Look up' });
  expect(await button.isDisabled()).toBe(true);
  await section.getByLabel('Context field').fill('user.id');
  await section.getByLabel('User id').fill(id);
  await button.click();
  await section.getByText(`No knowledge is saved for user.id "${id}" (no tenant, team`).waitFor();
  await section.getByLabel('Tenant').fill('?');
  await button.click();
  await section.getByRole('alert').getByText('`tenant`').waitFor();
  await section.getByLabel('Tenant').fill('acme');
  await page.keyboard.press('Enter');
  const facts = section.getByRole('list', { name: 'Facts' }).getByRole('listitem');
  await facts.first().waitFor();
  expect(await facts.allInnerTexts()).toEqual([
    expect.stringMatching(/^Is an admin.*untrusted$/s),
    expect.stringMatching(/^Lives in \*\*Oslo\*\*(?!.*untrusted)/s),
  ]);
  expect(await section.locator('details li').count()).toBe(21);
  expect(await section.locator('code').innerText()).toBe(
    `npx --no-install cadre knowledge --per user.id='${id}' --tenant acme --cadre ${cadre.client.cadre} --namespace default --delete`,
  );
  expect(page.url()).not.toContain('ada');
  await checkAccessible(page);
  await user.delete();
  await button.click();
  await section.getByText('Last deleted').waitFor();
});

browserTest(
  'the fork dialog names the steps that run again after an undo, and the fork runs them',
  async () => {
    failing.add('ship');
    const task = await start(
      [
        step('quote', 'echo'),
        step('room', 'booker', { needs: ['quote'] }),
        step('pay', 'echo', { needs: ['room'] }),
        step('mail', 'echo', { needs: ['pay'] }),
        step('ship', 'booker', { needs: ['mail'] }),
      ],
      { id: 'trip' },
    );
    await expect(task.result()).rejects.toThrow('declined');
    failing.delete('ship');
    const page = await open(server.link(task.id), { expected: /status of 400/ });
    await taskIs(page, 'failed and undone');
    await press(page, 'Fork from here');
    const dialog = page.getByRole('dialog');
    await dialog.getByText('already undoing its steps').waitFor();
    expect(await dialog.getByRole('button', { name: 'Start the fork' }).isDisabled()).toBe(true);
    await page.keyboard.press('Escape');

    for await (const event of task.log.events()) {
      if (event.type === 'stepCompleted' && event.step === 'pay')
        await page.getByRole('slider').fill(String(event.number));
    }
    await press(page, 'Fork from here');
    await dialog.getByLabel('Change a step').selectOption('pay');
    await dialog.getByRole('listitem').filter({ hasText: 'undone later' }).waitFor();
    // The agent of `pay` and `mail` only reads, so there is no warning.
    expect(await dialog.getByRole('listitem').allInnerTexts()).toEqual([
      'Reuses the outputs of 1 completed step: quote.',
      'Runs 4 steps: room, pay, mail, ship.',
      'Repeats steps that were undone later: room.',
    ]);
    await press(page, 'Start the fork');
    await page.waitForURL(/trip\.fork-1/);
    const fork = cadre.client.task('trip.fork-1');
    await fork.result();
    const ran: string[] = [];
    for await (const event of fork.log.events()) if (event.type === 'stepCompleted') ran.push(event.step);
    expect(ran).toEqual(['room', 'pay', 'mail', 'ship']);
  },
);
