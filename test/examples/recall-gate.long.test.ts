// The gate of `npm run demo:recall` in code, with a model that varies by a seed.
import { NativeConnection } from '@temporalio/worker';
import { CadreClient } from 'cadre/client';
import { ScriptedModel } from 'cadre/testing';
import { CadreWorker } from 'cadre/worker';
import { complain, createScript } from '../../examples/recall/script';
import { Shop } from '../../examples/recall/shop';
import { VERSIONS } from '../../examples/recall/support';
import { type DevServer, startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';
import { SEEDS, TIME_LIMIT } from './recall-demo';

const ORDERS = Array.from({ length: 10 }, (_, index) => index + 1);
const GATE = { agent: 'support', since: '1d', baseline: true, maxChanged: 0, budget: { money: 5 } };
const folder = TemporaryFolder.ofEachTest();
const environment = { ...process.env };

let server: DevServer;
let connection: NativeConnection;
let model: ScriptedModel;

beforeAll(async () => {
  server = await startDevServer();
  connection = await NativeConnection.connect({ address: server.address });
  model = await ScriptedModel.start(createScript(0), { strict: true });
});

afterAll(async () => {
  process.env = environment;
  await model.close();
  await connection.close();
  await server.stop();
});

test.each(SEEDS)(
  'the unchanged team passes and v2 fails for seed %i',
  async (seed) => {
    const shop = new Shop(seed);
    model.becomes(createScript(seed));
    Object.assign(process.env, {
      OPENAI_BASE_URL: model.url,
      OPENAI_API_KEY: 'any',
      SHOP_API: await shop.listen(),
      CADRE_DATA: folder.path,
      TEMPORAL_ADDRESS: server.address,
    });
    const cadre = `shop-${seed}`;
    const client = await CadreClient.connect({ cadre });
    const { artifacts } = client;
    const worker = await CadreWorker.create({ cadre, connection, artifacts, agents: [VERSIONS.v1] });
    const running = worker.run();
    try {
      await complain(
        client,
        ORDERS.map((order) => 100 * seed + order),
      );
      const unchanged = await client.rehearse({ ...GATE, team: { agents: [VERSIONS.v1] } });
      expect(unchanged).toMatchObject({ problems: [], passed: true, steps: 10, changed: 0 });
      expect(new Set(unchanged.excused.map(({ reason }) => reason))).toEqual(new Set(['baseline', 'order']));

      const changed = await client.rehearse({ ...GATE, team: { agents: [VERSIONS.v2] } });
      expect(changed).toMatchObject({ passed: false, changed: 3 });
      expect(changed.writes.groups.map(({ steps, summary }) => `${steps} ${summary}`).sort()).toEqual([
        '1 refund: dollars 40 → 975',
        '3 no call → voucher',
      ]);
    } finally {
      await client.close();
      worker.shutdown();
      await running;
      shop.close();
    }
  },
  TIME_LIMIT,
);
