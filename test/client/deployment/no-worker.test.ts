// Tests how a call detects that no worker is left to answer it: from the pollers that the server lists, and
// from answers.
import type { Client } from '@temporalio/client';
import { msToTs } from '@temporalio/common/lib/time';
import { answeredByWorker } from '../../../src/client/deployment/no-worker';

const TO = { id: 'refund', queue: 'cadre' };

/**
 * Returns a client of a server that lists one poller on another machine, which polled `age` ms ago.
 * `answers`: whether workers answer.
 */
function server(age: number, answers: boolean): Client {
  const query = () => (answers ? Promise.resolve({}) : Promise.reject(new Error('DEADLINE_EXCEEDED')));
  const parts = {
    options: { namespace: 'default' },
    workflowService: {
      describeTaskQueue: () => {
        const lastAccessTime = msToTs(Date.now() - age);
        return Promise.resolve({ pollers: [{ identity: '1@another.example/0.1.0', lastAccessTime }] });
      },
    },
    workflow: { getHandle: () => ({ query, describe: () => Promise.resolve({ raw: {} }) }) },
    withDeadline: (_deadline: number, ask: () => unknown) => ask(),
    withAbortSignal: (_signal: AbortSignal, send: () => unknown) => send(),
  };
  return parts as unknown as Client;
}

test.each([
  ['a silent worker on another machine counts for the duration of a poll', 65_000, false],
  ['a worker with an older poll counts if it answers', 80_000, true],
])('%s', async (_title, age, answers) => {
  const send = jest.fn(() => Promise.resolve('taken'));
  await expect(answeredByWorker(server(age, answers), TO, send)).resolves.toBe('taken');
});

test('a worker without an answer after its last poll counts as gone, and nothing is sent', async () => {
  const send = jest.fn(() => Promise.resolve('taken'));
  await expect(answeredByWorker(server(71_000, false), TO, send, 0)).rejects.toMatchObject({
    type: 'NoWorker',
  });
  expect(send).not.toHaveBeenCalled();
});
