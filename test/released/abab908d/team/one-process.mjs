// Runs tasks without a server: node one-process.mjs CONFIG
import { CrashTestError, crashTest } from 'cadre/testing';
import { installTelemetry } from 'cadre/worker';

const [, , config] = process.argv;
await installTelemetry({ logLevel: 'ERROR' });
const input = { guest: 'crash-test' };
const { passed, waiting, unreached } = await crashTest('greet', input, { config, check: () => true });
const error = await crashTest('greet', input, { config, check: () => false }).catch((thrown) => thrown);
const failed = error instanceof CrashTestError && error.schedule;
console.log(JSON.stringify({ passed: passed > 0, waiting: waiting.length, unreached, failed }));
process.exit(0);
