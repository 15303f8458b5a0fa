// Workflow tasks go to polls that never answer, as those of a frozen worker do. On a real server.
import { z } from 'zod';
import { defineAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { nextTurnWorkflowId, threadKey } from '../../../src/core/thread/turn';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const agents = [
  defineAgent({
    name: 'echo',
    description: 'Echoes',
    input: z.string(),
    output: z.string(),
    act: (text) => text,
  }),
];

let server: ServerCadre;
beforeAll(async () => {
  server = await startServerCadre(agents);
});
afterAll(() => server.close());
afterEach(() => jest.restoreAllMocks());

function team(cadre: string) {
  const {
    connection,
    client: { temporal, artifacts },
  } = server;
  const service = temporal.workflowService;
  const attemptOf = async (id: string) =>
    (await temporal.workflow.getHandle(id).describe()).raw.pendingWorkflowTask?.attempt ?? 0;
  return {
    client: new CadreClient(temporal, { cadre, artifacts }),
    service,
    serve: async <Result>(work: () => Promise<Result>) => {
      return (
        await CadreWorker.create({ connection, cadre, agents, artifacts, leadership: 'server' })
      ).runUntil(work);
    },
    /** Takes workflow tasks until two of the workflow `id` have timed out. */
    stall: async (id: string) => {
      const poll = { namespace: temporal.options.namespace, taskQueue: { name: cadre }, identity: 'frozen' };
      for (let taken = 0; taken < 2;) {
        const task = await temporal.withDeadline(Date.now() + 70_000, () =>
          service.pollWorkflowTaskQueue(poll),
        );
        if (task.workflowExecution?.workflowId === id && !task.query) taken += 1;
      }
      await until(async () => (await attemptOf(id)) >= 3);
    },
  };
}

test('an answer waits until a workflow recovers from timeouts', async () => {
  const { client, service, serve, stall } = team('answers');
  const task = await client.startSaga({
    name: 'pay',
    steps: [{ id: 'a', agent: 'echo', input: 'paid', approval: {} }],
  });
  await serve(() => until(async () => (await task.describe()).state.phase.kind === 'awaitingApproval'));
  await client.temporal.workflow.getHandle(task.id).signal('wake');
  await stall(task.id);
  const sent = jest.spyOn(service, 'updateWorkflowExecution');
  const answered = task.answer('a', 'yes', { hash: (await task.question('a')).hash });
  await Promise.race([answered, until(() => sent.mock.calls.length >= 2)]);
  expect(await serve(() => answered.then(() => task.result()))).toEqual({ a: 'paid' });
});

test('a message waits until its thread recovers from timeouts', async () => {
  const { client, service, serve, stall } = team('messages');
  const thread = client.thread('one', { agent: 'echo' });
  const sendUnawaited = (text: string) => void thread.send(text).catch(() => undefined);
  const started = jest.spyOn(service, 'startWorkflowExecution');
  const sent = jest.spyOn(service, 'queryWorkflow');
  sendUnawaited('running');
  await until(() => started.mock.calls.length > 0);
  sendUnawaited('first');
  // The query follows the signal. A signal during the stall would reset the count of attempts.
  await until(() => sent.mock.calls.length > 0);
  await stall(
    nextTurnWorkflowId('messages', threadKey(client.temporal.options.namespace, 'messages', 'one')),
  );
  sent.mockClear();
  const second = thread.send('second');
  await Promise.race([second, until(() => sent.mock.calls.length >= 2)]);
  expect(await serve(async () => (await second).result())).toBe('second');
});
