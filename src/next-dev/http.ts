// Next.js replaces the variable and drops the other branch. See load-unbundled.mts.
if (process.env['NEXT_RUNTIME'] === 'nodejs')
  module.exports = require('./load-unbundled.mjs').loadUnbundled('../entries/http.js');
else module.exports = require('../entries/http.js');
