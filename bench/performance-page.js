/** Fills the parts of docs/performance.md between `<!-- BENCHMARK:NAME -->` and `<!-- /BENCHMARK -->`. */
const { readFileSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { markdownTable } = require('./measure');

const PAGE = join(__dirname, '..', 'docs', 'performance.md');

/** Returns `page` with the machine and the `tables` of a saved run. Throws if the page lacks a marker. */
function fillMarkers(page, benchmark, { machine, results }, tables) {
  const about =
    `Measured on ${machine.at.slice(0, 10)} on ${machine.cores} cores (${machine.model}), with a load average of ` +
    `${machine.load} at the start.\nVersions: ${results.versions.join(', ')}.`;
  const parts = Object.entries(tables).map(([name, rows]) => [name, markdownTable(rows)]);
  return [['machine', about], ...parts].reduce((text, [name, content]) => {
    const part = new RegExp(`(<!-- ${benchmark}:${name} -->).*?(<!-- /${benchmark} -->)`, 's');
    if (!part.test(text)) throw new Error(`The page has no marker <!-- ${benchmark}:${name} -->`);
    return text.replace(part, (_, start, end) => `${start}\n\n${content}\n\n${end}`);
  }, page);
}

/** Replaces the page with the result of `fill(page, saved)`. `saved` is the saved run of `benchmark`. */
function rewritePage(benchmark, fill, file = PAGE) {
  const saved = JSON.parse(readFileSync(join(__dirname, 'results', `${benchmark}.json`), 'utf8'));
  writeFileSync(file, fill(readFileSync(file, 'utf8'), saved));
}

module.exports = { fillMarkers, rewritePage };
