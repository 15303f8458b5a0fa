// Pauses a sender and a deletion of the same thread before their writes to the store and to Temporal.
import type { Client } from '@temporalio/client';
import { CadreClient } from '../../../../src/assembly/cadre-client';
import { connect } from '../../../../src/client/connection/connection';
import { listRuns } from '../../../../src/client/workflow-runs';
import { threadKey, turnId } from '../../../../src/core/thread/turn';
import { MemoryLedger } from '../../../../src/storage/memory-ledger';
import { until } from '../../../support/cli';
import { LONG, longTest } from '../../../support/long';
import { type Stage, startStage } from './stage';
import { Store } from './store';

const artifacts = new Store();
const ledger = new MemoryLedger();
const connections: Client[] = [];
let stage: Stage;

beforeAll(async () => void (stage = await startStage(artifacts, ledger)));
afterAll(() => stage.close());
afterEach(async () => {
  jest.restoreAllMocks();
  artifacts.contents.clear();
  for (const { connection } of connections.splice(0)) await connection.close();
});

function makeEvent(): { readonly fired: Promise<void>; readonly fire: () => void } {
  let fire!: () => void;
  return { fired: new Promise((resolve) => (fire = resolve)), fire };
}

/** Returns a client that pauses before its write with the number `point`, from 1. */
async function connectPausing(point: number) {
  const [paused, resumed, held] = [makeEvent(), makeEvent(), makeEvent()];
  let writes = 0;
  const beforeWrite = async (): Promise<void> => {
    if (++writes < point) return;
    paused.fire();
    await resumed.fired;
  };
  const { address, namespace } = stage.server;
  const temporal = await connect({ address, namespace, configured: true });
  connections.push(temporal);
  const service = temporal.workflowService;
  for (const name of ['startWorkflowExecution', 'deleteWorkflowExecution'] as const) {
    const write = service[name].bind(service) as unknown as (request: object) => Promise<never>;
    jest
      .spyOn(service, name)
      .mockImplementation((request: object) => beforeWrite().then(() => write(request)));
  }
  const describe = service.describeWorkflowExecution.bind(service);
  jest.spyOn(service, 'describeWorkflowExecution').mockImplementation(async (request) => {
    const found = await describe(request);
    if (found.workflowExecutionInfo?.type?.name === 'cadreDeletion') held.fire();
    return found;
  });
  const client = new CadreClient(temporal, { artifacts: new Store(artifacts.contents, beforeWrite) });
  return { client, paused: paused.fired, resume: resumed.fire, seesHold: held.fired };
}

const open = (id: string, client = stage.client) => client.thread(id, { agent: 'caller', owner: id });
const isStored = (text: string): boolean =>
  [...artifacts.contents.values()].some((content) => Buffer.from(content).includes(text));
const send = (id: string, age: 'old' | 'new', client?: CadreClient) =>
  open(id, client).send(`${age} ${id}.`, {
    id: age,
    files: [new File([`${age} ${id}. file`], 'a.txt', { type: 'text/plain' })],
  });

async function prepare(ids: readonly string[]): Promise<void> {
  const turns = await Promise.all(ids.map((id) => send(id, 'old')));
  await stage.settled(...turns.map(({ id }) => id));
}

async function expectErasable(ids: readonly string[]): Promise<void> {
  await Promise.all(ids.map((id) => stage.client.delete(id, { kind: 'thread', ledger })));
  expect([...artifacts.contents.keys()]).toEqual([]);
  await until(async () =>
    (await listRuns(stage.temporal, 'cadre')).every(({ type }) => ['agent', 'election'].includes(type)),
  );
}

/** The writes before which the two clients pause. A sender with 0 has not read the thread yet. */
type Points = readonly [sender: number, deletion: number];

/** Runs the sender up to its point, the deletion up to its point, the sender as far as it gets, and then both. */
async function race(points: Points) {
  const id = points.join('-');
  const [sender, deleter] = await Promise.all([connectPausing(points[0]), connectPausing(points[1])]);
  const pauses = (paused: Promise<void>, work: Promise<unknown>): Promise<boolean> =>
    Promise.race([paused.then(() => true), work.then(() => false)]);
  let sending = points[0] === 0 ? undefined : send(id, 'new', sender.client);
  if (sending && !(await pauses(sender.paused, sending)))
    return { turn: (await sending).id, outcome: undefined };
  const deleting = deleter.client.delete(id, { kind: 'thread', ledger });
  const isReached = (await pauses(deleter.paused, deleting)) || points[1] === Infinity;
  sender.resume();
  sending ??= send(id, 'new', sender.client);
  const settled = sending.catch((error: { type: string }) => error);
  await Promise.race([settled, sender.seesHold]);
  deleter.resume();
  const [, sent] = await Promise.all([deleting, settled]);
  const turn = stage.client.task(turnId(threadKey(stage.server.namespace, 'cadre', id), 'new'));
  const isKept = isStored(`new ${id}.`);
  if ('type' in sent) expect([sent.type, isKept]).toEqual(['TaskNotFound', false]);
  else if (isKept) await sent.result();
  await until(async () => (await stage.exists(turn.id)) === isKept, 100_000);
  expect({
    texts: (await open(id).messages()).map(({ text }) => text),
    hasOld: isStored(`old ${id}.`),
    hasFile: isStored(`new ${id}. file`),
    listed: await stage.client.threads({ owner: id }),
  }).toMatchObject({
    texts: isKept ? [`new ${id}.`, 'done'] : [],
    hasOld: false,
    hasFile: isKept,
    listed: isKept ? [{ id }] : [],
  });
  return {
    turn: isKept ? turn.id : undefined,
    outcome: isReached ? (isKept ? 'kept' : 'deleted') : undefined,
  };
}

/** Tries `few` points in CI, and all in the long suite. Returns the distinct outcomes of the deletions. */
async function raceAt(few: readonly number[], toPoints: (point: number) => Points): Promise<string[]> {
  const outcomes = new Set<string | undefined>();
  let next = 1;
  for (;;) {
    const points = (LONG ? Array.from({ length: 6 }, () => next++) : few).map(toPoints);
    const ids = points.map((pair) => pair.join('-'));
    await prepare(ids);
    const results = await Promise.all(points.map(race));
    for (const { outcome } of results) outcomes.add(outcome);
    await stage.settled(...results.flatMap(({ turn }) => turn ?? []));
    await expectErasable(ids.filter((_, index) => results[index]?.turn));
    if (!LONG || outcomes.has(undefined)) break;
  }
  return [...outcomes].filter((outcome) => outcome !== undefined).sort();
}

describe('a message is deleted with its thread and its history, or starts a new thread,', () => {
  const TIME_LIMIT = 600_000;
  test(
    'if its writes come between two writes of a deletion',
    async () => expect(await raceAt([1, 12], (point) => [1, point])).toEqual(['deleted', 'kept']),
    TIME_LIMIT,
  );
  longTest(
    'if its send begins between two writes of a deletion',
    async () => expect(await raceAt([], (point) => [0, point])).toEqual(['deleted', 'kept']),
    TIME_LIMIT,
  );
  test(
    'if a whole deletion comes between two of its writes',
    async () => expect(await raceAt([4, 6], (point) => [point, Infinity])).toEqual(['deleted', 'kept']),
    TIME_LIMIT,
  );
});

/** Deletes a thread, and runs `work` before or after the removal of its transcript. */
async function deleteWith(
  id: string,
  work: { before?: () => Promise<unknown>; after?: () => Promise<unknown> },
) {
  const store = new Store(artifacts.contents);
  jest.spyOn(store, 'removeRecords').mockImplementation(async (folder) => {
    if (folder.startsWith('threads/')) await work.before?.();
    const count = await artifacts.removeRecords(folder);
    if (folder.startsWith('threads/')) await work.after?.();
    return count;
  });
  await new CadreClient(stage.temporal, { artifacts: store }).delete(id, { ledger });
}

test('a half-deleted thread has no unfinished turn', async () => {
  await prepare(['half']);
  let turns: string[] | undefined;
  await deleteWith('half', {
    before: async () => (turns = (await open('half').openTurns()).map(({ id }) => id)),
  });
  expect(turns).toEqual([]);
});

test('a sender starts no turn while a deletion holds its thread', async () => {
  await prepare(['held']);
  const sender = await connectPausing(1);
  const sending = send('held', 'new', sender.client);
  await sender.paused;
  let outcome: string | undefined;
  await deleteWith('held', {
    async before() {
      sender.resume();
      outcome ??= await Promise.race([sending.then(() => 'started'), sender.seesHold.then(() => 'waits')]);
    },
  });
  expect(outcome).toBe('waits');
  const turn = await sending;
  await turn.result();
  expect((await open('held').messages()).map(({ text }) => text)).toEqual(['new held.', 'done']);
  await stage.settled(turn.id);
  await stage.client.delete('held', { ledger });
});

longTest('a sender that gives up on a slow deletion leaves no record', async () => {
  await prepare(['slow']);
  const sender = await connectPausing(1);
  const sending = send('slow', 'new', sender.client).catch((error: unknown) => error);
  await sender.paused;
  await deleteWith('slow', { before: () => (sender.resume(), sender.seesHold), after: () => sending });
  expect(await sending).toMatchObject({ type: 'DeletionUnfinished' });
  expect([...artifacts.contents.keys()]).toEqual([]);
});

longTest('prune ends a terminated turn that no client has read, instead of refusing its thread', async () => {
  const turn = await open('cut').send('ask');
  await until(async () => (await turn.describe()).state.phase.kind === 'awaitingAnswer');
  await stage.temporal.workflow.getHandle(turn.id).terminate();
  await stage.settled(turn.id);
  const report = await stage.client.prune({ olderThan: 0, remove: true, ledger });
  expect(report).toMatchObject({ refused: [], deletions: [{ id: 'cut' }] });
  expect([...artifacts.contents.keys()]).toEqual([]);
});

longTest('prune finds the histories of a thread in a store that cannot list records', async () => {
  await prepare(['plain']);
  const plain = Object.assign(new Store(artifacts.contents), { listRecords: undefined });
  const client = new CadreClient(stage.temporal, { artifacts: plain });
  const { deletions } = await client.prune({ olderThan: 0, remove: true, ledger });
  expect(deletions).toMatchObject([{ id: 'plain', histories: 2 }]);
});
