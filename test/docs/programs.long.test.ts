import { PAGES } from './pages';
import { hasPrograms, runPrograms } from './programs';

// programs.system.test.ts runs Getting started.
test.each(PAGES.filter((page) => page !== 'docs/getting-started.md' && hasPrograms(page)))(
  'the programs of %s print what the page shows',
  async (page) => expect(await runPrograms(page)).toEqual([]),
  600_000,
);
