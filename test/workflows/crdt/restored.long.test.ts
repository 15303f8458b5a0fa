// Restores the database of a real server from a backup. A replica on a laptop still has the lost knowledge.
import { cpSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Replica } from '../../../src/knowledge/replica';
import { AgentReplicas, rememberOf } from '../../support/agent-replicas';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = new TemporaryFolder();
const data = join(folder.path, 'data');
const backup = join(folder.path, 'backup');
mkdirSync(data);
let cadre: AgentReplicas | undefined;
afterAll(async () => {
  await cadre?.close();
  folder.remove();
});

/** Runs the server and a worker during `work`. */
async function running<Result>(work: (cadre: AgentReplicas) => Promise<Result>): Promise<Result> {
  const databaseFile = join(data, 'temporal.db');
  cadre = await AgentReplicas.start({ agents: [{ name: 'ada' }, { name: 'ben' }], databaseFile });
  // Only Temporal's database is kept, so each start has a new store.
  await cadre.client.adopt({ confirm: ['store'] });
  await cadre.worker(['workflows', 'agents']);
  const result = await work(cadre);
  await cadre.close();
  cadre = undefined;
  return result;
}

async function remember({ replicas }: AgentReplicas, member: string, value: string): Promise<void> {
  await replicas.remember(
    member,
    rememberOf(value, [
      { type: 'orSet', name: 'facts', add: value },
      { type: 'pnCounter', name: 'count', by: 1 },
    ]),
  );
}

test('the server and the laptop both have all writes in the end', async () => {
  const laptop = Replica.create('laptop');
  const read = (): unknown => [
    new Set(laptop.knowledge.set('facts').values()),
    laptop.knowledge.counter('count').value(),
  ];
  await running(async (started) => {
    for (const member of ['ada', 'ben']) await remember(started, member, `${member} 1`);
    await started.converged(2);
  });
  cpSync(data, backup, { recursive: true });
  await running(async (started) => {
    for (const member of ['ada', 'ben']) await remember(started, member, `${member} 2`);
    await started.converged(2);
    await started.client.knowledge.exchange(laptop, { agent: 'ben' });
    expect(read()).toEqual([new Set(['ada 1', 'ada 2', 'ben 1', 'ben 2']), 4]);
  });
  rmSync(data, { recursive: true });
  cpSync(backup, data, { recursive: true });
  await running(async (started) => {
    await remember(started, 'ada', 'ada 3');
    await started.converged(2);
    await started.client.knowledge.exchange(laptop, { agent: 'ben' });
    expect(read()).toEqual([new Set(['ada 1', 'ada 2', 'ada 3', 'ben 1', 'ben 2']), 5]);
    await started.converged(2);
    for (const name of ['ada', 'ben']) {
      const { crdts } = await started.client.knowledge.read(name);
      expect(crdts.find(({ name: of }) => of === 'count')?.value).toBe(5);
    }
  });
}, 180_000);
