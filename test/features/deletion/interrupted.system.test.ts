// Kills a deletion after each of its writes. Each repeat gets one write further, so one set of data meets every kill.
import { CadreClient } from '../../../src/assembly/cadre-client';
import { type Run, describeRun, listRuns } from '../../../src/client/workflow-runs';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { until } from '../../support/cli';
import { type Stage, startStage } from './stage';
import { Store } from './store';

const KILLED = new Error('killed');

/** The deleting process, which dies after one write that changes something. */
class Life {
  private isOver = false;
  private isLimited = false;

  /** Throws if the process is dead. */
  write(changes: boolean): void {
    if (this.isOver) throw KILLED;
    this.isOver = changes && this.isLimited;
  }

  /** Returns true if `work` was killed. */
  async run(work: () => Promise<unknown>): Promise<boolean> {
    [this.isOver, this.isLimited] = [false, true];
    try {
      await work();
      return false;
    } catch (error) {
      if (error !== KILLED) throw error;
      return true;
    } finally {
      [this.isOver, this.isLimited] = [false, false];
    }
  }
}

const artifacts = new Store();
const ledger = new MemoryLedger();
const life = new Life();
const mortal = new Store(artifacts.contents, (changes) => life.write(changes));
let stage: Stage;
let client: CadreClient;

beforeAll(async () => {
  stage = await startStage(artifacts, ledger);
  client = new CadreClient(stage.temporal, { artifacts: mortal });
});
afterAll(() => stage.close());
beforeEach(() => {
  artifacts.contents.clear();
  mortal.isReversed = false;
});
afterEach(() => jest.restoreAllMocks());

/** Leaves out the team's shared state. */
async function listHistories(): Promise<Run[]> {
  return (await listRuns(stage.temporal, 'cadre')).filter(
    ({ type }) => !['agent', 'election'].includes(type),
  );
}

/** Repeats `program` until it is not killed. Then expects that no record and no history is left. */
async function expectErased(program: () => Promise<unknown>): Promise<void> {
  const { temporal } = stage;
  const before = await listHistories();
  const service = temporal.workflowService;
  const requested = new Set<unknown>();
  const remove = service.deleteWorkflowExecution.bind(service);
  jest.spyOn(service, 'deleteWorkflowExecution').mockImplementation(async (request) => {
    life.write(!requested.has(request.workflowExecution?.runId));
    requested.add(request.workflowExecution?.runId);
    return remove(request);
  });
  const start = service.startWorkflowExecution.bind(service);
  jest.spyOn(service, 'startWorkflowExecution').mockImplementation(async (request) => {
    const started = await start(request);
    life.write(true);
    return started;
  });
  const erase = ledger.erase.bind(ledger);
  jest.spyOn(ledger, 'erase').mockImplementation(async (action) => {
    life.write(false);
    const erased = await erase(action);
    life.write(erased > 0);
    return erased;
  });
  let kills = 0;
  while (await life.run(program)) kills += 1;
  jest.restoreAllMocks();
  expect(kills).toBeGreaterThan(3);
  expect([...artifacts.contents.keys()]).toEqual([]);
  expect(before.filter(({ runId }) => !requested.has(runId))).toEqual([]);
  await until(async () => (await listRuns(temporal, 'cadre')).every(({ runId }) => !requested.has(runId)));
}

test("a thread stays in its owner's list until its data is gone, and its id is free afterwards", async () => {
  const thread = stage.client.thread('chat', { agent: 'caller', owner: 'ada' });
  const turn = await thread.send('secret', {
    files: [new File(['secret'], 'a.txt', { type: 'text/plain' })],
  });
  await turn.result();
  await stage.settled(turn.id);
  const firsts = new Set<string>();
  await expectErased(async () => {
    for (const { id, first } of await client.threads({ owner: 'ada' })) {
      firsts.add(first.text);
      await client.delete(id, { ledger });
    }
  });
  expect([...firsts]).toEqual(['secret', '']);

  const next = await thread.send('again');
  await next.result();
  expect(await thread.messages()).toHaveLength(2);
  await stage.settled(next.id);
  await client.delete('chat', { ledger });
});

test('a thread goes with repeats by its id', async () => {
  const thread = stage.client.thread('named', { agent: 'caller', owner: 'ada', budget: { steps: 9 } });
  await (await thread.send('first')).result();
  const turn = await thread.send('large');
  await turn.result();
  await stage.settled(turn.id);
  mortal.isReversed = true;
  await expectErased(() => client.delete('named', { ledger }));
  expect(await describeRun(stage.temporal, turn.id)).toBeUndefined();
});

test("a task goes with its undone child and that child's map", async () => {
  await (await stage.start('parent', 'secret', { tenant: 'broken' }, 'mapper')).result();
  const child = stage.client.task('child-of-parent');
  await child.result();
  await (await child.undo()).result();
  await stage.settled('parent', child.id, `${child.id}.resume`);
  await expectErased(() => client.delete('parent', { ledger }));
  expect(await describeRun(stage.temporal, 'parent')).toBeUndefined();
});

test.each([false, true])(
  'a batch goes with the task of a row (last record first: %s)',
  async (isReversed) => {
    const id = `rows-${isReversed}`;
    const batch = await stage.client.batch({ id, task: 'look', rows: [{ text: 'large' }, { text: 'ask' }] });
    await until(async () => (await stage.client.inbox()).length > 0);
    const [{ step, hash }] = (await stage.client.inbox()) as unknown as [{ step: string; hash: string }];
    await stage.client.task(`${id}.row-2`).answer(step, 'Rome', { hash });
    for await (const _ of batch);
    await stage.settled(id, `${id}.row-2`);
    mortal.isReversed = isReversed;
    await expectErased(() => client.delete(id, { ledger }));
    expect(await describeRun(stage.temporal, `${id}.row-2`)).toBeUndefined();
  },
);

test('an expired task goes with repeats of prune', async () => {
  await (await stage.start('old', 'large')).result();
  await stage.settled('old');
  const { namespace } = stage.server;
  const name = [...artifacts.contents.keys()].find((one) => one.includes('/calls/')) ?? '';
  await artifacts.record(name.replace(/\/calls\/.*/, '/knowledge/read'), Buffer.from('secret'));
  await until(async () => (await listHistories()).some(({ type }) => type === 'cadreHook'));
  for (const { id, runId } of await listHistories()) {
    const workflowExecution = { workflowId: id, runId };
    await stage.temporal.workflowService.deleteWorkflowExecution({ namespace, workflowExecution });
  }
  await until(async () => (await listHistories()).length === 0);
  mortal.isReversed = true;
  await expectErased(async () => {
    const { failed, refused } = await client.prune({ olderThan: 0, remove: true, expired: true, ledger });
    if (failed[0]?.reason === KILLED.message) throw KILLED;
    expect([failed, refused]).toEqual([[], []]);
  });
});
