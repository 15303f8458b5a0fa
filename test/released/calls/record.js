// Records the scenarios with a built checkout of a release, and writes RELEASE.json.gz.
// Usage: node record.js CHECKOUT RELEASE
const assert = require('node:assert/strict');
const { writeFileSync } = require('node:fs');
const { createRequire } = require('node:module');
const { join, resolve } = require('node:path');
const { gzipSync } = require('node:zlib');
const { continueScenario, runAttempt, startProvider } = require('./play-scenario');
const { SCENARIOS } = require('./scenarios');

const [checkout, release] = process.argv.slice(2);
const load = createRequire(resolve(checkout, 'package.json'));
const testing = load('cadre/testing');
const { MemoryArtifacts } = load('./dist/testing/memory-artifacts');

/** The checkout has its own version of the SDK as `ai`, and the other one under an alias. */
function loadSdk(version) {
  return load(load('ai/package.json').version.startsWith(`${version}.`) ? 'ai' : `ai-${version}`);
}

/**
 * Returns the stored objects of one attempt in their order, and the stops: the points at which a worker could have died. There
 * is one before each model call, one after each recorded answer, and one at the end. `retry` is the release's own next attempt.
 */
async function recordScenario(entries, provider, title) {
  const artifacts = new MemoryArtifacts();
  const counts = new Set();
  const addStop = () => counts.add(artifacts.contents.size);
  const record = artifacts.record.bind(artifacts);
  artifacts.record = (name, content) => {
    const stored = record(name, content);
    if (Buffer.from(content).includes('"finishReason"')) addStop();
    return stored;
  };
  await runAttempt(entries, provider, title, { artifacts }, (work) => isPaid(work) && addStop());
  addStop();
  const objects = [...artifacts.contents].map(([name, bytes]) => [
    name,
    Buffer.from(bytes).toString('base64'),
  ]);
  const stops = [];
  for (const count of counts)
    stops.push({ count, retry: await continueScenario(entries, provider, title, objects.slice(0, count)) });
  assert.deepEqual(stops.at(-1).retry.work.filter(isPaid), [], title);
  return { objects, stops };
}

function isPaid(work) {
  return !work.startsWith('tool');
}

async function main() {
  const provider = await startProvider(testing);
  const recordings = { 6: {}, 7: {} };
  for (const version of [6, 7]) {
    const entries = { cadre: load('cadre'), testing, MemoryArtifacts, ai: loadSdk(version), version };
    for (const title of Object.keys(SCENARIOS))
      recordings[version][title] = await recordScenario(entries, provider, title);
  }
  await provider.close();
  writeFileSync(join(__dirname, `${release}.json.gz`), gzipSync(JSON.stringify(recordings)));
}

void main();
