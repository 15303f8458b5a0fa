// Continues the stored data of the release with today's worker, and the release's browser tab with today's handler.
import { execFileSync } from 'node:child_process';
import { findBatch } from '../../../src/features/batch/client/find-batch';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FileArtifactStore } from 'cadre/client';
import type { ChatMessage } from 'cadre/http';
import { until } from '../../support/cli';
import { TemporaryFolder } from '../../support/temporary-folder';
import { collect } from '../client-steps';
import { removeSleeps } from '../remove-timers';
import { Installation, ROWS, STORES, type StoreName } from './installation';
import { chooseAction } from './script';

/** Values that the release returned while the data was stored. */
interface Seen {
  /** The messages of the open tab. */
  readonly tab: ChatMessage[];
  /** The id of the killed turn. */
  readonly turn: string;
  /** The ids of the forks that ask before an agent in code and before a tool. */
  readonly forks: Record<'agent' | 'tool', string>;
}

/** Each task waits for an approval, with a part of its question. `effects` are those after a yes. */
const QUESTIONS = [
  { id: 'clerk-plain-asks', text: 'refund', effects: ['mail', 'refund'] },
  { id: 'clerk-trust-asks', text: 'pay', effects: ['browse', 'pay'] },
  { id: 'clerk-repeat-asks', text: 'mail', effects: ['mail', 'jot', 'mail'] },
  { id: 'cashier-unanswered-asks', text: 'got no answer', effects: ['debit', 'debit'] },
  { id: 'cashier-picture-asks', text: 'refund', effects: ['scan', 'refund'] },
  { id: 'host-delegate-asks', text: 'payer', effects: ['browse', 'payer'] },
  { id: 'patron-partial-asks', text: 'cook', effects: ['mail'] },
  { id: 'maid-replaced-asks', text: 'mail', effects: ['mail', 'jot'] },
  { id: 'butler-plain-asks', text: 'refund', effects: ['mail', 'refund'] },
  { id: 'steward-plain-asks', text: 'refund', effects: ['mail', 'refund'] },
];

/** Each task was killed in a read after the calls of its plan. `paid` are the model calls that are left. */
const KILLED = [
  { id: 'clerk-reused-hangs', paid: ['answer'], effects: ['mail'] },
  { id: 'clerk-denied-hangs', paid: ['refund', 'answer'], effects: [] },
  { id: 'clerk-retried-hangs', paid: ['wire', 'answer'], effects: ['wire', 'wire'] },
  { id: 'clerk-recovered-hangs', paid: ['answer'], effects: ['wire', 'mail'] },
  { id: 'butler-plain-hangs', paid: ['answer'], effects: ['mail'] },
  { id: 'steward-plain-hangs', paid: ['answer'], effects: ['mail'] },
];

/** Like {@link KILLED}, but a write is open. */
const UNFINISHED = [
  { id: 'clerk-skipped-hangs', open: 'wire', effects: ['wire'] },
  { id: 'clerk-expired-hangs', open: 'tip', effects: ['browse'] },
  { id: 'host-unfinished-hangs', open: 'cook', effects: ['mail', 'wire'] },
];

export function defineArchiveTests(store: StoreName): void {
  const folder = new TemporaryFolder();
  const site = new Installation(folder.path, store);
  const archive = join(__dirname, `${store}.tar.gz`);
  let seen: Seen;

  /** Returns the model calls that today's code has paid for, and the effects of both versions, in order. */
  function listWork(guest: string): { paid: string[]; effects: string[] } {
    return {
      paid: site.listRequests(guest).map(chooseAction),
      effects: site.effects(guest).filter((name) => name !== 'hang'),
    };
  }

  async function expectIncomplete(id: string, tool: string): Promise<void> {
    await expect(site.finish(id)).rejects.toThrow(tool);
    const { steps } = (await site.client.task(id).describe()).state;
    expect(JSON.stringify(steps)).toContain('"type":"WorkIncomplete"');
  }

  /** Waits until the task is in the inbox, and returns its entry. */
  async function findInInbox(id: string) {
    const find = async () => (await site.client.inbox()).find(({ task }) => task === id);
    await until(async () => (await find()) !== undefined);
    return (await find()) ?? Promise.reject(new Error(`${id} has left the inbox`));
  }

  beforeAll(async () => {
    // With -m, the files get the current date, so that the worker keeps the streams.
    execFileSync('tar', ['-xmzf', archive, '-C', folder.path]);
    seen = JSON.parse(readFileSync(site.file('seen.json'), 'utf8')) as Seen;
    // A further try of the failed undo would end its wait for a person, but only in the first three days.
    removeSleeps(site.file('data/temporal.db'), 'booker-broken-parked');
    await site.startServers();
    await site.startWorker();
  });

  afterAll(async () => {
    await site.close();
    folder.remove();
  });

  test('the archive has a result in clear text only if there is no key', () => {
    const content = execFileSync('tar', ['-xOzf', archive], { maxBuffer: 2 ** 28 });
    const result = Buffer.from('payer served');
    expect(content.includes(result) || content.includes(result.toString('hex'))).toBe(
      !STORES[store].encrypted,
    );
  });

  test("the team's record refuses a client with another store", async () => {
    const other = await site.connect(new FileArtifactStore(site.file('other')));
    await expect(other.thread('unfinished').messages()).rejects.toMatchObject({ type: 'StoreMismatch' });
  });

  describe('open questions', () => {
    const questions = new Map<string, object>();
    const results = new Map<string, unknown>();

    // The tasks continue in parallel, which saves time.
    beforeAll(async () => {
      const asking = (await site.client.inbox()).filter(({ task }) =>
        QUESTIONS.some(({ id }) => id === task),
      );
      await Promise.all(
        asking.map(async ({ task, step }) => {
          questions.set(task, await site.client.task(task).question(step));
          results.set(task, await site.finish(task).catch((error: unknown) => error));
        }),
      );
    });

    test.each(QUESTIONS)('$id runs its call once after a yes', ({ id, text, effects }) => {
      expect(JSON.stringify(questions.get(id))).toContain(text);
      expect(results.get(id)).toBe(`Served ${id}.`);
      expect(listWork(id)).toEqual({ paid: ['answer'], effects });
    });

    test('a question after untrusted text keeps its origin and its stored deadline', () => {
      const { about, until: deadline } = questions.get('clerk-trust-asks') as {
        about: object;
        until: number;
      };
      expect(about).toMatchObject({ untrusted: expect.stringContaining('browse') });
      expect(new Date(deadline).getUTCFullYear()).toBe(2109);
    });

    test('the approved calls of a replacement and of a delegate have run with their own input', () => {
      expect(listWork('maid-replaced-asks-reworded').effects).toEqual(['mail']);
      expect(listWork('cook-none-second').paid).toEqual(['answer']);
    });

    test('a model gets the recorded picture of a tool', () => {
      expect(site.readSent('cashier-picture-asks')).toContain('"media_type":"image/png","data":"iVBORw0KGgo');
    });

    test('an address that a model has written is not requested after a no', async () => {
      const id = 'clerk-address-asks';
      expect(await site.answer(id, 'no')).toBe(true);
      expect(await site.finish(id, 0)).toBe(`Served ${id}.`);
      expect(site.readSent(id)).toContain('A person refused this call of the tool fetch');
    });

    test('a fork repeats the effect of an agent in code only after a yes', async () => {
      expect(await site.finish(seen.forks.agent, 1)).toBe('payer served payer-none-forked.');
      expect(listWork('payer-none-forked').effects).toEqual(['payer', 'payer']);
    });

    test("a fork repeats a tool's write only after a yes", async () => {
      expect(await site.finish(seen.forks.tool, 1)).toBe('Served clerk-plain-forked.');
      expect(listWork('clerk-plain-forked')).toEqual({ paid: ['wait', 'answer'], effects: ['mail', 'mail'] });
    });
  });

  describe('ended calls', () => {
    test.each(KILLED)('$id repeats no call, and asks nothing', async ({ id, ...work }) => {
      expect(await site.finish(id)).toBe(`Served ${id}.`);
      expect(listWork(id)).toEqual(work);
    });

    test('the second try of a failed write has the idempotency key of the first', () => {
      const [first, second] = site.effects('key-of-clerk-retried-hangs');
      expect(second).toBe(first ?? 'a key');
    });

    test('the recovery check gets the stored excerpts of the failed and the completed write', () => {
      const checks = site.model.recoveryChecks.map(({ request }) => JSON.stringify(request.body));
      const own = checks.filter((check) => check.includes('clerk-recovered-hangs'));
      expect(own).toEqual([expect.stringMatching(/The wire got no confirmation.*mail served/)]);
    });

    test.each(UNFINISHED)('$id fails the final check', async ({ id, open, effects }) => {
      await expectIncomplete(id, open);
      expect(listWork(id)).toEqual({ paid: ['answer'], effects });
    });

    test('ended tasks keep the result of their final check', async () => {
      expect(await site.finish('clerk-recovered-done')).toBe('Served clerk-recovered-done.');
      await expectIncomplete('clerk-skipped-done', 'wire');
      expect(['clerk-recovered-done', 'clerk-skipped-done'].map(listWork)).toEqual([
        { paid: [], effects: ['wire', 'mail'] },
        { paid: [], effects: ['wire'] },
      ]);
    });
  });

  describe('steps that need a person', () => {
    test('an interrupted MCP write runs again only after a retry', async () => {
      const id = 'teller-interrupted-hangs';
      const parked = await findInInbox(id);
      expect(parked).toMatchObject({ kind: 'parked', failure: { type: 'OutcomeUnknown' } });
      expect(listWork(id)).toEqual({ paid: [], effects: ['debit'] });
      await site.client.task(id).resolve(parked.step, 'retry');
      expect(await site.finish(id)).toBe(`Served ${id}.`);
      expect(listWork(id)).toEqual({ paid: ['answer'], effects: ['debit', 'debit'] });
    });

    test('a failed undo continues after a retry', async () => {
      const id = 'booker-broken-parked';
      const parked = await findInInbox(id);
      expect(parked).toMatchObject({ kind: 'parked', undoing: true });
      await site.client.task(id).resolve(parked.step, 'retry');
      await expect(site.finish(id)).rejects.toThrow('The provider says no');
      expect(listWork(id)).toEqual({ paid: [], effects: ['book', 'unbook'] });
    });
  });

  test.each(['asks', 'hangs'])(
    'an agent in code that %s finds its twenty calls in the store',
    async (state) => {
      const guests = Array.from({ length: 20 }, (_, number) => `foreman-many-${state}-${number}`);
      expect(await site.finish(`foreman-many-${state}`)).toEqual(guests.map((one) => `payer served ${one}.`));
      expect(guests.map((guest) => site.effects(guest))).toEqual(guests.map(() => ['payer']));
    },
  );

  test("a tenant's task continues with that tenant's knowledge and the shared names", async () => {
    expect(await site.finish('counter-acme-asks')).toEqual([3, 4]);
    const { knowledge } = site.client;
    const reports = [knowledge.read(), knowledge.tenant('acme').read(), knowledge.tenant('globex').read()];
    expect(await Promise.all(reports)).toMatchObject([
      { crdts: [{ name: 'rooms', value: 4 }] },
      { crdts: [{ name: 'visits', value: 3 }] },
      { crdts: [{ name: 'visits', value: 1 }] },
    ]);
  });

  test('a new batch is compared with the rows of the stored one', async () => {
    const rows = [{ guest: 'new' }, { guest: ROWS[0] }];
    const { repeats } = await findBatch(site.client, { task: 'see-clerk', rows, tenant: 'acme' });
    expect(repeats?.[0]).toMatchObject({ batch: 'guests', place: 'row 2' });
  });

  test('a batch continues in its killed row', async () => {
    const batch = await site.client.openBatch('guests');
    if (batch === undefined) throw new Error('The batch is missing');
    expect(await collect(batch)).toMatchObject(ROWS.map((guest) => ({ output: `Served ${guest}.` })));
    expect(ROWS.map(listWork)).toEqual([
      { paid: [], effects: ['mail'] },
      { paid: ['answer'], effects: ['mail'] },
      { paid: ['mail', 'mail', 'wait', 'answer'], effects: ['mail'] },
    ]);
  });

  describe('chats', () => {
    test('a thread opens only for its tenant and its owner', async () => {
      const read = (tenant: string, owner: string) =>
        site.client.thread('unfinished', { tenant, owner }).messages();
      expect(await read('acme', 'ada')).toHaveLength(2);
      await expect(read('globex', 'ada')).rejects.toThrow('another tenant');
      await expect(read('acme', 'bob')).rejects.toThrow('another owner');
    });

    test('a turn with unfinished work keeps its note', async () => {
      expect((await site.readTexts('unfinished')).slice(1)).toEqual([
        'Served concierge-skipped-first.',
        expect.stringContaining('Some of the requested work was not completed.'),
      ]);
    });

    test('a killed turn continues', async () => {
      expect(await site.finish(seen.turn)).toBe('Served concierge-plain-hangs.');
      expect(listWork('concierge-plain-hangs')).toEqual({ paid: ['answer'], effects: ['mail'] });
    });

    test('a turn is approved in its tab', async () => {
      const tab = site.openTab('tab', seen.tab);
      await tab.addToolApprovalResponse({ id: tab.lastCall?.approval?.id ?? '', approved: true });
      await until(() => tab.hasStatus('completed'));
      expect(tab.shown).toEqual([
        'mail output-available',
        'refund output-available',
        'Served concierge-plain-asks.',
      ]);
      expect(listWork('concierge-plain-asks')).toEqual({ paid: ['answer'], effects: ['mail', 'refund'] });
    });

    test('a turn that replaces a stored one does not repeat its write', async () => {
      const turn = await site
        .thread('replaced')
        .send('guest:concierge-plain-replaced', { replaces: 'first' });
      expect(await site.finish(turn.id)).toBe('Served concierge-plain-replaced.');
      expect(listWork('concierge-plain-replaced').effects).toEqual(['mail']);
    });
  });

  test('no step waits for a person at the end', async () => {
    expect(await site.client.inbox()).toEqual([]);
  });
}
