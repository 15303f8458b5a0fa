// The manual's backup and restore, on a team whose processes keep running. Each chat is at other points of one script.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { defineAgent, defineTeam, modelAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { chatTransport } from '../../../src/entries/chat';
import { unlessNotFound } from '../../../src/client/connection/grpc-status';
import { threadKey, turnId } from '../../../src/core/thread/turn';
import { beginTurn } from '../../../src/features/thread/worker/begin-turn';
import { type ChatMessage, chatHandler } from '../../../src/entries/http';
import { openDatabase } from '../../../src/storage/postgres/database';
import { PostgresArtifactStore } from '../../../src/storage/postgres/postgres-artifact-store';
import { PostgresLedger } from '../../../src/storage/postgres/postgres-ledger';
import { ScriptedModel } from '../../../src/testing';
import { pollUntil } from '../../../src/util/waiting';
import { installRuntime } from '../../../src/workers/runtime';
import { ROOT, until } from '../../support/cli';
import { startDevServer } from '../../support/dev-server';
import { HAS_POSTGRES, PostgresServer, runSql } from '../../support/postgres-server';
import { SOAK } from '../../support/size';
import { TemporaryFolder } from '../../support/temporary-folder';
import { BrowserChat } from './http/browser-chat';

const payments: string[] = [];
const endedJobs = new Set<string>();
/** The user's messages that the model has read with each message. */
const prompts = new Map<string, string[]>();
const input = z.object({ text: z.string() });
const tool = { description: 'For tests', input, trusted: true };
const dig = defineAgent({
  name: 'dig',
  description: 'For tests',
  input,
  output: z.string(),
  trusted: true,
  act: ({ text }, { signal }) =>
    pollUntil(() => endedJobs.has(text), { interval: 20, signal }).then(() => 'gold'),
});
const desk = modelAgent({
  name: 'desk',
  description: 'For tests',
  instructions: 'Help.',
  // A message is `CHAT NAME`, followed by the tools to call.
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
    const at = messages.findLastIndex(({ role }) => role === 'user');
    const text = messages[at]?.text ?? '';
    if (text.startsWith('[Notice')) return 'The job has ended';
    prompts.set(
      text,
      messages.filter(({ role }) => role === 'user').map((one) => one.text),
    );
    const name = text.split(' ')[2 + messages.slice(at).filter(({ role }) => role === 'tool').length];
    if (name) return { kind: 'answer', toolCalls: [{ name, input: { text } }] };
    return text.startsWith('large a') ? 'x'.repeat(300_000) : `Re: ${text}`;
  }),
  agents: [{ agent: dig, background: true }],
  tools: {
    pay: { ...tool, run: ({ text }) => payments.push(text) },
    ship: { ...tool, approval: true, run: () => 'shipped' },
  },
});

let client: CadreClient;
let ledger: PostgresLedger;
let address: string;
const handler = chatHandler({
  client: () => client,
  authorize: (_request, { chatId }) => ({ thread: chatId, agent: 'desk', owner: chatId }),
});

class Chat {
  /** The names of the messages so far. */
  readonly sent: string[] = [];
  constructor(readonly id: string) {}

  get thread() {
    return client.thread(this.id, { agent: 'desk', owner: this.id });
  }
  get key(): string {
    return threadKey(client.temporal.options.namespace, client.cadre, this.id);
  }
  textOf = (name: string): string =>
    `${this.id} ${name}${{ a: ' pay ship', b: ' pay ship', job: ' dig' }[name] ?? ''}`;
  turnOf = (name: string): string => turnId(this.key, name);
  send(name: string) {
    if (!this.sent.includes(name)) this.sent.push(name);
    return this.thread.send(this.textOf(name), { id: name });
  }
  ask = async (name: string): Promise<string> => (await this.send(name)).result();
  describe = (name: string) =>
    client.temporal.workflow.getHandle(this.turnOf(name)).describe().catch(unlessNotFound);
  waitForPhase = (name: string, kind: string) =>
    until(
      async () =>
        (await this.describe(name)) !== undefined &&
        (await client.task(this.turnOf(name)).describe()).state.phase.kind === kind,
    );
  async approve(name: string): Promise<void> {
    const task = client.task(this.turnOf(name));
    await task.answer('answer', 'yes', { hash: (await task.question('answer')).hash });
  }
  read = async (): Promise<string[]> =>
    (await this.thread.messages()).map(({ text, failure }) => failure?.type ?? text);
  /** Takes the steps of the script from one point to another. */
  async advance(from: number, to: number): Promise<void> {
    for (const step of SCRIPT.slice(from, to)) await step(this);
  }
}

const SCRIPT: readonly ((chat: Chat) => Promise<unknown>)[] = [
  (chat) => chat.ask('hello'),
  (chat) => chat.send('a').then(() => chat.waitForPhase('a', 'awaitingAnswer')),
  (chat) => chat.send('b'),
  (chat) => chat.approve('a').then(() => chat.waitForPhase('b', 'awaitingAnswer')),
  (chat) => chat.approve('b').then(() => client.task(chat.turnOf('b')).result()),
];
const POINTS = [0, 1, 2, 3, 4, 5];
const CASES = POINTS.flatMap((backup) =>
  POINTS.slice(backup + 1).flatMap((restore) =>
    (SOAK ? [true, false] : [(backup + restore) % 2 === 1]).map((resends) => ({
      backup,
      restore,
      resends,
      chat: new Chat(`chat-${backup}-${restore}-${resends}`),
      saved: [] as string[],
    })),
  ),
).filter(({ backup, restore }) => SOAK || (restore >= 4 && backup !== 2) || backup + restore === 3);
const NAMES = ['approved', 'large', 'edited', 'page', 'jobs', 'erased', 'straddling', 'late'] as const;
const chats = Object.fromEntries(NAMES.map((name) => [name, new Chat(name)])) as Record<
  (typeof NAMES)[number],
  Chat
>;
const textOf = ({ parts }: ChatMessage): string =>
  parts.map((part) => (part.type === 'text' ? part.text : '')).join('');

(HAS_POSTGRES ? describe : describe.skip)('after pg_restore', () => {
  let close: () => Promise<void>;
  let page: BrowserChat;
  let stopFollowing: () => void;
  let outdated: Awaited<ReturnType<Chat['thread']['readIdleQueue']>>;

  beforeAll(async () => {
    installRuntime('ERROR');
    const settings = [
      { key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false },
      { key: 'history.transferProcessorUpdateAckInterval', value: '1s' },
    ];
    const [server, postgres] = await Promise.all([startDevServer({ settings }), PostgresServer.start()]);
    address = await postgres.createDatabase();
    const database = openDatabase('CADRE_ARTIFACTS', address);
    const artifacts = new PostgresArtifactStore(database);
    ledger = new PostgresLedger(database);
    client = await CadreClient.connect({ address: server.address, artifacts });
    const connection = await NativeConnection.connect({ address: server.address });
    const { agents } = defineTeam({ agents: [desk] });
    const worker = await CadreWorker.create({ connection, agents, artifacts, ledger, shutdownGrace: 1000 });
    const running = worker.run();
    const folder = new TemporaryFolder();
    const transport = chatTransport({
      api: 'http://app.test/api/chat',
      fetch: (url, init) => handler(new Request(url, init)),
    });
    page = new BrowserChat(handler, { id: 'page', transport });
    stopFollowing = transport.follow(page);
    close = async () => {
      stopFollowing();
      worker.shutdown();
      await running;
      await Promise.all([connection.close(), client.close()]);
      await Promise.all([server.stop(), postgres.close()]);
      folder.remove();
    };
    const runFromManual = (program: string): Promise<unknown> => {
      const manual = readFileSync(join(ROOT, 'docs/reference/storage.md'), 'utf8');
      const [command = 'false'] = new RegExp(`${program} --.*`).exec(manual) ?? [];
      const env = { DATABASE_URL: address, PATH: `${postgres.bin}${delimiter}${process.env['PATH']}` };
      return promisify(execFile)('sh', ['-c', command], { cwd: folder.path, env }).catch((error: unknown) =>
        String(error).includes('deadlock') ? runFromManual(program) : Promise.reject(error),
      );
    };
    const { approved, large, edited, jobs, erased, straddling, late } = chats;

    await Promise.all([
      ...CASES.map(async ({ chat, backup, saved }) => {
        await chat.advance(0, backup);
        saved.push(...chat.sent);
      }),
      ...[approved, edited, erased, straddling].map((chat) => chat.ask('hello')),
      large.advance(1, 2),
      late.advance(1, 3),
      jobs.ask('job'),
      page.sendMessage({ text: 'page kept' }),
    ]);
    await runFromManual('pg_dump');

    endedJobs.add(jobs.textOf('job'));
    await Promise.all([
      ...CASES.map(({ chat, backup, restore }) => chat.advance(backup, restore)),
      approved.advance(1, 2),
      large.approve('a').then(() => client.task(large.turnOf('a')).result()),
      edited.thread.send('edited first', { id: 'hello', replaces: 'hello' }).then((turn) => turn.result()),
      until(async () => (await jobs.read()).includes('The job has ended')),
      erased.ask('lost'),
      straddling.ask('lost'),
      page.sendMessage({ text: 'page lost' }),
    ]);
    // The manual names a write that is on its way as a limit.
    for (const { thread } of [jobs, chats.page])
      await until(async () => (await thread.openTurns()).length === 0);
    outdated = await straddling.thread.readIdleQueue();
    await runFromManual('pg_restore');
  }, 240_000);
  afterAll(() => close());

  test.concurrent.each(CASES)(
    'a chat continues in order: backup at $backup, restore at $restore, sent again: $resends',
    async ({ chat, saved, resends }) => {
      const names = [...chat.sent];
      const tasks = await Promise.all(names.map(chat.describe));
      const completed = names.filter((_, index) => tasks[index]?.status.name === 'COMPLETED');
      if (resends) for (const name of names) await chat.send(name);
      await chat.thread.stop(names.filter((name) => !completed.includes(name)).map(chat.turnOf));
      const later = [await chat.send('next'), await chat.send('last')];
      await later[1]?.result();

      // Each turn ends, and pays at most once.
      for (const name of names)
        await until(async () => (await chat.describe(name))?.status.name !== 'RUNNING');
      const paid = payments.filter((text) => text.startsWith(`${chat.id} `));
      expect(paid).toEqual([...new Set(paid)]);
      // The chat has each known message whose task had started, in order and with its outcome.
      const kept = names.filter((name, index) => tasks[index] && (resends || saved.includes(name)));
      const texts = [...kept, 'next', 'last'].map(chat.textOf);
      const isStopped = (index: number): boolean =>
        index < kept.length && !completed.includes(kept[index] ?? '');
      expect(await chat.read()).toEqual(
        texts.flatMap((text, index) => [text, isStopped(index) ? 'Cancelled' : `Re: ${text}`]),
      );
      expect(prompts.get(chat.textOf('last'))).toEqual(texts);
      await expectNoGaps(chat);
    },
  );

  test.concurrent('an approved turn whose start is lost waits with a reason, and can be cancelled', async () => {
    const { approved: chat } = chats;
    const turn = chat.thread.handleOf(chat.turnOf('a'));
    await chat.approve('a');
    await until(async () => JSON.stringify((await turn.describe()).state).includes('restored from a backup'));
    expect(await chat.ask('next')).toBe('Re: approved next');
    await new Chat('other').thread.stop([turn.id]);
    expect((await turn.describe()).state.cancellation).toBeUndefined();
    await turn.cancel();
    await expect(turn.result()).rejects.toMatchObject({ type: 'Cancelled' });
    expect(payments.filter((text) => text === chat.textOf('a'))).toHaveLength(1);
    expect(await chat.read()).toEqual([
      'approved hello',
      'Re: approved hello',
      'approved next',
      'Re: approved next',
    ]);
  });

  test.concurrent('a turn whose large answer is lost does not block its chat', async () => {
    await chats.large.ask('next');
    expect((await chats.large.read()).slice(1)).toEqual(['ArtifactMissing', 'large next', 'Re: large next']);
  });

  test.concurrent('an edit does not get the answer of a lost edit', async () => {
    const edit = () => chats.edited.thread.send('edited second', { id: 'hello', replaces: 'hello' });
    await expect(edit()).rejects.toThrow('A message with other content has used this id');
    await (await edit()).result();
    expect(await chats.edited.read()).toEqual(['edited second', 'Re: edited second']);
  });

  test.concurrent('a page drops the lost messages, and continues', async () => {
    await page.sendMessage({ text: 'page next' });
    await until(() => page.status !== 'streaming' && page.messages.map(textOf).includes('Re: page next'));
    expect(page.messages.map(textOf)).toEqual(['page kept', 'Re: page kept', 'page next', 'Re: page next']);
  });

  test.concurrent('the end of a job is in its chat once', async () => {
    const { jobs: chat } = chats;
    expect(await chat.thread.jobs()).toMatchObject([{ status: 'completed' }]);
    await until(async () => (await chat.read()).includes('The job has ended'));
    await chat.ask('next');
    expect((await chat.read()).slice(2)).toEqual(['The job has ended', 'jobs next', 'Re: jobs next']);
  });

  test.concurrent('a sender that has read the queue before the restore leaves no gap', async () => {
    const { straddling: chat } = chats;
    const head = outdated && { owner: chat.id, queued: outdated };
    await (await chat.thread.submit({ id: 'next', text: chat.textOf('next'), head })).result();
    expect((await chat.read()).slice(2)).toEqual(['straddling next', 'Re: straddling next']);
    await expectNoGaps(chat);
  });

  test.concurrent('a task that has started before the restore does not overtake the turn before it', async () => {
    const { late: chat } = chats;
    const { temporal, cadre, artifacts } = client;
    const dependencies = { temporal, cadre, artifacts, agents: new Map(), hasTurnHook: false };
    const started = { goal: 'b', turn: { agent: 'desk', ended: 1 } };
    expect(await beginTurn({ key: chat.key, turn: chat.turnOf('b') }, started, dependencies)).toBe('waits');
  });

  test.concurrent('a lost turn can be deleted by its id, and a turn of the chat cannot', async () => {
    const { erased: chat } = chats;
    await expect(client.delete(chat.turnOf('hello'), { ledger })).rejects.toThrow('Delete its thread');
    await client.delete(chat.turnOf('lost'), { ledger });
    await until(async () => (await chat.describe('lost')) === undefined);
    expect(await chat.read()).toEqual(['erased hello', 'Re: erased hello']);
  });
});

async function expectNoGaps({ key }: Chat): Promise<void> {
  const rows = await runSql(
    address,
    `SELECT path FROM cadre_store.objects WHERE path LIKE '%threads/${key}/%'`,
  );
  for (const [pattern, first] of [
    [/\/claims\/.+-(\d+)$/, 2],
    [new RegExp(`${key}/(\\d+)$`), 1],
  ] as const) {
    const numbers = rows.flatMap(({ path }) => pattern.exec(String(path))?.[1] ?? []).map(Number);
    expect(numbers.length).toBeGreaterThan(0);
    expect(numbers.sort((a, b) => a - b)).toEqual(numbers.map((_, index) => first + index));
  }
}
