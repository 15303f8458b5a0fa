// Continues the stored data of the release with today's worker.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { folder as folderSchema, openFolder } from 'cadre';
import type { CadreClient } from 'cadre/client';
import type { ScriptedRequest } from 'cadre/testing';
import { until } from '../../support/cli';
import { TemporaryFolder } from '../../support/temporary-folder';
import { approve } from '../client-steps';
import { Commands } from '../commands';
import { Results } from '../results';
import { cleanEnvironment } from '../serving';
import { CASES, CHAT, MAPPED, STORES, type StoreName } from './inputs';
import { Installation } from './installation';
import { paidCalls } from './script';

/** Values that the client of the release returned while the data was stored. */
interface Seen {
  /** Id of the unfinished evaluation. */
  readonly evaluation: string;
  /** Id of the open turn. */
  readonly turn: string;
  /** Name of the closed budget account. */
  readonly account: string;
}

/** The calls without a record in the rows of {@link MAPPED} and {@link CASES}. */
const MISSING_CALLS = [[], [], ['greeter 2'], ['greeter 1', 'greeter 2']];
const results = new Results(join(__dirname, 'server-results.json'));

afterAll(() => results.close());

export function defineArchiveTests(store: StoreName): void {
  const folder = new TemporaryFolder();
  const site = new Installation(folder.path, store);
  let client: CadreClient;
  let cli: Commands;
  let seen: Seen;
  let evaluated: Promise<unknown>;

  /** Returns the model calls for a guest that today's code has made. */
  const calls = (guest: string) => paidCalls(site.model.calls).filter((call) => call.guest === guest);
  const paid = (guest: string): string[] => calls(guest).map(({ name }) => name);
  const lastRequest = (guest: string): ScriptedRequest | undefined => calls(guest).at(-1)?.request;
  /** Returns the effects of both versions, in order. */
  const effects = (guest: string): string[] => site.effects(guest).filter((name) => name !== 'hang');
  const problems = (name: string, value: unknown): string[] => results.problems(`${store}: ${name}`, value);

  beforeAll(async () => {
    execFileSync('tar', ['-xzf', join(__dirname, `${store}.tar.gz`), '-C', folder.path]);
    seen = JSON.parse(readFileSync(site.file('seen.json'), 'utf8')) as Seen;
    await site.startServers();
    ({ client } = site);
    cli = new Commands(folder.path, { ...cleanEnvironment(), ...site.variables }, []);
    await site.startWorker();
    // The evaluation runs next to the tests, and its test reports a failure.
    evaluated = site.startEvaluation(seen.evaluation).ready();
    evaluated.catch(() => undefined);
  });

  afterAll(async () => {
    await cli?.close();
    await site.close();
    folder.remove();
  });

  test("the database has a guest's message in clear text only if there is no key", () => {
    const isClear = readFileSync(site.file('data/temporal.db')).includes('guest:clerk-asks');
    expect(isClear).toBe(!STORES[store].encrypted);
  });

  // These tests are first, because they wait for the work that the worker resumes at its start. An answer has a time limit.
  describe('work of a killed worker', () => {
    test('a map continues, and pays only for the calls without a record', async () => {
      const outputs = MAPPED.map((guest) => `greeter served ${guest}`);
      expect(await client.task('map').result()).toEqual({ completed: 4, failed: 0, outputs });
      expect(MAPPED.map(paid)).toEqual(MISSING_CALLS);
      expect(MAPPED.map(effects)).toEqual(MAPPED.map(() => ['note']));
    });

    test('a throttle gets its permit back, and runs the waiting steps one at a time', async () => {
      const guests = ['line-hangs', 'line-waits'];
      for (const guest of guests) expect(await client.task(guest).result()).toBe(`phone ${guest}`);
      expect(guests.map(effects)).toEqual([['phone'], ['phone']]);
      // The first call was killed.
      expect(effects('line')).toEqual(['dial', 'dial', 'end', 'dial', 'end']);
    });
  });

  test('a transcript that waits for an approval continues with its results and thinking blocks', async () => {
    const guest = 'clerk-asks';
    const task = client.task(guest);
    expect(problems('question', await task.question('clerk'))).toEqual([]);
    await approve(client, guest, 'clerk');
    expect(await task.result()).toBe(`clerk served ${guest}`);
    const tools = ['bill', 'book', 'reserve', 'refund'];
    expect([paid(guest), effects(guest)]).toEqual([['clerk 4'], tools]);
    const toolResults = lastRequest(guest)?.messages.filter(({ role }) => role === 'tool');
    expect(toolResults?.map(({ text }) => text)).toEqual(
      tools.map((name) => expect.stringContaining(`${name} ${guest}`)),
    );
    const sent = JSON.stringify(lastRequest(guest)?.body['messages']);
    expect(sent.match(/"thinking":"Thought \d/g)).toEqual([1, 2, 3].map((n) => `"thinking":"Thought ${n}`));
    expect(problems('cost', await task.cost())).toEqual([]);
  });

  test('a workspace keeps the file of a waiting agent, and merges with that of a completed one', async () => {
    const task = client.task('menu');
    await approve(client, 'menu', 'menu-asks');
    const merged = await openFolder(client.artifacts, folderSchema().parse(await task.result()));
    expect(merged.entries.map(({ path }) => path)).toEqual(['menu-asks.txt', 'menu-done.txt', 'soup.txt']);
    expect([paid('menu-done'), paid('menu-asks')]).toEqual([[], ['editor 3', 'editor 4']]);
    expect(lastRequest('menu-asks')?.messages.at(-1)?.text).toContain('Wish of menu-asks');
    await (await task.files()).apply(site.file('menu'));
    expect(readFileSync(site.file('menu/menu-done.txt'), 'utf8')).toBe('Wish of menu-done\n');
  });

  describe('threads', () => {
    const facts = async (): Promise<unknown> => {
      const { crdts } = await client.knowledge.per('user.id', 'ada').read();
      return crdts.find(({ name }) => name === 'facts')?.value;
    };

    test("a thread keeps its messages, its cost and its place in the owner's list", async () => {
      const thread = client.thread('edited', CHAT);
      const messages = await thread.messages();
      expect(messages.filter(({ role }) => role === 'user').map(({ id }) => id)).toEqual(
        ['learns', 'chats', 'overflows', 'reserves'].map((name) => `edited-${name}`),
      );
      const listed = await client.threads({ owner: 'ada' });
      expect(listed.map(({ id }) => id).sort()).toEqual(['edited', 'open']);
      expect(problems('thread', [messages, await thread.cost(), listed])).toEqual([]);
    });

    test('a new turn gets the summary, the edit, the memory and the files', async () => {
      const turn = await client.thread('edited', CHAT).send('guest:new-lists');
      expect(await turn.result()).toBe('concierge served new-lists');
      const { system = '', messages = [] } = lastRequest('new-lists') ?? {};
      const texts = messages.map(({ text }) => text);
      expect(system).toContain('Fact of edited-learns');
      expect(texts[0]).toContain('Digest');
      expect(texts.join()).toContain('guest:edited-reserves');
      expect(texts.join()).not.toContain('guest:replaced-reserves');
      expect(texts.at(-1)?.match(/[\w-]+\.txt/g)).toEqual(['edited-learns.txt', 'edited-reserves.txt']);
      expect(paidCalls(site.model.calls).filter(({ agent }) => agent === 'summary')).toEqual([]);
      expect(['replaced-reserves', 'edited-reserves'].map(effects)).toEqual([
        ['reserve', 'unreserve'],
        ['reserve'],
      ]);
    });

    test('a turn that waits for an approval continues, and then saves its fact and its file', async () => {
      const guest = 'open-learns-asks';
      const turn = client.task(seen.turn);
      expect(await facts()).toEqual(['Fact of edited-learns']);
      await approve(client, seen.turn, 'answer');
      expect(await turn.result()).toBe(`concierge served ${guest}`);
      expect([paid(guest), effects(guest)]).toEqual([['concierge 3'], ['refund']]);
      expect(await facts()).toEqual(['Fact of edited-learns', `Fact of ${guest}`]);
      expect(await (await turn.files()).patch()).toContain(`+Wish of ${guest}`);
    });
  });

  test('a queue keeps its holder, and then runs the waiting tasks in order', async () => {
    const guests = ['holder', 'second', 'third'];
    for (const [index, guest] of guests.entries()) {
      await until(() => effects(guest).length > 0);
      expect(guests.flatMap(effects)).toHaveLength(index + 1);
      await client.task(guest).send('left', null);
      expect(await client.task(guest).result()).toBe(`book ${guest}`);
    }
    expect(guests.map(effects)).toEqual([['book'], ['book'], ['book']]);
  });

  describe('called tasks', () => {
    test('a called task gets its message, and its caller continues', async () => {
      const task = client.task('caller');
      await task.send('arrived', 12);
      expect(await task.result()).toEqual({ room: 12, goodbye: 'greeter served caller-leaves' });
      expect([paid('caller'), effects('caller')]).toEqual([[], ['book', 'note']]);
    });

    test('a caller that fails undoes the step of its called task once', async () => {
      const task = client.task('caller-fails');
      await task.send('arrived', 0);
      await expect(task.result()).rejects.toThrow('There is no room');
      expect([paid('caller-fails'), effects('caller-fails')]).toEqual([[], ['book', 'note', 'release']]);
    });
  });

  describe('undo', () => {
    const UNDONE = ['bill', 'book', 'reserve', 'unreserve', 'release'];

    test('an undone task stays undone, and a second undo compensates nothing', async () => {
      const task = client.task('undone');
      expect(await (await task.undo()).result()).toEqual({ undone: 2, skipped: 0 });
      expect([paid('undone'), effects('undone')]).toEqual([[], UNDONE]);
      const shown = await cli.values(['show', 'undone', '--cadre', 'hotel']);
      expect(problems('show of an undone task', shown)).toEqual([]);
    });

    test('a completed task is undone with its tool call and its delegate', async () => {
      const task = client.task('completed');
      expect(problems('preview of an undo', await task.previewUndo())).toEqual([]);
      expect(await (await task.undo()).result()).toEqual({ undone: 2, skipped: 0 });
      expect([paid('completed'), effects('completed')]).toEqual([[], UNDONE]);
    });
  });

  test('a closed budget account reopens with its usage, and allows only the remaining call', async () => {
    expect(await client.budgets.read(seen.account)).toMatchObject({
      running: false,
      state: { used: { calls: 2 } },
    });
    const task = client.task('thrifty');
    await task.send('arrived', 7);
    await expect(task.result()).rejects.toMatchObject({ type: 'BudgetReached' });
    expect([paid('thrifty'), paid('thrifty-leaves')]).toEqual([[], ['greeter 1']]);
    await until(async () => (await client.budgets.read(seen.account)).state.used.calls === 3);
  });

  test('cadre eval continues the evaluation by its id, and pays only for the calls without a record', async () => {
    const evaluation = await evaluated;
    expect(evaluation).toMatchObject({ id: seen.evaluation, score: 1, passed: true });
    expect(CASES.map(paid)).toEqual(MISSING_CALLS);
    expect(CASES.map(effects)).toEqual(CASES.map(() => ['note']));
    expect(problems('evaluation', evaluation)).toEqual([]);
  });

  test('no step waits for a person at the end', async () => {
    expect(await client.inbox()).toEqual([]);
  });
}
