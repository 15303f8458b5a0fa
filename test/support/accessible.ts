import axe, { type AxeResults } from 'axe-core';
import type { Page } from 'playwright-core';
import { SOAK } from './size';

const DESKTOP = { width: 1280, height: 900 };
const PHONE = { width: 390, height: 844 };
const LOOKS = [
  ['light', DESKTOP],
  ['dark', PHONE],
  ['dark', DESKTOP],
  ['light', PHONE],
] as const;
/** Number of checked views. */
let views = 0;

/**
 * Throws if the page violates an accessibility rule, or is wider than its window. `--soak` checks each view light and
 * dark, on a desktop and on a phone. A usual run checks it in one of these ways, because a check takes a second of CPU time.
 */
export async function checkAccessible(page: Page): Promise<void> {
  const problems: string[] = [];
  await page.evaluate(axe.source);
  const first = views % LOOKS.length;
  views += 1;
  for (const [colorScheme, size] of SOAK ? LOOKS : LOOKS.slice(first, first + 1)) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(size);
    const width = await page.evaluate<number>('document.documentElement.scrollWidth');
    const look = `${colorScheme}, ${size.width} px`;
    if (width > size.width) problems.push(`${look}: the page is ${width} px wide`);
    const { violations } = await page.evaluate<AxeResults>("axe.run({ resultTypes: ['violations'] })");
    for (const { id, help, nodes } of violations) {
      for (const { html, failureSummary = '' } of nodes.slice(0, 3)) {
        problems.push(`${look}: ${id} (${help})\n  ${html.slice(0, 300)}\n  ${failureSummary}`);
      }
    }
  }
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize(DESKTOP);
  if (problems.length > 0) throw new Error(`${page.url()} is not accessible:\n${problems.join('\n')}`);
}
