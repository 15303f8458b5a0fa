// Pauses a sender and a deletion of the same thread before their writes to the store and to Temporal.
import type { Client } from '@temporalio/client';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { connect } from '../../../src/client/connection/connection';
import { listRuns } from '../../../src/client/workflow-runs';
import { threadKey, turnId } from '../../../src/core/thread/turn';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { until } from '../../support/cli';
import { SOAK } from '../../support/size';
import { type Stage, startStage } from './stage';
import { Store } from './store';

export const artifacts = new Store();
export const ledger = new MemoryLedger();
const connections: Client[] = [];
export let stage: Stage;

function makeEvent(): { readonly fired: Promise<void>; readonly fire: () => void } {
  let fire!: () => void;
  return { fired: new Promise((resolve) => (fire = resolve)), fire };
}

/** Returns a client that pauses before its write with the number `point`, from 1. */
export async function connectPausing(point: number) {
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

export const open = (id: string, client = stage.client) => client.thread(id, { agent: 'caller', owner: id });
const isStored = (text: string): boolean =>
  [...artifacts.contents.values()].some((content) => Buffer.from(content).includes(text));
export const send = (id: string, age: 'old' | 'new', client?: CadreClient) =>
  open(id, client).send(`${age} ${id}.`, {
    id: age,
    files: [new File([`${age} ${id}. file`], 'a.txt', { type: 'text/plain' })],
  });

export async function prepare(ids: readonly string[]): Promise<void> {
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

/** Tries the given points, or all with `--soak`. Returns the distinct outcomes of the deletions. */
export async function raceAt(
  given: readonly number[] | 'all',
  toPoints: (point: number) => Points,
): Promise<string[]> {
  const outcomes = new Set<string | undefined>();
  const few = SOAK ? 'all' : given;
  let next = 1;
  for (;;) {
    const points = (few === 'all' ? Array.from({ length: 6 }, () => next++) : few).map(toPoints);
    const ids = points.map((pair) => pair.join('-'));
    await prepare(ids);
    const results = await Promise.all(points.map(race));
    for (const { outcome } of results) outcomes.add(outcome);
    await stage.settled(...results.flatMap(({ turn }) => turn ?? []));
    await expectErasable(ids.filter((_, index) => results[index]?.turn));
    if (few !== 'all' || outcomes.has(undefined)) break;
  }
  return [...outcomes].filter((outcome) => outcome !== undefined).sort();
}

/** Deletes a thread, and runs `work` before or after the removal of its transcript. */
export async function deleteWith(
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

/** Starts the server for the tests of a file, and resets the state between them. */
export function useStage(): void {
  beforeAll(async () => void (stage = await startStage(artifacts, ledger)));
  afterAll(() => stage.close());
  afterEach(async () => {
    jest.restoreAllMocks();
    artifacts.contents.clear();
    for (const { connection } of connections.splice(0)) await connection.close();
  });
}
