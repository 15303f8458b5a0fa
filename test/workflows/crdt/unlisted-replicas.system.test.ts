// A real server, whose list of workflows does not reach the worker.
import { agent } from '../../support/agents';
import { Gates } from '../../support/gates';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { TemporalReplicas } from '../../../src/client/crdt/temporal-replicas';

const gates = new Gates();
const prototype = TemporalReplicas.prototype as unknown as { listMembers(): Promise<string[]> };
let cadre: ServerCadre;
afterEach(async () => {
  gates.openAll();
  jest.restoreAllMocks();
  await cadre.close();
});

async function listDecisionsOfRead(sharesKnowledge: boolean): Promise<unknown[]> {
  const steps = [{ id: 'one', agent: 'reader', instruction: 'read' }];
  const task = await cadre.client.start({ goal: 'read', plan: { sharesKnowledge, steps } });
  await task.result();
  const decisions = [];
  for await (const event of task.events())
    if (event.type === 'decisionsRecorded') decisions.push(event.decisions);
  return decisions;
}

const start = () =>
  startServerCadre([agent('reader', (_input, { knowledge }) => knowledge.set('facts').has('x'))]);
const INCOMPLETE = [
  { value: [{ type: 'knowledgeIncomplete', rationale: expect.stringContaining('only removed agents') }] },
];

test("a step's log reports a slow list of replicas, until the list has come", async () => {
  const listing = gates.pass('listed').then(() => []);
  jest.spyOn(prototype, 'listMembers').mockReturnValue(listing);
  cadre = await start();
  expect(await listDecisionsOfRead(true)).toMatchObject(INCOMPLETE);
  expect(await listDecisionsOfRead(false)).toMatchObject(INCOMPLETE);
  gates.openAll();
  await listing;
  expect(await listDecisionsOfRead(true)).toEqual([]);
});

test("a step's log reports a failed list of replicas", async () => {
  jest.spyOn(prototype, 'listMembers').mockRejectedValue(new Error('The visibility store is down'));
  cadre = await start();
  expect(await listDecisionsOfRead(true)).toMatchObject(INCOMPLETE);
});
