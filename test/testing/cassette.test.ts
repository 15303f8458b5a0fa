// Records and replays the real AI SDK with a cassette. The provider is a scripted model on loopback.
import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { generateText, streamText } from 'ai';
import { z } from 'zod';
import { isRecord } from '../../src/core/values/json';
import { createAsk } from '../../src/models/call/ask-model';
import { modelAgent } from '../../src/models/model-agent';
import { openModel } from '../../src/models/providers/providers';
import { callAgent } from '../../src/testing/call-agent';
import { Cassette, type CassetteOptions } from '../../src/testing/cassette';
import { type Script, ScriptedModel, type ScriptedReply } from '../../src/testing/scripted-model';
import { downgradeCassette } from '../support/earlier-cassette';
import { TemporaryFolder } from '../support/temporary-folder';

const KEY = 'sk-canary-0123456789abcdef';
const VARIABLES = ['OPENAI_BASE_URL', 'OPENAI_API_KEY', 'ANTHROPIC_BASE_URL', 'ANTHROPIC_API_KEY'] as const;

let folder: TemporaryFolder;
let path: string;
let environment: NodeJS.ProcessEnv;
let provider: ScriptedModel | undefined;
beforeEach(() => {
  folder = new TemporaryFolder();
  path = join(folder.path, 'cassettes', 'clerk.json');
  environment = { ...process.env };
  withoutProvider();
});
afterEach(async () => {
  await provider?.close();
  provider = undefined;
  process.env = environment;
  folder.remove();
});

function withoutProvider(): void {
  for (const name of [...VARIABLES, 'CADRE_CASSETTES', 'CADRE_MODEL_URL']) delete process.env[name];
}

/**
 * Returns a cassette that records the answers of `script`. Agents get the cassette's addresses and no key.
 */
async function recording(script: Script, options: CassetteOptions = {}): Promise<Cassette> {
  provider = await ScriptedModel.start(script, { key: KEY, strict: true });
  atProvider(provider.url);
  const cassette = await Cassette.open(path, { mode: 'record', ...options });
  use(cassette);
  return cassette;
}

/** Sets the environment variables of a worker for the provider at `url`. */
function atProvider(url: string): void {
  Object.assign(process.env, {
    OPENAI_BASE_URL: url,
    OPENAI_API_KEY: KEY,
    ANTHROPIC_BASE_URL: url,
    ANTHROPIC_API_KEY: KEY,
  });
}

function use({ openai, anthropic }: Cassette): void {
  Object.assign(process.env, {
    OPENAI_BASE_URL: openai,
    OPENAI_API_KEY: 'any',
    ANTHROPIC_BASE_URL: anthropic,
    ANTHROPIC_API_KEY: 'any',
  });
}

/** Returns a cassette that replays the same file without a provider. */
async function replaying(options: CassetteOptions = {}): Promise<Cassette> {
  await provider?.close();
  provider = undefined;
  withoutProvider();
  const cassette = await Cassette.open(path, options);
  use(cassette);
  return cassette;
}

type Named = 'openai/scripted' | 'anthropic/scripted';

async function ask(prompt: string, name: Named = 'openai/scripted'): Promise<string> {
  return (await generateText({ model: await openModel(name), prompt, maxRetries: 0 })).text;
}

async function askStreamed(prompt: string, name: Named) {
  const stream = streamText({ model: await openModel(name), prompt, maxRetries: 0 });
  const pieces: string[] = [];
  for await (const piece of stream.textStream) pieces.push(piece);
  return { pieces, usage: await stream.usage };
}

/** Sends a request without the SDK. */
const post = (cassette: Cassette, body: unknown): Promise<Response> =>
  fetch(`${cassette.openai}/chat/completions`, { method: 'POST', body: JSON.stringify(body) });

const written = (): string => readFileSync(path, 'utf8');
const count = (): Script => {
  let calls = 0;
  return () => `answer ${(calls += 1)}`;
};

describe.each(['openai/scripted', 'anthropic/scripted'] as const)('of %s a cassette', (name) => {
  test('replays an answer with its usage, without a key and with the provider closed', async () => {
    const usage = { inputTokens: 100, cachedTokens: 40, outputTokens: 7 };
    const asked = async () => {
      const model = await openModel(name);
      const { text, usage: used } = await generateText({ model, prompt: 'Hello?', maxRetries: 0 });
      return { text, usage: used };
    };
    const record = await recording(() => ({ kind: 'answer', text: 'Good day.', usage }));
    const live = await asked();
    await record.close();
    const replay = await replaying();
    expect(await asked()).toEqual(live);
    expect(live).toMatchObject({ text: 'Good day.', usage: { inputTokens: 100, outputTokens: 7 } });
    await replay.close();
  });

  test('replays a stream event by event', async () => {
    const record = await recording(() => 'Good day to you.');
    const live = await askStreamed('Hello?', name);
    await record.close();
    const replay = await replaying();
    expect(await askStreamed('Hello?', name)).toEqual(live);
    expect(live.pieces).toEqual(['Good ', 'day ', 'to ', 'you.']);
    await replay.close();
    const [{ reply }] = (JSON.parse(written()) as { exchanges: [{ reply: { body: { events: string[] } } }] })
      .exchanges;
    expect(reply.body.events.length).toBeGreaterThan(5);
    expect(reply.body.events.every((event) => /^(event|data): [^]*\n\n$/.test(event))).toBe(true);
  });

  test('replays an error as it came, with Retry-After', async () => {
    const slow = { kind: 'error', status: 429, message: 'Slow down', retryAfter: 7 } as const;
    const record = await recording(() => slow);
    await expect(ask('Hello?', name)).rejects.toMatchObject({ statusCode: 429 });
    await record.close();
    const replay = await replaying();
    await expect(ask('Hello?', name)).rejects.toMatchObject({
      message: 'Slow down',
      statusCode: 429,
      responseHeaders: { 'retry-after': '7' },
    });
    await replay.close();
  });

  test('rejects a request that it does not have, with the reason', async () => {
    const record = await recording(() => 'ok');
    await ask('Hello?', name);
    await record.close();
    const replay = await replaying();
    await expect(ask('Goodbye?', name)).rejects.toMatchObject({
      statusCode: 400,
      isRetryable: false,
      message: expect.stringContaining('recorded "Hello?", requested "Goodbye?"') as string,
    });
    await expect(replay.close()).rejects.toThrow('clerk.json does not have this request');
  });
});

test('an agent with tools runs from a cassette as it ran when it was recorded', async () => {
  const clerk = modelAgent({
    name: 'clerk',
    description: 'Decides',
    model: 'openai/gpt-6-luna',
    instructions: 'Decide on the complaint.',
    output: z.object({ decision: z.string() }),
    tools: {
      order: {
        description: 'What is known of an order',
        input: z.object({ id: z.string() }),
        effect: 'read',
        run: ({ id }) => `${id} is lost`,
      },
    },
  });
  const record = await recording(({ turn }) =>
    turn === 1
      ? { kind: 'answer', toolCalls: [{ name: 'order', input: { id: 'A-17' } }] }
      : { kind: 'answer', output: { decision: 'resend' } },
  );
  const live = await callAgent(clerk, { complaint: 'no lamp' });
  await record.close();
  const replay = await replaying();
  const { output, usage } = await callAgent(clerk, { complaint: 'no lamp' });
  expect(output).toEqual({ decision: 'resend' });
  expect(usage).toEqual(live.usage);
  await replay.close();
});

describe('an answer that Cadre sends back, although the recorded version has accepted it,', () => {
  const CALL = '{"name":"book","arguments":{}}';
  const book = {
    description: 'Books',
    input: z.object({}),
    onFailure: 'return' as const,
    run: () => 'booked',
  };

  /** Records a dropped call, and removes the recording of its repair. */
  async function recordWithoutRepair(model: string): Promise<() => Promise<string>> {
    const agent = modelAgent({
      name: 'asker',
      description: 'Asks',
      instructions: 'Answer.',
      model,
      tools: { book },
    });
    const run = async (): Promise<string> => (await callAgent(agent, 'Book.')).output;
    const record = await recording(({ call }) => (call === 1 ? CALL : 'ok'));
    await run();
    await record.close();
    const file = JSON.parse(written()) as { exchanges: unknown[] };
    writeFileSync(path, JSON.stringify({ ...file, exchanges: file.exchanges.slice(0, 1) }));
    return run;
  }

  test.each(['openai/own', 'anthropic/own'])(
    'is repeated by %s, also in an earlier cassette',
    async (model) => {
      const run = await recordWithoutRepair(model);
      for (const _format of [2, 1]) {
        const replay = await replaying();
        expect(await run()).toBe(CALL);
        await replay.close();
        downgradeCassette(path);
      }
    },
  );

  test('goes to the provider in the mode `auto`', async () => {
    const run = await recordWithoutRepair('openai/own');
    const both = await Cassette.open(path, { mode: 'auto' });
    use(both);
    expect(await run()).toBe('ok');
    await both.close();
  });
});

describe('a cassette of an earlier version', () => {
  /** Records `answer 1`, `answer 2` and so on. */
  async function recordEarlier(...prompts: string[]): Promise<void> {
    const record = await recording(count());
    for (const prompt of prompts) await ask(prompt);
    await record.close();
    downgradeCassette(path);
  }

  /** Runs `check` in the upgrade, and again with the upgraded file. */
  async function upgradeAndReplay(check: (cassette: Cassette) => Promise<void>): Promise<void> {
    for (const mode of ['upgrade', 'replay'] as const) {
      const cassette = await replaying({ mode });
      await check(cassette);
      await cassette.close();
    }
  }

  test.each(['replay', 'auto'] as const)(
    'matches only an identical request in the mode %s, and a miss names the upgrade',
    async (mode) => {
      await recordEarlier('Say: One?', 'Two?');
      const cassette = await replaying({ mode });
      expect(await ask('Two?')).toBe('answer 2');
      await expect(ask('One?')).rejects.toThrow('Run its tests once with CADRE_CASSETTES=upgrade');
      await expect(cassette.close()).rejects.toThrow('CADRE_CASSETTES=upgrade');
    },
  );

  test('gives the reply to the most similar request in its upgrade', async () => {
    await recordEarlier('Say: From Rome to Oslo?', 'Say: From Oslo to Rome?');
    await upgradeAndReplay(async () => {
      expect([await ask('From Oslo to Rome?'), await ask('From Rome to Oslo?')]).toEqual([
        'answer 2',
        'answer 1',
      ]);
    });
  });

  test.each(['replay', 'upgrade'] as const)('misses a changed input in the mode %s', async (mode) => {
    await recordEarlier('About Oslo?');
    const before = written();
    const cassette = await replaying({ mode });
    await expect(ask('About Paris?')).rejects.toThrow('does not have this request');
    await expect(cassette.close()).rejects.toThrow('does not have this request');
    expect(written()).toBe(before);
  });

  test('is upgraded without a key, and keeps the recordings of other tests for a later upgrade', async () => {
    await recordEarlier('Say: One?', 'Say: Two?');
    const first = await replaying({ mode: 'upgrade' });
    expect(await ask('One?')).toBe('answer 1');
    await first.close();
    const partial = await replaying();
    await expect(ask('Two?')).rejects.toThrow('CADRE_CASSETTES=upgrade');
    await expect(partial.close()).rejects.toThrow('does not have this request');
    const second = await replaying({ mode: 'upgrade' });
    expect(await ask('Two?')).toBe('answer 2');
    await second.close();
    const replay = await replaying();
    expect([await ask('Two?'), await ask('One?')]).toEqual(['answer 2', 'answer 1']);
    await replay.close();
  });

  test('is unchanged if its upgrade has a miss', async () => {
    await recordEarlier('One?');
    const before = written();
    const upgrade = await replaying({ mode: 'upgrade' });
    await ask('One?');
    await expect(ask('Two?')).rejects.toThrow('does not have this request');
    await expect(upgrade.close()).rejects.toThrow('does not have this request');
    expect(written()).toBe(before);
  });

  test('lets the mode `auto` record a changed request', async () => {
    await recordEarlier('One?');
    const both = await Cassette.open(path, { mode: 'auto' });
    use(both);
    expect([await ask('Two?'), await ask('One?')]).toEqual(['answer 2', 'answer 1']);
    await both.close();
  });

  const asker = { name: 'asker', description: 'an agent', instructions: 'Answer.' } as const;

  test('can answer OpenAI models with recordings of Chat Completions', async () => {
    const body = {
      model: 'own',
      messages: [
        { role: 'system', content: 'Answer.' },
        { role: 'user', content: 'Goal: a goal\n\nYour part of it: an instruction\n\nInput:\nHello?' },
      ],
      max_completion_tokens: 4096,
      stream: true,
      stream_options: { include_usage: true },
    };
    const record = await recording(() => 'ok');
    await (await post(record, body)).text();
    await record.close();
    downgradeCassette(path);
    await upgradeAndReplay(async () => {
      const { output } = await callAgent(modelAgent({ ...asker, model: 'openai/own' }), 'Hello?');
      expect(output).toBe('ok');
    });
  });

  test.each(['openai/own', 'anthropic/own'])('answers the recovery check of %s with yes', async (model) => {
    const input = z.object({ hotel: z.string() });
    const run = ({ hotel }: z.infer<typeof input>) =>
      hotel === 'Aurora' ? Promise.reject(new Error('Full')) : 'ok';
    const book = { description: 'Books', input, trusted: true, run };
    const record = await recording(({ turn }) => {
      const hotel = ['Aurora', 'Bellavista'][turn - 1];
      return hotel ? { kind: 'answer', toolCalls: [{ name: 'book', input: { hotel } }] } : 'The Bellavista.';
    });
    // Like 0.7.0, this agent makes no recovery check.
    await callAgent(
      modelAgent({ ...asker, model, tools: { book: { ...book, onFailure: 'return' } } }),
      'Book',
    );
    await record.close();
    downgradeCassette(path);
    for (const mode of ['upgrade', 'replay'] as const) {
      const replay = await replaying({ mode });
      const { output } = await callAgent(modelAgent({ ...asker, model, tools: { book } }), 'Book');
      expect(output).toBe('The Bellavista.');
      await replay.close();
    }
  });

  test('a cassette of 0.8.0 keeps its final check, which has no controls and sends nothing back', async () => {
    const input = z.object({ hotel: z.string() });
    const run = ({ hotel }: z.infer<typeof input>) =>
      hotel === 'Aurora' ? Promise.reject(new Error('Full')) : 'ok';
    const tools = { book: { description: 'Books', input, trusted: true, run } };
    const agent = modelAgent({ ...asker, model: 'openai/own', tools });
    const record = await recording(({ turn }) => {
      const hotels = [['Aurora', 'Astoria'], ['Bellavista']][turn - 1];
      const toolCalls = hotels?.map((hotel) => ({ name: 'book', input: { hotel } }));
      return toolCalls ? { kind: 'answer', toolCalls } : 'The Bellavista.';
    });
    await callAgent(agent, 'Book');
    await record.close();
    const { exchanges } = JSON.parse(readFileSync(path, 'utf8')) as { exchanges: unknown[] };
    // Three answers, the answer that went back for the skipped call, the check and three controls.
    expect(exchanges).toHaveLength(8);
    writeFileSync(path, JSON.stringify({ cassette: 2, exchanges: [...exchanges.slice(0, 3), exchanges[4]] }));
    const replay = await replaying();
    expect((await callAgent(agent, 'Book')).output).toBe('The Bellavista.');
    await replay.close();
  });

  test.each([true, false])('can quote an answer with its commentary (streamed: %s)', async (stream) => {
    const agent = modelAgent({ ...asker, model: 'openai/own', stream });
    const record = await recording(() => ({ kind: 'answer', commentary: 'One moment.', text: 'Rome' }));
    await callAgent(agent, 'Where?');
    await callAgent(agent, 'Check: One moment.Rome');
    await record.close();
    downgradeCassette(path);
    await upgradeAndReplay(async () => {
      const { output } = await callAgent(agent, 'Where?');
      expect((await callAgent(agent, `Check: ${output}`)).output).toBe('Rome');
    });
  });

  test.each(['openai/row', 'anthropic/row'])(
    'can answer a batch row of %s with a recorded stream',
    async (name) => {
      const send = async (mode: Parameters<typeof createAsk>[2]) =>
        createAsk(
          await openModel(name),
          name,
          mode,
        )({ prompt: [{ role: 'user', content: [{ type: 'text', text: 'Hello?' }] }], maxOutputTokens: 100 });
      const record = await recording(() => 'ok');
      await send(() => undefined);
      await record.close();
      downgradeCassette(path);
      await upgradeAndReplay(async () => {
        expect((await send('ifRequired')).content).toMatchObject([{ text: 'ok' }]);
      });
    },
  );

  test.each([
    ['any JSON', { type: 'json_object' }],
    ['no format', undefined],
  ])('can answer compatible servers with recordings that ask for %s', async (_what, format) => {
    const agent = modelAgent({
      ...asker,
      model: `compatible/${format?.type ?? 'plain'}`,
      output: z.object({ city: z.string() }),
    });
    const record = await recording(() => '{"city":"Rome"}');
    await record.close();
    process.env['CADRE_MODEL_URL'] = provider?.url ?? '';
    process.env['CADRE_MODEL_KEY'] = KEY;
    const again = await Cassette.open(path, { mode: 'record' });
    process.env['CADRE_MODEL_URL'] = again.compatible;
    await callAgent(agent, 'Where?');
    await again.close();
    const file = JSON.parse(written()) as { exchanges: { request: { body: Record<string, unknown> } }[] };
    for (const { request } of file.exchanges) request.body['response_format'] = format;
    writeFileSync(path, JSON.stringify(file));
    downgradeCassette(path);
    await upgradeAndReplay(async (cassette) => {
      process.env['CADRE_MODEL_URL'] = cassette.compatible;
      expect((await callAgent(agent, 'Where?')).output).toEqual({ city: 'Rome' });
    });
  });

  test("can answer OpenAI's Responses API with recordings that ask for any JSON", async () => {
    const agent = modelAgent({
      ...asker,
      model: 'openai/gpt-6-luna',
      output: z.object({ town: z.string() }),
    });
    const record = await recording(() => '{"town":"Rome"}');
    await callAgent(agent, 'Where?');
    await record.close();
    const file = JSON.parse(written()) as {
      exchanges: { request: { body: { text: { format: object } } } }[];
    };
    for (const { request } of file.exchanges) request.body.text.format = { type: 'json_object' };
    writeFileSync(path, JSON.stringify(file));
    downgradeCassette(path);
    await upgradeAndReplay(async () => {
      expect((await callAgent(agent, 'Where?')).output).toEqual({ town: 'Rome' });
    });
  });
});

describe('the mode', () => {
  test('is `replay` by default, or the value of CADRE_CASSETTES', async () => {
    folder.write('cassettes/clerk.json', '{"cassette":1,"exchanges":[]}');
    const modes: string[] = [];
    for (const said of [undefined, '', 'record', 'auto']) {
      if (said !== undefined) process.env['CADRE_CASSETTES'] = said;
      const cassette = await Cassette.open(path);
      modes.push(cassette.mode);
      await cassette.close();
    }
    expect(modes).toEqual(['replay', 'replay', 'record', 'auto']);
  });

  test('of the test has priority over CADRE_CASSETTES', async () => {
    process.env['CADRE_CASSETTES'] = 'replay';
    const cassette = await Cassette.open(path, { mode: 'record' });
    expect(cassette.mode).toBe('record');
    await cassette.close();
  });

  test('must be one of the four', async () => {
    process.env['CADRE_CASSETTES'] = 'on';
    await expect(Cassette.open(path)).rejects.toMatchObject({
      type: 'InputInvalid',
      message: expect.stringContaining('replay, record, auto, upgrade, got "on"') as string,
    });
  });

  test('`auto` calls the provider for missing requests, and adds them', async () => {
    const record = await recording(() => 'first');
    await ask('One?');
    await record.close();
    atProvider(provider?.url ?? '');
    provider?.becomes(() => 'second');
    const both = await Cassette.open(path, { mode: 'auto' });
    use(both);
    expect([await ask('One?'), await ask('Two?')]).toEqual(['first', 'second']);
    await both.close();
    const replay = await replaying();
    expect([await ask('Two?'), await ask('One?')]).toEqual(['second', 'first']);
    await replay.close();
  });

  test('`auto` reports a missing request if there is no key', async () => {
    const record = await recording(() => 'first');
    await ask('One?');
    await record.close();
    const both = await replaying({ mode: 'auto' });
    expect(await ask('One?')).toBe('first');
    await expect(ask('Two?')).rejects.toThrow('OPENAI_API_KEY');
    await expect(both.close()).rejects.toThrow('It differs from recording 1');
  });

  test('`record` calls the provider even if another cassette was opened before', async () => {
    const first = await recording(count());
    await ask('One?');
    await first.close();
    const second = await Cassette.open(path, { mode: 'record' });
    use(second);
    expect(await ask('One?')).toBe('answer 2');
    await second.close();
    expect(provider?.calls.every(({ hadKey }) => hadKey)).toBe(true);
  });
});

describe('a request', () => {
  test('that was repeated gets the replies in order, and then an error', async () => {
    const record = await recording(count());
    for (const _ of [1, 2]) await ask('Again?');
    await record.close();
    const replay = await replaying();
    expect([await ask('Again?'), await ask('Again?')]).toEqual(['answer 1', 'answer 2']);
    await expect(ask('Again?')).rejects.toThrow('fewer times than it was sent');
    expect(replay.misses).toMatchObject([{ provider: 'openai', path: '/responses', nearest: { number: 2 } }]);
    await expect(replay.close()).rejects.toThrow('the last one is recording 2');
  });

  test('is the same with its fields in another order', async () => {
    const messages = [{ role: 'user', content: 'Hello?' }];
    const record = await recording(() => 'ok');
    await post(record, { model: 'm', messages, temperature: 0 });
    await record.close();
    const replay = await replaying();
    expect((await post(replay, { temperature: 0, messages, model: 'm' })).status).toBe(200);
    await replay.close();
  });

  test('differs for another provider, path or method', async () => {
    const record = await recording(() => 'ok');
    const body = { model: 'm', max_tokens: 9, messages: [{ role: 'user', content: 'Hello?' }] };
    await post(record, body);
    await record.close();
    const replay = await replaying();
    const sent = { method: 'POST', body: JSON.stringify(body) };
    const statuses = [
      await fetch(`${replay.anthropic}/chat/completions`, sent),
      await fetch(`${replay.openai}/completions`, sent),
      await fetch(`${replay.openai}/chat/completions`, { ...sent, method: 'PUT' }),
    ].map(({ status }) => status);
    expect(statuses).toEqual([400, 400, 400]);
    expect(replay.misses.map(({ nearest }) => nearest?.difference?.at)).toEqual([
      'provider',
      'path',
      'method',
    ]);
    await expect(replay.close()).rejects.toThrow('First difference at provider');
  });

  test('is compared without the ignored fields, which are not saved, either', async () => {
    const request = (id: string) => ({
      model: 'm',
      metadata: { user: id, kind: 'test' },
      messages: [{ role: 'user', content: 'Hello?', id }],
    });
    const ignore = ['metadata.user', 'messages.id'];
    const record = await recording(() => 'ok', { ignore });
    await post(record, request('first-run'));
    await record.close();
    expect(written()).not.toContain('first-run');
    expect(written()).toContain('"kind": "test"');
    const replay = await replaying({ ignore });
    expect(replay.ignore).toEqual(ignore);
    expect((await post(replay, request('second-run'))).status).toBe(200);
    await replay.close();
  });
});

describe('a missing request', () => {
  const conversation = (last: string, system = 'Be brief.') => ({
    model: 'm',
    messages: [
      { role: 'system', content: system },
      { role: 'user', content: `${'The lamp is a fine lamp. '.repeat(8)}${last}` },
    ],
  });

  test('names the most similar recording, and the first different field', async () => {
    const record = await recording(() => 'ok');
    await post(record, conversation('It came late.', 'Another task, with other words.'));
    await post(record, conversation('It has not come.'));
    await post(record, { model: 'other', messages: [{ role: 'user', content: 'Hello?' }] });
    await record.close();
    const replay = await replaying();
    expect((await post(replay, conversation('It has come.'))).status).toBe(400);
    expect(replay.misses[0]?.nearest).toEqual({
      number: 2,
      part: 'the input or a message',
      difference: {
        at: 'messages[1].content',
        recorded: '"…a fine lamp. It has not come."',
        asked: '"…a fine lamp. It has come."',
      },
    });
    await expect(replay.close()).rejects.toThrow(
      new Error(
        'No reply to POST /chat/completions of openai: clerk.json does not have this request. It differs from recording 2 in the input or a message. First difference at messages[1].content: ' +
          'recorded "…a fine lamp. It has not come.", requested "…a fine lamp. It has come.". Record again with CADRE_CASSETTES=record',
      ),
    );
  });

  test('reports messages that the recording does not have', async () => {
    const record = await recording(() => 'ok');
    await post(record, conversation('It came late.'));
    await record.close();
    const replay = await replaying();
    const { messages, model } = conversation('It came late.');
    await post(replay, { model, messages: [...messages, { role: 'user', content: 'And?' }] });
    expect(replay.misses[0]?.nearest?.difference).toMatchObject({ at: 'messages[2]', recorded: 'nothing' });
    await expect(replay.close()).rejects.toThrow('messages[2]');
  });

  test('makes each `close` reject, even if the caller continued', async () => {
    folder.write('cassettes/clerk.json', '{"cassette":1,"exchanges":[]}');
    const replay = await replaying();
    await ask('Hello?').catch(() => 'went on');
    await expect(replay.close()).rejects.toThrow('clerk.json has no recordings');
    await expect(replay.close()).rejects.toThrow('clerk.json has no recordings');
  });
});

describe('the cassette file', () => {
  test('must exist for replay, and be valid', async () => {
    await expect(Cassette.open(path)).rejects.toThrow('Record it with CADRE_CASSETTES=record');
    folder.write('cassettes/clerk.json', '{"cassette":1,"exchanges":[{"request":{}}]}');
    await expect(Cassette.open(path)).rejects.toThrow('clerk.json is not a cassette');
    folder.write('cassettes/clerk.json', '{"cassette":4,"exchanges":[]}');
    await expect(Cassette.open(path)).rejects.toThrow('clerk.json is not a cassette');
  });

  test('is in the order of the requests, whichever was answered first', async () => {
    const release: (() => void)[] = [];
    const record = await recording(async ({ messages }): Promise<ScriptedReply> => {
      if (messages[0]?.text === 'Slow?') await new Promise<void>((resolve) => release.push(resolve));
      return 'ok';
    });
    const slow = ask('Slow?');
    while (release.length === 0) await new Promise((resolve) => setImmediate(resolve));
    await ask('Quick?');
    release[0]?.();
    await slow;
    await record.close();
    expect(written().indexOf('Slow?')).toBeLessThan(written().indexOf('Quick?'));
    expect(readdirSync(join(folder.path, 'cassettes'))).toEqual(['clerk.json']);
  });

  test('contains no key, cookie or organisation', async () => {
    const organisation = 'org-canary4567890abcdefgh';
    const seen: unknown[] = [];
    const server = createServer((request, response) => {
      seen.push(request.headers.authorization);
      response.writeHead(request.url?.startsWith('/v1/limited') ? 429 : 200, {
        'content-type': 'application/json',
        'openai-organization': 'canary-organisation',
        'set-cookie': 'session=canary-session-1',
        'x-request-id': 'canary-request',
      });
      response.end(JSON.stringify({ said: `${KEY} ${organisation} canary-organisation`, kept: 'words' }));
    });
    server.unref();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    atProvider(`http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`);
    process.env['CANARY_PASSWORD'] = 'canary"with-quotes';
    const record = await Cassette.open(path, { mode: 'record' });
    use(record);
    const sent = {
      method: 'POST',
      headers: {
        authorization: 'Bearer canary-of-the-agent',
        cookie: 'canary-cookie=1',
        'openai-organization': organisation,
      },
      body: JSON.stringify({ said: `${KEY} canary-of-the-agent canary"with-quotes` }),
    };
    const limited = await fetch(`${record.openai}/limited?key=canary-query`, sent);
    expect(await limited.text()).not.toContain('canary');
    await fetch(`${record.openai}/models`, sent);
    await record.close();
    server.close();
    expect(seen).toEqual([`Bearer ${KEY}`, `Bearer ${KEY}`]);
    expect(written()).not.toContain('canary');
    expect(written()).toContain('"kept": "words"');
  });

  test('is unchanged if the provider rejects the key, or there is none', async () => {
    const record = await recording(() => 'good');
    await ask('Hello?');
    await record.close();
    const before = written();
    process.env['OPENAI_BASE_URL'] = provider?.url;
    process.env['OPENAI_API_KEY'] = 'sk-another-0123456789abc';
    const refused = await Cassette.open(path, { mode: 'record' });
    use(refused);
    await expect(ask('Hello?')).rejects.toMatchObject({ statusCode: 401 });
    await expect(refused.close()).rejects.toThrow('the provider returned 401');
    atProvider(provider?.url ?? '');
    delete process.env['OPENAI_BASE_URL'];
    delete process.env['OPENAI_API_KEY'];
    const keyless = await Cassette.open(path, { mode: 'record' });
    use(keyless);
    expect(await ask('Hello?', 'anthropic/scripted')).toBe('good');
    await expect(ask('Hello?')).rejects.toThrow('Expected OPENAI_API_KEY to contain the API key');
    await expect(keyless.close()).rejects.toThrow('OPENAI_API_KEY');
    expect(written()).toBe(before);
  });

  test('has no interrupted answers, unless the request is repeated successfully', async () => {
    let calls = 0;
    const script: Script = ({ messages }) => {
      calls += 1;
      const broken = calls === 1 || messages[0]?.text === 'Never?';
      return { kind: 'answer', text: 'whole', ...(broken ? { cut: { after: 20 } } : {}) };
    };
    const mended = await recording(script);
    await expect(ask('Hello?')).rejects.toBeDefined();
    expect(await ask('Hello?')).toBe('whole');
    await mended.close();
    expect((JSON.parse(written()) as { exchanges: unknown[] }).exchanges).toHaveLength(1);
    atProvider(provider?.url ?? '');
    const broken = await Cassette.open(path, { mode: 'record' });
    use(broken);
    await expect(ask('Never?')).rejects.toBeDefined();
    await expect(broken.close()).rejects.toThrow('the reply of the provider was incomplete');
  });

  test('contains answers whose caller has disconnected', async () => {
    let release = (): void => undefined;
    const reached = new Promise<void>((resolve) => (release = resolve));
    let answer = (): void => undefined;
    const record = await recording(async () => {
      release();
      await new Promise<void>((resolve) => (answer = resolve));
      return 'late';
    });
    const away = new AbortController();
    const asked = generateText({
      model: await openModel('openai/scripted'),
      prompt: 'Hello?',
      maxRetries: 0,
      abortSignal: away.signal,
    }).catch((error: unknown) => isRecord(error) && error['name']);
    await reached;
    away.abort();
    expect(await asked).toBe('AbortError');
    answer();
    await record.close();
    expect(written()).toContain('late');
  });

  test('is not created without requests', async () => {
    await (await recording(() => 'never')).close();
    expect(existsSync(path)).toBe(false);
  });
});
