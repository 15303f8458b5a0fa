// Continues the stored data of the release with today's worker.
// Some results of the release are faults, such as a replaced agent that is not undone. The tests leave those open.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreClient } from 'cadre/client';
import type { ChatMessage } from 'cadre/http';
import type { ScriptedRequest } from 'cadre/testing';
import { jsonLines, until } from '../../support/cli';
import { TemporaryFolder } from '../../support/temporary-folder';
import { approve, collect } from '../client-steps';
import { Commands } from '../commands';
import { removeSleeps } from '../remove-timers';
import { Results } from '../results';
import { cleanEnvironment } from '../serving';
import { FILE_BATCH, LIST_BATCH, STORES, type StoreName, TENANT, listGuests } from './inputs';
import { Installation } from './installation';
import { FIRST_HALF, findPosition } from './script';

/** Values that the release returned while the data was stored. */
interface Seen {
  /** The messages of each open tab, by thread. */
  readonly tabs: Record<string, ChatMessage[]>;
  /** The saved values of the register `suite`. */
  readonly prices: readonly number[];
  /** The default ids of the batches. */
  readonly batches: Record<'file' | 'list', string>;
  /** The token limit of the request that repeated a cut-off call. */
  readonly doubledLimit: number;
}

interface Audit {
  readonly prices: readonly number[];
  readonly appraisals: number;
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
  const requests = (guest: string): ScriptedRequest[] =>
    site.model.calls.map(({ request }) => request).filter((request) => findPosition(request).guest === guest);
  /** Returns the agents of these requests, with the numbers of the requests in their conversations. */
  const paid = (guest: string): string[] =>
    requests(guest)
      .map(findPosition)
      .map(({ agent, answer }) => `${agent} ${answer}`);
  const sent = (guest: string): string => JSON.stringify(requests(guest).at(-1)?.body);
  /** Returns the effects of both versions in order, without those in `ignored`. */
  const effects = (guest: string, ...ignored: string[]): string[] =>
    site.effects(guest).filter((name) => name !== 'hang' && !ignored.includes(name));
  const texts = async (thread: string) => (await site.thread(thread).messages()).map(({ text }) => text);
  const restoreTab = (thread: string) => site.openTab(thread, seen.tabs[thread]);
  const readMemory = (user: string) => client.knowledge.per('user.id', user, { tenant: TENANT }).read();
  const appraise = async (room: string, prices: number[] = []) =>
    (await (await client.start('appraise', { room, prices, waits: false })).result()) as Audit;

  beforeAll(async () => {
    // With -m, the files get the current date, so that the worker keeps the streams.
    execFileSync('tar', ['-xmzf', archive, '-C', folder.path]);
    seen = JSON.parse(readFileSync(site.file('seen.json'), 'utf8')) as Seen;
    // The time limit of both votes has passed. Only that of `vote-late` fires.
    removeSleeps(site.file('data/temporal.db'), 'vote-open');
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
    test("the archive has a user's fact in clear text only if there is no key", () => {
      const content = execFileSync('tar', ['-xOzf', archive], { maxBuffer: 2 ** 28 });
      const fact = Buffer.from('Fact of ada-learns');
      const isFound = content.includes(fact) || content.includes(fact.toString('hex'));
      expect(isFound).toBe(!STORES[store].encrypted);
    });

    test('an open vote has its two ballots', async () => {
      const { vote } = (await client.task('vote-open').describe()).state.steps;
      const choices = vote?.kind === 'voting' ? vote.ballots.map(({ choice }) => choice) : [];
      expect(new Set(choices)).toEqual(new Set(['refuse', 'upgrade']));
    });

    test('the budget of a thread has the reservation of its stopped call', async () => {
      const accounts = (await client.budgets.list()).filter(({ account }) => account.startsWith('task.'));
      expect(accounts).toMatchObject([{ state: { used: { calls: 1 } } }]);
      // After a day, the reservation is listed as unseen.
      expect(accounts.map(({ state }) => state.reserved.calls + state.unseen.calls)).toEqual([1]);
    });

    test('a user of a tenant has a memory, but no thread', async () => {
      expect(await client.threads({ owner: 'ada' })).toEqual([]);
      const { crdts } = await readMemory('ada');
      expect(crdts).toMatchObject([{ name: 'facts', value: ['Fact of ada-learns'] }]);
    });

    test('a half-done batch has its finished rows', async () => {
      const status = await (await client.openBatch(seen.batches.file))?.status();
      expect(status).toMatchObject({ status: 'running', rows: 4, completed: 2, failed: 0 });
    });
  });

  describe("with today's worker", () => {
    let greeted: Promise<unknown>;
    let deleted: Promise<unknown>;

    beforeAll(async () => {
      await client.task('cancelled-hangs').cancel();
      // The commands run next to the other tests, and their own tests report a failure.
      greeted = cli.values(FILE_BATCH);
      deleted = Promise.allSettled([greeted]).then(() => cli.values(['delete', 'deleted']));
      void Promise.allSettled([deleted]);
      await site.startWorker();
    });

    test('an open vote keeps its ballots, and asks only the missing voter', async () => {
      const decision = await client.task('vote-open').result();
      expect(decision).toMatchObject({ choice: 'upgrade', by: 'quorum' });
      expect(results.problems('vote', decision)).toEqual([]);
      expect(paid('vote-open')).toEqual(['owner 1']);
    });

    test('a vote whose time limit passed without a worker ends, and asks no voter twice', async () => {
      const outcome = await client
        .task('vote-late')
        .result()
        .then(
          () => 'decided',
          (error: { details: { failed: { failure: { type: string } } } }) =>
            error.details.failed.failure.type,
        );
      expect(['decided', 'VoteUndecided']).toContain(outcome);
      expect(paid('vote-late').filter((call) => call !== 'owner 1')).toEqual([]);
    });

    // The manager's recorded calls include the result of the cashier, whose write has failed.
    test.each([
      ['hangs', 'note'],
      ['asks', 'refund'],
    ])('a delegate that %s continues, and then its caller', async (state, tool) => {
      const guest = `delegate-${state}`;
      if (state === 'asks') await approve(client, guest, 'manager.clerk');
      expect(await client.task(guest).result()).toBe(`manager served ${guest}`);
      expect(paid(guest)).toEqual(['clerk 3', 'manager 3']);
      expect(effects(guest)).toEqual(['wire', 'reserve', tool]);
      expect(sent(guest)).toMatch(/cashier served.*clerk served/);
    });

    test('the agent that took over in a handoff continues', async () => {
      expect(await client.task('handoff-hangs').result()).toBe('porter served handoff-hangs');
      expect(paid('handoff-hangs')).toEqual(['porter 3']);
      expect(effects('handoff-hangs')).toEqual(['bill', 'reserve', 'note']);
      expect(sent('handoff-hangs')).toMatch(/bill handoff-hangs.*reserve handoff-hangs.*note handoff-hangs/);
    });

    test('a tab with half an answer after a handoff gets the rest, and the new agent keeps the thread', async () => {
      const tab = restoreTab('handoff');
      await tab.resumeStream();
      await until(() => tab.hasStatus('completed'));
      expect(tab.messages).toHaveLength(2);
      expect(results.problems('answer after a handoff', tab.shown)).toEqual([]);
      expect(paid('chat-hangs')).toEqual(['porter 3']);
      expect(effects('chat-hangs')).toEqual(['bill', 'reserve', 'note']);
      await tab.sendMessage({ text: 'guest:returns' });
      await until(() => tab.hasStatus('completed'));
      expect(tab.shown.at(-1)).toBe('porter served returns');
      expect(paid('returns')).toEqual(['porter 1', 'porter 2']);
    });

    test('a step that was killed while it continued a cut-off text keeps the first half', async () => {
      expect(await client.task('cut-stalls').result()).toBe(`${FIRST_HALF}writer served cut-stalls`);
      expect(paid('cut-stalls')).toEqual(['writer 3']);
      expect(effects('cut-stalls')).toEqual(['reserve']);
    });

    test('a step with a recorded call after a cut-off text continues', async () => {
      expect(await client.task('cut-hangs').result()).toContain('writer served cut-hangs');
      expect(paid('cut-hangs')).toEqual(['writer 4']);
      expect(effects('cut-hangs')).toEqual(['reserve', 'note']);
    });

    test('a step that was killed while it repeated a cut-off call keeps the higher limit', async () => {
      expect(await client.task('doubled-stalls').result()).toBe('poet served doubled-stalls');
      expect(paid('doubled-stalls')).toEqual(['poet 2']);
      expect(requests('doubled-stalls')[0]?.maxOutputTokens).toBe(seen.doubledLimit);
      expect(effects('doubled-stalls')).toEqual(['reserve']);
    });

    test('a turn that was killed after a cut-off text ends with that text, and keeps its effect', async () => {
      await until(async () => (await site.thread('story').openTurns()).length === 0);
      expect(await texts('story')).toEqual([
        'guest:story-stalls',
        expect.stringContaining(FIRST_HALF.trim()),
      ]);
      expect(paid('story-stalls').filter((call) => call !== 'writer 3')).toEqual([]);
      expect(effects('story-stalls')).toEqual(['reserve']);
    });

    test.each([
      ['mcp-stalls', 'librarian 2', ['find']],
      ['mcp-hangs', 'librarian 3', ['find', 'note']],
      ['mcp-asks', 'librarian 3', ['find', 'refund']],
    ])('the step %s continues with its recorded MCP result', async (guest, call, done) => {
      if (guest === 'mcp-asks') await approve(client, guest, 'librarian');
      expect(await client.task(guest).result()).toBe(`librarian served ${guest}`);
      expect(paid(guest)).toEqual([call]);
      expect(effects(guest)).toEqual(done);
      expect(sent(guest)).toContain(`The book of ${guest} is on shelf 4.`);
    });

    test('a replacement by skill continues with its idempotency key and its recorded effect', async () => {
      expect(await client.task('taxi-hangs').result()).toBe('south taxi-hangs');
      expect(effects('taxi-hangs', 'unnorth')).toEqual(['north', 'south']);
      const [key] = effects('keys-taxi-hangs');
      expect(effects('keys-taxi-hangs')).toEqual([key, key]);
    });

    test('a cancelled replacement is undone once', async () => {
      await expect(client.task('cancelled-hangs').result()).rejects.toMatchObject({ type: 'Cancelled' });
      expect(effects('cancelled-hangs', 'unnorth')).toEqual(['north', 'south', 'unsouth']);
    });

    test('a model agent that replaced another by skill continues', async () => {
      expect(await client.task('dinner-hangs').result()).toBe('butler served dinner-hangs');
      expect(paid('dinner-hangs')).toEqual(['butler 3']);
      expect(effects('dinner-hangs')).toEqual(['mail', 'order', 'note']);
    });

    test('a fallback agent continues', async () => {
      expect(await client.task('tour-hangs').result()).toBe('helper served tour-hangs');
      expect(paid('tour-hangs')).toEqual(['helper 3']);
      expect(effects('tour-hangs', 'unagency')).toEqual(['agency', 'order', 'note']);
    });

    test('a thread with a stopped turn continues, and its cost includes the earlier turns', async () => {
      const thread = site.thread('stopped');
      expect(await (await thread.send('guest:stopped-next')).result()).toBe('concierge served stopped-next');
      expect(['stopped-first', 'stopped-story', 'stopped-next'].map(paid)).toEqual([[], [], ['concierge 1']]);
      expect(sent('stopped-next')).toContain('concierge served stopped-first');
      // Each completed call costs 120 millionths of a dollar. The stopped call has only an estimate.
      expect((await thread.cost()).total.microUsd).toBeGreaterThan(240);
    });

    test.each([
      ['approved', true, 'refund output-available', ['reserve', 'refund']],
      ['denied', false, 'refund output-denied', ['reserve']],
    ])('an abandoned approval can still be %s in its tab', async (thread, approved, shown, done) => {
      const tab = restoreTab(thread);
      await tab.addToolApprovalResponse({ id: tab.lastCall?.approval?.id ?? '', approved });
      await until(() => tab.hasStatus('completed'));
      expect(tab.shown).toEqual(['reserve output-available', shown, `concierge served ${thread}-asks`]);
      expect(paid(`${thread}-asks`)).toEqual(['concierge 3']);
      expect(effects(`${thread}-asks`)).toEqual(done);
    });

    test("the first chat of a user gets the tenant's memory", async () => {
      await (await site.thread('ada').send('guest:ada-returns')).result();
      expect(requests('ada-returns')[0]?.system).toContain('Fact of ada-learns');
      expect(sent('ada-returns')).not.toContain('Fact of bob');
    });

    test('a saved register keeps its values, and a new assignment replaces them', async () => {
      expect(await appraise('attic')).toEqual({ prices: [20], appraisals: 1 });
      expect(await appraise('suite')).toEqual({
        prices: expect.arrayContaining([...seen.prices]),
        appraisals: 2,
      });
      await appraise('suite', [70]);
      expect(await appraise('suite')).toEqual({ prices: [70], appraisals: 3 });
    });

    test('a waiting task saves its parallel assignments over a saved value', async () => {
      const task = client.task('cellar-waits');
      await task.send('checked');
      const audit = (await task.result()) as unknown as Audit;
      expect(audit.prices.toSorted((a, b) => a - b)).toEqual([30, 50]);
      const saved = await appraise('cellar');
      expect([[30], [50], [30, 50]]).toContainEqual(saved.prices.toSorted((a, b) => a - b));
      expect(saved.appraisals).toBe(3);
      expect(effects('cellar').toSorted()).toEqual(['appraise 10', 'appraise 30', 'appraise 50']);
    });

    describe('a batch with a default id', () => {
      function expectNoRepeatedWork(guests: string[]): void {
        expect(guests.map(paid)).toEqual([[], [], ['greeter 2'], ['greeter 1', 'greeter 2']]);
        expect(guests.map((guest) => effects(guest))).toEqual(guests.map(() => ['note']));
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
          guests.map((guest) => ({ output: `greeter served ${guest}` })),
        );
        expectNoRepeatedWork(guests);
      });
    });

    test('a thread with an abandoned approval is deleted without running the call', async () => {
      await deleted;
      expect(await client.threads({ owner: 'deleted' })).toEqual([]);
      expect(await texts('deleted')).toEqual([]);
      expect(paid('deleted-asks')).toEqual([]);
      expect(effects('deleted-asks', 'unreserve')).toEqual(['reserve']);
    });

    test('an erasure that names the tenant removes a memory without a chat', async () => {
      await Promise.allSettled([deleted]);
      expect((await readMemory('bob')).crdts).toHaveLength(1);
      await cli.values(['erase', '--owner', 'bob', '--memory', 'user.id=bob', '--tenant', TENANT, '--yes']);
      expect((await readMemory('bob')).crdts).toEqual([]);
      expect((await readMemory('ada')).crdts).toHaveLength(1);
    });
  });
}
