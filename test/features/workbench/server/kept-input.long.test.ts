// Drafts, filters and the connection survive Back, a reload and a restart of the server.
import type { Page } from 'playwright-core';
import { servePage } from '../../../../src/features/workbench/server/serve-page';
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
