// Drafts, filters and the connection survive Back, a reload and a restart of the server.
import type { Page } from 'playwright-core';
import { servePage } from '../../../../src/features/workbench/server/serve-page';
import { png } from '../../../models/file-names/samples';
import { browserTest, useBrowser } from '../../../support/browser';
import { until } from '../../../support/cli';
import { api, cadre, gates, press, say, server } from './chat-stage';

const open = useBrowser();
const visit = (path: string): Promise<Page> => open(server.link().replace('/#', `${path}#`));
const readTaskId = (page: Page): string => page.url().split('/').at(-1) ?? '';

async function leaveAndReturn(page: Page): Promise<void> {
  await page.getByRole('link', { name: 'Waiting' }).click();
  await page.getByRole('heading', { name: 'Waiting for you' }).waitFor();
  await page.goBack();
}

browserTest('Stop returns a waiting message to the field, which survives Back and a reload', async () => {
  const page = await visit('/chat');
  const field = page.getByLabel('Message', { exact: true });
  await say(page, 'call find lamp');
  await page.getByText('Calling find').waitFor();
  await say(page, 'Thank you');
  await page.getByText('Waiting for its turn: Thank you').waitFor();
  await field.fill('Bye');
  await press(page, 'Stop');
  await until(async () => (await field.inputValue()) !== 'Bye');
  gates.open('lamp');
  await leaveAndReturn(page);
  expect(await field.inputValue()).toBe('Thank you\n\nBye');
  await page.reload();
  expect(await field.inputValue()).toBe('Thank you\n\nBye');
});

browserTest('a form keeps its draft until the start, and says why it cannot start', async () => {
  const page = await visit('/new');
  await page.getByLabel('Task or agent').selectOption('ship');
  await page.getByText('To start, complete or correct: size').waitFor();
  await page.getByLabel('zip').fill('12345');
  await page.getByLabel('size').fill('{ kilos: 2 }');
  await page.getByText('This is not valid JSON').waitFor();
  expect(await page.getByRole('button', { name: 'Start' }).isDisabled()).toBe(true);
  await page.getByLabel('size').fill('{ "kilos": 2 }');
  await page
    .getByLabel('label')
    .setInputFiles({ name: 'label.pdf', mimeType: 'application/pdf', buffer: Buffer.from('%PDF-1.4') });
  await page.getByText('Budget', { exact: true }).click();
  await page.getByLabel('Steps').fill('7');
  await page.getByRole('button', { name: 'Start', disabled: false }).waitFor();
  await leaveAndReturn(page);
  await page.reload();
  await page.getByText('Chosen earlier: label.pdf').waitFor();
  expect(await page.getByRole('spinbutton', { name: 'Steps' }).inputValue()).toBe('7');
  await press(page, 'Start');
  await page.waitForURL(/\/tasks\//);
  expect(await cadre.client.task(readTaskId(page)).result()).toEqual({
    extras: [],
    zip: '12345',
    floor: null,
    size: { kilos: 2 },
    label: expect.objectContaining({ name: 'label.pdf' }),
  });
  await page.goBack();
  expect(await page.getByLabel('zip').inputValue()).toBe('');
});

browserTest('the rows of a batch keep their filter, search and page', async () => {
  const rows = Array.from({ length: 60 }, (_, amount) => ({ amount }));
  const batch = await cadre.client.batch({ task: 'order', rows });
  const page = await visit(`/tasks/${batch.id}`);
  await page.getByRole('button', { name: 'Completed (60)' }).click();
  const searched = page.waitForResponse((one) => one.request().postData()?.includes('urgent') === true);
  await page.getByLabel('Search rows').fill('urgent');
  await searched;
  await press(page, 'Next');
  const lastRow = page.getByRole('link', { name: '60', exact: true });
  await lastRow.click();
  await page.goBack();
  await lastRow.waitFor();
  await page.reload();
  await lastRow.waitFor();
  expect(await page.getByLabel('Search rows').inputValue()).toBe('urgent');
  expect(await page.getByRole('button', { pressed: true }).textContent()).toBe('Completed (60)');
});

browserTest('a task that has run out of time resumes with more seconds', async () => {
  const resume = jest.spyOn(api, 'resume');
  const task = await cadre.client.start('sign', {}, { budget: { wallTime: '1s' } });
  const page = await visit(`/tasks/${task.id}`);
  await press(page, 'Resume with a larger budget');
  expect(await page.getByLabel('seconds').inputValue()).toBe('2');
  await page.getByLabel('seconds').fill('600');
  await press(page, 'Resume');
  await page.getByText('The task waits for the message').waitFor();
  expect(resume.mock.calls[0]?.[0].budget).toEqual({ wallTime: 600_000 });
});

browserTest("a provider's refusal does not blame the empty context", async () => {
  const page = await visit('/chat');
  await say(page, 'unsupported');
  await page.getByText('Unsupported content').waitFor();
  expect(await page.getByText('The context of this message was empty').count()).toBe(0);
});

browserTest('an open chat reports a lost server and a new token, and takes the pasted link', async () => {
  const first = await servePage(api, { port: 0 });
  const page = await open(first.link().replace('/#', '/chat#'), { expected: /ERR_|status of 401/ });
  const field = page.getByLabel('Message', { exact: true });
  await field.fill('A draft');
  await first.close();
  await page.getByText('The workbench has lost its server').waitFor();
  const second = await servePage(api, { port: first.port });
  try {
    await page.getByText('The token is missing or wrong').waitFor();
    await page.goto(page.url() + new URL(second.link()).hash);
    expect(await field.inputValue()).toBe('A draft');
  } finally {
    await second.close();
  }
});

const PICTURE = { name: 'desk.png', mimeType: 'image/png', buffer: png(100) };

/** Sends a message whose request, or with `arrives` only its response, is lost in a reload. */
async function sendIntoReload(page: Page, text: string, arrives = false): Promise<void> {
  const held = Promise.withResolvers<void>();
  await page.route(
    '**/api/chat',
    async (route) => {
      if (arrives) await route.fetch();
      held.resolve();
    },
    { times: 1 },
  );
  await say(page, text);
  await held.promise;
  await page.getByText('Sending…').waitFor();
  await page.reload();
}

browserTest('a message that has not reached the server survives a reload, and is sent once', async () => {
  const page = await visit('/chat');
  await page.getByLabel('Context').fill('{ "user": "ada" }');
  await sendIntoReload(page, 'First');
  await page.getByText('Not sent', { exact: true }).waitFor();
  await page.getByLabel('Context').fill('{ "user": "bob" }');
  await press(page, 'Send again');
  await page.getByText('Echo: First').waitFor();
  await sendIntoReload(page, 'Second', true);
  await page.getByText('Echo: Second').waitFor();
  expect(await page.getByText('Not sent').count()).toBe(0);
  await page.getByRole('button', { name: 'Edit' }).last().click();
  await sendIntoReload(page, 'Third');
  await page.getByText('Edit not sent').waitFor();
  await press(page, 'Return to the field');
  await press(page, 'Send');
  await page.getByText('Echo: Third').waitFor();
  await page.getByRole('button', { name: 'Answer again' }).waitFor();
  const { messages } = await api.chatHistory({ id: readTaskId(page) });
  expect(messages.filter(({ role }) => role === 'user')).toMatchObject([
    { parts: [{ text: 'First' }], metadata: { context: { user: 'ada' } } },
    { parts: [{ text: 'Third' }], metadata: { context: { user: 'bob' } } },
  ]);
});

browserTest(
  'an edit keeps its stored picture through a reload, and a lost file holds the message',
  async () => {
    const page = await visit('/chat');
    await page.locator('[type=file]').setInputFiles(PICTURE);
    await page.getByLabel('Remove desk.png').waitFor();
    await page.reload();
    await page.getByText('Attach again or remove: desk.png').waitFor();
    expect(await page.getByRole('button', { name: 'Send' }).isDisabled()).toBe(true);
    await page.locator('[type=file]').setInputFiles(PICTURE);
    await say(page, 'Look');
    await page.getByRole('button', { name: 'Answer again' }).waitFor();
    await press(page, 'Edit');
    await page.reload();
    await say(page, 'Look again');
    await page.getByText('Echo: Look again').waitFor();
    await page.getByRole('button', { name: 'Answer again' }).waitFor();
    const { messages } = await api.chatHistory({ id: readTaskId(page) });
    expect(messages[0]?.parts).toMatchObject([
      { type: 'file', filename: 'desk.png' },
      { text: 'Look again' },
    ]);
  },
);

browserTest('a changed tenant is refused with its cause, and the message returns to the field', async () => {
  const page = await open(server.link().replace('/#', '/chat#'), { expected: /status of 403/ });
  await page.getByLabel('Tenant').fill('acme');
  await say(page, 'Hi');
  await page.getByRole('button', { name: 'Answer again' }).waitFor();
  await page.getByLabel('Tenant').fill('globex');
  await say(page, 'Bye');
  await page.getByText('belongs to the tenant "acme", but the field Tenant has "globex"').waitFor();
  expect(await page.getByLabel('Message', { exact: true }).inputValue()).toBe('Bye');
});

browserTest('a form refuses a number that would change, and drops an error that is corrected', async () => {
  const page = await open(server.link().replace('/#', '/new/ship#'), { expected: /status of 400/ });
  await page.getByLabel('floor').fill('12345678901234567891');
  await page.getByLabel('size').fill('{ "kilos": 1e999 }');
  await page.getByText('12345678901234567891 would become 12345678901234567000').waitFor();
  await page.getByText('To start, complete or correct: floor, size').waitFor();
  await page.getByLabel('floor').fill('1.50');
  await page.getByLabel('size').fill('{ "kilos": "two" }');
  await press(page, 'Start');
  await page.locator('label .problem').waitFor();
  await page.getByLabel('zip').fill('12345');
  expect(await page.locator('label .problem').count()).toBe(1);
  await page.getByLabel('size').fill('{ "kilos": 2 }');
  expect(await page.locator('.problem, .failure').count()).toBe(0);
});

browserTest('a comma in a value starts no field in a list', async () => {
  const task = await cadre.client.start('order', { remark: 'Broken, amount is wrong', amount: 3 });
  const page = await visit('/');
  const row = page.locator('.task-row', { hasText: task.id });
  expect(await row.locator('.pairs').innerText()).toBe('remark Broken, amount is wrong, amount 3');
  await row.click();
  await page.locator('.title .pairs > span').first().waitFor();
  expect(await page.locator('.pairs > span').allInnerTexts()).toEqual([
    'remark Broken, amount is wrong',
    'amount 3',
  ]);
});
