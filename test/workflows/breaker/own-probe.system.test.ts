// A real server, and a worker whose reports do not reach the shared breaker for a while.
import { TemporalBreakers } from '../../../src/client/breaker/breakers';
import { agent } from '../../support/agents';
import { breakerOrUndefined, waitForAnswers } from '../../support/breaker-answers';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

let isDown = true;
let cadre: ServerCadre;
beforeAll(async () => {
  waitForAnswers(TemporalBreakers, 'provider');
  const act = () => {
    if (isDown) throw Object.assign(new Error('overloaded'), { status: 529 });
    return 'answered';
  };
  const breaker = { key: 'provider', window: { calls: 4 }, minimumCalls: 1, cooldown: 600, cooldownMax: 600 };
  cadre = await startServerCadre([agent('caller', act, { policy: { breaker } })]);
});
afterAll(() => cadre.close());

const start = () =>
  cadre.client.startSaga({ name: 'ask', steps: [{ id: 'one', agent: 'caller', instruction: 'ask' }] });
const status = () => breakerOrUndefined(cadre.client, 'provider');

test("a worker's own probe lets its step continue, and only a later probe closes the shared breaker", async () => {
  const first = await start();
  await until(async () => ((await status())?.opened ?? 0) > 0);
  await first.cancel();
  await first.result().catch(() => undefined);

  const reports = jest.spyOn(TemporalBreakers.prototype, 'report').mockRejectedValue(new Error('no answer'));
  isDown = false;
  expect(await (await start()).result()).toEqual({ one: 'answered' });
  let kind: string | undefined;
  await until(async () => (kind = (await status())?.kind) !== undefined);
  expect(kind).not.toBe('closed');

  reports.mockRestore();
  await until(async () => {
    await (await start()).result();
    return (await status())?.kind === 'closed';
  });
});
