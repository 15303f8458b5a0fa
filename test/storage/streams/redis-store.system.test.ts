import { createClient } from '@redis/client';
import { hasRedis, startRedis } from '../../../scripts/redis-server';
import { checkStreams } from '../../../src/cli/commands/doctor/storage';
import { modelAgent } from '../../../src/models/model-agent';
import { openStreams } from '../../../src/storage/streams/open-streams';
import { RedisStreamStore } from '../../../src/storage/streams/redis-stream-store';
import { STREAM_LIFETIME } from '../../../src/storage/streams/stream-store';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { startModel } from '../../models/scripted';
import { step } from '../../support/agents';
import { until } from '../../support/cli';
import { startServerCadre } from '../../support/server-cadre';

const START = { after: undefined };

(hasRedis() || process.env['CI'] ? describe : describe.skip)('a store in a real Redis server', () => {
  let redis: Awaited<ReturnType<typeof startRedis>>;
  let writer: RedisStreamStore;
  let reader: RedisStreamStore;

  beforeAll(async () => {
    redis = await startRedis({ password: 'secret' });
    [writer, reader] = [new RedisStreamStore(redis.url), new RedisStreamStore(redis.url)];
  }, 300_000);
  afterAll(async () => {
    await Promise.all([writer.close(), reader.close()]);
    await redis.kill();
  });

  async function inspect<Result>(work: (client: ReturnType<typeof createClient>) => Promise<Result>) {
    const client: ReturnType<typeof createClient> = createClient({ url: redis.url });
    await client.connect();
    return work(client).finally(() => client.destroy());
  }

  test('returns the lines of several writers in order, after a position, and lets them expire', async () => {
    expect(await reader.read('a1', START)).toEqual({ lines: [], position: undefined });
    await writer.append('a1', ['one', 'zwölf 🙂']);
    const first = await reader.read('a1', START);
    await reader.append('a1', ['three']);
    expect(first.lines).toEqual(['one', 'zwölf 🙂']);
    expect((await reader.read('a1', { after: first.position })).lines).toEqual(['three']);
    const left = await inspect((client) => client.pTTL('cadre:stream:a1'));
    expect(left / STREAM_LIFETIME).toBeCloseTo(1);
  });

  test('30 waiting readers share two connections, get each line once, and leave no subscription', async () => {
    const lines = Array.from({ length: 20 }, (_, index) => `${index}`);
    const waitUntil = new AbortController().signal;
    const read = async (stream: string) => {
      const all: string[] = [];
      for (let after: string | undefined; all.length < lines.length;) {
        const page = await reader.read(stream, { after, waitUntil: AbortSignal.any([waitUntil]) });
        all.push(...page.lines);
        after = page.position;
      }
      return all;
    };
    const reading = Promise.all(Array.from({ length: 30 }, (_, index) => read(`b${index % 10}`)));
    for (const line of lines)
      for (let stream = 0; stream < 10; stream++) await writer.append(`b${stream}`, [line]);
    expect(await reading).toEqual(Array.from({ length: 30 }, () => lines));
    // The writer and this check have one connection each.
    expect(await inspect((client) => client.clientList())).toHaveLength(4);
    await until(async () => (await inspect((client) => client.pubSubChannels())).length === 0);
  });

  test('the stores of a process share their connections until the last one closes', async () => {
    const count = async (): Promise<number> => (await inspect((client) => client.clientList())).length;
    await writer.append('f1', ['one']);
    const before = await count();
    const open = () => openStreams(new MemoryArtifacts(), { CADRE_STREAMS: redis.url });
    const [last, ...others] = [open(), open(), open(), open()] as const;
    const waitUntil = new AbortController().signal;
    await Promise.all([last, ...others].map((store) => store.read('f1', { after: undefined, waitUntil })));
    await until(async () => (await count()) <= before + 2);
    await Promise.all([...others, ...others].map((store) => store.close()));
    expect(await count()).toBeGreaterThan(before);
    await last.close();
    await until(async () => (await count()) <= before);
  });

  test('a reader that follows a stream subscribes once, and reads once per append', async () => {
    const waitUntil = new AbortController().signal;
    // A wait that reaches its time limit would subscribe again.
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] });
    try {
      await writer.append('e1', ['first']);
      let { position } = await reader.read('e1', { after: undefined, waitUntil });
      await inspect((client) => client.configResetStat());
      for (const line of ['one', 'two', 'three']) {
        const [page] = await Promise.all([
          reader.read('e1', { after: position, waitUntil }),
          writer.append('e1', [line]),
        ]);
        expect(page.lines).toEqual([line]);
        ({ position } = page);
      }
    } finally {
      jest.useRealTimers();
    }
    const counts = await inspect((client) => client.info('commandstats'));
    expect(counts).toContain('cmdstat_xrange:calls=3,');
    expect(counts).not.toContain('cmdstat_subscribe');
  });

  test('a wrong password rejects without showing it', async () => {
    const store = new RedisStreamStore(redis.url.replace('secret', 'hunter2'));
    const error = await store.append('c1', ['one']).catch((cause: Error) => cause.message);
    expect(error).toMatch(/^WRONGPASS(?!.*hunter2)/);
  });

  test('rejects while the server is frozen or down, and works again after its restart', async () => {
    await writer.append('d1', ['old']);
    const { position } = await reader.read('d1', START);
    redis.signal('SIGSTOP');
    await expect(writer.append('d1', ['lost'])).rejects.toThrow('did not answer');
    await redis.kill();
    await expect(reader.read('d1', START)).rejects.toThrow(/./);
    redis = await startRedis({ port: redis.port, password: 'secret' });
    await writer.append('d1', ['new']);
    expect((await reader.read('d1', { after: position })).lines).toEqual(['new']);
  });

  test('with CADRE_STREAMS, a reader gets the exact text although Redis dies in the middle', async () => {
    process.env['CADRE_STREAMS'] = redis.url;
    await inspect((client) => client.flushAll());
    const text = Array.from({ length: 100 }, (_, word) => `w${word} `).join('');
    const model = await startModel();
    model.becomes(() => ({ kind: 'answer', text, pace: 20 }));
    const cadre = await startServerCadre([
      modelAgent({ name: 'clerk', description: 'writes', instructions: 'Write.', model: 'anthropic/asked' }),
    ]);
    try {
      expect(await checkStreams()).toMatchObject({ kind: 'ok', message: `127.0.0.1:${redis.port}` });
      const task = await cadre.client.start({ goal: 'write', plan: { steps: [step('a', 'clerk')] } });
      let shown = '';
      for await (const part of task.parts()) {
        if (part.type !== 'text') continue;
        if (shown === '') {
          expect(await inspect((client) => client.keys('cadre:stream:*'))).toHaveLength(1);
          await redis.kill();
        }
        shown += part.text;
      }
      expect(shown).toBe(text);
      expect(await task.result()).toEqual({ a: text });
      expect(await checkStreams()).toMatchObject({ kind: 'failed' });
    } finally {
      await cadre.close();
      await model.close();
    }
  });
});
