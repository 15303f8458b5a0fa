/** Prints the folder of Node 24, and installs it if necessary. Exits with 1 if that is not possible. */
const path = require('node:path');
const { createJiti } = require('jiti');
const { exitOnFailure } = require('./prepare');

async function main() {
  const { findNode24, hasNode24 } = createJiti(__filename)('../test/support/node-24.ts');
  if (!hasNode24()) throw new Error('Cannot install Node 24: there is no micromamba on PATH.');
  process.stdout.write(`${path.dirname(findNode24())}\n`);
}

exitOnFailure(main());
