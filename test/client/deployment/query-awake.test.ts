import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { queryAwake } from '../../../src/client/deployment/query-awake';

type BuildId = 'function' | 'container';

interface Situation {
  readonly current: BuildId;
  readonly pinned?: BuildId;
  readonly pendingWorkflowTask?: object;
}

/** Returns a client whose query is answered after a probe, or 50 ms after `describe` if none follows. */
function mockClient({ current, pinned, pendingWorkflowTask }: Situation): Client {
  const version = (buildId: BuildId): object => ({ deploymentName: 'shop', buildId });
  const versioningInfo = pinned && { versioningOverride: { pinned: { version: version(pinned) } } };
  let answer: (text: string) => void;
  const handle = {
    query: () => new Promise((resolve) => (answer = resolve)),
    describe: async () => {
      void delay(50).then(() => answer('no probe'));
      const raw = { pendingWorkflowTask, workflowExecutionInfo: { versioningInfo } };
      return { taskQueue: 'shop', raw };
    },
  };
  return {
    options: { namespace: 'default' },
    workflow: { getHandle: () => handle, start: async () => answer('a probe') },
    workflowService: {
      describeTaskQueue: async () => ({ versioningInfo: { currentDeploymentVersion: version(current) } }),
      describeWorkerDeploymentVersion: async (request: { deploymentVersion: { buildId: BuildId } }) => {
        const scalingGroups = request.deploymentVersion.buildId === 'function' ? { all: {} } : {};
        return { workerDeploymentVersionInfo: { computeConfig: { scalingGroups } } };
      },
    },
    withAbortSignal: (_signal: AbortSignal, send: () => unknown) => send(),
  } as unknown as Client;
}

test.concurrent.each<[string, string, Situation]>([
  ['a probe', 'the team runs in functions', { current: 'function' }],
  ['a probe', 'the workflow is pinned to a function', { current: 'container', pinned: 'function' }],
  ['no probe', 'the team runs in containers', { current: 'container' }],
  ['no probe', 'the workflow is pinned to a container', { current: 'function', pinned: 'container' }],
  ['no probe', 'a workflow task is pending', { current: 'function', pendingWorkflowTask: {} }],
])('an unanswered query sends %s if %s', async (sent, _, situation) => {
  expect(await queryAwake(mockClient(situation), 'trip', 'state')).toBe(sent);
});
