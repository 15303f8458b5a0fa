// Continues the stored data of the release with today's worker.
// Some results of the release are faults, such as a lost change in the callback of `once`. The tests leave those open.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreClient } from 'cadre/client';
import type { ChatMessage } from 'cadre/http';
import { until } from '../../support/cli';
import { TemporaryFolder } from '../../support/temporary-folder';
import { findPosition } from '../b730a9a5/script';
import { joinMessages } from '../bc352c14/script';
import { approve } from '../client-steps';
import { STORES, type StoreName } from '../d0d9f378/inputs';
import { Results } from '../results';
import { Installation } from './installation';
import { SUMMARY, chooseAction } from './script';

/** Values that the release returned while the data was stored. */
interface Seen {
  /** The messages of the open tab of the thread `summary`. */
  readonly tab: ChatMessage[];
  /** The ids of the open turns of the guarded threads. */
  readonly turns: Record<'asks' | 'hangs', string>;
  /** The term of the killed leader. */
  readonly term: number;
}

const STATES = [
  ['waits for an approval', 'asks', 'refund'],
  ['was killed in a tool', 'hangs', 'charge'],
] as const;

const results = new Results(join(__dirname, 'server-results.json'));

afterAll(() => results.close());

export function defineArchiveTests(store: StoreName): void {
  const archive = join(__dirname, `${store}.tar.gz`);
  const folder = new TemporaryFolder();
  const site = new Installation(folder.path, store);
  let client: CadreClient;
  let seen: Seen;

  /** Returns the model requests for a guest that today's code has made. */
  const requests = (guest: string) =>
    site.model.calls.map(({ request }) => request).filter((request) => findPosition(request).guest === guest);
  /** Returns the agents of these requests, with their replies. */
  const paid = (guest: string) =>
    requests(guest).map((one) => `${findPosition(one).agent} ${chooseAction(one)}`);
  /** Returns the messages of the first of these requests. */
  const sent = (guest: string) => requests(guest).map(joinMessages)[0];
  /** Returns the effects of both versions, in order. */
  const effects = (guest: string) => site.effects(guest).filter((name) => name !== 'hang');

  /** Returns the saved values of a collection: the team's, and that of the user. */
  async function readSaved(user: string, name: string): Promise<unknown[]> {
    const reports = await Promise.all([
      client.knowledge.read(),
      client.knowledge.per('user.id', user).read(),
    ]);
    return reports.map(({ crdts }) => crdts.find((one) => one.name === name)?.value);
  }

  /** Checks that each write of a task was saved once, for the team and for the user. */
  async function expectSaved(id: string, total: number, authors: string[]): Promise<void> {
    expect(await readSaved(id, `${id} total`)).toEqual([total, total]);
    for (const log of await readSaved(id, `${id} authors`))
      expect((log as string[]).toSorted()).toEqual(authors.toSorted());
    // Any author's value may win.
    for (const owner of await readSaved(id, `${id} owner`)) expect(authors).toContain(owner);
  }

  async function expectFacts(user: string, authors: string[]): Promise<void> {
    const [, facts] = await readSaved(user, 'facts');
    expect((facts as string[]).toSorted()).toEqual(authors.map((author) => `Fact of the ${author}`));
  }

  /** The change in the callback of `once` may be lost, but must not count twice. */
  async function expectAtMostOneCharge(guest: string): Promise<void> {
    const [charges = 0] = await readSaved(guest, `${guest} charges`);
    expect([0, 1]).toContain(charges);
  }

  /** Gives a task the approval that it waits for, and returns its result. Fails at once if a step needs attention. */
  async function finish(id: string, asks = id.endsWith('asks')): Promise<unknown> {
    if (asks) await approve(client, id, (await site.findAskingStep(id)) ?? '');
    const result = client.task(id).result();
    let hasEnded = false;
    void Promise.allSettled([result]).then(() => (hasEnded = true));
    let parked: unknown[] = [];
    await until(async () => {
      const { steps } = (await client.task(id).describe()).state;
      parked = Object.entries(steps).filter(([, { kind }]) => kind === 'parked');
      return hasEnded || parked.length > 0;
    });
    expect(parked).toEqual([]);
    return result;
  }

  beforeAll(async () => {
    // With -m, the files get the current date, so that the worker keeps the streams.
    execFileSync('tar', ['-xmzf', archive, '-C', folder.path]);
    seen = JSON.parse(readFileSync(site.file('seen.json'), 'utf8')) as Seen;
    await site.startServers();
    ({ client } = site);
  });

  afterAll(async () => {
    await site.close();
    folder.remove();
  });

  describe('without a worker', () => {
    test('the archive has an answer in clear text only if there is no key', () => {
      const content = execFileSync('tar', ['-xOzf', archive], { maxBuffer: 2 ** 28 });
      // The tab in `seen.json` has answers of the concierge, but none of the porter.
      const answer = Buffer.from('porter served');
      const isFound = content.includes(answer) || content.includes(answer.toString('hex'));
      expect(isFound).toBe(!STORES[store].encrypted);
    });

    test('the client reads the knowledge of a completed task, and none of an open task', async () => {
      await expectSaved('code-done', 10_111, ['lead', 'scout', 'porter', 'closing']);
      expect(await readSaved('code-asks', 'code-asks total')).toEqual([undefined, undefined]);
    });
  });

  describe("with today's worker", () => {
    beforeAll(async () => {
      await client.task('code-cancelled-asks').cancel();
      await site.startWorker();
    });

    describe.each(STATES)('an agent that %s', (_title, state, tool) => {
      test('returns to a lead in code, which still reads what it read before', async () => {
        const guest = `code-${state}`;
        expect(await finish(guest)).toEqual({ read: [1, 1], answer: `porter served ${guest}.` });
        expect(paid(guest)).toEqual(['porter answer']);
        expect(effects(guest)).toEqual(['scout', 'jot porter', tool]);
        await expectSaved(guest, 10_111, ['lead', 'scout', 'porter', 'closing']);
        await expectFacts(guest, ['foreman', 'porter', 'scout']);
        await expectAtMostOneCharge(guest);
      });

      test('returns to a delegate in code, which still reads what it read before', async () => {
        const guest = `nested-${state}`;
        expect(await finish(guest)).toEqual({ read: [1, 1], answer: `porter served ${guest}.` });
        expect(paid(guest)).toEqual(['porter answer']);
        expect(
          results.problems(
            'values that both callers have read',
            /read:([\d,]+)/.exec(sent(guest) ?? '')?.[1],
          ),
        ).toEqual([]);
        expect(effects(guest)).toEqual(['scout', 'jot porter', tool]);
        await expectSaved(guest, 11_111, ['lead', 'scout', 'deputy', 'porter', 'closing']);
        await expectFacts(guest, ['foreman', 'porter', 'scout']);
      });

      test('returns to a lead in code, which then makes new calls', async () => {
        const guest = `mixed-${state}`;
        expect(await finish(guest)).toEqual([1, 1]);
        expect(paid(guest)).toEqual(['porter answer']);
        expect(effects(guest)).toEqual(['scout', 'jot porter', tool, 'inspector', 'inspector']);
        await expectSaved(guest, 12_111, ['lead', 'scout', 'porter', 'deputy', 'closing', 'deputy']);
        await expectFacts(guest, ['porter', 'scout']);
      });

      test('returns to a model agent, and both keep their recorded calls', async () => {
        const guest = `model-${state}`;
        expect(await finish(guest)).toBe(`manager served ${guest}.`);
        expect(paid(guest)).toEqual(['porter answer', 'manager answer']);
        expect(effects(guest)).toEqual(['jot lead', 'scout', 'jot porter', tool]);
        await expectSaved(guest, 111, ['lead', 'scout', 'porter']);
        await expectFacts(guest, ['manager', 'porter', 'scout']);
      });

      test('continues after a handoff, and the changes of both agents are saved', async () => {
        const guest = `handoff-${state}`;
        expect(await finish(guest)).toBe(`valet served ${guest}.`);
        expect(paid(guest)).toEqual(['valet answer']);
        expect(effects(guest)).toEqual(['jot lead', 'jot porter', tool]);
        await expectSaved(guest, 101, ['lead', 'porter']);
      });

      test.each([
        ['a replacement', 'replaced', 'waiter', 'butler'],
        ['a caught failure', 'caught', 'cook', 'clerk'],
      ])('continues after %s, and the early undo is not repeated', async (_cause, task, first, second) => {
        const guest = `${task}-${state}`;
        expect(await finish(guest)).toBe(`${second} served ${guest}.`);
        expect(paid(guest)).toEqual([`${second} answer`]);
        expect(effects(guest)).toEqual([`reserve ${first}`, `undo ${first}`, `reserve ${second}`, tool]);
      });

      test('continues a call with a conversation, and the next turn knows both earlier ones', async () => {
        const guest = `guarded-${state}`;
        expect(await finish(seen.turns[state], state === 'asks')).toBe(`concierge served ${guest}.`);
        expect([`${guest}-first`, guest].map(paid)).toEqual([[], ['concierge answer']]);
        expect(effects(guest)).toEqual(['mail', tool]);
        expect(await site.say(guest, `guest:${guest}-next`)).toBe(`concierge served ${guest}-next.`);
        expect(sent(`${guest}-next`)?.match(/guest:\S+ \[card\]/g)).toEqual([
          `guest:${guest}-first [card]`,
          `guest:${guest} [card]`,
        ]);
        expect(sent(`${guest}-next`)).not.toMatch(/card \d/);
      });
    });

    test('a cancelled lead saves nothing for its user, and counts no change twice', async () => {
      const guest = 'code-cancelled-asks';
      await expect(finish(guest, false)).rejects.toMatchObject({ type: 'Cancelled' });
      expect([paid(guest), effects(guest)]).toEqual([[], ['scout', 'jot porter']]);
      const [team = 0, user] = await readSaved(guest, `${guest} total`);
      expect(String(team)).toMatch(/^[01]+$/);
      expect(user).toBeUndefined();
    });

    test('an agent in code reads the record of a `once` whose callback changed knowledge', async () => {
      const guest = 'once-hangs';
      expect(await finish(guest)).toBe(`Receipt of ${guest}`);
      expect(effects(guest)).toEqual(['charge']);
      await expectSaved(guest, 1, ['lead']);
      await expectAtMostOneCharge(guest);
    });

    test('a map continues after a step that wrote knowledge, and each row is saved once', async () => {
      expect(await finish('map')).toEqual({ completed: 3, failed: 0 });
      const rows = ['map-1', 'map-2-hangs', 'map-3'];
      expect(rows.map(paid)).toEqual([
        [],
        ['porter answer'],
        ['porter jot', 'porter remember', 'porter answer'],
      ]);
      expect(['map', ...rows].map(effects)).toEqual([
        ['scout'],
        ['jot porter'],
        ['jot porter', 'charge'],
        ['jot porter'],
      ]);
      await expectSaved('map', 3310, ['scout', ...rows.flatMap(() => ['deputy', 'porter'])]);
    });

    test('an early undo that was killed runs before the second try', async () => {
      const guest = 'caught-undoing';
      expect(await finish(guest)).toBe(`clerk served ${guest}.`);
      expect(paid(guest)).toEqual(['clerk reserve', 'clerk answer']);
      expect(effects(guest)).toEqual(['reserve cook', 'undo cook', 'reserve clerk']);
    });

    test('an undo takes back the counts of a lead and its delegates', async () => {
      await (await client.task('code-done').undo()).result();
      const totals = await readSaved('code-done', 'code-done total');
      expect(totals.map((total) => total ?? 0)).toEqual([0, 0]);
    });

    test('a turn after a summary is approved in its tab, and the next turn gets the same summary', async () => {
      const tab = site.openTab('summary', seen.tab);
      await tab.addToolApprovalResponse({ id: tab.lastCall?.approval?.id ?? '', approved: true });
      await until(() => tab.hasStatus('completed'));
      expect(results.problems('answer after a summary', tab.shown)).toEqual([]);
      expect(paid('summary-asks')).toEqual(['concierge answer']);
      expect(effects('summary-asks')).toEqual(['mail', 'refund']);
      expect(await site.say('summary', 'guest:summary-next')).toBe('concierge served summary-next.');
      expect(sent('summary-next')).toContain(SUMMARY);
      expect(sent('summary-next')).not.toContain('guest:summary-first');
      expect(site.model.calls.map(({ request }) => chooseAction(request))).not.toContain('summary');
    });

    test('the election continues, and the next leader decides the vote of the killed one', async () => {
      const guest = 'vote-hangs';
      const outcome = (await finish(guest)) as { term: number };
      expect(outcome).toMatchObject({ choice: 'admit', by: 'leader', voters: 2 });
      expect(outcome.term).toBeGreaterThan(seen.term);
      expect(effects(guest)).toEqual(['ballot', 'ballot', 'decision']);
      expect((await client.leader.read()).term).toBeGreaterThanOrEqual(outcome.term);
    });

    test('no step waits for a person at the end', async () => {
      expect(await client.inbox()).toEqual([]);
    });
  });
}
