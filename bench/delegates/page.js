/**
 * Fills this benchmark's tables in docs/performance.md from the saved result. A saved run does this. To do it
 * alone, run `node bench/delegates/page.js`.
 */
const { fillMarkers, rewritePage } = require('../performance-page');
const { tablesOf } = require('./tables');

function fillPage(page, saved) {
  return fillMarkers(page, 'delegates', saved, tablesOf(saved.results));
}

function updatePage() {
  rewritePage('delegates', fillPage);
}

module.exports = { fillPage, updatePage };

if (require.main === module) updatePage();
