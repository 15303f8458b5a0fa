// Runs the scenario that its parent names, with the parent's addresses of the providers.
const cadre = require('cadre');
const client = require('cadre/client');
const testing = require('cadre/testing');
const { mkdtempSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { makeKit } = require('../../released/cassettes/scenarios');
const { SCENARIOS } = require('./scenarios');

async function run({ title, environment }) {
  Object.assign(process.env, environment);
  const { model, run: runScenario } = SCENARIOS.find((one) => one.title === title);
  const folder = mkdtempSync(join(tmpdir(), 'cadre-cassette-'));
  try {
    await runScenario(makeKit({ cadre, client, testing, model, folder }));
    return {};
  } catch (error) {
    return { error: String(error) };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

process.on('message', (message) => void run(message).then((result) => process.send(result)));
process.on('disconnect', () => process.exit());
