// A navigation, a key or a click counts even if it comes between a render and the browser's next paint.
import type { Page } from 'playwright-core';
import { browserTest, useBrowser } from '../../../support/browser';
import { press, server } from './chat-stage';

const open = useBrowser();

/** Returns a script that goes to `address`, as the browser's Back button does. */
const navigate = (address: string): string =>
  `history.pushState(null, '', ${JSON.stringify(address)}); dispatchEvent(new Event('popstate'));`;

/** Returns a script that runs `script` after the first change of the page that makes `condition` true. It runs before the paint. */
const afterRender = (condition: string, script: string): string => `
  new MutationObserver((_changes, observer) => {
    if (!(${condition})) return;
    observer.disconnect();
    ${script}
  }).observe(document, { childList: true, subtree: true });
`;

/** Loads the page, and goes to `address` as soon as the element `selector` exists. */
async function openAndNavigate(selector: string, address: string): Promise<Page> {
  const page = await open(server.link());
  const script = await page.addInitScript(
    afterRender(`document.querySelector('${selector}')`, navigate(address)),
  );
  await page.reload();
  await page.waitForURL(new URL(address, server.link()).href);
  await script.dispose();
  return page;
}

/** Waits until the effects of earlier renders have run. They run in a timer after the next frame. */
const waitForEffects = (page: Page): Promise<void> =>
  page.evaluate('new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))');

browserTest('a path that changes just after the page has loaded opens its view', async () => {
  const page = await openAndNavigate('nav', '/inbox');
  expect(await page.getByRole('heading', { level: 1 }).innerText()).toBe('Waiting for you');
});

browserTest('a query that changes just after a view has opened sets its filter', async () => {
  const page = await openAndNavigate('main.task-list', '/?show=failed');
  await page.locator('.empty').waitFor();
  expect(await page.getByRole('button', { pressed: true }).innerText()).toBe('Failed');
});

browserTest('a key that is typed just after a selection is applied stays in its field', async () => {
  const page = await open(server.link());
  await page.locator('.empty').waitFor();
  await press(page, 'Select by…');
  const agent = page.getByLabel('Agent', { exact: true });
  await agent.fill('support');
  await page.evaluate(
    afterRender(`location.search.includes('support')`, `document.execCommand('insertText', false, 's');`),
  );
  await agent.press('Enter');
  await waitForEffects(page);
  expect(await agent.inputValue()).toBe('supports');
});

browserTest('a person who opens a new chat and goes back at once gets the earlier chat', async () => {
  const page = await open(server.link());
  await page.getByRole('link', { name: 'Chat' }).click();
  await page.getByLabel('Message', { exact: true }).waitFor();
  const earlier = page.url();
  await page.evaluate(afterRender('true', navigate(earlier)) + navigate('/chat'));
  await waitForEffects(page);
  expect(await page.evaluate('location.href')).toBe(earlier);
});

browserTest('a graph keeps the size that a person chooses just after it has appeared', async () => {
  const page = await open(server.link());
  const smaller = `document.querySelector('[aria-label=Smaller]')`;
  await page.evaluate(afterRender(smaller, `${smaller}.click();`));
  await page.getByRole('link', { name: 'Team' }).click();
  await page.locator('.steps').waitFor();
  await waitForEffects(page);
  expect(await page.locator('.steps').getAttribute('style')).toContain('scale(0.9)');
});
