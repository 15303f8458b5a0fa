import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from '@temporalio/worker';
import { TELEMETRY_ACTIVITY } from '../../../src/core/task-trace';
import { PREBUILT_BUNDLE } from '../../../src/workers/build-id';
import { installRuntime } from '../../../src/workers/runtime';
import { ROOT } from '../../support/cli';

const FOLDER = join(ROOT, 'test', 'replay', 'histories');
const OWN = {
  workflowsPath: join(ROOT, 'test', 'replay', 'own-saga.ts'),
  interceptors: {
    workflowModules: ['trace-task.ts', 'interceptors.ts'].map((file) => join(ROOT, 'src', 'workflows', file)),
  },
};

test.each([
  ["Cadre's workflows", { workflowBundle: { codePath: PREBUILT_BUNDLE } }, false],
  ['sagas in workflow code', OWN, true],
])(
  'the recorded histories of %s replay with telemetry on',
  async (_name, code, isOwn) => {
    if (!isOwn) installRuntime('ERROR');
    const histories = readdirSync(FOLDER)
      .filter((file) => file.endsWith('.json') && file.startsWith('own-saga') === isOwn)
      .map((file) => ({
        workflowId: file,
        history: JSON.parse(readFileSync(join(FOLDER, file), 'utf8')) as unknown,
      }));
    const sink = { fn: jest.fn(), callDuringReplay: true };
    const options = {
      ...code,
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
