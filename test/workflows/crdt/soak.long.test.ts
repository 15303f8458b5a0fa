// Sends thousands of operations to an agent that shares them with two others, on a real server.
import { setTimeout as delay } from 'node:timers/promises';
import type { Operation } from '../../../src/core/crdt/replica';
import { until } from '../../support/cli';
import { rounds } from '../../support/size';
import { AgentReplicas, gossipRate, rememberOf, runsOf } from '../../support/agent-replicas';

const AGENTS = ['ada', 'ben', 'cyd'];
const OPERATIONS = rounds(2000, 20_000);
/** Number of operations per message. One attempt can do up to 1,000. */
const BATCH = 10;
/**
 * Number of concurrent senders, and the pause of each between two messages in ms. `overload.test.ts` sends as
 * fast as possible.
 */
const SENDERS = 4;
const PAUSE = 20;
const FACTS = rounds(150, 1500);
const OWNERS = 200;
/** Maximum number of entries in a collection. */
const KEPT = 2000;
/** A run ends at 300 events, or later if a message arrives before the server has accepted its end. */
const EVENTS_MAXIMUM = 1500;
/** Maximum time in ms until all messages are handled. */
const PATIENCE = 60_000;

let cadre: AgentReplicas;
beforeAll(async () => {
  cadre = await AgentReplicas.start({ agents: AGENTS.map((name) => ({ name })) });
  await cadre.worker(['workflows', 'agents']);
  for (const name of AGENTS) await cadre.replicas.ensure(name);
  await cadre.converged(AGENTS.length);
});
afterAll(() => cadre.close());

test(`${OPERATIONS} operations are all kept, in short runs`, async () => {
  const began = Date.now();
  const messages = Array.from({ length: OPERATIONS / BATCH }, (_none, index) => index);
  const senders = Array.from({ length: SENDERS }, async () => {
    for (let message = messages.shift(); message !== undefined; message = messages.shift()) {
      await cadre.replicas.remember('ada', rememberOf(`task ${message}`, operationsOf(message)));
      await delay(PAUSE);
    }
  });
  await Promise.all(senders);
  const sent = Date.now() - began;
  await until(async () => (await cadre.report('ada')).remembered >= OPERATIONS / BATCH, PATIENCE);
  const applied = Date.now() - began;
  const converging = await cadre.converged(AGENTS.length);
  const lengths = await Promise.all(AGENTS.map((name) => cadre.eventsPerRun(name)));
  const facts = await Promise.all(AGENTS.map((name) => cadre.factsOf(name)));
  report({
    operations: OPERATIONS,
    'operations a message': BATCH,
    'ms to send': sent,
    'operations a second': Math.round(OPERATIONS / (applied / 1000)),
    'ms to agree after': converging,
    runs: facts.map((one) => runsOf(one).length),
    'events per run': lengths,
    'gossip a second': facts.map((one) => Number(gossipRate(one).mean.toFixed(1))),
    bytes: (await cadre.report('ada')).bytes,
  });
  expect(lengths[0]?.length).toBeGreaterThan(1);
  expect(Math.max(...lengths.flat())).toBeLessThanOrEqual(EVENTS_MAXIMUM);
  for (const name of AGENTS) expect(await valuesOf(name)).toEqual(EXPECTED);
  expect((await cadre.client.knowledge.check()).agree).toBe(true);
}, 180_000);

/** Returns the operations from `message * BATCH` on: counters, repeated facts, changing owners, and a log. */
function operationsOf(message: number): Operation[] {
  return Array.from({ length: BATCH }, (_none, index) => operationOf(message * BATCH + index));
}

function operationOf(number: number): Operation {
  const turn = Math.floor(number / 5);
  switch (number % 5) {
    case 0:
      return { type: 'gCounter', name: 'sources', by: 1 };
    case 1:
      return { type: 'pnCounter', name: 'balance', by: turn % 2 === 0 ? 3 : -2 };
    case 2:
      return { type: 'orSet', name: 'facts', add: `fact ${turn % FACTS}` };
    case 3:
      return { type: 'lwwMap', name: 'owners', set: `owner ${turn % OWNERS}`, value: 'somebody' };
    default:
      return { type: 'appendLog', name: 'trail', append: number };
  }
}

const TURNS = OPERATIONS / 5;
const EXPECTED = {
  sources: TURNS,
  balance: TURNS / 2,
  facts: FACTS,
  owners: OWNERS,
  trail: Math.min(TURNS, KEPT),
};

/** Returns the values of counters, and the sizes of collections. */
async function valuesOf(name: string): Promise<Record<string, unknown>> {
  const { crdts } = await cadre.client.knowledge.read(name);
  return Object.fromEntries(
    crdts.map((one) => [one.name, typeof one.value === 'number' ? one.value : one.entries.length]),
  );
}

function report(measured: Record<string, unknown>): void {
  process.stderr.write(`soak: ${JSON.stringify(measured)}\n`);
}
