// Sends more messages than one agent can handle for a while, to a server with default limits.
import { setTimeout as delay } from 'node:timers/promises';
import { REMEMBER_SIGNAL } from '../../../src/core/naming/names';
import { AgentReplicas, runsOf } from '../../support/agent-replicas';
import { until } from '../../support/cli';
import { CLIENTS, flood, knownTo, messages } from './flood';

/** Number of signals per run that the server accepts. */
const SIGNALS_MAXIMUM = 10_000;
/** Maximum time in ms until all messages are handled. */
const PATIENCE = 60_000;

async function signalsPerRun(cadre: AgentReplicas, member: string): Promise<number[]> {
  const facts = await cadre.factsOf(member);
  return runsOf(facts).map(
    (runId) =>
      facts.filter((one) => one.runId === runId && one.kind === 'signalled' && one.name === REMEMBER_SIGNAL)
        .length,
  );
}

const COUNT = 2000;
let cadre: AgentReplicas;
beforeAll(async () => {
  cadre = await AgentReplicas.start({ agents: [{ name: 'ada' }, { name: 'ben' }] });
  await cadre.worker(['workflows', 'agents']);
  for (const name of ['ada', 'ben']) await cadre.replicas.ensure(name);
  await cadre.converged(2);
});
afterAll(() => cadre.close());

test(`${COUNT} messages at full speed are all handled`, async () => {
  const began = Date.now();
  const refused = await flood(cadre, messages(COUNT));
  expect([...refused.values()]).toEqual([]);
  const sent = Date.now() - began;
  await until(async () => (await cadre.report('ada')).remembered >= COUNT, PATIENCE);
  const applied = Date.now() - began;
  await cadre.converged(2);
  for (const name of ['ada', 'ben']) {
    expect(await knownTo(cadre, name)).toEqual({ sources: COUNT, tasks: COUNT });
  }
  const signals = await signalsPerRun(cadre, 'ada');
  report({ 'ms to send': sent, 'ms until all are taken': applied, 'messages per run': signals });
  expect(Math.max(...signals)).toBeLessThan(SIGNALS_MAXIMUM / 2);
  expect(await cadre.failedWorkflowTasks('ada')).toEqual([]);
});

const RATE = 130;
const SECONDS = 30;

test(`${RATE} messages per second do not keep an agent from its work`, async () => {
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => cadre.anotherClient()));
  const all = messages(RATE * SECONDS);
  const sent: Promise<void>[] = [];
  for (const [index, message] of all.entries()) {
    const client = clients[index % CLIENTS] as (typeof clients)[number];
    sent.push(client.replicas.remember('ben', message));
    await delay(1000 / RATE);
  }
  await Promise.all(sent);
  await Promise.all(clients.map(({ close }) => close()));
  await until(async () => (await cadre.report('ben')).remembered >= all.length, PATIENCE);
  const [signals, overflows] = [await signalsPerRun(cadre, 'ben'), await cadre.overflows('ben')];
  report({ 'messages per run': signals, 'overflown workflow tasks': overflows });
  expect(Math.max(...signals)).toBeLessThan(1000);
  expect(overflows).toBeLessThan(signals.length);
}, 180_000);

function report(measured: Record<string, unknown>): void {
  process.stderr.write(`overload: ${JSON.stringify(measured)}\n`);
}
