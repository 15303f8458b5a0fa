/** `npm run api-report`: builds the package, and writes its public declarations to test/api/report.txt and to the API reference. */
const { mkdirSync, writeFileSync } = require('node:fs');
const { dirname, join } = require('node:path');
const { ROOT, exitOnFailure, prepare, say } = require('./prepare');

const REPORT = join('test', 'api', 'report.txt');

async function main() {
  await prepare();
  // Loaded after the installation, because it needs a dependency.
  const { publicDeclarations } = require('./public-declarations');
  writeFileSync(join(ROOT, REPORT), publicDeclarations(ROOT));
  for (const [page, text] of require('./api-reference').apiReference(ROOT)) {
    mkdirSync(dirname(join(ROOT, page)), { recursive: true });
    writeFileSync(join(ROOT, page), text);
  }
  say(`Wrote ${REPORT} and docs/reference/api.md with its pages.`);
}

exitOnFailure(main());
