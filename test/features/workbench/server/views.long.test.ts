// Tables of batches, chats, titles and the team's members, with a real server, worker and browser.
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { z } from 'zod';
import { defineTask } from '../../../../src/activities/tasks/define-task';
import { step as planned } from '../../../../src/activities/tasks/step';
import { ResultsFile } from '../../../../src/features/batch/cli/results-file';
import type { BatchHandle, BatchOptions } from '../../../../src/features/batch/client';
import { storedEvaluations } from '../../../../src/features/evaluation/client/read-evaluation';
import type { RowsRequest } from '../../../../src/features/workbench/api';
import { type PageServer, servePage } from '../../../../src/features/workbench/server/serve-page';
import { listMembers } from '../../../../src/features/workbench/cli/team-members';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { checkAccessible } from '../../../support/accessible';
import { agent } from '../../../support/agents';
import { browserTest, useBrowser } from '../../../support/browser';
import { until } from '../../../support/cli';
import { Gates } from '../../../support/gates';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';
import { TemporaryFolder } from '../../../support/temporary-folder';

const ONCE = { policy: { retry: { maximumAttempts: 1 } } };
const gates = new Gates();
/** Texts that fail until the test removes them. */
const failing = new Set<string>();
const ran: string[] = [];

const clerk = agent(
  'clerk',
  async (input) => {
    const text = String(input);
    ran.push(text);
    if (text.startsWith('slow')) await gates.pass(text);
    if (failing.has(text)) throw new Error(`${text} was declined`);
    return `${text} is answered`;
  },
  ONCE,
);
const agents = [clerk, agent('idler', () => null)];
const tickets = defineTask({
  name: 'tickets',
  description: 'answers a ticket',
  input: z.object({ text: z.string(), note: z.string().optional() }),
  plan: ({ text }) => planned(clerk, text, { id: 'answer' }),
});

let cadre: ServerCadre;
let api: TeamApi;
let server: PageServer;

beforeAll(async () => {
  cadre = await startServerCadre(agents, { tasks: [tickets] });
  api = new TeamApi(cadre.client, {
    info: { version: '1', user: 'ada' },
    tasks: [tickets],
    agents: () => agents,
    members: async () => listMembers(agents),
    checkGoal: () => Promise.resolve(),
    webUi: (id) => `https://temporal.example/${id}`,
  });
  server = await servePage(api, { port: 0 });
});
afterAll(async () => {
  gates.openAll();
  await server.close();
  await cadre.close();
});

/** Runs a batch to its end. */
async function run(texts: readonly string[], options: Partial<BatchOptions> = {}): Promise<BatchHandle> {
  const rows = texts.map((text) => ({ id: text.slice(0, 20), text }));
  const batch = await cadre.client.batch({ task: 'tickets', id: randomUUID(), rows, ...options });
  await cadre.client.temporal.workflow.getHandle(batch.id).result();
  return batch;
}

const press = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole('button', { name, exact: true }).click();
const row = (page: Page, name: RegExp): Locator => page.getByRole('row', { name });

async function download(page: Page, button: string): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent('download'), press(page, button)]);
  return readFileSync(await file.path(), 'utf8');
}

test('a page reads only the ranges that it needs, and follows the order of an update', async () => {
  // Each long row fills a range.
  const long = ['a', 'b', 'c'].map((letter) => letter.padEnd(20, '.'));
  const short = Array.from({ length: 51 }, (_, index) => `short-${index}`);
  const id = randomUUID();
  const rowsOf = (texts: readonly string[]): object[] =>
    texts.map((text) => ({ id: text, text, ...(long.includes(text) && { note: 'x'.repeat(600_000) }) }));
  const read = async (request: Omit<RowsRequest, 'id'>): Promise<unknown[]> => {
    const { rows, next } = await api.rows({ id, ...request });
    return [...rows.map(({ row: position, number }) => [position, number]), next];
  };
  await run([], { id, rows: rowsOf([...short, ...long]) });
  const get = jest.spyOn(cadre.client.artifacts, 'get');
  expect((await read({})).slice(-2)).toEqual([[50, 50], 51]);
  expect(get.mock.calls.filter(([{ bytes }]) => bytes > 600_000)).toHaveLength(1);
  get.mockRestore();

  await run([], { id, update: true, rows: rowsOf(['new', ...long.slice(1).toReversed(), ...short]) });
  expect((await read({})).slice(0, 4)).toEqual([
    [1, 55],
    [2, 54],
    [3, 53],
    [4, 1],
  ]);
  expect(await read({ from: 54 })).toEqual([[54, 51], undefined]);
});

test('the rows of a running batch are listed, and its retry is refused', async () => {
  const { id } = await cadre.client.batch({
    task: 'tickets',
    id: randomUUID(),
    rows: [{ text: 'slow row' }],
  });
  expect((await api.rows({ id, shown: 'open' })).rows).toMatchObject([{ input: [['text', 'slow row']] }]);
  await expect(api.retry({ id })).rejects.toThrow('still runs');
  gates.open('slow row');
  await cadre.client.temporal.workflow.getHandle(id).result();
});

describe('in a browser', () => {
  const open = useBrowser();

  browserTest(
    'the table of a batch has pages and filters, and downloads the file of the command',
    async () => {
      const texts = [
        '=1+1',
        'Zoë\u202e <b>',
        ...Array.from({ length: 53 }, (_, index) => `ticket-${index + 3}`),
      ];
      failing.add('ticket-54');
      const batch = await run(texts);
      const page = await open(server.link(batch.id));
      await row(page, /^2 completed .* Zoë\[U\+202E\] <b> is answered/).waitFor();
      expect(await page.locator('tbody tr').count()).toBe(50);
      // The table must stay readable while it waits for the next rows.
      const rows = api.rows;
      const held = jest.spyOn(api, 'rows').mockImplementation(async (...request) => {
        await gates.pass('next rows');
        return rows(...request);
      });
      await press(page, 'Next');
      await page.locator('[aria-busy="true"] > .results').waitFor();
      await checkAccessible(page).finally(() => {
        held.mockRestore();
        gates.open('next rows');
      });
      await row(page, /^55 completed/).waitFor();
      await press(page, 'Previous');
      await row(page, /^1 completed/).waitFor();
      await page.getByLabel('Search rows').fill('ANSWERED ticket-53');
      await row(page, /^53 completed/).waitFor();
      expect(await page.locator('tbody tr').count()).toBe(1);
      await press(page, 'Failed (1)');
      await page.getByText('No row matches.').waitFor();
      await page.getByLabel('Search rows').fill('');
      await row(page, /^54 failed .* ticket-54 was declined/).waitFor();

      const folder = new TemporaryFolder();
      for (const format of ['csv', 'jsonl']) {
        const file = await ResultsFile.open(join(folder.path, `out.${format}`), batch.inputs());
        await file.addAll(batch.finished());
        await file.close();
        const text = await download(page, `Download ${format.toUpperCase()}`);
        expect(text).toBe(readFileSync(file.path, 'utf8'));
        expect(text).toContain(format === 'csv' ? "'=1+1 is answered" : '"=1+1 is answered"');
      }
      folder.remove();

      await page.getByRole('link', { name: 'Open in Temporal' }).waitFor();
      await row(page, /^54 failed/)
        .getByRole('link')
        .click();
      await page.getByRole('tab', { name: 'Log' }).click();
      await page.getByText(/^The step failed: .*ticket-54 was declined/).waitFor();
      expect(await page.getByRole('link', { name: 'Open in Temporal' }).count()).toBe(0);
      await page.getByRole('link', { name: batch.id }).click();
      await row(page, /^54 failed/).waitFor();
    },
  );

  browserTest('an evaluation shows its scores, and a retry runs only the failed row', async () => {
    failing.add('third');
    const batch = await run(['first', 'second', 'third'], { budget: { steps: 50 }, tenant: 'acme' });
    const base = { key: '', preview: { input: '' }, milliseconds: 1 };
    await storedEvaluations(cadre.client.artifacts, batch.root).add(
      {
        id: batch.id,
        task: 'tickets',
        scorer: 'exact',
        score: 1 / 3,
        interval: [0.06, 0.79],
        passed: false,
        failed: 1,
        unscored: 0,
        usage: [],
        rows: [
          { ...base, row: 1, kind: 'scored', score: 1, expected: 'first is answered' },
          { ...base, row: 2, kind: 'scored', score: 0, expected: '=refund', reason: 'they differ' },
          { ...base, row: 3, kind: 'failed', score: 0, expected: 'third is answered' },
        ],
      },
      () => true,
    );
    const page = await open(server.link(batch.id));
    await page.getByRole('region', { name: 'Evaluation' }).getByText('0.060 to 0.790').waitFor();
    await row(page, /^1 completed/).waitFor();
    await checkAccessible(page);
    await press(page, 'Score below 1 (2)');
    await row(page, /^1 completed/).waitFor({ state: 'detached' });
    await row(page, /second is answered =refund 0 they differ/).waitFor();
    expect(await download(page, 'Download CSV')).toContain("second is answered,,'=refund,0,they differ\r\n");

    await press(page, 'All (3)');
    failing.delete('third');
    ran.length = 0;
    await press(page, 'Retry failed rows…');
    await page
      .getByRole('dialog', { name: 'Retry 1 failed row?' })
      .getByRole('button', { name: 'Retry' })
      .click();
    await row(page, /^3 completed .* not scored yet/).waitFor();
    await page.getByText('These scores are from before a retry').waitFor();
    await page.getByRole('button', { name: 'Score below 1 (1)', exact: true }).waitFor();
    expect(ran).toEqual(['third']);
    expect(await cadre.client.openBatch(batch.id)).toMatchObject({ budget: { steps: 50 }, tenant: 'acme' });
  });

  browserTest('a thread shows its messages, and each turn links to its task and back', async () => {
    const id = 'order/../4711 <b>';
    const thread = cadre.client.thread(id, { agent: 'clerk' });
    failing.add('a refund');
    await (await thread.send('my **lamp**')).result();
    await expect((await thread.send('a refund')).result()).rejects.toThrow('declined');
    const turn = await thread.send('slow question');
    await thread.send('one more');
    await until(async () => ran.includes('slow question'));
    const page = await open(server.link());
    await page.getByRole('link', { name: 'Threads', exact: true }).click();
    await page.locator('.task-row', { hasText: id }).click();
    const chat = page.getByRole('list', { name: 'Messages' });
    await chat.getByText('a refund was declined').waitFor();
    const running = chat.getByRole('listitem').filter({ hasText: 'answering' });
    await running.waitFor();
    expect(await chat.getByRole('listitem').allInnerTexts()).toEqual(
      [
        /my \*\*lamp\*\*/,
        /my lamp is answered/,
        /a refund/,
        /declined/,
        /slow question/,
        /answering/,
        /one more/,
        /queued$/,
      ].map((text): unknown => expect.stringMatching(text)),
    );
    await checkAccessible(page);
    await running.getByRole('link', { name: 'Open the task' }).click();
    await page.waitForURL(new RegExp(turn.id));
    await page.getByRole('heading', { name: 'slow question' }).waitFor();
    gates.open('slow question');
    await page.getByRole('link', { name: id }).click();
    await chat.getByText('one more is answered').waitFor();
    expect((await api.threads({ id, limit: 5 })).threads).toMatchObject([{ id }]);
    expect((await api.threads({ id: 'order', limit: 5 })).threads).toEqual([]);
  });

  browserTest(
    'a title is the name with the input below, and the log fills the window with sentences',
    async () => {
      const task = await cadre.client.start('tickets', {
        text: 'a lamp, a chair',
        note: `${'long '.repeat(60)}end`,
      });
      await task.result();
      const page = await open(server.link(task.id));
      await page.getByRole('heading', { name: 'tickets', exact: true }).waitFor();
      await page.getByText('Whole input').click();
      await page
        .locator('.title .value')
        .getByText(/long end$/)
        .waitFor();
      expect(await page.locator('.pairs > span').first().innerText()).toBe('text a lamp, a chair');
      await page.getByText('Whole input').click();
      await page.getByRole('tab', { name: 'Log' }).click();
      await page.getByText('The task completed.').waitFor();
      for (const line of await page.locator('.log .what').allInnerTexts())
        expect(line).toMatch(/^[A-Z].*\.$/);
      const bar = await page.locator('.time-bar').boundingBox();
      for (const part of ['.log .rows', '.panel']) {
        const { y = 0, height = 0 } = (await page.locator(part).boundingBox()) ?? {};
        expect(Math.abs((bar?.y ?? 0) - y - height)).toBeLessThan(30);
      }
      await page.getByRole('navigation').getByRole('link', { name: 'Tasks', exact: true }).click();
      await page
        .locator('.task-row', { hasText: task.id })
        .getByText(/^text a lamp, a chair, note long/)
        .waitFor();
    },
  );

  browserTest('the team view lists agents that never ran, and links each task to its form', async () => {
    const page = await open(server.link());
    await page.getByRole('link', { name: 'Team', exact: true }).click();
    await page
      .getByRole('region', { name: 'Agents', exact: true })
      .getByRole('button', { name: 'idler' })
      .waitFor();
    await page
      .getByRole('region', { name: 'Tasks', exact: true })
      .getByRole('link', { name: 'tickets', exact: true })
      .click();
    await page.getByLabel('note').waitFor();
    expect(await page.getByRole('combobox').inputValue()).toBe('tickets');
  });
});
