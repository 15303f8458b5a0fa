// Continues the stored data of the release with today's worker.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreClient } from 'cadre/client';
import type { ChatMessage } from 'cadre/http';
import type { ScriptedRequest } from 'cadre/testing';
import { until } from '../../support/cli';
import { TemporaryFolder } from '../../support/temporary-folder';
import { approve, collect } from '../client-steps';
import { Commands } from '../commands';
import { Results } from '../results';
import { cleanEnvironment } from '../serving';
import { DELETED, IMPORTED, RECALLED, SELECTION, STORES, type StoreName, chooseOptions } from './inputs';
import { Installation } from './installation';
import { findPosition } from './script';

/** Values that the release returned while the data was stored. */
interface Seen {
  /** The messages of each open tab, by thread. */
  readonly tabs: Record<string, ChatMessage[]>;
  readonly rehearsal: { readonly id: string };
  /** `records` is the folder of the thread in the artifact store. */
  readonly deletions: readonly Record<'thread' | 'turn' | 'records', string>[];
  readonly turns: readonly [running: string, queued: string];
  /** Token of the undo by selection. */
  readonly token: string;
}

const BILL = ['bill output-available', 'data-bill'];
const results = new Results(join(__dirname, 'server-results.json'));

afterAll(() => results.close());

export function defineArchiveTests(store: StoreName): void {
  const folder = new TemporaryFolder();
  const site = new Installation(folder.path, store);
  let client: CadreClient;
  let cli: Commands;
  let seen: Seen;

  /** Returns the model requests for a guest that today's code has made. */
  const requests = (guest: string): ScriptedRequest[] =>
    site.model.calls.map(({ request }) => request).filter((request) => findPosition(request).guest === guest);
  /** Returns the numbers of these requests in their conversation. */
  const paid = (guest: string): number[] => requests(guest).map((request) => findPosition(request).answer);
  const sent = (guest: string): string => JSON.stringify(requests(guest).at(-1)?.body);
  /** Returns the effects of both versions, in order. */
  const effects = (guest: string): string[] => site.effects(guest).filter((name) => name !== 'hang');
  const texts = async (thread: string) => (await site.thread(thread).messages()).map(({ text }) => text);
  const listed = (thread: string) => client.threads({ owner: chooseOptions(thread).owner });
  const hasRecords = async ({ records }: { records: string }): Promise<boolean> => {
    const found = client.artifacts.listRecords?.(records);
    return found !== undefined && (await collect(found)).length > 0;
  };
  const restoreTab = (thread: string) => site.openTab(thread, seen.tabs[thread]);

  beforeAll(async () => {
    // With -m, the files get the current date, so that the worker keeps the streams.
    execFileSync('tar', ['-xmzf', join(__dirname, `${store}.tar.gz`), '-C', folder.path]);
    seen = JSON.parse(readFileSync(site.file('seen.json'), 'utf8')) as Seen;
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
    test('the archive has a title in clear text only if there is no key', () => {
      const content = execFileSync('tar', ['-xOzf', join(__dirname, `${store}.tar.gz`)], {
        maxBuffer: 2 ** 28,
      });
      const title = Buffer.from('The old bill').toString(STORES[store].postgres ? 'hex' : 'utf8');
      expect(content.includes(title)).toBe(!STORES[store].encrypted);
    });

    test('a thread lists its running turn and its queued turn', async () => {
      expect((await site.thread('busy').openTurns()).map(({ id }) => id)).toEqual(seen.turns);
    });

    test('an imported chat has its title and its messages', async () => {
      expect(await listed('imported')).toMatchObject([{ id: 'imported', title: 'The old bill' }]);
      expect(await texts('imported')).toEqual(['What do I owe?', 'You owe 80 euros.']);
      expect(results.problems('imported', await site.handler.messages({ thread: 'imported' }))).toEqual([]);
    });

    test('the report of the undo shows its progress', async () => {
      const [undo] = await cli.values(['show', `undo-${seen.token}`]);
      expect(undo).toMatchObject({ status: 'running', counts: { undone: 1 } });
      expect(results.problems('half-done undo', undo)).toEqual([]);
    });

    test('a killed rehearsal has its finished rows', async () => {
      // In the encrypted archives, the kill came before the second row's end was stored. 0.7.0 shows the same counts.
      const completed = store.includes('encrypted') ? 1 : 2;
      expect(await cli.values(['show', seen.rehearsal.id])).toMatchObject([
        { status: 'running', rows: 4, completed },
      ]);
    });

    test("a half-deleted thread is still in its owner's list", async () => {
      for (const id of DELETED) expect(await listed(id)).toMatchObject([{ id }]);
      expect(await Promise.all(seen.deletions.map(hasRecords))).toEqual([true, false]);
    });
  });

  describe("with today's worker", () => {
    let deleted: Promise<unknown>;
    let rehearsed: Promise<unknown>;

    beforeAll(async () => {
      // Both run next to the other tests, and their own tests report a failure.
      deleted = (async () => {
        for (const id of DELETED) await cli.values(['delete', id]);
      })();
      rehearsed = site.startRehearsal().ready();
      void Promise.allSettled([deleted, rehearsed]);
      await site.startWorker();
    });

    test('a tab with half an answer gets the whole answer once', async () => {
      const tab = restoreTab('streaming');
      await tab.resumeStream();
      await until(() => tab.hasStatus('completed'));
      expect(tab.messages).toHaveLength(2);
      expect(tab.shown).toEqual([
        ...BILL,
        'reserve output-available',
        'note output-available',
        'concierge served streaming-hangs',
      ]);
      expect(paid('streaming-hangs')).toEqual([4]);
      expect(effects('streaming-hangs')).toEqual(['bill', 'reserve', 'note']);
    });

    test('a killed turn, a queued turn and a new turn end in order', async () => {
      const thread = site.thread('busy');
      expect((await thread.send('guest:queued-notes', { id: 'queued-notes' })).id).toBe(seen.turns[1]);
      await (await thread.send('guest:last')).result();
      const guests = ['first', 'running-hangs', 'queued-notes', 'last'];
      expect(await texts('busy')).toEqual(
        guests.flatMap((guest) => [`guest:${guest}`, `concierge served ${guest}`]),
      );
      expect(guests.map(paid)).toEqual([[], [4], [1, 2], [1]]);
      expect(guests.map(effects)).toEqual([[], ['bill', 'reserve', 'note'], ['note'], []]);
      expect(sent('queued-notes')).toMatch(/served first.*bill running-hangs.*served running-hangs/);
      expect(results.problems('cost of a thread', await thread.cost())).toEqual([]);
    });

    // The clerk is a model agent, the desk calls the `act` of one, and the porter is a ToolLoopAgent.
    // Their prompts have an empty line "Your part of it:".
    test.each([
      ['clerk', 'hangs', 'note'],
      ['clerk', 'asks', 'refund'],
      ['desk', 'asks', 'refund'],
      ['porter', 'hangs', 'note'],
      ['porter', 'asks', 'refund'],
    ])('the conversation %s-%s continues, and repeats no recorded call', async (agent, state, tool) => {
      const guest = `${agent}-${state}`;
      if (state === 'asks') await approve(client, guest, agent);
      expect(await client.task(guest).result()).toBe(`${agent} served ${guest}`);
      expect(paid(guest)).toEqual([4]);
      expect(effects(guest)).toEqual(['bill', 'reserve', tool]);
      expect(sent(guest)).toMatch(new RegExp(`bill ${guest}.*reserve ${guest}.*${tool} ${guest}`));
    });

    test('prepareStep gets the recorded steps, and the model gets its earlier reasoning', () => {
      expect(sent('porter-hangs')).toContain('Step 3, after [bill, reserve, note].');
      expect(sent('porter-asks')).toContain('Step 3, after [bill, reserve, refund].');
      expect(sent('porter-asks')).not.toContain('Makes a bill');
      expect(sent('porter-asks')).toContain('Thought 3 about porter-asks');
    });

    test('a cancelled ToolLoopAgent undoes its recorded tool call', async () => {
      const task = client.task('cancelled-asks');
      await task.cancel();
      await expect(task.result()).rejects.toMatchObject({ type: 'Cancelled' });
      expect(effects('cancelled-asks')).toEqual(['bill', 'reserve', 'unreserve']);
      expect(paid('cancelled-asks')).toEqual([]);
    });

    test('a tab answers its open browser call', async () => {
      const tab = restoreTab('browser');
      await tab.addToolOutput({ tool: 'locate', toolCallId: tab.lastCall?.toolCallId ?? '', output: 'Oslo' });
      await until(() => tab.hasStatus('completed'));
      expect(tab.shown).toEqual([...BILL, 'locate output-available', 'concierge served browser-locates']);
      expect(paid('browser-locates')).toEqual([3]);
      expect(sent('browser-locates')).toContain('Oslo');
      expect(effects('browser-locates')).toEqual(['bill']);
    });

    test('a tab approves the call of a ToolLoopAgent, and its edit undoes that turn', async () => {
      const tab = restoreTab('approval');
      await tab.addToolApprovalResponse({ id: tab.lastCall?.approval?.id ?? '', approved: true });
      await until(() => tab.hasStatus('completed'));
      expect(tab.shown).toEqual([
        ...BILL,
        'reserve output-available',
        'refund output-available',
        'porter served approval-asks',
      ]);
      expect(paid('approval-asks')).toEqual([4]);

      await tab.sendMessage({ text: 'guest:edited', messageId: tab.messages[0]?.id ?? '' });
      await until(() => tab.hasStatus('completed'));
      expect(await texts('approval')).toEqual(['guest:edited', 'porter served edited']);
      expect(effects('approval-asks')).toEqual(['bill', 'reserve', 'refund', 'unreserve']);
    });

    test('a tab approves the call of an open job, and gets one notice', async () => {
      const tab = restoreTab('job');
      await tab.resumeStream();
      await until(() => tab.jobs[0]?.approvals.length === 1);
      expect(results.problems('open job', tab.jobs)).toEqual([]);
      await tab.connection.respond('job', { id: tab.jobs[0]?.approvals[0]?.id ?? '', approved: true });
      await until(() => tab.messages.length === 3 && tab.hasStatus('completed'));
      expect(results.problems('notice', tab.lastMessage?.metadata)).toEqual([]);
      expect(await site.thread('job').jobs()).toMatchObject([{ name: 'accountant', status: 'completed' }]);
      expect(await texts('job')).toHaveLength(3);
      expect([paid('job-asks'), paid('job-starts')]).toEqual([[4], [3]]);
      expect(sent('job-starts')).toContain('accountant served job-asks');
      expect(effects('job-asks')).toEqual(['bill', 'reserve', 'refund']);
    });

    test('an imported chat is not imported twice, and a tab continues it and regenerates', async () => {
      expect(await site.thread('imported').append(IMPORTED)).toEqual({ added: 0 });
      const tab = site.openTab('imported', await site.handler.messages({ thread: 'imported' }));
      await tab.sendMessage({ text: 'guest:returns' });
      await until(() => tab.hasStatus('completed'));
      await tab.regenerate();
      await until(() => tab.hasStatus('completed'));
      expect(tab.shown).toEqual(['concierge served returns']);
      expect(await texts('imported')).toHaveLength(4);
      expect(paid('returns')).toEqual([1, 1]);
      for (const text of ['What do I owe?', 'Room 12', 'Invoice 7', 'You owe 80 euros.'])
        expect(sent('returns')).toContain(text);
      expect(await listed('imported')).toMatchObject([{ title: 'The old bill' }]);
    });

    test('an undo by selection finishes its confirmed list, newest first', async () => {
      await until(() => effects('rooms').length >= RECALLED.length);
      const report = await (await client.undo(SELECTION, { token: seen.token })).result();
      expect(results.problems('finished undo', report)).toEqual([]);
      expect(effects('rooms')).toEqual(RECALLED.toReversed());
      expect(RECALLED.map(effects)).toEqual(RECALLED.map(() => ['book', 'charge', 'repay', 'release']));
      expect(effects('after-preview')).toEqual(['book', 'charge']);
    });

    // An unfinished rehearsal continues only for 20 hours, and only with the release that began it.
    test('the task of a killed rehearsal is rehearsed again, without an effect', async () => {
      expect(await rehearsed).toMatchObject({ report: { compared: 4, pending: 0, changed: 1 } });
      expect(paid('rehearsed')).toEqual([1, 2, 3, 4]);
      expect(effects('rehearsed')).toEqual(['bill', 'reserve', 'note']);
    });

    test('a repeated deletion removes the rest of a thread, and frees its id', async () => {
      await deleted;
      expect(await Promise.all(seen.deletions.map(hasRecords))).toEqual([false, false]);
      for (const { thread, turn } of seen.deletions) {
        expect(await listed(thread)).toEqual([]);
        await expect(client.temporal.workflow.getHandle(turn).describe()).rejects.toMatchObject({
          name: 'WorkflowNotFoundError',
        });
        await (await site.thread(thread).send('guest:again')).result();
        expect(await texts(thread)).toEqual(['guest:again', 'concierge served again']);
        expect(sent('again')).not.toContain('erased');
      }
    });
  });
}
