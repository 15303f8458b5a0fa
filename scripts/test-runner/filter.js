/** Jest's `filter`: keeps the files that the JSON file in CADRE_TEST_FILES lists. */
const { readFileSync } = require('node:fs');

module.exports = (paths) => {
  const files = new Set(JSON.parse(readFileSync(process.env.CADRE_TEST_FILES, 'utf8')));
  return { filtered: paths.filter((file) => files.has(file)) };
};
