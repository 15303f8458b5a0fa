/** `npm run api-report`: builds the package, and writes test/api/report.txt and the generated pages of the reference. */
const { mkdirSync, writeFileSync } = require('node:fs');
const { dirname, join } = require('node:path');
const { ROOT, exitOnFailure, prepare, say } = require('./prepare');

const REPORT = join('test', 'api', 'report.txt');

async function main() {
  await prepare();
  // Loaded after the installation, because it needs a dependency.
  const { publicDeclarations } = require('./public-declarations');
  writeFileSync(join(ROOT, REPORT), publicDeclarations(ROOT));
  const apiPages = require('./api-reference').apiReference(ROOT);
  const tables = await require('./reference-tables').referenceTables(ROOT);
  for (const [page, text] of [...apiPages, ...tables]) {
    mkdirSync(dirname(join(ROOT, page)), { recursive: true });
    writeFileSync(join(ROOT, page), text);
  }
  say(`Wrote ${REPORT} and the generated pages in docs/reference.`);
}

exitOnFailure(main());
