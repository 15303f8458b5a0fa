// A team works with a real model. The tests assert structure and token counts, never the model's wording.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CadreClient } from '../../src/assembly/cadre-client';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { codeBlocks } from '../docs/code-blocks';
import type { CliProcess } from '../support/cli';
import { CliStage } from '../support/cli-stage';
import { INSTALL_TIMEOUT } from '../support/stack/install';
import { logOf } from '../support/team-processes';
import { countTokens, readText } from './answers';
import { CONTEXT_WINDOW, type LocalServer, MODEL } from './local-servers';
import { type ModelCall, ModelProxy } from './model-proxy';
import { configureWorker, listTargets } from './targets';

// On a busy CPU, the model writes only a few tokens per second.
jest.setTimeout(15 * 60_000);

const QUESTION = 'What is the capital of France?';
const STORY = 'Tell me a long story about a lighthouse.';

describe.each(listTargets())('$name', ({ model, isLocal, start, rewrite }) => {
  let server: LocalServer;
  let proxy: ModelProxy;
  let cli: CliStage;
  let client: CadreClient;
  let worker: CliProcess;

  async function startWorker(name = model, cadre = 'real'): Promise<CliProcess> {
    const command = ['worker', '--config', join(__dirname, 'cadre.config.ts'), '--cadre', cadre];
    const started = cli.start(command, configureWorker(name, proxy.url));
    await started.says(/worker ready/);
    return started;
  }

  /** Checks that Cadre has counted the answered calls of `tasks` exactly as the server has. */
  async function expectSameTokens(...tasks: TaskHandle<unknown>[]): Promise<void> {
    const costs = await Promise.all(tasks.map(async (task) => (await task.cost()).total));
    const answered = proxy.calls.filter(({ status }) => status === 200);
    const reported = answered.map(({ events }) => countTokens(events));
    for (const field of ['inputTokens', 'outputTokens'] as const) {
      expect(sum(reported.map((tokens) => tokens[field]))).toBeGreaterThan(0);
      expect(sum(costs.map((cost) => cost[field]))).toBe(sum(reported.map((tokens) => tokens[field])));
    }
  }

  beforeAll(async () => {
    server = await start();
    proxy = await ModelProxy.start(server.url, rewrite);
    cli = await CliStage.start();
    client = await cli.client('real');
    worker = await startWorker();
  }, INSTALL_TIMEOUT);

  beforeEach(() => proxy.reset());

  afterAll(async () => {
    await cli?.close();
    await proxy?.close();
    await server?.stop();
  });

  test("a text answer is the task's result", async () => {
    const task = await client.start('ask', { text: QUESTION });
    const result = await task.result();
    expect(proxy.calls.map(readAnswer)).toEqual([String(result).trim()]);
    await expectSameTokens(task);
  });

  test('a stream delivers text before the answer has ended, and each piece once', async () => {
    const resume = proxy.pauseNextAnswer();
    const turn = await client.thread('stream', { agent: 'talker' }).send(QUESTION);
    const first = await readFirstText(turn);
    resume();
    const result = await turn.result();
    expect(result.length).toBeGreaterThan(first.length);
    expect(await readShownText(turn)).toBe(result.trim());
    await expectSameTokens(turn);
  });

  test('structured output with an enum and a date matches its schema', async () => {
    const task = await client.start('read', { text: 'A double room, arriving on 2027-03-05.' });
    expect(await task.result()).toEqual({
      room: expect.stringMatching(/^(single|double)$/),
      arrival: expect.stringMatching(/^\d{4}-\d\d-\d\d$/),
    });
    await expectSameTokens(task);
  });

  test('a forced tool call runs once, and the model gets its result', async () => {
    const turn = await client.thread('tool', { agent: 'desk' }).send('Book Friday.');
    expect(await turn.result()).toMatch(/\S/);
    expect(readFileSync(join(cli.folder.path, 'bookings.log'), 'utf8')).toMatch(/^(Monday|Friday)\n$/);
    const hasResult = ({ request }: ModelCall): boolean => JSON.stringify(request).includes('Booked.');
    expect(proxy.calls.map(hasResult)).toEqual([false, true]);
    await expectSameTokens(turn);
  });

  test("a chat's answer ends at maxOutputTokens after one call, and says why", async () => {
    const thread = client.thread('story', { agent: 'storyteller' });
    const turn = await thread.send(STORY);
    const result = await turn.result();
    expect(proxy.calls.map(readAnswer)).toEqual([result.trim()]);
    expect((await thread.messages()).at(-1)).toMatchObject({ text: result, finishReason: 'length' });
    await expectSameTokens(turn);
  });

  test('a cut-off answer fails a task, and no request is repeated', async () => {
    const task = await client.start('tell', { text: STORY });
    await expect(task.result()).rejects.toThrow(/cut off/);
    const requests = proxy.calls.map(({ request }) => JSON.stringify(request));
    expect(requests).toEqual([...new Set(requests)]);
    await expectSameTokens(task);
  });

  test('Stop closes the connection to the model, and the chat continues', async () => {
    const thread = client.thread('stop', { agent: 'talker' });
    proxy.pauseNextAnswer();
    const stopped = await thread.send(QUESTION);
    await readFirstText(stopped);
    await stopped.cancel();
    await proxy.calls[0]?.closed;
    await expect(stopped.result()).rejects.toThrow(/cancel/i);
    expect(proxy.calls).toHaveLength(1);
    expect((await stopped.cost()).total).toMatchObject({ calls: 1, unseen: 1 });

    proxy.reset();
    const next = await thread.send('What is the capital of Italy?');
    expect(await next.result()).toMatch(/\S/);
    await expectSameTokens(next);
  });

  test('the next worker repeats the call of a killed one, and the answer is shown once', async () => {
    proxy.pauseNextAnswer();
    const turn = await client.thread('kill', { agent: 'talker' }).send(QUESTION);
    await readFirstText(turn);
    worker.kill('SIGKILL');
    await worker.ended;
    worker = await startWorker();
    const result = await turn.result();
    expect(proxy.calls.map(readAnswer)).toEqual([expect.any(String), result.trim()]);
    expect(await readShownText(turn)).toBe(result.trim());
    expect((await turn.cost()).total).toMatchObject({ calls: 2, unseen: 1 });
  });

  (isLocal ? describe : describe.skip)('on a local server', () => {
    test('a budget of money needs no price file', async () => {
      const task = await client.start('ask', { text: QUESTION }, { budget: { money: 0.01 } });
      expect(await task.result()).toMatch(/\S/);
      expect((await task.cost()).total.microUsd).toBe(0);
    });

    test('a chat that fills the context is summarised, and the server drops no message', async () => {
      const thread = client.thread('long', { agent: 'talker' });
      // The sentence has five tokens, so five turns exceed the window.
      const padding = 'The sky is blue. '.repeat(Math.ceil(CONTEXT_WINDOW / 25)).trim();
      const turns: TaskHandle<unknown>[] = [];
      for (const country of ['France', 'Italy', 'Spain', 'Japan', 'Egypt', 'Peru']) {
        const turn = await thread.send(`${padding} What is the capital of ${country}?`);
        turns.push(turn);
        expect(await turn.result()).toMatch(/\S/);
        const [last] = proxy.calls.slice(-1) as [ModelCall];
        expect(countTokens(last.events).inputTokens).toBeGreaterThanOrEqual(countWords(last));
      }
      const log = (await Promise.all(turns.map((turn) => logOf(turn as TaskHandle)))).flat();
      expect(JSON.stringify(log.filter(({ type }) => type === 'decisionsRecorded'))).toContain(
        'threadSummarised',
      );
      await expectSameTokens(...turns);
    });

    test('the team of the guide on models runs', async () => {
      const block = codeBlocks('docs/guides/models.md').find(({ code }) =>
        code.startsWith('// local.config.ts'),
      );
      cli.folder.install('zod');
      cli.folder.write('local.config.ts', block?.code ?? '');
      const command = [
        'run',
        'capital',
        '--config',
        'local.config.ts',
        '--text',
        'I am flying to Italy.',
        '--id',
        'rome',
      ];
      const ended = await cli.start(command, configureWorker(model, server.url)).ended;
      expect(ended).toMatchObject({
        code: 0,
        stdout: expect.stringMatching(/"country": "\w+",\s+"answer": "/),
      });
    });

    test("openai/NAME works with the server's address", async () => {
      const other = await startWorker(`openai/${MODEL}`, 'openai');
      const task = await (await cli.client('openai')).start('ask', { text: QUESTION });
      expect(await task.result()).toMatch(/\S/);
      other.kill('SIGKILL');
    });
  });
});

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

/** Returns the text that the server has streamed. */
function readAnswer({ events }: ModelCall): string {
  return events.map(readText).join('').trim();
}

/** Returns the number of words and full stops in a call's messages. Each needs at least one token. */
function countWords({ request }: ModelCall): number {
  return sum(
    (request.messages ?? []).map(({ content }) => JSON.stringify(content).match(/\w+|\.+/g)?.length ?? 0),
  );
}

async function readFirstText(task: TaskHandle<unknown>): Promise<string> {
  for await (const part of task.parts())
    if (part.type === 'text' && part.text.trim() !== '') return part.text;
  throw new Error(`The task has ended without streaming text: ${JSON.stringify(await task.result())}`);
}

/** Returns the streamed text that no `reset` has discarded. */
async function readShownText(task: TaskHandle<unknown>): Promise<string> {
  let shown: { readonly block: string; readonly text: string }[] = [];
  for await (const part of task.parts()) {
    if (part.type === 'text') shown.push(part);
    if (part.type === 'reset') shown = shown.filter(({ block }) => part.blocks?.includes(block) === false);
  }
  return shown
    .map(({ text }) => text)
    .join('')
    .trim();
}
