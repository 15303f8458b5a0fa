/** The private API of Temporal's SDK that downloads its servers. `sdk-client.ts` has the rules of this folder. */
import type { Runtime } from '@temporalio/worker';

type ServerSettings = Parameters<Runtime['createEphemeralServer']>[0];

export type SdkServer = 'dev-server' | 'time-skipping';

/** Time in ms for which the SDK would reuse a download. */
const CACHE_TIME = 24 * 3_600_000;

/** Downloads a server, starts it and stops it. Arguments: the worker package, and the settings as JSON. */
const PROGRAM = `
const [, worker, settings] = process.argv;
const runtime = require(worker).Runtime.instance();
runtime.createEphemeralServer(JSON.parse(settings))
  .then((server) => runtime.shutdownEphemeralServer(server))
  .then(() => process.exit(0), (error) => { console.log(error.message); process.exit(1); });
`;

/** Returns the arguments with which Node downloads the server for `sdkVersion` into `folder`. */
export function makeDownloadArguments(kind: SdkServer, folder: string, sdkVersion: string): string[] {
  const settings = JSON.stringify(makeSettings(kind, folder, sdkVersion));
  return ['-e', PROGRAM, require.resolve('@temporalio/worker'), settings];
}

/** The SDK's native code needs every field. */
function makeSettings(kind: SdkServer, downloadDir: string, sdkVersion: string): ServerSettings {
  const exe = {
    type: 'cached-download',
    downloadDir,
    version: 'default',
    ttl: CACHE_TIME,
    sdkName: 'sdk-typescript',
    sdkVersion,
  } as const;
  const common = { exe, port: null, extraArgs: [], startupTimeout: null };
  if (kind === 'time-skipping') return { ...common, type: kind };
  return {
    ...common,
    type: kind,
    namespace: 'default',
    ip: '127.0.0.1',
    ui: false,
    uiPort: null,
    dbFilename: null,
    log: { format: 'pretty', level: 'warn' },
  };
}
