// Runs a whole deletion before each write of each writer. No worker runs, so the store has only the writers' records.
import { CadreClient } from '../../../src/assembly/cadre-client';
import { connect } from '../../../src/client/connection/connection';
import { NEW_THREAD } from '../../../src/core/thread/records';
import { threadKey, turnId } from '../../../src/core/thread/turn';
import { AnswerStore, SourceDeleted } from '../../../src/features/rehearsal/client/answer-store';
import { ThreadQueue } from '../../../src/features/thread/client/thread-queue';
import { writeBrowserResults } from '../../../src/features/thread/http/write-browser-results';
import { NoticeDelivery } from '../../../src/features/thread/worker/deliver-notices';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { ownerFolder } from '../../../src/storage/owner-folder';
import { Transcript, TurnRecords } from '../../../src/storage/thread/thread-store';
import { startDevServer } from '../../support/dev-server';
import { Store } from './store';

interface Scene {
  readonly client: CadreClient;
  readonly id: string;
  readonly queue: ThreadQueue;
  /** An ended turn. */
  readonly turn: string;
}

const RUN = '0123456789abcdef';
const said = (...ids: string[]) =>
  ids.map((id) => ({ id, role: 'user', parts: [{ type: 'text', text: id }] }));
const open = (client: CadreClient, id: string) => client.thread(id, { agent: 'desk', owner: 'ada' });

const WRITERS: Record<string, (scene: Scene) => Promise<unknown>> = {
  message: ({ client, id }) => open(client, id).submit({ text: 'late', onDelay: () => undefined }),
  edit: ({ client, id }) =>
    open(client, id).submit({
      text: 'late',
      onDelay: () => undefined,
      replaces: 'old',
      files: [new File(['late'], 'a.txt')],
    }),
  import: ({ client, id }) => open(client, id).append(said('late', 'new')),
  registration: ({ client, id }) => open(client, id).append(said('old')),
  title: ({ client, id }) => open(client, id).setTitle('late'),
  notice: ({ client, queue, turn }) =>
    new NoticeDelivery(queue, client as never)['report']({ id: 'job', name: 'dig', turn, at: 0 }, 'job', {
      text: 'late',
      notice: { job: 'job', name: 'dig', status: 'completed' },
    }),
  'applied draft': async ({ queue }) =>
    queue.write(await queue.read(), ({ store }) =>
      new Transcript(store, queue.key).addAppliedDraft({ version: { artifact: 'late' } as never, ended: 1 }),
    ),
  'browser result': ({ client, turn }) =>
    writeBrowserResults(client.task(turn), `${turn}/${RUN}`, (results) =>
      results.write('call', { output: 'late' }),
    ),
  async 'rehearsed answer'({ client, turn }) {
    const call = { ref: { task: turn } as never, folder: ownerFolder({ id: turn, run: RUN }) };
    const answers = new AnswerStore(client, { id: 'rehearsal', calls: [call] } as never);
    await answers.markSources();
    await answers.write(call, 'failure', 'late');
  },
};

let server: Awaited<ReturnType<typeof startDevServer>>;
let temporal: CadreClient['temporal'];
beforeAll(async () => {
  server = await startDevServer({
    settings: [{ key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false }],
  });
  temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
});
afterAll(async () => {
  await temporal.connection.close();
  await server.stop();
});

function unlessRefused(error: unknown): void {
  if (
    !(error instanceof SourceDeleted) &&
    !/deleted during the import|`replaces`/.test((error as Error).message)
  )
    throw error;
}

/** Returns false if the writer has no such write, or has queued a turn before it. */
async function race(writer: string, point: number, startsAgain: boolean): Promise<boolean> {
  const id = `${writer} ${point} ${startsAgain}`;
  const key = threadKey(server.namespace, 'cadre', id);
  const turn = turnId(key, 'old');
  const store = new Store();
  const other = new CadreClient(temporal, { artifacts: store });
  const thread = open(other, id);
  await other.thread(id).append(said('old'));
  await new TurnRecords(store, turn).start.write({
    kind: 'started',
    key,
    agent: 'desk',
    state: NEW_THREAD,
    task: { goal: 'old' },
  });

  async function interfere(): Promise<string[] | undefined> {
    if ((await new ThreadQueue(other, key).read()).turns.length > 0) return undefined;
    await other.delete(id, { kind: 'thread', expired: true, ledger: new MemoryLedger() });
    if (startsAgain) await thread.append(said('new')).then(() => thread.setTitle('new'));
    // The deletion of a thread without an owner cannot know the writer's announcement.
    return [...store.contents.keys()].filter((name) => startsAgain || !name.endsWith('.announced'));
  }
  let writes = 0;
  let deletion: ReturnType<typeof interfere> | undefined;
  const client = new CadreClient(temporal, {
    artifacts: new Store(store.contents, () => (++writes < point ? undefined : (deletion ??= interfere()))),
  });
  await WRITERS[writer]?.({ client, id, turn, queue: new ThreadQueue(client, key) }).catch(unlessRefused);
  const expected = await deletion;
  if (expected === undefined) return false;

  // A message starts the thread again. Files and blocks stay with a new thread until its deletion.
  const mayStay = (name: string): boolean =>
    writer === 'message' || (startsAgain && /\/blocks\/|^owners\/|^copies\//.test(name));
  const texts = [...(startsAgain ? ['new'] : []), ...(writer === 'message' ? ['late'] : [])];
  expect({
    id,
    left: [...store.contents.keys()].filter((name) => !expected.includes(name) && !mayStay(name)),
    lost: expected.filter((name) => !store.contents.has(name)),
    texts: (await thread.messages()).map(({ text }) => text),
    titles: (await other.threads({ owner: 'ada' })).map(({ title }) => title === 'new'),
  }).toEqual({ id, left: [], lost: [], texts, titles: texts.length > 0 ? [startsAgain] : [] });
  return true;
}

test.each(Object.keys(WRITERS))(
  'a late %s leaves nothing in a deleted thread, and spares a new one with its id',
  async (writer) => {
    let point = 1;
    while ((await Promise.all([race(writer, point, false), race(writer, point, true)])).includes(true))
      point += 1;
    expect(point).toBeGreaterThan(1);
  },
);
