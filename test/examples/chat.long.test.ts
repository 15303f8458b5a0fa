// Drives edits, tabs and jobs of examples/chat in Chromium. test/shipped/chat.shipped.test.ts has the scenarios that CI runs.
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { browserTest } from '../support/browser';
import {
  PATIENCE,
  bookings,
  button,
  chatItems,
  expectChats,
  gate,
  modelFaults,
  open,
  refunds,
  screenshot,
  send,
  startSeparately,
  texts,
} from '../support/chat-example';
import { ROOT, until } from '../support/cli';

jest.setTimeout(5 * PATIENCE);

const HAS_RESUMED = "performance.getEntriesByType('resource').some(({ name }) => name.endsWith('/stream'))";

const booked = (day: string): string =>
  `Your delivery is booked for ${day}. The driver will call you an hour before.`;
const toolStates = (page: Page): Promise<string[]> => page.locator('.tool span').allTextContents();

/** Loads a page with `navigate`, and waits until it has repeated its last answer. */
async function load(page: Page, navigate: () => Promise<unknown>): Promise<void> {
  const resumed = page.waitForResponse(/\/stream$/);
  await navigate();
  const response = await resumed;
  // The browser lists a request when its response has ended.
  if (response.status() === 200) await page.waitForFunction(HAS_RESUMED);
  await page.locator('[aria-busy=false]').waitFor();
}

async function deleteChat(page: Page, title: string): Promise<void> {
  page.once('dialog', (dialog) => void dialog.accept());
  await chatItems(page).filter({ hasText: title }).getByRole('button', { name: 'Delete' }).click();
}

/** Changes Friday to Monday. `interruptUndo` runs after Friday's booking is cancelled, but before Cadre knows that. */
async function editWithUndo(page: Page, interruptUndo: () => Promise<void>): Promise<void> {
  await send(page, 'Deliver it on Friday.');
  await expectChats(page, ['Deliver it on Friday.']);
  expect(bookings()).toEqual(['booked Friday']);
  await button(page, 'Edit').click();
  await page.getByLabel('New text').fill('Deliver it on Monday.');
  await screenshot(page, 'editing');
  await button(page, 'Save').click();
  await until(() => bookings().length > 1, PATIENCE);
  expect(bookings()).toEqual(['booked Friday', 'cancelled Friday']);
  await screenshot(page, 'undoing');
  await interruptUndo();

  await button(page, 'Retry').waitFor();
  const edited = ['Deliver it on Monday.', `I have cancelled Friday. ${booked('Monday')}`];
  expect(await texts(page)).toEqual(edited);
  expect(bookings()).toEqual(['booked Friday', 'cancelled Friday', 'booked Monday']);
  await expectChats(page, ['Deliver it on Monday.']);
  await load(page, () => page.reload());
  expect(await texts(page)).toEqual(edited);
  await screenshot(page, 'edited');
}

async function failAndRetry(page: Page): Promise<void> {
  const earlier = bookings().length;
  modelFaults.failsAfterTools = true;
  await send(page, 'Deliver it on Tuesday.');
  await page.locator('[data-status=failed]').waitFor();
  expect(await toolStates(page)).toEqual(['Undone']);
  await screenshot(page, 'failed');
  modelFaults.failsAfterTools = false;
  await button(page, 'Retry').click();
  await page.locator('[data-status=completed]').waitFor();
  expect(await texts(page)).toEqual(['Deliver it on Tuesday.', booked('Tuesday')]);
  expect(await toolStates(page)).toEqual(['Done']);
  expect(bookings().slice(earlier)).toEqual(['booked Tuesday', 'cancelled Tuesday', 'booked Tuesday']);
}

async function stopAndReload(page: Page): Promise<void> {
  const earlier = bookings().length;
  const paused = gate.pauseAfter('for Thursday');
  await send(page, 'And another one on Thursday.');
  await page.getByText('for Thursday').waitFor();
  await button(page, 'Stop').click();
  await page.locator('[data-status=cancelled]').waitFor();
  (await paused).cut();
  const half = await texts(page);
  expect(half.at(-1)).toMatch(/^Your delivery is booked for Thursday.{0,10}$/);
  expect(await toolStates(page)).toEqual(['Done', 'Undone']);
  await load(page, () => page.reload());
  expect(await texts(page)).toEqual(half);
  expect(await toolStates(page)).toEqual(['Done', 'Undone']);
  expect(bookings().slice(earlier)).toEqual(['booked Thursday', 'cancelled Thursday']);
  await screenshot(page, 'stopped');
}

async function typeDuringApproval(page: Page): Promise<void> {
  await send(page, 'Refund my order.');
  await button(page, 'Approve').waitFor();
  await send(page, 'Wait. Is a refund free?');
  await page.locator('[data-status=completed] ~ [data-status=waiting]').waitFor();
  expect((await toolStates(page)).slice(-2)).toEqual(['Denied', 'Needs your approval']);
  expect(await button(page, 'Approve').count()).toBe(1);
  await screenshot(page, 'typed');
  expect(refunds()).toBe('');
  await button(page, 'Approve').click();
  await page.locator('[data-status=completed]').nth(1).waitFor();
  expect(refunds()).toBe('A-17 120\n');
}

async function useTwoTabs(first: Page): Promise<void> {
  const second = await (first.context().browser() as Browser).newPage({
    storageState: await first.context().storageState(),
  });
  second.setDefaultTimeout(PATIENCE);
  await load(second, () => second.goto(first.url()));
  const paused = gate.pauseAfter('for Friday');
  await send(second, 'Deliver it on Friday.');
  await second.getByText('for Friday').waitFor();
  await send(second, 'And another one on Monday.');
  await second.locator('.waiting').waitFor();
  await screenshot(second, 'waiting');
  (await paused).release();
  await second.getByText(booked('Monday')).waitFor();
  await button(second, 'Retry').waitFor();

  // A real click would give the tab the focus, and it would catch up first.
  await button(first, 'Retry').dispatchEvent('click');
  await first.getByText('The chat has newer messages').waitFor();
  await first.getByText(booked('Monday')).waitFor();
  expect([await texts(first), bookings()]).toEqual([await texts(second), ['booked Friday', 'booked Monday']]);
  await screenshot(first, 'caught-up');

  await send(first, 'Deliver one on Tuesday.');
  await first.locator('[data-status=completed]').nth(3).waitFor();
  await second.evaluate("window.dispatchEvent(new Event('focus'))");
  await second.getByText(booked('Tuesday')).waitFor();
  expect(await texts(second)).toEqual(await texts(first));
  await second.close();
}

browserTest('a user edits, retries, stops and deletes chats, and an undo survives SIGKILL', async () => {
  const preload = join(ROOT, 'test', 'support', 'hang-after-cancel.js');
  const { worker, startWorker } = await startSeparately({
    NODE_OPTIONS: `--require ${JSON.stringify(preload)}`,
  });
  const page = await open();
  const newChat = (): Promise<void> => load(page, () => page.getByRole('link', { name: 'New chat' }).click());
  await editWithUndo(page, async () => {
    worker.kill('SIGKILL');
    await startWorker();
  });
  const first = page.url();
  await newChat();
  await failAndRetry(page);
  await stopAndReload(page);
  await newChat();
  await typeDuringApproval(page);
  await expectChats(page, ['Refund my order.', 'Deliver it on Tuesday.', 'Deliver it on Monday.']);

  await deleteChat(page, 'Monday');
  await expectChats(page, ['Refund my order.', 'Deliver it on Tuesday.']);
  // A chat with an unfinished turn can be deleted too. A new chat takes its place.
  await send(page, 'Refund it again.');
  await button(page, 'Approve').waitFor();
  await load(page, () => deleteChat(page, 'Refund'));
  expect(await texts(page)).toEqual([]);
  await expectChats(page, ['Deliver it on Tuesday.']);
  await screenshot(page, 'deleted');
  // The messages go first. The test does not wait for Temporal, which needs up to a minute for the histories.
  const readFirst = async (): Promise<string> => {
    const response = await fetch(first, { headers: { cookie: 'user=ada' } });
    return response.ok ? response.text() : 'Monday';
  };
  await until(async () => !(await readFirst()).includes('Monday'));
  await load(page, () => chatItems(page).getByRole('link').click());
  expect((await texts(page))[0]).toBe('Deliver it on Tuesday.');
  expect(refunds()).toBe('A-17 120\n');
});

browserTest('two tabs agree, a message waits for an answer, and an old Retry cancels nothing', async () => {
  await startSeparately();
  const page = await open();
  await send(page, 'Where is my order?');
  await button(page, 'Retry').waitFor();
  await useTwoTabs(page);
});

/** Holds the reviews after `count`. Returns the function that releases them. */
function holdReviewsAfter(count: number): () => void {
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => (release = resolve));
  modelFaults.holdReview = (number) => (number > count ? released : undefined);
  return release;
}

browserTest(
  'a job maps 200 rows while the user chats, survives SIGKILL, and ends with one notice',
  async () => {
    const { worker, startWorker } = await startSeparately();
    const page = await open();
    const releaseFirst = holdReviewsAfter(80);
    await send(page, 'Read the reviews.');
    await page.getByText('80 of 200').waitFor();
    await page.reload();
    await page.getByText('80 of 200').waitFor();

    // The page is not reloaded from here until the notice is answered.
    await send(page, 'Deliver it on Friday.');
    await page.locator('[data-status=completed]').nth(1).waitFor();
    await screenshot(page, 'job');
    worker.kill('SIGKILL');
    await worker.ended;
    const releaseRest = holdReviewsAfter(150);
    releaseFirst();
    await startWorker();
    await page.getByText('150 of 200').waitFor();
    expect(await page.locator('.job-end').count()).toBe(0);
    releaseRest();
    await page.locator('[data-status=completed] .job-end').waitFor();
    await page.getByRole('progressbar').waitFor({ state: 'detached' });
    await screenshot(page, 'notice');

    const expectOneNotice = async (): Promise<void> => {
      expect(await texts(page)).toEqual([
        'Read the reviews.',
        'I am reading them, and will tell you when I am done.',
        'Deliver it on Friday.',
        booked('Friday'),
        'I have read 200 reviews, and 150 are positive.',
      ]);
      expect(await page.locator('.job-end').allTextContents()).toEqual([
        'Background job read-reviews: completed',
      ]);
    };
    await expectOneNotice();
    await load(page, () => page.reload());
    await expectOneNotice();
    expect(bookings()).toEqual(['booked Friday']);
  },
);
