/**
 * Fills this benchmark's table in docs/performance.md from the saved result. A saved run does this. To do it alone,
 * run `node bench/board/page.js`.
 */
const { fillMarkers, rewritePage } = require('../performance-page');
const { tablesOf } = require('./tables');

function updatePage() {
  rewritePage('board', (page, saved) => fillMarkers(page, 'board', saved, tablesOf(saved.results)));
}

module.exports = { updatePage };

if (require.main === module) updatePage();
