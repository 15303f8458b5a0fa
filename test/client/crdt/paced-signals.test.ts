import type { Client } from '@temporalio/client';
import { PacedSignals } from '../../../src/client/crdt/paced-signals';
import { until } from '../../support/cli';

/** Client with a workflow whose workflow task is in `state`. Counts how often the workflow is described. */
class Server {
  state: 'scheduled' | 'started' | undefined;
  looks = 0;

  get client(): Client {
    const states = { scheduled: 1, started: 2 };
    const describe = (): Promise<unknown> => {
      this.looks += 1;
      const pendingWorkflowTask = this.state && { state: states[this.state] };
      return Promise.resolve({ raw: { pendingWorkflowTask } });
    };
    return { workflow: { getHandle: () => ({ describe }) } } as unknown as Client;
  }
}

const COUNT = 100;

function sendAll(signals: PacedSignals, sent: number[]): Promise<void[]> {
  return Promise.all(
    Array.from({ length: COUNT }, (_none, index) =>
      signals.send('workflow', async () => void sent.push(index)),
    ),
  );
}

test('signals wait while the workflow handles a burst, and keep their order', async () => {
  const [server, sent]: [Server, number[]] = [new Server(), []];
  server.state = 'started';
  const all = sendAll(new PacedSignals(server.client), sent);
  await until(() => server.looks >= 3);
  expect(sent.length).toBeLessThan(COUNT / 2);
  server.state = undefined;
  await all;
  expect(sent).toEqual(Array.from({ length: COUNT }, (_none, index) => index));
});

test('signals to a workflow without a worker do not wait', async () => {
  const [server, sent]: [Server, number[]] = [new Server(), []];
  server.state = 'scheduled';
  await sendAll(new PacedSignals(server.client), sent);
  expect(sent).toHaveLength(COUNT);
});

test('a failed signal does not delay others', async () => {
  const signals = new PacedSignals(new Server().client);
  const failures = Array.from({ length: COUNT }, () =>
    signals.send('workflow', () => Promise.reject(new Error('refused'))),
  );
  const settled = await Promise.allSettled(failures);
  expect(settled.every(({ status }) => status === 'rejected')).toBe(true);
});
