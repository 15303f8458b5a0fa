import { spawnSync } from 'node:child_process';
import { temporal } from '@temporalio/proto';
import { refuseOutdatedWorkers } from '../../src/cli-kit/outdated-workers';
import type { Session } from '../../src/cli-kit/session';
import { QUEUE_TYPES, type WorkerIdentity, formatIdentity } from '../../src/client/deployment/queue';
import { msToTs } from '../../src/core/time/sdk-time';
import { describeWorker } from '../../src/workers/build-id';
import { agent } from '../support/agents';

interface Situation {
  readonly worker?: Partial<WorkerIdentity>;
  readonly polls?: keyof typeof QUEUE_TYPES;
  readonly hasVersion?: true;
  readonly config?: object;
}

const OLD = describeWorker([agent('bank', () => 'paid')]);
const VERSIONED = {
  workerVersioningMode: temporal.api.enums.v1.WorkerVersioningMode.WORKER_VERSIONING_MODE_VERSIONED,
};

function check({ worker, polls = 'workflow', hasVersion, config }: Situation): Promise<void> {
  const poller = {
    identity: formatIdentity({ ...OLD, ...worker }),
    lastAccessTime: msToTs(Date.now()),
    deploymentOptions: hasVersion && VERSIONED,
  };
  const describeTaskQueue = ({ taskQueueType }: { taskQueueType: number }) =>
    Promise.resolve({ pollers: taskQueueType === QUEUE_TYPES[polls] ? [poller] : [] });
  return refuseOutdatedWorkers({
    client: { temporal: { options: {}, workflowService: { describeTaskQueue } } },
    config: { cadre: 'shop', file: 'cadre.config.ts', agents: [], ...config },
  } as unknown as Session);
}

test.each(['workflow', 'activity'] as const)(
  'a local worker with old code that polls for %s tasks is refused',
  (polls) => expect(check({ polls })).rejects.toMatchObject({ type: 'ConfigInvalid' }),
);

test.each<[string, Situation]>([
  ['has the same code', { worker: describeWorker([]) }],
  ['has a version', { hasVersion: true }],
  ['runs on another host', { worker: { host: 'elsewhere' } }],
  ['runs on another machine with this host name', { worker: { machine: 'other' } }],
  ['has ended', { worker: { pid: spawnSync('true').pid } }],
  ['belongs to `cadre dev`', { worker: { isDev: true } }],
  ['meets a command without a configuration', { config: { file: undefined } }],
])('a worker that %s is accepted', (_title, situation) => expect(check(situation)).resolves.toBeUndefined());
