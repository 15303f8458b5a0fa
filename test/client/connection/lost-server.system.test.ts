// Tests a client whose Temporal server stops.
import { connect } from '../../../src/client/connection/connection';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreError } from '../../../src/core/errors/failures';
import { startDevServer } from '../../support/dev-server';

test('calls fail as ServerUnreachable after about 10 s', async () => {
  const server = await startDevServer();
  const client = new CadreClient(
    await connect({ address: server.address, namespace: 'default', configured: true }),
  );
  await server.stop();
  const task = client.task('a');
  const calls = {
    start: client.start({ goal: 'a goal' }),
    startSaga: client.startSaga({ name: 'a saga', steps: [] }).catch(() => task.describe()),
    describe: task.describe(),
    cancel: task.cancel(),
    answer: task.answer('a', 'yes', { hash: '' }),
    inbox: client.inbox(),
    list: client.list().next(),
    lock: client.lockHolder('a'),
  };
  const begun = Date.now();
  const names = Object.keys(calls);
  const ended = await Promise.allSettled(Object.values(calls));
  const errors = ended.map((one) => (one.status === 'rejected' ? (one.reason as unknown) : undefined));
  expect(errors).toEqual(names.map(() => expect.any(CadreError) as unknown));
  for (const error of errors) {
    expect(error).toMatchObject({
      type: 'ServerUnreachable',
      message: expect.stringMatching(/^Lost the Temporal server: .*UNAVAILABLE/) as string,
    });
  }
  expect(Date.now() - begun).toBeLessThan(25_000);
  await client.close();
});
