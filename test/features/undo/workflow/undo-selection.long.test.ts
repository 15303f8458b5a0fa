// Runs the workflow of an undo by selection with scripted rounds, on the time-skipping server.
import { Context } from '@temporalio/activity';
import { Worker } from '@temporalio/worker';
import { UNDO_ROUND_ACTIVITY, UNDO_SELECTION_WORKFLOW } from '../../../../src/core/naming/names';
import type { UndoRound } from '../../../../src/features/undo/core/selection-undo';
import { PREBUILT_BUNDLE } from '../../../../src/workers/build-id';
import { installRuntime } from '../../../../src/workers/runtime';
import { createTimeSkippingEnvironment } from '../../../support/time-skipping';

test('a long wait has a check every minute, and continues as new with the same request', async () => {
  installRuntime('ERROR');
  const environment = await createTimeSkippingEnvironment();
  const times: number[] = [];
  const [requests, runs] = [new Set<string>(), new Set<string | undefined>()];
  const round: UndoRound = (request) => {
    const { scheduledTimestampMs, workflowExecution } = Context.current().info;
    times.push(scheduledTimestampMs);
    requests.add(JSON.stringify(request));
    runs.add(workflowExecution?.runId);
    return Promise.resolve({ status: times.length < 205 ? 'waiting' : 'undone', hasChanged: false });
  };
  try {
    const worker = await Worker.create({
      connection: environment.nativeConnection,
      taskQueue: 'rounds',
      workflowBundle: { codePath: PREBUILT_BUNDLE },
      activities: { [UNDO_ROUND_ACTIVITY]: round },
    });
    const options = { workflowId: 'undo', taskQueue: 'rounds', args: [{ token: 'token', atOnce: 3 }] };
    await worker.runUntil(environment.client.workflow.execute(UNDO_SELECTION_WORKFLOW, options));
  } finally {
    await environment.teardown();
  }
  expect([runs.size, requests.size]).toEqual([2, 1]);
  expect(Math.max(...times.map((time, index) => time - (times[index - 1] ?? time)))).toBeLessThan(60_000);
}, 180_000);
