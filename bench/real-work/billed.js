/** Runs ../actions.js on a new server, until it has counted the case of the goal. */
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { createInterface } = require('node:readline');
const { freePort } = require('../peers/programs');
const { cleanEnvironment } = require('../peers/system');
const { withServer } = require('../stack');

const CASE = 'four such calls, two budgets';

/** Returns the billed actions of four model calls of 5 s with two budgets. Takes a minute, mostly idle. */
async function countBilledActions() {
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
      for await (const line of createInterface(child.stdout))
        if (line.startsWith(`${CASE}: `)) return Number.parseInt(line.slice(CASE.length + 2), 10);
      throw new Error(`bench/actions.js did not print "${CASE}":\n${log}`);
    } finally {
      child.kill('SIGKILL');
      child.stdout.resume();
      await ended;
    }
  });
}

module.exports = { countBilledActions };
