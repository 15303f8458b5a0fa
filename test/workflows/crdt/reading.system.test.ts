// Agents read each other's knowledge on a real server. The time-skipping server stops if a timer is cancelled
// as it fires.
import { defineTeam } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { knowledgeStatus } from '../../../src/client/crdt/knowledge-status';
import { AGENT_WORKFLOW, agentId } from '../../../src/core/naming/names';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import type { TemporalExtensions } from '../../../src/storage/temporal-extensions';
import type { CadreWorkerOptions } from '../../../src/workers/worker-options';
import { TemporalReplicas } from '../../../src/client/crdt/temporal-replicas';
import { type KnowledgeJson, Replica } from '../../../src/knowledge';
import type { Plan } from '../../../src/core/task/plan';
import { agent, step } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { rememberOf } from '../../support/agent-replicas';
import { NEW_KEY } from '../../support/encryption';
import { TemporaryFolder } from '../../support/temporary-folder';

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

/** Returns the facts of one replica. A client's read would add those of the others. */
async function factsOf(name: string, { temporal, cadre: team } = cadre.client): Promise<unknown> {
  const part = await new TemporalReplicas(temporal, team).part(name);
  return part && knowledgeStatus(name, part).crdts.find((crdt) => crdt.name === 'facts')?.value;
}

const adding = (id: string, fact = id) =>
  rememberOf(id, [{ type: 'orSet', name: 'facts', add: fact }], { whole: true });

async function save(replicas: TemporalReplicas, member: string, id: string, fact = id): Promise<void> {
  await replicas.remember(member, adding(id, fact));
  await until(async () => typeof (await replicas.confirm(member, id)) === 'object', PATIENCE);
}

/** Runs `work` with another team on the same server. */
async function withTeam(
  name: string,
  extensions: TemporalExtensions,
  work: (client: CadreClient) => Promise<void>,
): Promise<void> {
  const folder = new TemporaryFolder();
  const options = { cadre: name, artifacts: new FileArtifactStore(folder.path), ...extensions };
  const team: Pick<CadreWorkerOptions, 'agents'> = defineTeam({ agents: [agent('ada', () => null)] });
  const worker = await CadreWorker.create({ ...team, ...options, connection: cadre.connection });
  await worker
    .runUntil(() => work(new CadreClient(cadre.client.temporal, options)))
    .finally(() => folder.remove());
}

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
  const { crdts } = await cadre.client.knowledge.read('archivist');
  expect(crdts.find(({ name }) => name === 'notes')?.value).toEqual(['first']);
});

test(
  'agents that only decide stay out of the gossip, except one that keeps the second copy',
  () =>
    withTeam('deciders', {}, async (client) => {
      const team = ['ada', 'ben', 'cyd', 'dov', 'eve'];
      const replicas = new TemporalReplicas(client.temporal, client.cadre, team);
      const receives = (member: string, facts: string[]) =>
        until(async () => String(await factsOf(member, client)) === String(facts), PATIENCE);
      await save(replicas, 'eve', 'one');
      for (const member of team.slice(0, -1)) await replicas.remember(member, rememberOf('decided', []));
      await receives('ada', ['one']);
      await save(replicas, 'eve', 'two');
      await until(async () => (await client.knowledge.check({ members: team })).agree, PATIENCE);
      await receives('ada', ['one', 'two']);
      expect((await replicas.report('eve'))?.members).toEqual(['ada', 'eve']);

      await until(async () => (await replicas.members()).length === team.length, PATIENCE);
      expect((await client.knowledge.read('ben')).crdts).toMatchObject([{ value: ['one', 'two'] }]);
      expect(JSON.stringify(await replicas.readMerged('absent'))).toContain('two');
      expect(await factsOf('ben', client)).toBeUndefined();

      // The second copy is enough for a reader, which then joins.
      const handleOf = (member: string) => client.temporal.workflow.getHandle(agentId(client.cadre, member));
      await until(async () => (await handleOf('ada').describe()).memo?.['standby'] === false, PATIENCE);
      await handleOf('eve').terminate();
      expect(JSON.stringify(await replicas.read('dov'))).toContain('two');
      await receives('dov', ['one', 'two']);

      await client.agents.leave('dov');
      await receives('ben', ['one', 'two']);
      const laptop = Replica.create('laptop');
      await client.knowledge.exchange(laptop, { agent: 'cyd' });
      expect(laptop.knowledge.set('facts').values()).toEqual(['one', 'two']);
    }),
  120_000,
);

test('a team keeps the knowledge that only its removed agents have', () =>
  withTeam('renamed', {}, async (client) => {
    const before = new TemporalReplicas(client.temporal, client.cadre, ['ada', 'ben', 'zoe']);
    await save(before, 'ada', 'first fact');
    await save(before, 'ben', 'second fact');
    await before.remember('zoe', rememberOf('decided', []));
    await until(async () => (await before.members()).length === 3, PATIENCE);
    const after = new TemporalReplicas(client.temporal, client.cadre, ['cyd', 'zoe']);
    expect(knowledgeStatus('cyd', await after.read('cyd')).crdts).toMatchObject([
      { value: ['first fact', 'second fact'] },
    ]);
    await until(async () => String(await factsOf('cyd', client)) === 'first fact,second fact', PATIENCE);
  }));

test('a save must be sent again only if the run that accepted it has ended', async () => {
  const { workflow, workflowService, options } = cadre.client.temporal;
  const replicas = new TemporalReplicas(cadre.client.temporal, 'stalled');
  const handle = await workflow.start(AGENT_WORKFLOW, {
    workflowId: agentId('stalled', 'ada'),
    taskQueue: 'stalled',
    args: [{ cadre: 'stalled', member: 'ada', seeds: [] }],
    workflowTaskTimeout: '2 minutes',
  });
  expect(await replicas.confirm('ada', 'one')).toBeUndefined();
  // The server buffers signals while this workflow task runs.
  await workflow.withDeadline(Date.now() + PATIENCE, () =>
    workflowService.pollWorkflowTaskQueue({ namespace: options.namespace, taskQueue: { name: 'stalled' } }),
  );
  await replicas.remember('ada', adding('one'));
  expect(await replicas.confirm('ada', 'one')).toBe('waits');
  await handle.terminate();
  expect(await replicas.confirm('ada', 'one')).toBeUndefined();
});

test('a reader fetches only new events, also with encryption', async () => {
  await withTeam('followed', { encryptionKeys: NEW_KEY }, async ({ temporal }) => {
    const replicas = new TemporalReplicas(temporal, 'followed');
    const handle = temporal.workflow.getHandle(agentId('followed', 'ada'));
    await save(replicas, 'ada', 'first');
    const wholeReads = jest.spyOn(temporal.workflowService, 'getWorkflowExecutionHistory');
    for (const id of ['a', 'b', 'c']) await save(replicas, 'ada', id, id.repeat(7000));
    expect(wholeReads).not.toHaveBeenCalled();

    // If a busy worker answers late, the reader downloads the snapshot. So this tries further runs.
    let sent = 0;
    await until(async () => {
      const { runId } = await handle.describe();
      const missed = `missed ${(sent += 1)}`;
      await replicas.remember('ada', adding(missed));
      while ((await handle.describe()).runId === runId)
        await replicas.remember('ada', adding(`${(sent += 1)}`));
      await new TemporalReplicas(temporal, 'followed').read('ada');
      wholeReads.mockClear();
      expect(await replicas.confirm('ada', missed)).toMatchObject({ reversals: [{ key: `"${missed}"` }] });
      return wholeReads.mock.calls.length === 0;
    }, PATIENCE);
    wholeReads.mockRestore();
    await save(replicas, 'ada', 'last');
    expect(await replicas.read('ada')).toEqual(await new TemporalReplicas(temporal, 'followed').read('ada'));
  });
}, 120_000);
