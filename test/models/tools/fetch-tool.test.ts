// Uses real servers on loopback, at two addresses of this machine. In some tests, 127.0.0.1 represents the
// internet.
import { type IncomingMessage, type RequestListener, type Server, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import { type FetchToolOptions, type Fetched, fetchTool, modelAgent } from '../../../src';
import { callTool } from './call-tool';

const mockInternet = { addresses: [] as string[] };
jest.mock('../../../src/util/addresses', () => {
  const actual: { addressKind: (address: string) => string } = jest.requireActual(
    '../../../src/util/addresses',
  );
  return {
    addressKind: (address: string) =>
      mockInternet.addresses.includes(address) ? 'public' : actual.addressKind(address),
  };
});

/** macOS has only one IPv4 loopback address, and Linux containers often have no IPv6. */
const SECOND_ADDRESS = process.platform === 'linux' ? '127.0.0.2' : '::1';

let answers: RequestListener;
/** Requests, with the server that received them. */
const requests: { at: string; url: string | undefined; headers: IncomingMessage['headers'] }[] = [];
const servers: Server[] = [];
let port: number;

beforeAll(async () => {
  port = await listen('127.0.0.1', 0);
  await listen(SECOND_ADDRESS, port);
});
afterAll(() => {
  for (const server of servers) {
    server.closeAllConnections();
    server.close();
  }
});
beforeEach(() => {
  requests.length = 0;
  mockInternet.addresses = [];
  answers = (_request, response) => response.setHeader('content-type', 'text/plain').end('sun');
});

async function listen(at: string, wanted: number): Promise<number> {
  const server = createServer((request, response) => {
    requests.push({ at, url: request.url, headers: request.headers });
    answers(request, response);
  });
  servers.push(server);
  await new Promise<void>((resolve) => {
    server.listen(wanted, at, resolve);
  });
  return (server.address() as AddressInfo).port;
}

/** Host names in the tests. `one.test` and `two.test` are the two servers. */
const ADDRESSES: Readonly<Record<string, readonly string[]>> = {
  'one.test': ['127.0.0.1'],
  'sub.one.test': ['127.0.0.1'],
  'two.test': [SECOND_ADDRESS],
  'both.test': ['127.0.0.1', SECOND_ADDRESS],
  'metadata.test': ['169.254.169.254'],
  'mixed.test': ['127.0.0.1', '169.254.169.254'],
  'nowhere.test': [],
};
type Resolve = NonNullable<FetchToolOptions['resolve']>;
const resolve: Resolve = (host) =>
  host in ADDRESSES ? Promise.resolve(ADDRESSES[host] ?? []) : Promise.reject(new Error(`unknown: ${host}`));

async function fetched(url: string, options: FetchToolOptions = {}): Promise<Fetched> {
  const tool = fetchTool({ allowPrivate: true, resolve, ...options });
  return (await callTool(tool, { url })) as Fetched;
}
const outcome = (read: Promise<unknown>): Promise<string> =>
  read.then(
    () => 'read',
    (error: Error) => error.message,
  );
const redirectTo =
  (location: string, status = 302): RequestListener =>
  ({ url }, response) => {
    if (url === '/start') response.writeHead(status, { location }).end();
    else response.setHeader('content-type', 'text/plain').end('arrived');
  };

describe('an address', () => {
  test('is read with GET and its name as the host, whatever the status', async () => {
    answers = (_request, response) =>
      response.writeHead(404, { 'content-type': 'text/html; charset=latin1' }).end(Buffer.from([0x80, 0xfc]));
    expect(await fetched(`http://one.test:${port}/a?b=c#d`)).toEqual({
      url: `http://one.test:${port}/a?b=c#d`,
      status: 404,
      type: 'text/html; charset=latin1',
      text: '€ü',
      cut: false,
    });
    expect(requests).toMatchObject([
      { at: '127.0.0.1', url: '/a?b=c', headers: { host: `one.test:${port}` } },
    ]);
  });

  test.each([
    '127.0.0.1',
    '127.1',
    '2130706433',
    '017700000001',
    '0177.0.0.1',
    '0x7f000001',
    '0x7f.0x0.0x0.0x1',
    '0X7F.1',
    '127.0.0.1.',
    '%31%32%37.0.0.1',
    '①②⑦.0.0.1',
    '[::1]',
    '[0:0:0:0:0:0:0:1]',
    '[::ffff:127.0.0.1]',
    '[::ffff:7f00:1]',
    '[64:ff9b::127.0.0.1]',
    '[::127.0.0.1]',
    '[2002:7f00:1::]',
    '0',
    '0.0.0.0',
    '[::]',
    'localhost',
    'LOCALHOST.',
  ])('of this machine cannot be reached as %s', async (host) => {
    const tool = fetchTool();
    const read = callTool(tool, { url: `http://${host}:${port}/` });
    await expect(read).rejects.toThrow(/address that is not allowed/);
    expect(requests).toHaveLength(0);
  });

  test.each([
    '169.254.169.254',
    '2852039166',
    '[fe80::1]',
    '[fd00:ec2::254]',
    '100.100.100.200',
    '224.0.0.1',
  ])('of a metadata service or link cannot be reached as %s, even if private ones can', async (host) => {
    await expect(fetched(`http://${host}/latest/meta-data`)).rejects.toThrow(/address that is not allowed/);
  });

  test('is rejected if one of several is forbidden', async () => {
    await expect(fetched(`http://mixed.test:${port}/`)).rejects.toThrow(/address that is not allowed/);
    await expect(fetched(`http://nowhere.test:${port}/`)).rejects.toThrow(/has no address/);
    mockInternet.addresses = ['127.0.0.1'];
    const one = await fetched(`http://one.test:${port}/`, { allowPrivate: false });
    expect(one.text).toBe('sun');
    await expect(fetched(`http://both.test:${port}/`, { allowPrivate: false })).rejects.toThrow(
      /is not allowed/,
    );
    expect(requests).toHaveLength(1);
  });

  test.each([
    ['file:///etc/passwd', /Only http and https/],
    ['ftp://one.test/', /Only http and https/],
    ['data:text/plain,x', /Only http and https/],
    ['one.test', /not a valid URL/],
    ['http://', /not a valid URL/],
    ['http://mara:pa55word@one.test/', /a user name or password/],
    ['http://mara@one.test/', /a user name or password/],
  ])('such as %s is rejected, without repeating a password', async (url, reason) => {
    const error = await fetched(url).catch((thrown: unknown) => thrown as Error);
    expect((error as Error).message).toMatch(reason);
    expect((error as Error).message).not.toContain('pa55word');
  });
});

describe('a host name', () => {
  /** Resolves a name to another address each time. */
  function rebinding(...leads: string[]): { resolve: Resolve; asked: () => number } {
    let asked = 0;
    const next: Resolve = () => Promise.resolve([leads[Math.min(asked++, leads.length - 1)] ?? '']);
    return { resolve: next, asked: () => asked };
  }

  test('is resolved once, and the connection uses the checked address', async () => {
    const names = rebinding('127.0.0.1', SECOND_ADDRESS);
    mockInternet.addresses = ['127.0.0.1'];
    const options = { allowPrivate: false, resolve: names.resolve };
    await fetched(`http://rebinding.test:${port}/`, options);
    expect(names.asked()).toBe(1);
    expect(requests.map(({ at }) => at)).toEqual(['127.0.0.1']);
    await expect(fetched(`http://rebinding.test:${port}/`, options)).rejects.toThrow(
      /address that is not allowed/,
    );
    expect(requests).toHaveLength(1);
  });

  test('is checked again after a redirect to itself', async () => {
    const names = rebinding('127.0.0.1', SECOND_ADDRESS);
    mockInternet.addresses = ['127.0.0.1'];
    answers = redirectTo('/next');
    const options = { allowPrivate: false, resolve: names.resolve };
    await expect(fetched(`http://rebinding.test:${port}/start`, options)).rejects.toThrow(/is not allowed/);
    expect(requests.map(({ at }) => at)).toEqual(['127.0.0.1']);
  });

  test('that cannot be resolved in time fails at the time limit', async () => {
    const never = (): Promise<never> => new Promise(() => undefined);
    await expect(fetched('http://slow.test/', { resolve: never, timeout: 50 })).rejects.toThrow(
      /within 0.05 s/,
    );
  });

  test.each([
    ['one.test', true],
    ['ONE.test.', true],
    ['sub.one.test', false],
    ['two.test', false],
  ])('%s is allowed by one.test: %s', async (host, allowed) => {
    const read = fetched(`http://${host}:${port}/`, {
      allow: ['One.Test'],
      resolve: () => resolve('one.test'),
    });
    expect(await outcome(read)).toMatch(allowed ? /^read$/ : /is not allowed/);
    expect(requests).toHaveLength(allowed ? 1 : 0);
  });

  test.each([
    ['sub.one.test', true],
    ['one.test', false],
    ['notone.test', false],
    ['sub.one.test.evil.test', false],
  ])('%s is allowed by *.one.test: %s', async (host, allowed) => {
    const options = { allow: ['*.one.test'], resolve: () => resolve('one.test') };
    const read = fetched(`http://${host}:${port}/`, options);
    expect(await outcome(read)).toMatch(allowed ? /^read$/ : /is not allowed/);
    expect(requests).toHaveLength(allowed ? 1 : 0);
  });
});

describe('a redirect', () => {
  test.each([301, 302, 303, 307, 308])('with status %i is followed', async (status) => {
    answers = redirectTo(`http://two.test:${port}/there`, status);
    const { url, text } = await fetched(`http://one.test:${port}/start`);
    expect({ url, text }).toEqual({ url: `http://two.test:${port}/there`, text: 'arrived' });
    expect(requests.map(({ at }) => at)).toEqual(['127.0.0.1', SECOND_ADDRESS]);
  });

  test.each([
    ['http://two.test:PORT/', /address that is not allowed/],
    ['http://127.0.0.2:PORT/', /address that is not allowed/],
    ['//127.0.0.2:PORT/', /address that is not allowed/],
    ['http://0x7f000002:PORT/', /address that is not allowed/],
    ['http://[::ffff:127.0.0.2]:PORT/', /address that is not allowed/],
    ['http://metadata.test/', /address that is not allowed/],
    ['file:///etc/passwd', /Only http and https/],
    ['http://a:b@one.test:PORT/', /a user name or password/],
    ['http://', /not a valid URL/],
  ])('from the internet to %s is not followed', async (location, reason) => {
    mockInternet.addresses = ['127.0.0.1'];
    answers = redirectTo(location.replace('PORT', String(port)));
    const read = fetched(`http://one.test:${port}/start`, { allowPrivate: false });
    await expect(read).rejects.toThrow(reason);
    expect(requests).toHaveLength(1);
  });

  test('to a host that is not allowed is not followed', async () => {
    answers = redirectTo(`http://two.test:${port}/`);
    const read = fetched(`http://one.test:${port}/start`, { allow: ['one.test'] });
    await expect(read).rejects.toThrow('The host "two.test" is not allowed');
    expect(requests).toHaveLength(1);
  });

  test('is followed up to the maximum number of times', async () => {
    answers = (_request, response) => response.writeHead(302, { location: '/again' }).end();
    await expect(fetched(`http://one.test:${port}/`)).rejects.toThrow('There are more than 5 redirects');
    expect(requests).toHaveLength(6);
    await expect(fetched(`http://one.test:${port}/`, { maxRedirects: 0 })).rejects.toThrow(/more than 0/);
    expect(requests).toHaveLength(7);
  });

  test('does not send headers of one origin to another', async () => {
    answers = redirectTo(`http://two.test:${port}/`);
    const headers = { [`http://one.test:${port}`]: { authorization: 'Bearer canary', cookie: 'canary=1' } };
    await fetched(`http://one.test:${port}/start`, { headers });
    await fetched(`http://two.test:${port}/`, { headers });
    expect(requests.map(({ headers: { authorization, cookie } }) => [authorization, cookie])).toEqual([
      ['Bearer canary', 'canary=1'],
      [undefined, undefined],
      [undefined, undefined],
    ]);
  });
});

describe('an answer', () => {
  test('is cut off when it is too long, even if it would never end', async () => {
    answers = (_request, response) => {
      response.setHeader('content-type', 'text/plain');
      // The server sees the closed connection only if it yields to the event loop.
      const more = (): void => {
        if (!response.destroyed) response.write('x'.repeat(1000), () => setImmediate(more));
      };
      more();
    };
    const { text, cut } = await fetched(`http://one.test:${port}/`, { maxBytes: 1234 });
    expect([text.length, cut]).toEqual([1234, true]);
    answers = (_request, response) => response.setHeader('content-type', 'text/plain').end('x'.repeat(1234));
    expect(await fetched(`http://one.test:${port}/`, { maxBytes: 1234 })).toMatchObject({ cut: false });
  });

  test.each([
    [
      'a declaration',
      'text/html',
      Buffer.from('<meta charset=cp1252>\x80', 'latin1'),
      '<meta charset=cp1252>€',
    ],
    ['a byte-order mark', 'text/csv; charset=latin1', Buffer.from('\ufeffKöln\r\n', 'utf16le'), 'Köln\r\n'],
    ['a character that the limit cuts', 'text/plain', Buffer.from('€'.repeat(20)), '€'.repeat(10)],
  ])('with %s is not garbled', async (_what, type, body, text) => {
    answers = (_request, response) => response.setHeader('content-type', type).end(body);
    expect(await fetched(`http://one.test:${port}/`, { maxBytes: 32 })).toMatchObject({ text });
  });

  test('in an encoding that nothing states is refused with the line', async () => {
    answers = (_request, response) =>
      response.setHeader('content-type', 'text/csv').end('city\nKöln', 'latin1');
    await expect(fetched(`http://one.test:${port}/a.csv`)).rejects.toThrow(
      /a\.csv \(status 200\) is not valid UTF-8 in line 2/,
    );
  });

  test('that is interrupted is not returned', async () => {
    answers = (_request, response) => {
      response.writeHead(200, { 'content-type': 'text/plain', 'content-length': 100 }).write('half');
      setImmediate(() => response.destroy());
    };
    await expect(fetched(`http://one.test:${port}/`)).rejects.toThrow('could not be read (ECONNRESET)');
  });

  test.each(['the head', 'the body'])('whose %s does not arrive fails at the time limit', async (part) => {
    answers = (_request, response) => {
      if (part === 'the body') response.writeHead(200, { 'content-type': 'text/plain' }).write('half');
    };
    const read = fetched(`http://one.test:${port}/`, { timeout: '100ms' });
    await expect(read).rejects.toThrow('There was no complete response within 0.1 s');
  });

  test('is not awaited after the end of the attempt', async () => {
    const attempt = new AbortController();
    answers = () => attempt.abort(new Error('the attempt ended'));
    const tool = fetchTool({ allowPrivate: true, resolve });
    const read = callTool(tool, { url: `http://one.test:${port}/` }, attempt.signal);
    await expect(read).rejects.toThrow('the attempt ended');
  });

  test.each([
    [{ 'content-type': 'image/png' }, 'The response is not text, but "image/png"'],
    [{ 'content-type': 'application/octet-stream' }, /not text/],
    [
      { 'content-type': 'text/plain', 'content-encoding': 'gzip' },
      'The response has the unsupported encoding "gzip"',
    ],
  ])('with %j is described, not returned', async (headers, reason) => {
    answers = (_request, response) => response.writeHead(200, headers).end(gzipSync('sun'));
    await expect(fetched(`http://one.test:${port}/`)).rejects.toThrow(reason);
    expect(requests[0]?.headers['accept-encoding']).toBe('identity');
  });

  test.each(['application/json', 'application/ld+json; charset=utf-8', 'image/svg+xml', undefined])(
    'of type %s is text',
    async (type) => {
      answers = (_request, response) =>
        response.writeHead(200, type === undefined ? {} : { 'content-type': type }).end('{"ü":1}');
      expect((await fetched(`http://one.test:${port}/`)).text).toBe('{"ü":1}');
    },
  );

  test('that cannot be read gives an error code, but no address', async () => {
    answers = (request) => request.socket.destroy();
    await expect(fetched(`http://one.test:${port}/`)).rejects.toThrow('could not be read (ECONNRESET)');
    await expect(fetched(`https://one.test:${port}/`)).rejects.toThrow(
      /could not be read \((EPROTO|ERR_SSL)/,
    );
  });
});

test('fetchTool is a read tool, and its description lists the permitted hosts', () => {
  const tool = fetchTool({ allow: ['example.com', '*.example.org', '::1', '[::2]'] });
  expect(tool.effect).toBe('read');
  expect(tool.description).toContain('example.com, *.example.org');
  const described = { description: 'a', instructions: 'a', model: 'openai/gpt-5-mini' };
  expect(() => modelAgent({ name: 'reader', ...described, tools: { fetch: tool } })).not.toThrow();
});

test.each([
  { allow: 'example.com' },
  { allow: ['https://example.com'] },
  { allow: ['example.com:80'] },
  { allow: ['example.com/path'] },
  { allow: ['*'] },
  { allow: ['*.*.com'] },
  { allow: [''] },
  { allow: [3] },
  { allowPrivate: 'yes' },
  { maxBytes: 0 },
  { timeout: 'soon' },
  { timeout: 0 },
  { timeout: '11m' },
  { maxRedirects: 21 },
  { headers: { 'example.com': {} } },
  { headers: { 'https://example.com/': {} } },
])('fetchTool rejects %j', (options) => {
  expect(() => fetchTool(options as unknown as FetchToolOptions)).toThrow(/of fetchTool to be/);
});

test('fetchTool rejects an unknown option', () => {
  expect(() => fetchTool({ allowed: ['example.com'] } as never)).toThrow('`allowed` is not an option');
});
