// Live updates and large values for the page, with a real server and without a browser.
import { setTimeout as delay } from 'node:timers/promises';
import type { FeedItem } from '../../../../src/features/workbench/api';
import { taskFeed } from '../../../../src/features/workbench/server/task-feed';
import { TeamApi } from '../../../../src/features/workbench/server/team-api';
import { agent, step } from '../../../support/agents';
import { type ServerCadre, startServerCadre } from '../../../support/server-cadre';

let cadre: ServerCadre;
let released = false;
beforeAll(async () => {
  const speaker = agent('speaker', async (_input, { stream, signal }) => {
    for (;;) {
      if (released) return 'done';
      stream('word ');
      await delay(100, undefined, { signal });
    }
  });
  cadre = await startServerCadre([speaker]);
});
afterAll(() => cadre.close());

test('a feed reports a failed request, and continues with running steps and their text', async () => {
  const task = await cadre.client.startSaga({ name: 'a speech', steps: [step('a', 'speaker')] });
  const fail = (): Promise<never> => Promise.reject(new Error('connection lost'));
  // The first request of each of the two pollers fails.
  jest.spyOn(task, 'pending').mockImplementationOnce(fail);
  jest.spyOn(task, 'stream').mockImplementationOnce(async function* () {
    yield await fail();
  });
  const items: FeedItem[] = [];
  for await (const item of taskFeed(task, 0, new AbortController().signal)) {
    items.push(item);
    released =
      items.some(({ kind }) => kind === 'text') &&
      items.some((one) => one.kind === 'pending' && one.pending.length > 0);
  }
  expect(items.filter(({ kind }) => kind === 'failed')).toMatchObject([
    { failure: { message: 'connection lost' } },
  ]);
  expect(items.at(-1)).toEqual({ kind: 'ended' });
});

test('a feed repeats no text after its stream has failed', async () => {
  released = false;
  const task = await cadre.client.startSaga({ name: 'a broken speech', steps: [step('a', 'speaker')] });
  const stream = task.stream.bind(task);
  jest.spyOn(task, 'stream').mockImplementationOnce(async function* (options) {
    for await (const piece of stream(options)) {
      yield { ...piece, text: piece.text.slice(0, 2) };
      throw new Error('connection lost');
    }
  });
  let text = '';
  for await (const item of taskFeed(task, 0, new AbortController().signal)) {
    if (item.kind === 'text') text += item.text.text;
    released = text.length > 10;
  }
  expect(text).toMatch(/^(word )+$/);
});

test('the beginning of a large value is shown without reading the whole value', async () => {
  const api = new TeamApi(cadre.client, {
    info: { version: '0', user: 'anna' },
    checkGoal: () => Promise.resolve(),
    tasks: [],
    webUi: () => undefined,
  });
  const json = JSON.stringify('€'.repeat(1_000_000));
  const value = await cadre.client.artifacts.put(Buffer.from(json));
  const get = jest.spyOn(cadre.client.artifacts, 'get');
  expect(await api.stored({ value })).toEqual({ value: json.slice(0, 20_000), bytes: 3_000_002 });
  expect(get).not.toHaveBeenCalled();
});
