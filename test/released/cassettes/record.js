// Records the scenarios with a built checkout of a release, and writes RELEASE.json.gz with one cassette per scenario.
// Usage: node record.js CHECKOUT RELEASE
const { writeFileSync } = require('node:fs');
const { join, resolve } = require('node:path');
const { gzipSync } = require('node:zlib');
const { recordScenario } = require('./play-scenario');
const { listScenarios } = require('./scenarios');

const [checkout, release] = process.argv.slice(2);
const entries = {
  cadre: require(resolve(checkout, 'dist')),
  client: require(resolve(checkout, 'dist/client')),
  testing: require(resolve(checkout, 'dist/testing')),
};

async function main() {
  const cassettes = {};
  for (const scenario of listScenarios(release))
    cassettes[scenario.title] = await recordScenario(entries, scenario);
  writeFileSync(join(__dirname, `${release}.json.gz`), gzipSync(JSON.stringify(cassettes)));
}

void main();
