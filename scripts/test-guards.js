/**
 * `npm run test:guards`: breaks each guard of test/guards/list.js in a copy of the checkout, and checks that its
 * test fails. Arguments select the guards whose title, file or test file contains one of them.
 */
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const path = require('node:path');
const { GUARDS } = require('../test/guards/list');
const { endWithParent } = require('./end-with-parent');
const { ScratchCopy } = require('./guards/scratch-copy');
const { exitOnFailure, prepare, say } = require('./prepare');
const { fetchServers } = require('./test-runner/programs');

/** Returns the exit code. */
async function main(filters) {
  const guards = selectGuards(filters);
  await prepare();
  const interruption = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(name, () => interruption.abort(new Error('Interrupted.')));
  const folder = mkdtempSync(path.join(tmpdir(), 'cadre-guards-'));
  try {
    const copy = new ScratchCopy(folder, await fetchServers(folder), interruption.signal);
    await copy.create();
    return await tryGuards(copy, guards);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function selectGuards(filters) {
  if (filters.length === 0) return GUARDS;
  const matches = ({ title, file, test }, filter) =>
    [title, file, test.file].some((text) => text.includes(filter));
  const unused = filters.find((filter) => !GUARDS.some((guard) => matches(guard, filter)));
  if (unused !== undefined)
    throw new Error(`Expected part of a title or a path in test/guards/list.js, got "${unused}".`);
  return GUARDS.filter((guard) => filters.some((filter) => matches(guard, filter)));
}

/** Prints one row per guard. Returns the exit code. */
async function tryGuards(copy, guards) {
  printRow('result', 'seconds', 'guard');
  let caught = 0;
  for (const guard of guards) {
    const started = Date.now();
    const { result, details } = await tryGuard(copy, guard);
    printRow(result, Math.round((Date.now() - started) / 1000), guard.title);
    if (result === 'caught') caught += 1;
    else say(details.trim().replace(/^/gm, '    '));
  }
  process.stdout.write(`${caught} of ${guards.length} caught\n`);
  return caught === guards.length ? 0 : 1;
}

async function tryGuard(copy, guard) {
  // This module needs the installed packages.
  const problem = require('./guards/check-entry').findProblem(guard);
  if (problem !== undefined) return { result: 'invalid entry', details: problem };

  const errors = await copy.change(guard);
  const broken = errors.length === 0 ? await copy.runTest(guard.test) : undefined;
  copy.restore();
  if (broken === undefined) return { result: 'compile error', details: errors.join('\n') };
  if (broken.outcome === 'none') return { result: 'no test result', details: broken.output };
  if (broken.outcome === 'passed')
    return { result: 'survived', details: `"${guard.test.title}" in ${guard.test.file} still passes.` };

  const intact = await copy.runTest(guard.test);
  return intact.outcome === 'passed'
    ? { result: 'caught' }
    : { result: 'fails anyway', details: intact.output };
}

function printRow(result, seconds, title) {
  process.stdout.write(`${result.padEnd(14)}  ${String(seconds).padStart(7)}  ${title}\n`);
}

endWithParent();
exitOnFailure(main(process.argv.slice(2)).then((code) => (process.exitCode = code)));
