/** Runs ../actions.js on a new server, until it has counted the cases that the tables show. */
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { createInterface } = require('node:readline');
const { freePort } = require('../peers/programs');
const { cleanEnvironment } = require('../peers/system');
const { withServer } = require('../stack');

/** Titles of the cases, by the names that actions.js prints, in its order. */
const CASES = new Map([
  ['three instant steps', 'a task with three instant steps'],
  ['one model call of 5 s', 'a task with one model call of 5 s'],
  ['four such calls', 'a task with four such calls in one step'],
  ['four such calls, two budgets', 'the same with budgets for the task and the agent'],
  ['chat turn', 'a chat turn with one model call of 5 s and a reader'],
  ['chat turn, one budget', 'the same with a budget for the thread'],
  ['batch of 200 rows', 'a batch of 200 rows, with one instant model call each'],
  ['batch of 200 rows, one budget', 'the same with a budget'],
]);

/**
 * Returns the billed actions as `{ work, count }` for each case, or only for the first. Takes about two minutes,
 * mostly idle.
 */
async function countBilledActions({ firstOnly = false } = {}) {
  const metricsPort = await freePort();
  return withServer({ metricsPort }, async ({ address, folder }) => {
    const args = [require.resolve('../actions'), `http://127.0.0.1:${metricsPort}/metrics`];
    const child = spawn(process.execPath, args, {
      cwd: folder,
      env: { ...cleanEnvironment(), TEMPORAL_ADDRESS: address, CADRE_DATA: folder },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const ended = once(child, 'close');
    let log = '';
    child.stderr.on('data', (chunk) => (log += chunk));
    try {
      const counts = [];
      for await (const line of createInterface(child.stdout)) {
        const [name, count] = line.split(': ');
        if (!CASES.has(name)) continue;
        counts.push({ work: CASES.get(name), count: Number(count) });
        if (firstOnly || counts.length === CASES.size) return counts;
      }
      throw new Error(`bench/actions.js did not print all cases:\n${log}`);
    } finally {
      child.kill('SIGKILL');
      child.stdout.resume();
      await ended;
    }
  });
}

module.exports = { countBilledActions };
