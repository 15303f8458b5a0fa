// Small version of the demo of several machines: three workers with separate folders, of which one is paused,
// one is disconnected and one is killed, each during an effect. `npm run demo:fleet` does more, in network
// namespaces.
import { check } from '../../../examples/fleet/check';
import { Fleet } from '../../../examples/fleet/fleet';
import { SharedNetwork } from '../../../examples/fleet/network';
import { carryOut, makeOrders } from '../../../examples/fleet/orders';
import { Random } from '../../../examples/fleet/random';
import { World } from '../../../examples/fleet/world';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { S3Server, S3_CREDENTIALS, S3_REGION } from '../../support/s3-server';
import { TemporaryFolder } from '../../support/temporary-folder';

const SAGAS = 15;
/** Longer than the heartbeat timeout of the agents and the time limit of a workflow task, in ms. */
const OUTAGE = 3500;

const folder = new TemporaryFolder();
let temporal: DevServer;
let s3: S3Server;
let world: InstanceType<typeof World>;
let fleet: InstanceType<typeof Fleet>;
let client: CadreClient;

beforeAll(async () => {
  [temporal, s3, world] = await Promise.all([
    startDevServer(),
    S3Server.start(),
    // Long enough to disturb the worker before it knows that the effect happened.
    World.start(() => [0, 150]),
  ]);
  fleet = new Fleet({
    folder: folder.path,
    network: new SharedNetwork(),
    servers: { temporal: temporal.address, s3: new URL(s3.endpoint).host, world: world.address },
    bucket: { bucket: 'artifacts', region: S3_REGION, ...S3_CREDENTIALS },
  });
  await Promise.all(['a', 'b', 'c'].map((name) => fleet.add(name)));
  client = await CadreClient.connect({ address: temporal.address, cadre: 'fleet' });
});

afterAll(async () => {
  await client?.close();
  await fleet?.stop();
  await Promise.all([world?.close(), s3?.close(), temporal?.stop()]);
  folder.remove();
});

/** Returns a worker whose effect has happened but which does not know it yet. */
async function inEffect(): Promise<(typeof fleet.machines)[number]> {
  const find = () =>
    fleet.machines.find(
      ({ state, name }) => state === 'up' && [...world.underWay].some(({ machine }) => machine === name),
    );
  await until(() => find() !== undefined);
  return find() as (typeof fleet.machines)[number];
}

test('with any faults of the workers, each effect happens once, failed sagas are undone, and no saga is lost', async () => {
  const orders = makeOrders(SAGAS, new Random(9));
  const ends = new Map<string, string>();
  const all = orders.map(async (order) => ends.set(order.id, await carryOut(client, order)));

  const paused = await inEffect();
  paused.pause();
  const cut = await inEffect();
  cut.cutOff();
  await new Promise((resolve) => setTimeout(resolve, OUTAGE));
  paused.continue();
  cut.reconnect();
  const killed = await inEffect();
  await killed.kill();
  await Promise.all(all);

  expect(check({ orders, ends, effects: world.effects })).toEqual({
    'no saga is lost': { counted: SAGAS, problems: [] },
    'each effect happened once': { counted: expect.any(Number), problems: [] },
    'failed sagas are undone, in reverse order': { counted: 5, problems: [] },
  });
});
