import type { Client } from '@temporalio/client';
import { GRPC_STATUS } from '../../src/client/connection/grpc-status';
import { queueStatus } from '../../src/workers/queue-status';

const now = jest.spyOn(performance, 'now');
afterAll(() => now.mockRestore());

const clientOf = (describeTaskQueue: () => Promise<unknown>): Client =>
  ({
    options: { namespace: 'default' },
    workflowService: { describeTaskQueue },
    withDeadline: (_by: number, call: () => unknown) => call(),
  }) as unknown as Client;

test('the status of a queue is cached for a second', async () => {
  const describe = jest.fn(async () => ({ pollers: [], stats: { approximateBacklogCount: 3 } }));
  const status = queueStatus(clientOf(describe));
  now.mockReturnValue(10_000);
  await expect(status('one')).resolves.toEqual({ pollers: 0, backlog: 3 });
  now.mockReturnValue(10_999);
  await status('one');
  expect(describe).toHaveBeenCalledTimes(1);
  await status('two');
  expect(describe).toHaveBeenCalledTimes(2);
  now.mockReturnValue(11_000);
  await status('one');
  expect(describe).toHaveBeenCalledTimes(3);
});

test('the status is left out if the server does not answer', async () => {
  const status = queueStatus(clientOf(() => Promise.reject(new Error('unavailable'))));
  now.mockReturnValue(20_000);
  await expect(status('one')).resolves.toEqual({});
});

const refusal = (code: number): Error => Object.assign(new Error('refused'), { code });

test('on Temporal Cloud, the status is cached for 10 s and survives a rate limit', async () => {
  const describe = jest
    .fn()
    .mockResolvedValueOnce({})
    .mockRejectedValue(refusal(GRPC_STATUS.resourceExhausted));
  const status = queueStatus(clientOf(describe), true);
  for (const time of [0, 5000, 9999, 10_000]) {
    now.mockReturnValue(time);
    expect(await status('one')).toEqual({ pollers: 0 });
  }
  expect(describe).toHaveBeenCalledTimes(2);
});
