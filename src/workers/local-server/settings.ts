/** A setting in the dynamic configuration of a Temporal server that makes a cadre faster. */
export interface ServerSetting {
  readonly key: string;
  readonly value: number | boolean | string | readonly string[];
  /** Effect of the setting, with measurements (two cores, one history shard, server 1.29.1). */
  readonly why: string;
}

const POLLS_PER_SECOND = 5000;

/** Settings of the embedded server. They are also recommended for your own cluster. */
export const EMBEDDED_SERVER_SETTINGS: readonly ServerSetting[] = [
  {
    key: 'history.transferProcessorMaxPollRPS',
    value: POLLS_PER_SECOND,
    why: 'With the default of 20 a shard, each step is dispatched up to 50 ms late: 6 steps in a row 350 to 50 ms.',
  },
  {
    key: 'history.timerProcessorMaxPollRPS',
    value: POLLS_PER_SECOND,
    why: 'The same limit for timers, retries and timeouts; measured together with the transfer queue.',
  },
  {
    key: 'history.visibilityProcessorMaxPollRPS',
    value: POLLS_PER_SECOND,
    why: 'The same limit for what `cadre list` reads; measured together with the transfer queue.',
  },
  {
    key: 'history.transferProcessorMaxPollHostRPS',
    value: POLLS_PER_SECOND,
    why: 'The limit of a whole host, by default derived from the RPS of the server.',
  },
  {
    key: 'history.timerProcessorMaxPollHostRPS',
    value: POLLS_PER_SECOND,
    why: 'The limit of a whole host, for timers.',
  },
  {
    key: 'history.visibilityProcessorMaxPollHostRPS',
    value: POLLS_PER_SECOND,
    why: 'The limit of a whole host, for visibility.',
  },
  {
    key: 'matching.numTaskqueueReadPartitions',
    value: 1,
    why: 'With the default of 4 and few workers, 2 to 6 % of starts stall for 2 s; with 1, none of 400.',
  },
  {
    key: 'matching.numTaskqueueWritePartitions',
    value: 1,
    why: 'As many as the read partitions.',
  },
  {
    key: 'history.timerProcessorMaxTimeShift',
    value: '1ms',
    why: 'With the default of 1 s, timers, retries and heartbeat timeouts come about a second late: failover 2.3 to 0.8 s.',
  },
  {
    key: 'system.enableActivityEagerExecution',
    value: true,
    why: 'Off by default. With eager start, a worker in the process that starts a saga: 55 to 40 ms.',
  },
];

/**
 * Turn on Temporal's worker controller, which invokes functions for tasks that no worker polls for. Needs
 * server 1.31.
 */
const CONTROLLER_SETTINGS: readonly ServerSetting[] = [
  {
    key: 'workercontroller.enabled',
    value: true,
    why: 'Off by default. Lets versions of a worker deployment have a compute configuration.',
  },
  {
    key: 'workercontroller.compute_providers.enabled',
    value: ['aws-lambda'],
    why: 'The server ignores compute providers that are not listed by name.',
  },
  {
    key: 'workercontroller.scaling_algorithms.enabled',
    value: ['no-sync'],
    why: 'The same for scaling algorithms; this one invokes a function when a task finds no worker.',
  },
  {
    key: 'workercontroller.compute_providers.aws.require_role_and_external_id',
    value: false,
    why: 'On by default. An emulator has no IAM roles to assume.',
  },
  {
    key: 'matching.TaskQueueInfoByBuildIdTTL',
    value: '1ms',
    why: 'The server otherwise answers for 5 s how many tasks waited before, and `cadre dev --serverless` overlooks some.',
  },
  {
    key: 'frontend.enableCancelWorkerPollsOnShutdown',
    value: true,
    why: 'Off by default. Ends the polls of a worker that stops, so that fewer tasks reach it too late; functions stop often.',
  },
];

/** Shares a backlog between tenants. */
const FAIRNESS_SETTING: ServerSetting = {
  key: 'matching.enableFairness',
  value: true,
  why: 'Off by default. Without it, the server ignores fairness keys and a tenant waits for the whole backlog.',
};

/** Oldest server version that is known to keep the backlog of an existing database when fairness is turned on. */
export const FAIRNESS_SERVER = '1.31';

/** Oldest server version with the worker controller. */
export const CONTROLLER_SERVER = '1.31';

/** Options of the worker controller. */
export interface ControllerOptions {
  /** URL of AWS Lambda or an emulator, such as `http://127.0.0.1:9001`. */
  readonly awsEndpoint: string;
}

/**
 * Returns the AWS variables for the server. The AWS SDK needs credentials and a region, but an emulator
 * ignores them.
 */
export function controllerEnvironment({ awsEndpoint }: ControllerOptions): Readonly<Record<string, string>> {
  return {
    AWS_ENDPOINT_URL: awsEndpoint,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: 'emulator',
    AWS_SECRET_ACCESS_KEY: 'emulator',
  };
}

/**
 * SQLite settings of the database file.
 * - `synchronous=NORMAL` survives a crash of the server. A power failure can lose the last commits but does
 *   not corrupt the database. `FULL` would keep them, but takes 95 instead of 70 ms per saga (17 instead of
 *   25 sagas per second).
 * - `locking_mode=EXCLUSIVE` makes a second server fail with SQLITE_BUSY. Otherwise, in WAL mode, both
 *   servers would open the file and compete for the shard. SIGKILL releases the lock.
 */
const FILE_PRAGMAS = ['journal_mode=WAL', 'synchronous=NORMAL', 'locking_mode=EXCLUSIVE'] as const;

/** Retention of closed workflows on the embedded server, in days. Temporal's default is 1 day. */
export const RETENTION_DAYS = 30;

export const EMBEDDED_NAMESPACE = 'default';

export interface ServerArguments {
  /** From 1 to 65,535. */
  readonly port: number;
  /** From 1 to 65,535. Default: no Web UI. */
  readonly uiPort?: number;
  /** Default: an in-memory database. */
  readonly databaseFile?: string;
  /** Dynamic configuration that overrides {@link EMBEDDED_SERVER_SETTINGS}. */
  readonly settings?: readonly Pick<ServerSetting, 'key' | 'value'>[];
  /** Turns on fairness between tenants. Default: off. */
  readonly fairness?: boolean;
  /** Turns on the worker controller. Default: off. */
  readonly controller?: ControllerOptions;
}

/** After two days without a server, its scanner would delete a task queue with the tasks that wait in it. */
const KEEP_TASK_QUEUES = { key: 'worker.taskQueueScannerEnabled', value: false };

/** Returns the arguments of the command `temporal` for the embedded server. */
export function serverArguments(options: ServerArguments): string[] {
  const { port, uiPort, databaseFile, settings = [], controller, fairness } = options;
  const forFile = databaseFile === undefined ? [] : [KEEP_TASK_QUEUES];
  const forFairness = fairness ? [FAIRNESS_SETTING] : [];
  const forController = controller === undefined ? [] : CONTROLLER_SETTINGS;
  return [
    'server',
    'start-dev',
    '--log-level=warn',
    '--ip=127.0.0.1',
    `--port=${port}`,
    uiPort === undefined ? '--headless' : `--ui-port=${uiPort}`,
    ...(databaseFile === undefined ? [] : [`--db-filename=${databaseFile}`]),
    ...(databaseFile === undefined ? [] : FILE_PRAGMAS.flatMap((pragma) => ['--sqlite-pragma', pragma])),
    ...[...EMBEDDED_SERVER_SETTINGS, ...forFile, ...forFairness, ...forController, ...settings].flatMap(
      dynamicConfigValue,
    ),
  ];
}

/** Values are JSON, so strings need quotes. */
function dynamicConfigValue({ key, value }: Pick<ServerSetting, 'key' | 'value'>): string[] {
  return ['--dynamic-config-value', `${key}=${JSON.stringify(value)}`];
}
