// A client that uses the connection of a worker. Its calls cannot be cancelled.
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@temporalio/client';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { agent } from '../../support/agents';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/** The server answers a call that waits for events only after 20 s. */
const LONG_BEFORE_THE_SERVER = 8000;

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([agent('echo', (input) => input)]);
});
afterAll(() => cadre.close());

test("a client over a worker's connection stops following events when its signal aborts", async () => {
  const client = new CadreClient(new Client({ connection: cadre.connection }), {
    artifacts: cadre.client.artifacts,
  });
  const saga = await client.startSaga({
    name: 'waits',
    steps: [{ id: 'pay', agent: 'echo', input: 1, approval: {} }],
  });
  const stop = new AbortController();
  const follow = async (): Promise<string> => {
    for await (const { type } of saga.events({ follow: true, signal: stop.signal })) {
      if (type === 'approvalRequested') setTimeout(() => stop.abort(new Error('enough')), 500);
    }
    return 'the end';
  };
  const ended = await Promise.race([
    follow().catch(String),
    delay(LONG_BEFORE_THE_SERVER, 'too late', { ref: false }),
  ]);
  expect(ended).toBe('Error: enough');
});
