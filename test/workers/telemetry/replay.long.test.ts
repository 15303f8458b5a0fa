import { readFileSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Worker } from '@temporalio/worker';
import { TELEMETRY_ACTIVITY } from '../../../src/core/tracing/task-trace';
import { PREBUILT_BUNDLE } from '../../../src/workers/build-id';
import { installRuntime } from '../../../src/workers/runtime';
import { bundleWorkflowCode } from '../../../src/util/sdk-internals/sdk-bundler';
import { ROOT } from '../../support/cli';

const FOLDER = join(ROOT, 'test', 'replay', 'histories');
const OWN = {
  workflowsPath: join(ROOT, 'test', 'replay', 'own-saga.ts'),
  workflowInterceptorModules: ['trace-task.ts', 'interceptors.ts'].map((file) =>
    join(ROOT, 'src', 'workflows', file),
  ),
};

test.each([
  ["Cadre's workflows", false],
  ['sagas in workflow code', true],
])(
  'the recorded histories of %s replay with telemetry on',
  async (_name, isOwn) => {
    if (!isOwn) installRuntime('ERROR');
    const histories = readdirSync(FOLDER)
      .filter((file) => file.endsWith('.json') && file.startsWith('own-saga') === isOwn)
      .map((file) => ({
        // The id of a map's child workflow depends on the id of its task.
        workflowId: basename(file, '.json'),
        history: JSON.parse(readFileSync(join(FOLDER, file), 'utf8')) as unknown,
      }));
    const sink = { fn: jest.fn(), callDuringReplay: true };
    const options = {
      workflowBundle: isOwn ? await bundleWorkflowCode(OWN) : { codePath: PREBUILT_BUNDLE },
      activities: { [TELEMETRY_ACTIVITY]: () => Promise.resolve() },
      sinks: { cadreTelemetry: { taskEnded: sink, compensationFailed: sink } },
    };
    const failed: string[] = [];
    for await (const { workflowId, error } of Worker.runReplayHistories(options, histories))
      if (error !== undefined) failed.push(workflowId);
    expect(failed).toEqual([]);
    expect(sink.fn).toHaveBeenCalled();
  },
  300_000,
);
