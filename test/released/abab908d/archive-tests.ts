// Continues the stored data of the release with today's worker.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CadreClient, type RowResult, type TaskPart, Thread } from 'cadre/client';
import { chatHandler } from 'cadre/http';
import type { ScriptedRequest } from 'cadre/testing';
import { until } from '../../support/cli';
import { TemporaryFolder } from '../../support/temporary-folder';
import { approve, collect } from '../client-steps';
import { Results } from '../results';
import { BATCH, PHOTO, ROWS, STORES, type StoreName } from './inputs';
import { Installation } from './installation';
import { paidCalls, reply } from './script';
import * as tasks from './team/tasks';

/** Values that the client of the release returned while the data was stored. */
interface Seen {
  /** Ids of the open turns. */
  readonly summary: string;
  readonly queued: string;
  readonly handoff: string;
  /** Id of the open task of a schedule. */
  readonly scheduled: string;
  /** Live output of the task `claude-asks`. */
  readonly parts: readonly TaskPart[];
  /** Budget account of the batch. */
  readonly account: string;
  /** Time of the storing, in ms since 1970. */
  readonly at: number;
}

/** The account of a batch ends after 400 days without a message, and then starts from zero. */
const ACCOUNT_LIFETIME = 399 * 86_400_000;
const COMPLAINT = ['bill', 'booking', 'note', 'refund'];
const results = new Results(join(__dirname, 'server-results.json'));

afterAll(() => results.close());

export function defineArchiveTests(store: StoreName): void {
  const folder = new TemporaryFolder();
  const site = new Installation(folder.path, store);
  let client: CadreClient;
  let seen: Seen;

  /** Returns the model calls for a guest that today's code has made. */
  const calls = (guest: string) => paidCalls(site.model.calls).filter((call) => call.guest === guest);
  const paid = (guest: string): string[] => calls(guest).map(({ name }) => name);
  const lastRequest = (guest: string): ScriptedRequest | undefined => calls(guest).at(-1)?.request;
  /** Returns the effects of both versions, sorted because some run in parallel. */
  const effects = (guest: string): string[] =>
    site
      .effects(guest)
      .filter((name) => name !== 'hang')
      .sort();
  const problems = (name: string, value: unknown): string[] => results.problems(`${store}: ${name}`, value);

  beforeAll(async () => {
    // With their stored dates (without `-m`), the worker would remove the streams as expired.
    execFileSync('tar', ['-xzmf', join(__dirname, `${store}.tar.gz`), '-C', folder.path]);
    seen = JSON.parse(readFileSync(site.file('seen.json'), 'utf8')) as Seen;
    await site.startServers(reply);
    site.loadBucket();
    ({ client } = site);
    await site.startWorker();
  });

  afterAll(async () => {
    await site.close();
    folder.remove();
  });

  test("the database has a guest's message in clear text only if there is no key", () => {
    const isClear = readFileSync(site.file('data/temporal.db')).includes('guest:claude-asks');
    expect(isClear).toBe(!STORES[store].encrypted);
  });

  describe('model agents', () => {
    // These tests are first, because they wait for the work that the worker resumes at its start. An answer has a time limit.
    test.each([
      ['in a tool', 'gpt-refund-hangs', 'clerk served gpt-refund-hangs', ['clerk 4']],
      ['in a model call', 'claude-model-hangs', 'concierge served claude-model-hangs', ['concierge 4']],
      [
        'before its last allowed call',
        'auditor-refund-hangs',
        { guest: 'auditor-refund-hangs' },
        ['auditor 4'],
      ],
      ['after its last allowed call', 'auditor-answer-hangs', { guest: 'auditor-answer-hangs' }, []],
    ])('an agent that was killed %s repeats nothing that was recorded', async (_, guest, result, missing) => {
      expect(await client.task(guest).result()).toEqual(result);
      expect([paid(guest), effects(guest)]).toEqual([missing, COMPLAINT]);
    });

    test('the live output is unchanged, with the same cursors', async () => {
      expect(new Set(seen.parts.map(({ type }) => type))).toEqual(
        new Set(['step', 'reasoning', 'text', 'toolCall', 'toolResult', 'question']),
      );
      expect(await collect(client.task('claude-asks').parts({ follow: false }))).toMatchObject(seen.parts);
    });

    test.each([
      ['gpt-asks', 'clerk'],
      ['claude-asks', 'concierge'],
      ['steered-asks', 'concierge'],
    ])("%s: a tool's approval causes one refund and only the last model call", async (guest, agent) => {
      const task = client.task(guest);
      expect(problems(`question of ${guest}`, await task.question(agent))).toEqual([]);
      await approve(client, guest, agent);
      expect(await task.result()).toBe(`${agent} served ${guest}`);
      expect([paid(guest), effects(guest)]).toEqual([[`${agent} 4`], COMPLAINT]);
      const toolResults = lastRequest(guest)?.messages.filter(({ role }) => role === 'tool');
      expect(toolResults?.map(({ text }) => text)).toEqual(
        ['booking', 'bill', 'note', 'refund'].map((name) => expect.stringContaining(`${name} ${guest}`)),
      );
      expect(problems(`cost of ${guest}`, await task.cost())).toEqual([]);
    });

    test('Claude gets its recorded thinking blocks back', () => {
      const sent = JSON.stringify(lastRequest('claude-asks')?.body['messages']);
      expect(sent.match(/"thinking":"Thought \d/g)).toEqual([1, 2, 3].map((n) => `"thinking":"Thought ${n}`));
    });

    test('the model gets the text of task.say that was queued', () => {
      expect(lastRequest('steered-asks')?.messages.at(-1)).toMatchObject({ role: 'user', text: 'Be brief.' });
    });

    test('a reader continues from a cursor of the release, and gets no text twice', async () => {
      const from = seen.parts.at(-1)?.cursor ?? '';
      const parts = await collect(client.task('claude-asks').parts({ from }));
      const text = parts.map((part) => (part.type === 'text' ? part.text : '')).join('');
      expect(text).toBe('concierge served claude-asks');
    });

    test('an agent that waits for a delegate, and its delegate, each make only their last call', async () => {
      await approve(client, 'manager', 'manager.clerk');
      expect(await client.task('manager').result()).toBe('manager served manager');
      expect([paid('manager'), effects('manager')]).toEqual([['manager 4'], ['bill', 'book', 'booking']]);
      const delegate = 'manager-delegate-asks';
      expect([paid(delegate), effects(delegate)]).toEqual([['clerk 4'], COMPLAINT]);
      expect(lastRequest('manager')?.messages.at(-1)?.text).toContain(`clerk served ${delegate}`);
    });
  });

  describe('threads', () => {
    const thread = (id: string): Thread => client.thread(id, { agent: 'concierge' });
    const files = (guest: string) => lastRequest(guest)?.messages.flatMap((message) => message.files ?? []);
    const photo = [{ mediaType: 'image/png', data: Buffer.from(PHOTO, 'base64') }];

    test('an idle thread keeps its messages and its cost', async () => {
      const chat = chatHandler({ client: () => client, authorize: () => undefined });
      const idle = thread('idle');
      expect(idle).toBeInstanceOf(Thread);
      const read = [await idle.messages(), await idle.cost(), await chat.messages({ thread: 'idle' })];
      expect(problems('idle thread', read)).toEqual([]);
    });

    test('a repeated message returns the turn of the release', async () => {
      const turn = await thread('idle').send('guest:repeated-chats', { id: 'idle-first-chats' });
      expect(await turn.result()).toBe('concierge served idle-first-chats');
      expect([paid('repeated-chats'), paid('idle-first-chats')]).toEqual([[], []]);
    });

    test('a new turn goes to the agent that took over, with the summary and the file', async () => {
      const turn = await thread('idle').send('guest:idle-new-chats');
      expect(await turn.result()).toBe('clerk served idle-new-chats');
      expect(paid('idle-new-chats')).toEqual(['clerk 1']);
      expect(lastRequest('idle-new-chats')?.messages[0]?.text).toContain('Digest 1');
      expect(files('idle-new-chats')).toMatchObject(photo);
    });

    test('a turn that has summarised and waits for an approval continues, and the queued turn follows', async () => {
      const guest = 'summary-overflow-2-asks';
      await approve(client, seen.summary, 'answer');
      expect(await client.task(seen.summary).result()).toBe(`concierge served ${guest}`);
      expect([paid(guest), effects(guest)]).toEqual([['concierge 4'], COMPLAINT]);
      const queued = await thread('summary').send('guest:repeated-chats', { id: 'summary-queued-chats' });
      expect(queued.id).toBe(seen.queued);
      expect(await queued.result()).toBe('concierge served summary-queued-chats');
      expect(lastRequest('summary-queued-chats')?.messages[0]?.text).toContain('Digest 2');
      expect(files('summary-queued-chats')).toMatchObject(photo);
      expect(paidCalls(site.model.calls).filter(({ agent }) => agent === 'summary')).toEqual([]);
    });

    test('a turn that waits for an approval after a handoff continues with the new agent', async () => {
      const guest = 'handoff-handed-asks';
      await approve(client, seen.handoff, 'answer.clerk');
      expect(await client.task(seen.handoff).result()).toBe(`clerk served ${guest}`);
      // Both agents have read the booking.
      expect([paid(guest), effects(guest)]).toEqual([['clerk 4'], [...COMPLAINT, 'booking'].sort()]);
      await until(async () => (await thread('handoff').openTurns()).length === 0);
      const messages = await thread('handoff').messages();
      expect(messages.map(({ agent }) => agent)).toEqual([undefined, 'concierge', undefined, 'clerk']);
    });
  });

  describe('schedules', () => {
    test('apply updates only the daily schedule, once, and the paused one stays paused', async () => {
      const declared = Object.values(tasks);
      // The release dropped a daily start while the previous task was open.
      for (const change of ['update', 'none'])
        expect(await client.schedules.apply(declared)).toEqual([
          { task: 'inspect', change },
          { task: 'report', change: 'none' },
        ]);
      const listed = await client.schedules.list(declared);
      expect(listed).toMatchObject([
        { task: 'inspect', state: 'active', lastTask: expect.stringMatching(/^hotel_inspect-\d{4}-/) },
        { task: 'report', state: 'paused' },
      ]);
      // The server starts the tasks that were due since the data was stored. Their ids end with the time.
      expect((listed[0]?.lastTask ?? '') >= seen.scheduled).toBe(true);
    });

    test('the open task of a schedule continues', async () => {
      await approve(client, seen.scheduled, 'ask');
      expect(await client.task(seen.scheduled).result()).toBe('3: yes');
    });

    test('a schedule starts a new task with its stored input', async () => {
      const schedule = client.temporal.schedule.getHandle('hotel.schedule.report');
      const started = async () => (await schedule.describe()).info.recentActions.map(({ action }) => action);
      const { length } = await started();
      await schedule.trigger();
      await until(async () => (await started()).length > length);
      expect(await client.task((await started()).at(-1)?.workflow.workflowId ?? '').result()).toBe(
        'reported',
      );
    });
  });

  describe('the half-done batch', () => {
    let rows: RowResult[];

    beforeAll(async () => {
      rows = await collect(await client.batch(BATCH));
    });

    test('completes each row once, with one effect', () => {
      expect(rows.toSorted((a, b) => a.row - b.row)).toMatchObject(
        ROWS.map((guest) => ({ kind: 'completed', output: `greeter served ${guest}` })),
      );
      expect(ROWS.map(effects)).toEqual(ROWS.map(() => ['note']));
    });

    test('pays only for the calls without a record', () => {
      const both = ['greeter 1', 'greeter 2'];
      expect(ROWS.map(paid)).toEqual([
        ...Array.from({ length: 12 }, () => []),
        ['greeter 2'],
        ['greeter 2'],
        both,
        both,
      ]);
    });

    test('settles the budget block of the killed worker', async () => {
      const { state } = await client.budgets.read(seen.account);
      expect(Object.values(state.reservations).filter(({ isBlock }) => isBlock)).toEqual([]);
      if (Date.now() - seen.at > ACCOUNT_LIFETIME) return;
      // Each row has two calls. The provider may also charge for the call that was interrupted.
      expect(state.used.calls + state.unseen.calls + state.reserved.calls).toBe(2 * ROWS.length + 1);
      expect(state.used.microUsd).toBeGreaterThanOrEqual(2 * ROWS.length * 120);
    });
  });

  // These tests are last, so that their long replays do not compete with the work that the worker resumes at its start.
  describe('run', () => {
    const sent = (guest: string): string => `book ${guest} for acme {"user":"ada"}`;

    test('a completed task keeps its result, its calls and its cost', async () => {
      const task = client.task('run-done');
      const read = [await task.result(), await task.calls('greeter', { messages: true }), await task.cost()];
      expect(problems('completed task', read)).toEqual([]);
    });

    test('a task that waits for a message continues with its file, context and tenant', async () => {
      const task = client.task('run-waits');
      await task.send('arrived', 12);
      await task.send('paid', 'card');
      await until(async () => (await task.describe()).state.steps['ask']?.kind === 'asking');
      await approve(client, 'run-waits', 'ask');
      expect(await task.result()).toEqual({ room: 12, answer: 'yes', paid: 'card', sent: sent('run-waits') });
      expect([paid('run-waits'), effects('run-waits')]).toEqual([[], ['book', 'note', 'send']]);
    });

    test('a task that waits for a person reads the message that came early', async () => {
      const task = client.task('run-asks');
      expect(await task.send('paid', 'twice', { id: 'early' })).toMatchObject({ repeated: true });
      await approve(client, 'run-asks', 'ask');
      expect(await task.result()).toMatchObject({
        room: 7,
        paid: 'cash '.repeat(50),
        sent: sent('run-asks'),
      });
      expect([paid('run-asks'), effects('run-asks')]).toEqual([[], ['book', 'note', 'send']]);
      await until(() => site.effects('hook:run-asks').includes('end'));
      expect(site.effects('hook:run-asks')).toEqual(['question', 'end']);
    });

    test('a task that fails undoes the step of the release once', async () => {
      const task = client.task('run-undone');
      await task.send('arrived', 0);
      await expect(task.result()).rejects.toThrow('There is no room');
      expect([paid('run-undone'), effects('run-undone')]).toEqual([[], ['book', 'note', 'release']]);
    });

    // It follows the tests above, because a task saves its changes when it ends.
    test('knowledge has the changes of the completed and the continued tasks, but not of the undone one', async () => {
      const known = async (name: string): Promise<unknown> =>
        (await client.knowledge.read('book')).crdts.find((crdt) => crdt.name === name)?.value;
      const guests = async (): Promise<string[]> => ((await known('guests')) as string[]).toSorted();
      await until(async () => (await guests()).length >= 4);
      expect([await guests(), await known('bookings')]).toEqual([
        ['manager', 'run-asks', 'run-done', 'run-waits'],
        4,
      ]);
    });
  });
}
