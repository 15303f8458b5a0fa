// Agents read each other's knowledge on a real server. The time-skipping server stops if a timer is cancelled
// as it fires.
import { TemporalReplicas } from '../../../src/client/crdt/temporal-replicas';
import { type KnowledgeJson, Replica } from '../../../src/knowledge';
import type { Plan } from '../../../src/core/task/plan';
import { agent, step } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/** Maximum time that gossip takes on a busy machine, in ms. */
const PATIENCE = 60_000;

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([
    agent('archivist', (_input, { knowledge }) => knowledge.counter('files').increment()),
    agent('writer', (_input, { knowledge }) => knowledge.set('facts').add('by the writer')),
    agent('reader', async (_input, { knowledge }) => {
      const facts = knowledge.set('facts');
      const removed = await facts.remove('by the writer');
      facts.add('by the reader');
      return { before: removed, after: await facts.values(), has: await facts.has('by the writer') };
    }),
  ]);
});
afterAll(() => cadre.close());

const run = async (name: string): Promise<unknown> => {
  const plan: Plan = { steps: [step('a', name)] };
  const task = await cadre.client.start({ goal: 'a goal', plan });
  return (await task.result())['a'];
};

/** Returns undefined while no worker answers, because a query takes long on a busy machine. */
const factsOf = async (name: string): Promise<unknown> => {
  const standing = await cadre.client.knowledge(name).catch(() => undefined);
  return standing?.crdts.find((crdt) => crdt.name === 'facts')?.value;
};

test('an agent reads the knowledge of others, and its own changes', async () => {
  await run('archivist');
  await run('writer');
  // The reader has no replica yet. A new replica first asks an existing one.
  await until(async () => JSON.stringify(await factsOf('archivist')) === '["by the writer"]', PATIENCE);
  expect(await run('reader')).toEqual({ before: true, after: ['by the reader'], has: false });
  for (const name of ['writer', 'archivist']) {
    await until(async () => JSON.stringify(await factsOf(name)) === '["by the reader"]', PATIENCE);
  }
});

test('an agent refuses another value for a write that it has, and keeps its own', async () => {
  await run('archivist');
  const replicas = new TemporalReplicas(cadre.client.temporal, cadre.client.cadre);
  const laptop = Replica.create('laptop');
  laptop.knowledge.set('notes').add('first');
  const other = JSON.parse(JSON.stringify(laptop.delta()).replaceAll('first', 'second')) as KnowledgeJson;
  for (const delta of [laptop.delta(), other])
    await replicas.tell('archivist', laptop.id, laptop.seen, delta);
  await until(async () => ((await replicas.report('archivist'))?.refused ?? 0) > 0, PATIENCE);
  expect((await replicas.report('archivist'))?.refusals[0]?.why).toContain('different values for write 1');
  const { crdts } = await cadre.client.knowledge('archivist');
  expect(crdts.find(({ name }) => name === 'notes')?.value).toEqual(['first']);
});
