/**
 * Fills this benchmark's tables in docs/performance.md and README.md from the saved result. A saved run does this.
 * To do it alone, run `node bench/delegates/page.js`.
 */
const { join } = require('node:path');
const { markdownTable } = require('../measure');
const { fillMarkers, rewritePage } = require('../performance-page');
const { makeReadmeTable, tablesOf } = require('./tables');

const README = join(__dirname, '..', '..', 'README.md');
/** Matches the heading "Speed" with its text, and then the table. */
const SPEED_TABLE = /^(## Speed\n(?:[^#|\n].*\n|\n)*)(?:\|.*\n)+/m;

function fillPage(page, saved) {
  const { main, bill } = tablesOf(saved.results);
  return fillMarkers(page, 'delegates', saved, { main, bill });
}

function fillReadme(readme, { results }) {
  if (!SPEED_TABLE.test(readme)) throw new Error('The README has no table under the heading "Speed"');
  return readme.replace(SPEED_TABLE, (_, text) => `${text}${markdownTable(makeReadmeTable(results))}\n`);
}

function updatePages() {
  rewritePage('delegates', fillPage);
  rewritePage('delegates', fillReadme, README);
}

module.exports = { fillPage, fillReadme, updatePages };

if (require.main === module) updatePages();
