/**
 * Fetches Temporal's server if `cadre run` without options would have to. A first `npm start` runs this script
 * while the workflows are bundled, so it must not need the bundle.
 */
const { onInterrupt } = require('../dist/cli-kit/interrupt');
const { resolveConnection } = require('../dist/client/connection/connection');
const { fetchServerBinary, findRunningServer } = require('../dist/workers/local-server');
const { loadEnvFile } = require('../dist/util/env/env-file');
const { cacheFolder, dataFolder } = require('../dist/storage/folders');
const { say } = require('./prepare');

async function fetchIfNeeded(signal) {
  loadEnvFile(process.cwd());
  if (resolveConnection().configured) return;
  if ((await findRunningServer({ dataFolder: dataFolder() })) !== undefined) return;
  await fetchServerBinary({ cacheFolder: cacheFolder(), say, signal });
}

const { signal } = onInterrupt(() => undefined);
fetchIfNeeded(signal).catch(() => {
  process.exitCode = 1;
  // The command reports the reason, with its usual advice and exit code.
  if (!signal.aborted) say("Could not fetch Temporal's server during the build. The command tries again.");
});
