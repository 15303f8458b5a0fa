// Tests the terms of an election on the time-skipping server.
import { Context } from '@temporalio/activity';
import { Worker } from '@temporalio/worker';
import type { Envelope } from '../../../src/core/attempt/envelope';
import { ELECTION_WORKFLOW, candidatesQueue, electionId, taskQueue } from '../../../src/core/naming/names';
import { PREBUILT_BUNDLE } from '../../../src/workers/build-id';
import { installRuntime } from '../../../src/workers/runtime';
import { createTimeSkippingEnvironment } from '../../support/time-skipping';

test('terms follow the clock, even if there is less than one per second', async () => {
  installRuntime('ERROR');
  const environment = await createTimeSkippingEnvironment();
  const { nativeConnection: connection, client } = environment;
  const cadre = 'clock';
  /** Offered terms, each with its time in seconds since 1970. */
  const offered: [number, number][] = [];
  const lead = async ({ term }: Envelope): Promise<never> => {
    offered.push([term, Math.floor(Context.current().info.scheduledTimestampMs / 1000)]);
    throw new Error('not today');
  };
  try {
    const workflows = await Worker.create({
      connection,
      taskQueue: taskQueue(cadre),
      workflowBundle: { codePath: PREBUILT_BUNDLE },
    });
    const candidates = await Worker.create({
      connection,
      taskQueue: candidatesQueue(cadre),
      activities: { lead },
    });
    await workflows.runUntil(
      candidates.runUntil(async () => {
        const workflowId = electionId(cadre);
        const { firstExecutionRunId } = await client.workflow.start(ELECTION_WORKFLOW, {
          workflowId,
          taskQueue: taskQueue(cadre),
          args: [{}],
        });
        // Terms that fail immediately are up to 5 s apart.
        await environment.sleep('1 minute');
        const { events } = await client.workflow.getHandle(workflowId, firstExecutionRunId).fetchHistory();
        // One marker is for the clock, and one for the end of the run.
        expect((events ?? []).filter((event) => event.markerRecordedEventAttributes)).toHaveLength(2);
        await client.workflow.getHandle(workflowId).terminate();
      }),
    );
  } finally {
    await environment.teardown();
  }
  expect(offered.length).toBeGreaterThan(10);
  for (const [index, [term, time]] of offered.entries()) {
    expect(term).toBeGreaterThan(offered[index - 1]?.[0] ?? 0);
    // The time of the workflow is that of its workflow task, just before the offer. A busy machine handles
    // the offer seconds later. If terms only increased by one, they would be 40 s behind.
    expect(term).toBeGreaterThanOrEqual(time - 10);
  }
});
