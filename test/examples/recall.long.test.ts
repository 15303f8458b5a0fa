// Runs `npm run demo:recall` like a user, with a real server. The demo checks the exit codes and the shop's ledger.
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { complain, createScript } from '../../examples/recall/script';
import { Shop } from '../../examples/recall/shop';
import { VERSIONS } from '../../examples/recall/support';
import { rehearse } from '../../src/features/rehearsal/worker/rehearse';
import { ScriptedModel } from '../../src/testing';
import { codeBlocks } from '../docs/code-blocks';
import { browserTest, useBrowser } from '../support/browser';
import { Cli, type CliProcess, ROOT, until } from '../support/cli';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';
import { SOAK, rounds } from '../support/size';
import { TemporaryFolder } from '../support/temporary-folder';

// The example's agent must come from the same copy of Cadre as the worker.
jest.mock('cadre', () => jest.requireActual('../../src'));

const GATE = { agent: 'support', since: '1d', baseline: true, maxChanged: 0, budget: { money: 5 } };
const ORDERS = Array.from({ length: 10 }, (_, index) => index + 1);
const DEMO = join(ROOT, 'examples', 'recall', 'demo.js');
/** Time in ms after which a run of the demo counts as hanging. */
const TIME_LIMIT = 900_000;
const SEEDS = Array.from({ length: rounds(1, 10) }, (_, index) => index + 1);

/** Returns each `cadre COMMAND` that the demo has shown, with its output. */
function listOutputs(stdout: string, command: string): string[] {
  return stdout.split(/^\$ cadre /m).filter((part) => part.startsWith(`${command} `));
}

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

async function runDemo(...flags: string[]): Promise<string> {
  const { code, stdout, stderr } = await new Cli(folder, {}).spawn(process.execPath, [DEMO, ...flags], {})
    .ended;
  expect({ code, stdout, stderr }).toEqual({ code: 0, stdout, stderr });
  return stdout;
}

test(
  'the demo takes back only the wrong refunds, and prints the lines of examples/README.md',
  async () => {
    const stdout = await runDemo();
    expect(stdout).toContain('The shop has paid 138 refunds of $40 and 12 refunds of $975.');
    expect(listOutputs(stdout, 'undo')[2]).toContain('not started');
    const shown = codeBlocks('examples/README.md')
      .flatMap(({ code }) => (code.includes('refund') ? code : []))
      .join('');
    expect(shown).toContain('$ cadre rehearse');
    expect(shown).toContain('The 138 refunds of $40 stay.');
    // The page shortens ids and lines with an ellipsis.
    for (const piece of shown.split(/[\n…]/)) expect(stdout).toContain(piece.trim());
  },
  TIME_LIMIT,
);

// The test of the workbench also runs the short form, with the default seed.
if (SOAK)
  test.each(SEEDS)(
    'the incident ends with the right refunds for seed %i',
    async (seed) => {
      const stdout = await runDemo('--short', '--seed', String(seed));
      expect(listOutputs(stdout, 'rehearse')[1]).toContain('refund: dollars 40 → 975');
      expect(stdout).toContain(
        'The 5 refunds of $975 are taken back, once each. The 15 refunds of $40 stay.',
      );
    },
    TIME_LIMIT,
  );

describe.each(SEEDS)('the gate in code, with seed %i,', (seed) => {
  const shop = new Shop(seed);
  let model: ScriptedModel;
  let cadre: ServerCadre;

  beforeAll(async () => {
    model = await ScriptedModel.start(createScript(seed), { strict: true });
    const SHOP_API = await shop.listen();
    Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any', SHOP_API });
    cadre = await startServerCadre([VERSIONS.v1]);
    await complain(cadre.client, ORDERS);
  }, TIME_LIMIT);

  afterAll(async () => {
    await cadre?.close();
    await model.close();
    shop.close();
    for (const name of ['OPENAI_BASE_URL', 'OPENAI_API_KEY', 'SHOP_API']) delete process.env[name];
  });

  test(
    'the unchanged team passes, and v2 fails with the amount',
    async () => {
      const unchanged = await rehearse(cadre.client, { ...GATE, team: { agents: [VERSIONS.v1] } });
      expect(unchanged).toMatchObject({ problems: [], passed: true, steps: 10, changed: 0 });
      expect(new Set(unchanged.excused?.map(({ reason }) => reason))).toEqual(new Set(['baseline', 'order']));

      const changed = await rehearse(cadre.client, { ...GATE, team: { agents: [VERSIONS.v2] } });
      expect(changed).toMatchObject({ passed: false, changed: 3 });
      expect(changed.writes.groups.map(({ steps, summary }) => `${steps} ${summary}`).sort()).toEqual([
        '1 refund: dollars 40 → 975',
        '3 no call → voucher',
      ]);
    },
    TIME_LIMIT,
  );
});
