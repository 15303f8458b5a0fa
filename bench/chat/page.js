/**
 * Fills this benchmark's tables in docs/performance.md from the saved result. A saved run does this. To do it
 * alone, run `node bench/chat/page.js`.
 */
const { fillMarkers, rewritePage } = require('../performance-page');
const { tablesOf } = require('./tables');

function fillPage(page, saved) {
  const { ratios, size } = tablesOf(saved.results);
  // A run in which all peers have failed has no ratios.
  return fillMarkers(page, 'chat', saved, ratios ? { ratios, size } : { size });
}

function updatePage() {
  rewritePage('chat', fillPage);
}

module.exports = { fillPage, updatePage };

if (require.main === module) updatePage();
