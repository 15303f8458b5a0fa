// Continues the stored data of the release with today's worker.
// Some results of the release are faults, such as an undo that follows the second try. The tests leave those open.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreClient } from 'cadre/client';
import type { ChatMessage } from 'cadre/http';
import { Replica } from 'cadre/knowledge';
import { jsonLines, until } from '../../support/cli';
import { TemporaryFolder } from '../../support/temporary-folder';
import { findPosition } from '../b730a9a5/script';
import { approve, collect } from '../client-steps';
import { Commands } from '../commands';
import { FILE_BATCH, LIST_BATCH, STORES, type StoreName, listGuests } from '../d0d9f378/inputs';
import { removeSleeps } from '../remove-timers';
import { Results } from '../results';
import { cleanEnvironment } from '../serving';
import { BUDGET, Installation } from './installation';
import { REFUSAL, chooseAction, joinMessages } from './script';

/** Values that the release returned while the data was stored. */
interface Seen {
  /** The messages of the open tab of the thread `retried`. */
  readonly tab: ChatMessage[];
  readonly budget: { readonly day: string; readonly calls: number };
  /** The default ids of the batches. */
  readonly batches: Record<'file' | 'list', string>;
  /** The saved values of the set `guests`. */
  readonly guests: readonly string[];
  /** A replica with changes that the team does not have. */
  readonly offline: unknown;
}

const results = new Results(join(__dirname, 'server-results.json'));

afterAll(() => results.close());

export function defineArchiveTests(store: StoreName): void {
  const archive = join(__dirname, `${store}.tar.gz`);
  const folder = new TemporaryFolder();
  const site = new Installation(folder.path, store);
  let client: CadreClient;
  let cli: Commands;
  let seen: Seen;

  /** Returns the model requests for a guest that today's code has made. */
  const requests = (guest: string) =>
    site.model.calls.map(({ request }) => request).filter((request) => findPosition(request).guest === guest);
  /** Returns the agents of these requests, with their replies. */
  const paid = (guest: string) =>
    requests(guest).map((one) => `${findPosition(one).agent} ${chooseAction(one)}`);
  /** Returns the messages of an agent's last request. */
  const sent = (guest: string, agent: string) =>
    requests(guest)
      .filter((one) => findPosition(one).agent === agent)
      .map(joinMessages)
      .at(-1);
  /** Returns the effects of both versions in order, without the compensations. */
  const effects = (guest: string) => site.effects(guest).filter((name) => !/^(hang|undo)/.test(name));
  /** Returns the compensations of both versions, sorted by name. */
  const undone = (guest: string) =>
    site
      .effects(guest)
      .filter((name) => name.startsWith('undo'))
      .toSorted();

  /** Gives a task the approval or the message that it waits for, and returns its result. */
  async function finish(id: string): Promise<unknown> {
    const task = client.task(id);
    if (id.endsWith('waits')) await task.send('go');
    if (id.endsWith('asks')) {
      const steps = Object.entries((await task.describe()).state.steps);
      await approve(client, id, steps.find(([, { kind }]) => kind === 'asking')?.[0] ?? '');
    }
    return task.result();
  }

  beforeAll(async () => {
    // With -m, the files get the current date, so that the worker keeps the streams.
    execFileSync('tar', ['-xmzf', archive, '-C', folder.path]);
    seen = JSON.parse(readFileSync(site.file('seen.json'), 'utf8')) as Seen;
    // The stored run would end an hour after its day.
    removeSleeps(site.file('data/temporal.db'), BUDGET);
    await site.startServers();
    ({ client } = site);
    cli = new Commands(folder.path, { ...cleanEnvironment(), ...site.variables }, ['--cadre', 'hotel']);
  });

  afterAll(async () => {
    await cli?.close();
    await site.close();
    folder.remove();
  });

  describe('without a worker', () => {
    test('the archive has an answer in clear text only if there is no key', () => {
      const content = execFileSync('tar', ['-xOzf', archive], { maxBuffer: 2 ** 28 });
      const answer = Buffer.from('archivist served');
      const isFound = content.includes(answer) || content.includes(answer.toString('hex'));
      expect(isFound).toBe(!STORES[store].encrypted);
    });

    test('the release has not yet undone the failed work of open tasks', () => {
      expect(['replaced-waits', 'caught-hangs', 'returned-asks'].flatMap(undone)).toEqual([]);
    });

    test.each([
      [BUDGET, 600],
      ['hotel.agent.registrar', 120],
    ])('%s is open with at least %d events', async (id, events) => {
      const { status, historyLength } = await client.temporal.workflow.getHandle(id).describe();
      expect(status.name).toBe('RUNNING');
      expect(historyLength).toBeGreaterThanOrEqual(events);
    });

    test('the client reads the saved knowledge', async () => {
      const { crdts } = await client.knowledge.read();
      expect(crdts.find(({ name }) => name === 'visits')).toMatchObject({ value: seen.guests.length });
    });
  });

  describe("with today's worker", () => {
    let greeted: Promise<unknown>;

    beforeAll(async () => {
      for (const task of ['replaced', 'caught']) await client.task(`${task}-cancelled-hangs`).cancel();
      // The command runs next to the other tests, and its own test reports a failure.
      greeted = cli.values(FILE_BATCH);
      void Promise.allSettled([greeted]);
      await site.startWorker();
    });

    describe.each([
      ['waits for an approval', 'asks', 'refund'],
      ['was killed in a tool', 'hangs', 'note'],
    ])('an agent that %s', (_title, state, tool) => {
      test.each([
        ['a replacement', 'replaced', 'waiter', 'butler'],
        ['a caught failure', 'caught', 'cook', 'clerk'],
      ])('continues after %s, and the failed work is undone once', async (_cause, task, first, second) => {
        const guest = `${task}-${state}`;
        expect(await finish(guest)).toBe(`${second} served ${guest}.`);
        expect(paid(guest)).toEqual([`${second} answer`]);
        expect(effects(guest)).toEqual(['mail', `reserve ${first}`, `reserve ${second}`, tool]);
        expect(undone(guest)).toEqual([`undo ${first}`]);
      });

      test("continues after its delegate's failure, and the failed work is undone once", async () => {
        const guest = `returned-${state}`;
        expect(await finish(guest)).toBe(`manager served ${guest}.`);
        expect(paid(guest)).toEqual(['manager answer']);
        expect(effects(guest)).toEqual(['mail', 'reserve cook', tool]);
        expect(undone(guest)).toEqual(['undo cook']);
        expect(sent(guest, 'manager')).toContain(REFUSAL);
      });

      test('keeps its recorded call after a delegate that used no write tool', async () => {
        const guest = `idle-${state}`;
        expect(await finish(guest)).toBe(`lead served ${guest}.`);
        expect(paid(guest)).toEqual(['lead answer']);
        expect(effects(guest)).toEqual([tool]);
      });

      test('continues its second call as a delegate, and remembers the first', async () => {
        const guest = `remembers-${state}`;
        expect(await finish(guest)).toBe(`host served ${guest}.`);
        expect([`${guest}-first`, guest].map(paid)).toEqual([[], ['archivist answer', 'host answer']]);
        expect([`${guest}-first`, guest].map(effects)).toEqual([['bill'], ['bill', tool]]);
        expect(sent(guest, 'archivist')).toContain(`bill served ${guest}-first.`);
      });

      test('continues after three handoffs', async () => {
        const guest = `chain-${state}`;
        expect(await finish(guest)).toBe(`porter served ${guest}.`);
        expect(paid(guest)).toEqual(['porter answer']);
        expect(effects(guest)).toEqual(['bill', tool]);
      });
    });

    test.each([
      ['replaced-waits', 'waiter', 'butler', []],
      ['caught-waits', 'cook', 'clerk', ['clerk reserve', 'clerk answer']],
    ])(
      'the task %s gets its message, and undoes the failed work once',
      async (guest, first, second, calls) => {
        expect(await finish(guest)).toBe(`${second} served ${guest}.`);
        expect(paid(guest)).toEqual(calls);
        expect(effects(guest)).toEqual(['mail', `reserve ${first}`, `reserve ${second}`]);
        expect(undone(guest)).toEqual([`undo ${first}`]);
      },
    );

    test.each([
      ['replaced-cancelled-hangs', 'waiter', 'butler'],
      ['caught-cancelled-hangs', 'cook', 'clerk'],
    ])('a cancellation of %s undoes both tries once', async (guest, first, second) => {
      await expect(finish(guest)).rejects.toMatchObject({ type: 'Cancelled' });
      expect(effects(guest)).toEqual(['mail', `reserve ${first}`, `reserve ${second}`, 'note']);
      expect(undone(guest)).toEqual([`undo ${second}`, `undo ${first}`]);
    });

    test('the last agent of a chain keeps the thread, and hands the earlier turn on', async () => {
      expect(await site.say('chain', 'guest:chain-next')).toBe('porter served chain-next.');
      expect(paid('chain-next')[0]).toBe('porter transfer_to_desk');
      expect(sent('chain-next', 'billing')).toMatch(/bill served chain-chat.*porter served chain-chat/s);
      expect(paid('chain-chat')).toEqual([]);
    });

    test('a delegate remembers its calls of an earlier turn', async () => {
      expect(await site.say('remembers', 'guest:remembers-next')).toBe('host served remembers-next.');
      expect(sent('remembers-next', 'archivist')).toMatch(
        /bill served remembers-chat-first\..*bill served remembers-chat\..*bill served remembers-next-first\./s,
      );
      expect(paid('remembers-chat')).toEqual([]);
    });

    test('a thread continues after a failed turn, and keeps its message', async () => {
      expect(await site.say('failed', 'guest:failed-next')).toBe('concierge served failed-next.');
      expect(sent('failed-next', 'concierge')).toContain('guest:failed-chat [card]');
      expect(sent('failed-next', 'concierge')).not.toContain('card 1111');
      const texts = (await site.thread('failed').messages()).map(({ text }) => text);
      expect(texts).toContain('guest:failed-fails card 2222');
      expect(site.effects('failed-fails')).toEqual(['mail', 'reserve concierge', 'undo concierge']);
      expect(paid('failed-fails')).toEqual([]);
    });

    test('a turn after a failed turn is approved in its tab, and keeps its recorded calls', async () => {
      const tab = site.openTab('retried', seen.tab);
      await tab.addToolApprovalResponse({ id: tab.lastCall?.approval?.id ?? '', approved: true });
      await until(() => tab.hasStatus('completed'));
      expect(results.problems('answer after a failed turn', tab.shown)).toEqual([]);
      expect(paid('retried-asks')).toEqual(['concierge answer']);
      expect(site.effects('retried-asks')).toEqual(['mail', 'reserve concierge', 'refund']);
    });

    describe('a batch with Zod 3 schemas and a default id', () => {
      function expectNoRepeatedWork(guests: string[]): void {
        expect(guests.map(paid)).toEqual([[], [], ['greeter answer'], ['greeter note', 'greeter answer']]);
        expect(guests.map(effects)).toEqual(guests.map(() => ['note']));
      }

      test('the same command finds it, and runs no row twice', async () => {
        expect(await greeted).toMatchObject([{ batch: seen.batches.file, rows: 4, failed: 0 }]);
        const rows = jsonLines(readFileSync(site.file('greeted.jsonl'), 'utf8'));
        expect(results.problems('rows of a batch', rows)).toEqual([]);
        expectNoRepeatedWork(listGuests('file'));
      });

      test('the same call of the client finds it, and runs no row twice', async () => {
        const batch = await client.batch(LIST_BATCH);
        expect(batch.id).toBe(seen.batches.list);
        const guests = listGuests('list');
        expect(await collect(batch)).toMatchObject(
          guests.map((guest) => ({ output: { greeting: `greeter served ${guest}.` } })),
        );
        expectNoRepeatedWork(guests);
      });
    });

    // These tests come last, because the replay of a long history can time out on a busy worker.
    test('a daily budget with a long history counts the next call', async () => {
      const day = new Date().toISOString().slice(0, 10);
      expect(await site.run('pay', 'pay-next')).toBe('teller served pay-next.');
      await until(async () => (await site.readBudget())?.reserved.calls === 0);
      const state = await site.readBudget();
      const earlier = day === seen.budget.day ? seen.budget.calls : 0;
      // Midnight may have passed during the test.
      expect(state?.day === day ? [earlier + 1] : [0, 1]).toContain(state?.used.calls);
    });

    test('replicas with long histories merge the save of a waiting task and an offline replica', async () => {
      await finish('register-waits');
      const offline = Replica.load(seen.offline);
      await client.knowledge.exchange(offline, { agent: 'registrar' });
      // An exchange reaches the other agents by gossip.
      await until(async () => (await client.knowledge.check()).agree);
      const guests = [...seen.guests, 'register-waits', 'offline'];
      expect(await site.run('audit', 'audit-next')).toEqual({
        guests: expect.arrayContaining(guests),
        visits: guests.length,
      });
      expect(offline.knowledge.counter('visits').value()).toBe(guests.length);
    });
  });
}
