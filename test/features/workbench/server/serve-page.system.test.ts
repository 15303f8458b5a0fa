// The server of the page, without a browser: who may use it, and what it refuses.
import { type IncomingHttpHeaders, request as httpRequest } from 'node:http';
import type { PageApi } from '../../../../src/features/workbench/api';
import {
  DEFAULT_PORT,
  type PageServer,
  type PageServerOptions,
  servePage,
} from '../../../../src/features/workbench/server/serve-page';
import { step } from '../../../support/agents';
import { jsonLines } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';
import { CliTeam } from '../../../support/cli-team';

const TOKEN = 'the-token-of-the-tests';
const WITH_TOKEN = { authorization: `Bearer ${TOKEN}` };

const api = {
  tasks: (request) => Promise.resolve({ tasks: [], more: false, ...request }),
  cancel: () => Promise.resolve(),
  async *feed({ id }, signal) {
    yield { kind: 'ended' } as const;
    if (id === 'broken') throw new Error('the store is gone');
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
  },
} satisfies Partial<PageApi> as Partial<PageApi> as PageApi;

const servers: PageServer[] = [];
async function serve(options: PageServerOptions = {}): Promise<PageServer & { readonly port: number }> {
  const server = await servePage(api, { token: TOKEN, ...options });
  servers.push(server);
  return Object.assign(server, { port: Number(new URL(server.link()).port) });
}

let port: number;
beforeAll(async () => {
  ({ port } = await serve());
});
afterAll(() => Promise.all(servers.map((server) => server.close())));

interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

interface Sent {
  readonly method?: string;
  readonly headers?: Record<string, string>;
  readonly body?: string;
  readonly port?: number;
}

/** Sends a request as it is. `fetch` would change the path and refuse some headers. */
function send(path: string, { method = 'POST', headers = {}, body, ...at }: Sent = {}): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const request = httpRequest(
      { host: '127.0.0.1', port: at.port ?? port, path, method, headers },
      (response) => {
        let text = '';
        response.setEncoding('utf8');
        response.on('data', (part: string) => (text += part));
        response.on('end', () =>
          resolve({ status: response.statusCode ?? 0, headers: response.headers, text }),
        );
      },
    );
    request.on('error', reject);
    request.end(body);
  });
}

const call = (name: string, sent: Sent = {}): Promise<Answer> =>
  send(`/api/${name}`, { ...sent, headers: { ...WITH_TOKEN, ...sent.headers } });

test('an API call needs the token', async () => {
  expect(await call('tasks', { body: '{"limit":1}' })).toMatchObject({
    status: 200,
    text: '{"tasks":[],"more":false,"limit":1}',
  });
  for (const authorization of ['', 'Bearer wrong', TOKEN, `Bearer ${TOKEN}x`]) {
    const { status, text } = await call('tasks', { headers: { authorization } });
    expect([authorization, status]).toEqual([authorization, 401]);
    expect(text).toContain('open the link that the command printed');
  }
  expect((await send('/api/tasks')).status).toBe(401);
});

test('a short token is refused, because it could be guessed', async () => {
  await expect(serve({ token: 'x'.repeat(15) })).rejects.toMatchObject({ type: 'ConfigInvalid' });
});

test('foreign hosts and pages are refused, with the token and for files, too', async () => {
  for (const path of ['/api/tasks', '/', '/page.js']) {
    for (const host of ['example.com', `example.com:${port}`, '127.0.0.1', `127.0.0.1.example.com:${port}`]) {
      const { status, text } = await send(path, { headers: { ...WITH_TOKEN, host } });
      expect([path, host, status]).toEqual([path, host, 403]);
      expect(text).toContain(`does not answer for the host \\"${host}\\"`);
    }
    for (const origin of ['https://example.com', 'null', 'http://127.0.0.1:1']) {
      const { status } = await send(path, { headers: { ...WITH_TOKEN, origin } });
      expect([path, origin, status]).toEqual([path, origin, 403]);
    }
  }
  const origin = `http://localhost:${port}`;
  expect((await call('tasks', { headers: { origin, host: `localhost:${port}` } })).status).toBe(200);
});

test('requests that the page does not send are refused with a reason', async () => {
  const refused = async (name: string, sent?: Sent): Promise<unknown> => {
    const { status, text } = await call(name, sent);
    expect([name, status]).toEqual([name, 400]);
    return (JSON.parse(text) as { error: { message: string } }).error.message;
  };
  for (const name of ['nothing', 'constructor', 'toString', '__proto__', 'hasOwnProperty']) {
    expect(await refused(name)).toContain(`Expected the function to be one of the workbench, got "${name}"`);
  }
  expect(await refused('tasks', { method: 'GET' })).toContain('Expected the method to be POST, got "GET"');
  for (const body of ['{', 'limit=1', '[]', 'null', '1']) {
    expect(await refused('tasks', { body })).toContain('Expected the request to be a JSON object');
  }
  expect(await refused('tasks', { body: `{"search":"${'x'.repeat(3 * 1024 * 1024)}"}` })).toContain(
    'The request has more than 2097152 bytes',
  );
  // The server still answers.
  expect((await call('cancel')).text).toBe('null');
});

test('paths do not leave the folder of the page, and strange ones do no harm', async () => {
  const get = { method: 'GET' };
  const page = (await send('/', get)).text;
  expect(page).toContain('<div id="page">');
  const paths = [
    '/../package.json',
    '/../server/serve-page.js',
    '/%2e%2e/server/serve-page.js',
    '/..%2fserver%2fserve-page.js',
    '/tasks/..%5c..%5cpackage.json',
    '/page.js/../../server/guard.js',
    '/constructor',
    '/__proto__',
    '/%00',
    '/%',
    '//',
    '//[',
    'http://[',
    '*',
  ];
  for (const path of paths) {
    const { status, text } = await send(path, get);
    expect([path, status, text]).toEqual([path, 200, page]);
  }
});

test('every answer has the security headers', async () => {
  const answers = await Promise.all([
    send('/', { method: 'GET' }),
    send('/page.js', { method: 'GET' }),
    send('/icon.svg', { method: 'GET' }),
    call('tasks'),
    call('nothing'),
    send('/api/tasks'),
    send('/', { headers: { host: 'example.com' } }),
  ]);
  for (const { headers } of answers) {
    expect(headers).toMatchObject({
      'content-security-policy': expect.stringMatching(/^default-src 'none'; script-src 'self';/),
      'x-content-type-options': 'nosniff',
      'x-frame-options': 'DENY',
      'referrer-policy': 'no-referrer',
    });
    expect(headers['content-security-policy']).not.toMatch(/unsafe|\*/);
    expect(headers).not.toHaveProperty('access-control-allow-origin');
  }
});

test('a port in use is refused if it was chosen, and replaced if not', async () => {
  await expect(serve({ port })).rejects.toMatchObject({
    type: 'ConfigInvalid',
    message: `Port ${port} is in use`,
  });
  // One of the two finds the default port in use, whatever else runs on this machine.
  const [first, second] = [await serve(), await serve()];
  expect(second.port).not.toBe(first.port);
  expect(second.port).not.toBe(DEFAULT_PORT);
});

test('the address of a tunnel is accepted as host, and is in the links', async () => {
  const server = await servePage(api, { token: TOKEN, url: 'https://team.example.com/' });
  servers.push(server);
  expect(server.link('a/b')).toBe(`https://team.example.com/tasks/a%2Fb#token=${TOKEN}`);
  for (const url of ['team.example.com', 'ftp://team.example.com', 'https://team.example.com/cadre']) {
    await expect(serve({ url })).rejects.toMatchObject({ type: 'InputInvalid' });
  }
});

test('an error in the middle of a stream is its last item, and the server continues', async () => {
  const { text } = await send('/api/feed', { headers: WITH_TOKEN, body: '{"id":"broken","after":0}' });
  const last = JSON.parse(text.trim().split('\n').at(-1) ?? '') as unknown;
  expect(last).toEqual({ kind: 'failed', failure: { type: 'Error', message: 'the store is gone' } });
  expect((await send('/api/tasks', { headers: WITH_TOKEN, body: '{}' })).status).toBe(200);
});

test('a stream ends when the browser leaves', async () => {
  const server = await serve();
  const leave = new AbortController();
  const response = await fetch(`http://127.0.0.1:${server.port}/api/feed`, {
    method: 'POST',
    headers: WITH_TOKEN,
    signal: leave.signal,
  });
  const { value } = (await response.body?.getReader().read()) ?? {};
  expect(Buffer.from(value ?? []).toString()).toBe('{"kind":"ended"}\n');
  expect(server.viewers).toBe(1);
  leave.abort();
  while (server.viewers > 0) await new Promise((resolve) => setTimeout(resolve, 10));
});

describe('the commands', () => {
  let cli: CliStage;
  let team: CliTeam;
  beforeAll(async () => {
    cli = await CliStage.start();
    team = new CliTeam(cli.folder);
  });
  afterAll(() => cli.close());

  /** Calls a function of the server that a command printed. */
  async function callAt(link: string, name: string, request: object = {}): Promise<unknown> {
    const { origin, hash } = new URL(link);
    const authorization = `Bearer ${hash.replace('#token=', '')}`;
    const body = JSON.stringify(request);
    const response = await fetch(`${origin}/api/${name}`, {
      method: 'POST',
      headers: { authorization },
      body,
    });
    return response.json();
  }

  test('cadre ui prints the link as JSON, and refuses a port that is in use', async () => {
    const ui = cli.follow(['ui', '--json'], { CADRE_UI_TOKEN: TOKEN });
    await ui.says(/\{"url":.*\n/);
    const [{ url } = { url: '' }] = jsonLines<{ url: string }>(ui.stdout);
    expect(url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/#token=the-token-of-the-tests$/);
    expect(await callAt(url, 'team')).toMatchObject({ cadre: 'cadre', forms: [] });
    const { code, stdout } = await cli.run(['ui', '--port', new URL(url).port]);
    expect(stdout).toContain(`Port ${new URL(url).port} is in use`);
    expect(code).toBe(2);
    ui.kill('SIGINT');
    expect((await ui.ended).code).toBe(0);
    await expect(callAt(url, 'team')).rejects.toThrow('fetch failed');
  });

  test('cadre run --ui prints a link that works while the task runs', async () => {
    const plan = team.plan('gated', step('a', 'gate'));
    const run = cli.start(['run', 'a goal', '--ui', '--id', 'shown', '--plan', plan]);
    const link = await run.says(/(?<= {2}Open it in the workbench: )http\S+(?=\n)/);
    expect(link).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/tasks\/shown#token=.{32}$/);
    expect(await callAt(link, 'task', { id: 'shown' })).toMatchObject({ family: { id: 'shown' } });
    team.open('a');
    expect((await run.ended).code).toBe(0);
  });
});
