/**
 * Fills this benchmark's tables in docs/performance.md from the saved result. A saved run does this. To do it
 * alone, run `node bench/real-work/page.js`.
 */
const { fillMarkers, rewritePage } = require('../performance-page');
const { tablesOf } = require('./tables');

function fillPage(page, saved) {
  const { actions } = tablesOf(saved.results);
  return fillMarkers(page, 'real-work', saved, { actions });
}

function updatePage() {
  rewritePage('real-work', fillPage);
}

module.exports = { fillPage, updatePage };

if (require.main === module) updatePage();
