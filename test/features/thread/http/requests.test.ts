import * as fc from 'fast-check';
import { CadreError } from '../../../../src/core/errors/failures';
import { type ChatHandlerOptions, chatHandler } from '../../../../src/entries/http';
import { readBody } from '../../../../src/features/thread/http/read-body';

const URL = 'http://app.test/api/chat';
const JSON_TYPE = { 'content-type': 'application/json' };
const user = (...parts: unknown[]): object => ({ id: 'm', role: 'user', parts });
const hello = user({ type: 'text', text: 'Hello' });
const post = (body: object, headers: Record<string, string> = JSON_TYPE): Request =>
  new Request(URL, {
    method: 'POST',
    headers,
    body: JSON.stringify({ id: 'c', messages: [hello], ...body }),
  });
const streamed = (body: ReadableStream<Uint8Array>): Request =>
  new Request(URL, { method: 'POST', headers: JSON_TYPE, body, duplex: 'half' });

/** Returns the status and text of the response. A valid request gets 403. */
async function answerTo(request: Request, options: Partial<ChatHandlerOptions> = {}): Promise<string> {
  const response = await chatHandler({ authorize: () => undefined, ...options })(request);
  return `${response.status} ${await response.text()}`;
}

test.each<[unknown, RegExp]>([
  [undefined, /`authorize`/],
  [{}, /`authorize`/],
  [{ authorize: () => undefined, client: {} }, /`client`.*a function, got an object/],
  [{ authorize: () => undefined, maxMessageBytes: Number.NaN }, /`maxMessageBytes`/],
])('the options %j are refused', (options, message) => {
  expect(() => chatHandler(options as never)).toThrow(message);
});

test.each<[string, Request, RegExp]>([
  ['a message without access', post({}), /^403/],
  ['a resume without access', new Request(`${URL}/c/stream`), /^403/],
  ['a stop without access', new Request(`${URL}/c/stream`, { method: 'DELETE' }), /^403/],
  ['a form', post({}, { 'content-type': 'text/plain;application/json' }), /^415/],
  ['another method', new Request(URL, { method: 'PUT' }), /^405/],
  ['another path', new Request(URL), /^404/],
  ['a broken chat id', new Request(`${URL}/%E0/stream`), /^400.*chat id/],
  ['broken JSON', new Request(URL, { method: 'POST', headers: JSON_TYPE, body: '{' }), /^400.*JSON/],
  ['no message', post({ messages: [] }), /^400.*`messages`/],
  ['no chat id', post({ id: 7 }), /^400.*`id`/],
  ['a system message', post({ messages: [{ ...hello, role: 'system' }] }), /^400.*`role`/],
  ['an answer from the browser', post({ messages: [{ ...hello, role: 'assistant' }] }), /^400.*approval/],
  ['an empty message', post({ messages: [user({ type: 'text', text: ' ' })] }), /^400.*empty/],
  ['a tool result', post({ messages: [user({ type: 'tool-pay', output: 1 })] }), /^400.*only text/],
  ['a link to a file', post({ messages: [user({ type: 'file', url: `${URL}/a.png` })] }), /^400.*data URL/],
  ['an edit without access', post({ messageId: 'm' }), /^403/],
  ['a regeneration without access', post({ trigger: 'regenerate-message' }), /^403/],
])('%s is refused', async (_, request, expected) => {
  expect(await answerTo(request)).toMatch(expected);
});

test('the size limit of a message does not apply to the history', async () => {
  const large = user({ type: 'text', text: 'x'.repeat(2000) });
  const limits = { maxMessageBytes: 1000 };
  expect(await answerTo(post({ messages: [...Array<object>(500).fill(large), hello] }), limits)).toMatch(
    /^403/,
  );
  expect(await answerTo(post({ messages: [hello, large] }), limits)).toMatch(/^413.*message of up to 1000/);
});

test('an endless body is refused while it is read', async () => {
  const cancel = jest.fn();
  const body = new ReadableStream<Uint8Array>({ pull: (to) => to.enqueue(Buffer.alloc(1000, '[')), cancel });
  expect(await answerTo(streamed(body), { maxRequestBytes: 10_000 })).toMatch(/^413.*request of up to 10000/);
  expect(cancel).toHaveBeenCalled();
});

test('the body keeps the last message, however it is split', async () => {
  const value = fc.oneof(fc.jsonValue(), fc.string({ unit: fc.constantFrom(...'"\\,[]{}é'.split('')) }));
  const limits = { maxMessageBytes: 1e6, maxRequestBytes: 1e7 };
  await fc.assert(
    fc.property(fc.array(value), value, fc.integer({ min: 1, max: 50 }), async (messages, extra, size) => {
      const bytes = Buffer.from(
        JSON.stringify({
          tags: ['messages', 2],
          messages,
          messages2: messages,
          more: { extra, other: [1, 2] },
        }),
      );
      const body = new ReadableStream<Uint8Array>({
        start(to) {
          for (let at = 0; at < bytes.length; at += size) to.enqueue(bytes.subarray(at, at + size));
          to.close();
        },
      });
      const expected = {
        tags: ['messages', 2],
        messages: messages.slice(-1),
        messages2: messages,
        more: { extra, other: [1, 2] },
      };
      expect(JSON.stringify((await readBody(streamed(body), limits)).parsed)).toBe(JSON.stringify(expected));
    }),
  );
});

test('a failed connection goes to onError, not to the browser, and the next request connects again', async () => {
  const error = new Error('Cannot reach temporal.internal');
  const [client, onError] = [jest.fn(() => Promise.reject(error)), jest.fn()];
  const chat = chatHandler({ authorize: () => ({ thread: 't', agent: 'a' }), client, onError });
  for (const response of [await chat(post({})), await chat(post({}))]) {
    expect([response.status, await response.text()]).toEqual([
      500,
      'The chat is not available. Try again later.',
    ]);
  }
  expect(client).toHaveBeenCalledTimes(2);
  expect(onError).toHaveBeenCalledWith(error);
});

test('onError names the team if no worker answers', async () => {
  const submit = () => Promise.reject(new CadreError('NoWorker', 'No worker answers'));
  const client = {
    cadre: 'cadre',
    thread: () => ({
      findWaitingTurn: () => Promise.resolve(),
      submit,
      checkSender: () => Promise.resolve({}),
      readIdleQueue: () => Promise.resolve(),
    }),
  };
  const onError = jest.fn();
  const authorize = () => ({ thread: 't', agent: 'a' });
  expect(await answerTo(post({}), { authorize, client: () => client as never, onError })).toMatch(/^500/);
  expect(onError.mock.calls).toMatchObject([
    [{ type: 'NoWorker', message: expect.stringMatching(/^No worker answers.*team "cadre".*`client`/) }],
  ]);
});
