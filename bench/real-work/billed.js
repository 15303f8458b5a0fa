/** Runs ../actions.js on a new server, until it has counted the case of the goal. */
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { createInterface } = require('node:readline');
const { freePort } = require('../peers/programs');
const { cleanEnvironment } = require('../peers/system');
const { withServer } = require('../stack');

const CASE = 'four such calls, two budgets';

/**
 * Returns the billed actions of four model calls of 5 s with two budgets, as `{ variant, count }` for each variant of
 * the case, or only for the first. The last variant is the empty text. Takes over a minute, mostly idle.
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
        const [, variant, count] = new RegExp(`^${CASE}(.*): (\\d+)$`).exec(line) ?? [];
        if (count === undefined) continue;
        counts.push({ variant, count: Number(count) });
        if (firstOnly || variant === '') return counts;
      }
      throw new Error(`bench/actions.js did not print "${CASE}":\n${log}`);
    } finally {
      child.kill('SIGKILL');
      child.stdout.resume();
      await ended;
    }
  });
}

module.exports = { countBilledActions };
