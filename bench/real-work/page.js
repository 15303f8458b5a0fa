/**
 * Fills the parts of docs/performance.md between `<!-- real-work:NAME -->` and `<!-- /real-work -->` from the saved
 * result. A saved run does this. To do it alone, run `node bench/real-work/page.js`.
 */
const { readFileSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { markdownTable } = require('../measure');
const { tablesOf } = require('./tables');

const PAGE = join(__dirname, '..', '..', 'docs', 'performance.md');
const RESULT = join(__dirname, '..', 'results', 'real-work.json');

/** Returns `page` with the tables of a saved run. Throws if the page lacks a marker. */
function fillPage(page, { machine, results }) {
  const tables = Object.entries(tablesOf(results)).map(([name, rows]) => [name, markdownTable(rows)]);
  const about =
    `Measured on ${machine.at.slice(0, 10)} on ${machine.cores} cores (${machine.model}), with a load average of ` +
    `${machine.load} at the start.\nVersions: ${results.versions.join(', ')}.`;
  return [['machine', about], ...tables].reduce((text, [name, content]) => {
    const part = new RegExp(`(<!-- real-work:${name} -->).*?(<!-- /real-work -->)`, 's');
    if (!part.test(text)) throw new Error(`The page has no marker <!-- real-work:${name} -->`);
    return text.replace(part, (_, start, end) => `${start}\n\n${content}\n\n${end}`);
  }, page);
}

function updatePage() {
  writeFileSync(PAGE, fillPage(readFileSync(PAGE, 'utf8'), JSON.parse(readFileSync(RESULT, 'utf8'))));
}

module.exports = { fillPage, updatePage };

if (require.main === module) updatePage();
