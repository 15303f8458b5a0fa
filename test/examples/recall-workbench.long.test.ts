// Runs the short form of `npm run demo:recall` like a user, and compares its reports with those of the workbench.
import type { Page } from 'playwright-core';
import { browserTest, useBrowser } from '../support/browser';
import { Cli, type CliProcess, until } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';
import { DEMO, TIME_LIMIT, listOutputs } from './recall-demo';

let demo: CliProcess | undefined;

// The hooks run in this order: the browser leaves the page, the demo ends, and its folder is removed.
const open = useBrowser();
afterEach(async () => {
  demo?.kill('SIGINT');
  await demo?.ended;
});
const folder = TemporaryFolder.ofEachTest();

/** Returns the output when the demo serves the workbench, or has failed. */
async function startDemo(): Promise<string> {
  const started = new Cli(folder, {}).spawn(process.execPath, [DEMO, '--short', '--ui'], {});
  demo = started;
  await until(() => started.stdout.includes('Press Ctrl-C') || started.child.exitCode !== null, TIME_LIMIT);
  return started.stdout + started.stderr;
}

/** Returns the titles and groups of a printed rehearsal, each group as its number and its summary. */
function readPrintedGroups(output: string): string[] {
  return output.split('\n').flatMap((line) => {
    const group = /^ +(\d+) {2}(.+?) +turn-\w+, call/.exec(line);
    if (group) return `${group[1]} ${group[2]}`;
    return /^ {2}(\d+ steps? would|Excused)/.test(line) ? line.trim() : [];
  });
}

async function readShownGroups(page: Page): Promise<string[]> {
  await page.getByRole('heading', { name: 'Differences', exact: true }).waitFor();
  const texts = await page.locator('main h3, .report-rows > li').allInnerTexts();
  return texts.map((text) => text.replace(/^(\d+) (?:call|step)s?\s*\n\s*(.+)[^]*/, '$1 $2'));
}

/** Returns the owner, tool, amount and outcome of each row of a table of effects. */
function readEffects(rows: readonly string[]): string[] {
  return rows.flatMap((row) => {
    const cells = /(customer-\d+) \(order-\d+\)\s+(\w+)\s.*\s(undone|stays)\b/.exec(row);
    return cells ? [...cells.slice(1), /dollars=\d+/.exec(row)?.[0]].join(' ') : [];
  });
}

browserTest(
  'the gate names the wrong amount, the undo takes back only those refunds, and the workbench agrees',
  async () => {
    const stdout = await startDemo();
    expect(stdout).toContain(
      '✓ The 5 refunds of $975 are taken back, once each. The 15 refunds of $40 stay.',
    );
    const [unchanged = '', changed = ''] = listOutputs(stdout, 'rehearse');
    const [, narrowed = '', stopped = '', repeated = ''] = listOutputs(stdout, 'undo');
    expect(readPrintedGroups(changed)).toContain('1 refund: dollars 40 → 975');
    expect(stopped).toContain('403: The payment account is locked');
    expect(repeated).toContain('5 of 5 undone');

    const page = await open(/http:\S+#\S+/.exec(stdout)?.[0] ?? '');
    const openReport = async (name: RegExp, index = 0): Promise<void> => {
      await page.getByRole('navigation').getByRole('link', { name: 'Reports' }).click();
      await page.getByRole('link', { name }).nth(index).click();
    };
    for (const [index, printed] of [changed, unchanged].entries()) {
      await openReport(/model calls of support/, index);
      expect(await readShownGroups(page)).toEqual(readPrintedGroups(printed));
      expect(await page.getByText('did not pass').count()).toBe(printed === changed ? 1 : 0);
    }
    await openReport(/Undo --deployment/);
    await page.getByText('5 of 5 undone').waitFor();
    const rows = page.locator('.effect-rows tbody tr');
    await rows.first().waitFor();
    const effects = readEffects(await rows.allInnerTexts());
    expect(effects.filter((row) => row.endsWith('refund undone dollars=975'))).toHaveLength(5);
    expect(effects).toEqual(readEffects(narrowed.split('\n')));
  },
  TIME_LIMIT + 120_000,
);
