// Plays a worker that is too slow for its workflow tasks, against a real server.
import { defaultPayloadConverter } from '@temporalio/common';
import { temporal } from '@temporalio/proto';
import { connect } from '../../../src/client/connection/connection';
import { queryUntil } from '../../../src/client/deployment/query-awake';
import { startDevServer } from '../../support/dev-server';

test('a query waits while the server refuses it after timeouts of workflow tasks', async () => {
  const { address, namespace, stop } = await startDevServer();
  const client = await connect({ address, namespace, configured: true });
  const { workflowService } = client;
  const poll = () =>
    client.withDeadline(Date.now() + 70_000, () =>
      workflowService.pollWorkflowTaskQueue({ namespace, taskQueue: { name: 'busy' } }),
    );
  let refusals = 0;
  const work = async (): Promise<void> => {
    for (;;) {
      const { taskToken, query } = await poll();
      if (query) {
        const queryResult = { payloads: [defaultPayloadConverter.toPayload('closed')] };
        await workflowService.respondQueryTaskCompleted({
          namespace,
          taskToken,
          completedType: temporal.api.enums.v1.QueryResultType.QUERY_RESULT_TYPE_ANSWERED,
          queryResult,
        });
        return;
      }
      // A reply that comes too late is refused, and the server sends the task again.
      if (refusals > 0)
        await workflowService.respondWorkflowTaskCompleted({ namespace, taskToken }).catch(() => undefined);
    }
  };
  try {
    const options = { workflowId: 'slow', taskQueue: 'busy', workflowTaskTimeout: 1000 };
    const handle = await client.workflow.start('any', options);
    while ((await poll()).attempt < 3);
    const query = handle.query.bind(handle);
    jest.spyOn(client.workflow, 'getHandle').mockReturnValue(handle);
    jest.spyOn(handle, 'query').mockImplementation((name) =>
      query(name).catch((error: unknown) => {
        refusals += 1;
        throw error;
      }),
    );
    const [answer] = await Promise.all([queryUntil(client, 'slow', 'state', Date.now() + 60_000), work()]);
    expect(answer).toBe('closed');
    expect(refusals).toBeGreaterThan(0);
  } finally {
    await client.connection.close();
    await stop();
  }
});
