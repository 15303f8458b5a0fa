// The page follows its address, also if that changes before the browser has painted a view.
import type { Page } from 'playwright-core';
import type { PageApi } from '../../../../src/features/workbench/api';
import { type PageServer, servePage } from '../../../../src/features/workbench/server/serve-page';
import { browserTest, useBrowser } from '../../../support/browser';

const api = {
  team: async () => ({ cadre: 'press', toolNames: {} }),
  status: async () => ({ workers: { kind: 'read', value: { workers: [], functions: true } } }),
  waiting: async () => 0,
  tasks: async () => ({ tasks: [], more: false }),
  inbox: async () => ({ items: [], more: false }),
} as unknown as PageApi;

let server: PageServer;
const open = useBrowser();
beforeAll(async () => {
  server = await servePage(api);
});
afterAll(() => server.close());

/** Loads the page, and goes to `address` as soon as the element `selector` exists, before the next paint. */
async function openAndNavigate(selector: string, address: string): Promise<Page> {
  const page = await open(server.link());
  const script = await page.addInitScript(`
    new MutationObserver((_changes, observer) => {
      if (document.querySelector(${JSON.stringify(selector)}) === null) return;
      observer.disconnect();
      history.pushState(null, '', ${JSON.stringify(address)});
      dispatchEvent(new Event('popstate'));
    }).observe(document, { childList: true, subtree: true });
  `);
  await page.reload();
  await page.waitForURL(new URL(address, server.link()).href);
  await script.dispose();
  return page;
}

browserTest('a path that changes just after the page has loaded opens its view', async () => {
  const page = await openAndNavigate('nav', '/inbox');
  expect(await page.getByRole('heading', { level: 1 }).innerText()).toBe('Waiting for you');
});

browserTest('a query that changes just after a view has opened sets its filter', async () => {
  const page = await openAndNavigate('main.task-list', '/?show=failed');
  await page.locator('.empty').waitFor();
  expect(await page.getByRole('button', { pressed: true }).innerText()).toBe('Failed');
});
