// Drives examples/chat in Chromium. The example and Cadre come from the packed package.
// test/examples/chat.long.test.ts has more scenarios.
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { browserTest } from '../support/browser';
import {
  PATIENCE,
  button,
  expectChats,
  gate,
  gatedModel,
  open,
  refunds,
  screenshot,
  send,
  signIn,
  start,
  startSeparately,
  startServer,
  texts,
  url,
} from '../support/chat-example';
import { until } from '../support/cli';
import type { Pause } from '../support/model-gate';

jest.setTimeout(5 * PATIENCE);

/** The answer of the second try. The first one starts with "I am sorry". */
const ANSWER =
  'Thank you for your patience. Your order A-17 left our warehouse on Monday and reached the sorting center that ' +
  'evening. The carrier has not scanned it since, and now reports it as lost. You can wait a few more days in case ' +
  'it turns up, or ask me for a refund.';

const chatIdOf = (page: Page): string => new URL(page.url()).searchParams.get('chat') ?? '';

interface Faults {
  /** Ends the attempt whose answer is paused. */
  readonly loseAttempt: (pause: Pause) => unknown;
  readonly restartWebServer?: () => Promise<void>;
}

async function converse({ loseAttempt, restartWebServer }: Faults): Promise<void> {
  const page = await open();
  const firstTry = gate.pauseAfter('on Monday');
  await send(page, 'Where is my order?');
  await page.getByText('on Monday').waitFor();
  const half = await texts(page);
  expect(half).toEqual(['Where is my order?', expect.stringMatching(/^I am sorry.* on Monday.{0,10}$/)]);
  await page.reload();
  await page.getByText('on Monday').waitFor();
  expect(await texts(page)).toEqual([
    'Where is my order?',
    expect.stringMatching(/^I am sorry.* on Monday.{0,10}$/),
  ]);
  await screenshot(page, 'half');

  // The page is not reloaded from here until the answer is complete.
  const secondTry = gate.pauseAfter('sorting center');
  await loseAttempt(await firstTry);
  await page.getByText('sorting center').waitFor();
  await restartWebServer?.();
  (await secondTry).release();
  await page.locator('[data-status=completed]').waitFor();
  expect(await texts(page)).toEqual(['Where is my order?', ANSWER]);

  await send(page, 'Please refund it.');
  await button(page, 'Approve').waitFor();
  await page.reload();
  await button(page, 'Approve').waitFor();
  await screenshot(page, 'approval');
  await expectNoAccessForBob(page);
  expect(refunds()).toBe('');

  await button(page, 'Approve').click();
  await page.locator('[data-status=completed]').nth(1).waitFor();
  const all = [
    'Where is my order?',
    ANSWER,
    'Please refund it.',
    'I can refund it now.',
    'Done. The money is on its way back to you.',
  ];
  expect(await texts(page)).toEqual(all);
  await screenshot(page, 'done');
  await page.reload();
  await until(async () => (await texts(page)).join() === all.join());
  expect(refunds()).toBe('A-17 120\n');
}

/** Bob knows the ids of Ada's chat, turn and approval. */
async function expectNoAccessForBob(page: Page): Promise<void> {
  const [api, ada, bob] = [`${url}/api/chat`, { cookie: 'user=ada' }, { cookie: 'user=bob' }];
  const chatId = chatIdOf(page);
  const stream = await (await fetch(`${api}/${chatId}/stream`, { headers: ada })).text();
  const [turn, id] = [/"messageId":"(.+?)"/, /"approvalId":"(.+?)"/].map((field) => field.exec(stream)?.[1]);
  expect([turn, id]).toEqual([expect.any(String), expect.any(String)]);
  const parts = [{ type: 'tool-refund', state: 'approval-responded', approval: { id, approved: true } }];
  const approveIn = (chat: string): Promise<Response> =>
    fetch(api, {
      method: 'POST',
      headers: { ...bob, 'content-type': 'application/json' },
      body: JSON.stringify({ id: chat, messages: [{ id: turn, role: 'assistant', parts }] }),
    });
  const tryChat = async (chat: string, headers: Record<string, string>): Promise<number[]> => {
    const path = encodeURIComponent(chat);
    const responses = await Promise.all([
      fetch(`${api}/${path}/stream`, { headers }),
      fetch(`${api}/${path}/stream`, { headers, method: 'DELETE' }),
      fetch(`${url}/api/chats/${path}`, { headers, method: 'DELETE' }),
    ]);
    return responses.map(({ status }) => status);
  };
  expect(await tryChat(chatId, {})).toEqual([403, 403, 403]);
  expect(await tryChat(`ada/${chatId}`, bob)).toEqual([403, 403, 403]);
  expect((await approveIn(`ada/${chatId}`)).status).toBe(403);
  // For Bob, the same id is an empty chat.
  expect(await tryChat(chatId, bob)).toEqual([204, 204, 202]);
  expect(await (await approveIn(chatId)).text()).toContain('outdated');
  await signIn(page, 'bob');
  expect(await texts(page)).toEqual([]);
  await expectChats(page, []);
  await signIn(page, 'ada');
  await button(page, 'Approve').waitFor();
}

browserTest('one command starts the example without a key', async () => {
  await start([], { TEMPORAL_ADDRESS: await startServer() }, /worker ready/);
  const page = await open();
  await send(page, 'Refund my order.');
  await button(page, 'Deny').click();
  await page.locator('[data-status=completed]').waitFor();
  expect((await texts(page)).at(-1)).toBe('All right, I have not refunded it.');
  expect(refunds()).toBe('');
  // The bundled app serves the inbox only after the sign-in of its staff.
  await send(page, 'Refund my order.');
  await button(page, 'Deny').waitFor();
  await page.getByRole('link', { name: 'Staff inbox' }).click();
  await button(page, 'sam').click();
  await page
    .getByRole('article')
    .filter({ hasText: /ada[^]*A-17/ })
    .waitFor();
  await screenshot(page, 'inbox');
  await button(page, 'Approve').click();
  await page.getByText('You have chosen "Approve"').waitFor();
  await until(() => refunds() === 'A-17 120\n');
});

browserTest(
  'a conversation survives a reload, SIGKILL of the worker and a restart of the web server',
  async () => {
    const { worker, web, startWorker, startWeb } = await startSeparately();
    await converse({
      async loseAttempt() {
        worker.kill('SIGKILL');
        await startWorker();
      },
      async restartWebServer() {
        if (process.platform === 'linux') {
          expect(readFileSync(`/proc/${web.pid}/maps`, 'utf8')).not.toMatch(/core-bridge/);
        }
        web.kill('SIGKILL');
        await web.ended;
        await startWeb();
      },
    });
  },
);

const serverlessTest = process.env['CADRE_TEST_CONTROLLER'] === '0' ? test.skip : browserTest;

serverlessTest('the same conversation works under `cadre dev --serverless`', async () => {
  await start(['--serverless'], gatedModel(), /Temporal invokes version/);
  await converse({ loseAttempt: ({ cut }) => cut() });
});
