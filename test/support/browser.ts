import { type Browser, type Page, chromium } from 'playwright-core';
import { findBrowser } from '../../scripts/find-browser';

const PROGRAM = findBrowser();
/** Chromium contacts no servers but those of the test, and uses less CPU time. */
const ARGUMENTS = [
  '--disable-quic',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--disable-gpu',
  '--renderer-process-limit=1',
];
/** Time in ms until an element must appear, on a busy machine. */
const PATIENCE = 30_000;

/** Test that needs a browser. `npm test` skips it if there is none. On CI, such a test fails. */
export const browserTest = PROGRAM === undefined && !process.env['CI'] ? test.skip : test;

export interface PageOptions {
  /** Matches the errors that the test causes. */
  readonly expected?: RegExp;
}

/** Opens an address. The test file has one page, because Chromium needs much CPU time for a new one. */
export type OpenPage = (url: string, options?: PageOptions) => Promise<Page>;

/**
 * Starts a browser for a test file. A test fails if its page reports an error, violates its content security policy, or sends a
 * request to another server.
 */
export function useBrowser(): OpenPage {
  let browser: Browser | undefined;
  let page: Page;
  let origin = '';
  let expected: RegExp | undefined;
  let problems: string[] = [];
  const add = (problem: string): void => {
    if (expected?.test(problem) !== true) problems.push(problem);
  };

  beforeAll(async () => {
    if (PROGRAM === undefined) throw new Error('There is no Chromium on PATH, nor in CADRE_TEST_BROWSER');
    browser = await chromium.launch({ executablePath: PROGRAM, args: ARGUMENTS });
    // Animations use much CPU time without a GPU.
    page = await browser.newPage({ viewport: { width: 1280, height: 900 }, reducedMotion: 'reduce' });
    page.setDefaultTimeout(PATIENCE);
    page.on('request', (request) => {
      if (new URL(request.url()).origin !== origin) add(`A request to ${request.url()}`);
    });
    // A violation of the content security policy is an error in the console.
    page.on('console', (message) => {
      if (message.type() === 'error' || message.type() === 'warning')
        add(`${message.text()} at ${message.location().url}`);
    });
    page.on('pageerror', (error) => add(String(error)));
    page.on('popup', (popup) => add(`A new page: ${popup.url()}`));
  });
  afterAll(() => browser?.close());
  afterEach(async () => {
    const isOpen = page.url() !== 'about:blank';
    // A poll between these two lines would have no token, and report an error.
    if (isOpen)
      await page.evaluate(
        'fetch = () => new Promise(() => {}); localStorage.clear(); sessionStorage.clear()',
      );
    await page.goto('about:blank');
    const found = problems;
    problems = [];
    if (found.length > 0) throw new Error(`The page reported:\n${found.join('\n')}`);
  });

  return async (url, options = {}) => {
    ({ expected } = options);
    // Otherwise, an address with another token does not load the page again.
    await page.goto('about:blank');
    ({ origin } = new URL(url));
    await page.goto(url);
    return page;
  };
}
