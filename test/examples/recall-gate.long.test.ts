// The gate of `npm run demo:recall` in code, with a model that varies by a seed.
import { complain, createScript } from '../../examples/recall/script';
import { Shop } from '../../examples/recall/shop';
import { VERSIONS } from '../../examples/recall/support';
import { rehearse } from '../../src/features/rehearsal/worker/rehearse';
import { ScriptedModel } from '../../src/testing';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';
import { SEEDS, TIME_LIMIT } from './recall-demo';

// The example's agent must come from the same copy of Cadre as the worker.
jest.mock('cadre', () => jest.requireActual('../../src'));

const GATE = { agent: 'support', since: '1d', baseline: true, maxChanged: 0, budget: { money: 5 } };
const ORDERS = Array.from({ length: 10 }, (_, index) => index + 1);

describe.each(SEEDS)('with seed %i,', (seed) => {
  const shop = new Shop(seed);
  let model: ScriptedModel;
  let cadre: ServerCadre;

  beforeAll(async () => {
    model = await ScriptedModel.start(createScript(seed), { strict: true });
    const SHOP_API = await shop.listen();
    Object.assign(process.env, { OPENAI_BASE_URL: model.url, OPENAI_API_KEY: 'any', SHOP_API });
    cadre = await startServerCadre([VERSIONS.v1]);
    await complain(cadre.client, ORDERS);
  }, TIME_LIMIT);

  afterAll(async () => {
    await cadre?.close();
    await model.close();
    shop.close();
    for (const name of ['OPENAI_BASE_URL', 'OPENAI_API_KEY', 'SHOP_API']) delete process.env[name];
  });

  test(
    'the unchanged team passes, and v2 fails with the amount',
    async () => {
      const unchanged = await rehearse(cadre.client, { ...GATE, team: { agents: [VERSIONS.v1] } });
      expect(unchanged).toMatchObject({ problems: [], passed: true, steps: 10, changed: 0 });
      expect(new Set(unchanged.excused?.map(({ reason }) => reason))).toEqual(new Set(['baseline', 'order']));

      const changed = await rehearse(cadre.client, { ...GATE, team: { agents: [VERSIONS.v2] } });
      expect(changed).toMatchObject({ passed: false, changed: 3 });
      expect(changed.writes.groups.map(({ steps, summary }) => `${steps} ${summary}`).sort()).toEqual([
        '1 refund: dollars 40 → 975',
        '3 no call → voucher',
      ]);
    },
    TIME_LIMIT,
  );
});
