/** `npm run api-report`: builds the package, and writes its public declarations to test/api/report.txt. */
const { writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { ROOT, exitOnFailure, prepare, say } = require('./prepare');

const REPORT = join('test', 'api', 'report.txt');

async function main() {
  await prepare();
  // Loaded after the installation, because it needs a dependency.
  const { publicDeclarations } = require('./public-declarations');
  writeFileSync(join(ROOT, REPORT), publicDeclarations(ROOT));
  say(`Wrote ${REPORT}.`);
}

exitOnFailure(main());
