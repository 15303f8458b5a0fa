// The controls of the developer's chat, in a real browser.
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { checkAccessible } from '../../../support/accessible';
import { browserTest, useBrowser } from '../../../support/browser';
import { api, bank, cadre, gates, press, restartServer, say, server } from './chat-stage';

(browserTest === test ? describe : describe.skip)('in a browser', () => {
  const open = useBrowser();
  const visit = (path: string, expected?: RegExp): Promise<Page> =>
    open(server.link().replace('/#', `${path}#`), expected && { expected });

  test('a chat keeps its tenant, and shows a dropped image', async () => {
    const page = await visit('/chat');
    await page.getByLabel('Tenant').fill('acme');
    await page.evaluate(`(async () => {
      const canvas = new OffscreenCanvas(40, 30);
      canvas.getContext('2d').fillRect(0, 0, 40, 30);
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([await canvas.convertToBlob()], 'desk.png', { type: 'image/png' }));
      document.body.dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true }));
    })()`);
    await page.getByLabel('Remove desk.png').waitFor();
    await say(page, 'See this');
    await page.getByRole('img', { name: 'desk.png' }).waitFor();
    await page.getByRole('button', { name: 'Answer again' }).waitFor();
    await page.getByLabel('Tenant').fill('');
    await page.reload();
    await page.getByRole('img', { name: 'desk.png' }).waitFor();
    expect(await page.getByLabel('Tenant').inputValue()).toBe('acme');
    await (await visit('/?tenant=acme')).getByText('See this').waitFor();
  });

  test('the failed undo of a replaced turn is decided in the chat', async () => {
    const page = await visit('/chat');
    await say(page, 'call bookVan sofa');
    await page.getByRole('checkbox').check();
    await press(page, 'Answer again');
    await page.getByText('the van has left').waitFor();
    expect(await api.parkedUndos({ key: 'of another thread' })).toEqual([]);
    await page.getByLabel('Note').fill('Cancelled by phone');
    await page.getByRole('button', { name: 'Skip' }).click();
    await page.getByText('the van has left').waitFor({ state: 'detached' });
    await page.getByText('The agent insists on repeating a call that has completed').waitFor();
    await press(page, 'Approve');
    await page.getByText('Result: booked').waitFor();
    await page.getByRole('link', { name: 'Open the task' }).click();
    await page.getByText('answer.bookVan').first().waitFor();
    for (const name of ['Log', 'Undo']) {
      await page.getByText(name, { exact: true }).click();
      await page.getByText('answer.bookVan').first().waitFor();
      expect(await page.locator('main').innerText()).not.toContain('book-van');
    }
  });

  test('an answer continues after a reload and a restart of the server', async () => {
    const page = await visit('/chat', /ERR_/);
    await say(page, 'call find desk');
    await page.getByText('Calling find').waitFor();
    await page.getByText('in the cellar').waitFor();
    await page.reload();
    await page.getByText('Calling find').waitFor();
    await restartServer(Number(new URL(page.url()).port));
    gates.open('desk');
    await page.getByText('Result: found desk').waitFor();
    expect(await page.getByText('One moment.').count()).toBe(1);
  });

  test('an edit undoes its turn on request, and Stop ends a turn', async () => {
    const page = await visit('/chat');
    await say(page, 'call refund sofa');
    await press(page, 'Approve');
    await page.getByLabel('Undo the turns').check();
    await page.getByText('Result: refunded sofa').waitFor();
    await press(page, 'Edit');
    await say(page, 'call refund bed');
    await page.getByText('May the tool refund run').waitFor();
    await checkAccessible(page);
    await press(page, 'Stop');
    await page.getByText('Stopped refund (not run)').waitFor();
    expect(bank).toEqual(['refund sofa {}', 'undo sofa']);
    await press(page, 'Answer again');
    await page.getByText('May the tool refund run').waitFor();
    await say(page, 'Never mind');
    await page.getByText('Refused refund').waitFor();
    expect(await page.locator('.chat > li').count()).toBe(4);
  });

  test("the developer answers a tool's question and a browser tool", async () => {
    const page = await visit('/chat');
    await say(page, 'call paint wall');
    await press(page, 'blue');
    await page.getByText('Result: blue').waitFor();
    await say(page, 'call locate me');
    await page.getByLabel('Output as JSON').fill('"Oslo"');
    await press(page, 'Return the output');
    await page.getByRole('button', { name: 'Answer again' }).waitFor();
    expect(await page.locator('.chat > li').last().innerText()).toMatch(/Result:[^]*Oslo/);
  });

  test('an earlier chat has its files and context, and a refused message stays in the field', async () => {
    const page = await visit('/chat', /413/);
    const attach = async (name: string, buffer: Buffer): Promise<void> => {
      await page.locator('[type=file]').setInputFiles({ name, mimeType: 'text/plain', buffer });
      await page.getByLabel(`Remove ${name}`).waitFor();
    };
    await page.getByLabel('Context').fill('{"user":"cleo"}');
    await attach('large.txt', Buffer.alloc(8_000_000, 'a'));
    await say(page, 'Read this');
    await page.getByText('The message failed.').waitFor();
    await press(page, 'Remove large.txt');
    await attach('note.txt', Buffer.from('a note'));
    await press(page, 'Send');
    await page.getByText('Echo:').waitFor();
    await press(page, 'New chat');
    await page.getByLabel('Context').fill('');
    await page.getByRole('link', { name: 'Read this' }).click();
    await press(page, 'Answer again');
    await page.getByText('Echo:').waitFor();
    await page.reload();
    const [download] = await Promise.all([page.waitForEvent('download'), press(page, '↓ note.txt')]);
    expect(readFileSync(await download.path(), 'utf8')).toBe('a note');
    expect(await page.getByLabel('Context').inputValue()).toContain('cleo');
  });

  test('a failed turn shows its error, and an agent that takes no text runs from a form', async () => {
    const page = await visit('/chat/broken');
    await say(page, 'Hello');
    await page.getByText('the database is gone').waitFor();
    await page.reload();
    await page.getByText('the database is gone').waitFor();
    expect(await page.getByRole('alert').innerText()).toMatch(/^Error the database is gone/);
    await page.getByText('The context of this message was empty').waitFor();
    await page.getByLabel('Context').fill('{"user":"bob"}');
    await press(page, 'Answer again');
    await page.getByText('The context of this message was empty').waitFor({ state: 'detached' });
    await page.getByText('the database is gone').waitFor();
    expect(await page.getByText('The context of this message was empty').count()).toBe(0);
    expect(await page.getByRole('option').allInnerTexts()).toEqual(['support', 'broken', 'pricer']);
    await page.getByLabel('Agent', { exact: true }).selectOption('pricer');
    await page.getByText('schema accept a string').waitFor();
    await page.getByText('A function returns them').waitFor();
    await page.getByRole('link', { name: 'Run alone' }).click();
    await page.getByText('Effects are real.').waitFor();
    await checkAccessible(page);
    await page.getByLabel('item').fill('lamp');
    await press(page, 'Start');
    await page.waitForURL(/\/tasks\//);
    expect(await cadre.client.task(page.url().split('/').at(-1) ?? '').result()).toContain('lamp');
  });

  test("a user's thread shows its question, and takes the answer", async () => {
    const turn = await cadre.client.thread('bob/monday', { agent: 'support' }).send('call refund rug');
    const { threads } = await api.threads({ id: 'bob/monday', limit: 1 });
    const page = await visit(`/threads/${threads[0]?.key}`);
    await page.getByRole('heading', { name: 'call refund rug' }).waitFor();
    await page.getByRole('list', { name: 'Messages' }).getByRole('button', { name: 'Approve' }).click();
    expect(await turn.result()).toBe('Result: refunded rug');
  });
});
