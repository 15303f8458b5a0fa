// Uses the real MCP client against an MCP server and an authorization server on loopback.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import {
  ClientCredentialsProvider,
  type OAuthClientProvider,
  type OAuthTokens,
} from '@modelcontextprotocol/client';
import { Secrets } from '../../../src/core/text/secrets';
import {
  type McpCaller,
  type McpConnections,
  closeMcpServers,
} from '../../../src/models/mcp/mcp-connections';
import { OAuthWatch } from '../../../src/models/mcp/mcp-oauth';
import type { McpAddress } from '../../../src/models/mcp/mcp-server';
import { SharedTokens } from '../../../src/models/mcp/shared-tokens';
import { modelAgent } from '../../../src/models/model-agent';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { TemporaryFolder } from '../../support/temporary-folder';
import { callScripted, modelOfFile } from '../scripted';
import { CLIENT, OAuthServer } from './oauth-server';
import { recordsIn } from './records-in';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const LOGIN = {
  type: 'ConfigInvalid',
  nonRetryable: true,
  message: expect.stringContaining('"search" needs a new login'),
};

let server: OAuthServer;
let warnings: jest.SpyInstance;
let runs = 0;

beforeEach(async () => {
  server = await new OAuthServer().start();
  warnings = jest.spyOn(console, 'warn').mockImplementation(() => undefined);
});
afterEach(async () => {
  warnings.mockRestore();
  await closeMcpServers();
  await server.close();
});

/** Returns the provider of a user who has logged in earlier. Its access token has expired. */
function loggedIn(): OAuthClientProvider {
  let tokens: OAuthTokens | undefined = {
    token_type: 'Bearer',
    access_token: 'canary-expired',
    refresh_token: 'canary-refresh-0',
  };
  return {
    redirectUrl: 'http://127.0.0.1/callback',
    clientMetadata: { redirect_uris: ['http://127.0.0.1/callback'] },
    clientInformation: () => CLIENT,
    tokens: () => tokens,
    saveTokens: (saved) => void (tokens = saved),
    invalidateCredentials: () => (tokens = undefined),
    redirectToAuthorization: () => undefined,
    saveCodeVerifier: () => undefined,
    codeVerifier: () => '',
  };
}

const machine = (clientSecret: string = CLIENT.client_secret): OAuthClientProvider =>
  new ClientCredentialsProvider({ clientId: CLIENT.client_id, clientSecret });

/**
 * Runs an agent whose model calls `beforeTools` and then two tools at once. Returns its result or its error,
 * after checking that no secret is in records, prompts, warnings or the outcome.
 */
async function run(
  options: Partial<McpAddress>,
  beforeTools: () => void = () => undefined,
): Promise<unknown> {
  const artifacts = new FileArtifactStore(join(folder.path, `store-${(runs += 1)}`));
  const kept = recordsIn(artifacts);
  const agent = modelAgent({
    name: 'finder',
    description: 'Finds',
    model: 'openai/gpt-6-luna',
    instructions: 'Find it.',
    mcp: { search: { url: server.url, tools: { find: { effect: 'read' } }, ...options } },
  });
  const toolCalls = ['rain', 'snow'].map((words) => ({ name: 'search_find', input: { words } }));
  const outcome: unknown = await callScripted(
    model,
    agent,
    {},
    ({ turn, messages }) => {
      if (turn > 1) return messages.flatMap(({ text }) => text.match(/found .*/) ?? []).join(', ');
      beforeTools();
      return { kind: 'answer', toolCalls };
    },
    { artifacts },
  ).catch((error: unknown) => error);
  expect(inspect([outcome, kept, model.calls, warnings.mock.calls], { depth: 20 })).not.toContain('canary');
  return outcome;
}

const FOUND = { output: 'found rain for Bearer [hidden], found snow for Bearer [hidden]' };

test('client credentials get a token after a 401, and the authorization server gets no own headers', async () => {
  expect(await run({ authProvider: machine(), headers: () => ({ 'x-team': 'support' }) })).toMatchObject(
    FOUND,
  );
  expect(server.grants).toEqual(['client_credentials']);
  expect(server.headers).not.toContain('x-team');
});

test('a refresh continues if the lock disappears while it is claimed', async () => {
  const locks = new FileArtifactStore(folder.path);
  jest.spyOn(locks, 'record').mockRejectedValueOnce(new Error('ENOENT'));
  const response = Response.json({});
  const shared = new SharedTokens(loggedIn());
  expect(await shared.refresh('canary-refresh-0', locks, () => Promise.resolve(response))).toBe(response);
});

test('a token that expires during a step is refreshed for parallel calls', async () => {
  expect(await run({ authProvider: loggedIn() }, () => (server.accessToken = 'other'))).toMatchObject(FOUND);
  expect(server.grants.slice(0, 2)).toEqual(['refresh_token', 'refresh_token']);
});

/** Requests a token as a new connection does. Returns the response, and what that connection hides of it. */
async function requestToken(form: Record<string, string>, send: () => Promise<Response>): Promise<string[]> {
  const secrets = new Secrets();
  const response = await new OAuthWatch(secrets).requestToken(server.url, new URLSearchParams(form), send);
  const { access_token: token } = (await response.json()) as OAuthTokens;
  return [token, secrets.hide(token)];
}

test('concurrent refreshes use the refresh token once, also on different connections', async () => {
  const send = jest.fn(async () => Response.json({ access_token: 'new-token' }));
  expect(await Promise.all([1, 2].map(() => requestToken({ refresh_token: 'old' }, send)))).toEqual([
    ['new-token', '[hidden]'],
    ['new-token', '[hidden]'],
  ]);
  expect(send).toHaveBeenCalledTimes(1);
});

test('connections with equal forms for client credentials get their own tokens', async () => {
  const requests = ['token-of-ada', 'token-of-bob'].map((token) =>
    requestToken({ grant_type: 'client_credentials' }, async () => Response.json({ access_token: token })),
  );
  expect((await Promise.all(requests)).map(([token]) => token)).toEqual(['token-of-ada', 'token-of-bob']);
});

test('a function can return an OAuth provider, whose tokens are refreshed and hidden', async () => {
  expect(await run({ authProvider: async (_scope) => loggedIn() })).toMatchObject(FOUND);
  expect(server.grants).toEqual(['refresh_token']);
});

test('a revoked login fails without a retry, before the model is called', async () => {
  server.refreshToken = undefined;
  const authProvider = loggedIn();
  expect(await run({ authProvider })).toMatchObject(LOGIN);
  expect(model.calls).toHaveLength(0);
  expect(await authProvider.tokens()).toBeUndefined();
});

test('a login that is revoked during a step ends the step', async () => {
  const revoke = (): void => void Object.assign(server, { accessToken: 'other', refreshToken: 'other' });
  expect(await run({ authProvider: loggedIn() }, revoke)).toMatchObject(LOGIN);
  expect(model.calls).toHaveLength(1);
});

test('wrong client credentials fail without a retry', async () => {
  expect(await run({ authProvider: machine('canary-wrong-secret') })).toMatchObject(LOGIN);
});

test('an outage of the authorization server is retried', async () => {
  const authProvider = loggedIn();
  server.isDown = true;
  expect(await run({ authProvider })).toMatchObject({ type: 'ToolsUnavailable', nonRetryable: false });
  server.isDown = false;
  expect(await run({ authProvider })).toMatchObject(FOUND);
});

test("an agent does not use the connection of another agent's provider", async () => {
  server.accessToken = 'canary-of-the-first';
  expect(await run({ authProvider: { token: async () => 'canary-of-the-first' } })).toMatchObject(FOUND);
  expect(await run({ authProvider: { token: async () => 'canary-of-the-second' } })).toMatchObject(LOGIN);
});

test('an invalid provider and a second Authorization header are refused', async () => {
  await expect(run({ authProvider: 'token' as never })).rejects.toThrow('mcp.search.authProvider');
  expect(
    await run({ authProvider: machine(), headers: () => ({ Authorization: 'Bearer canary-own' }) }),
  ).toMatchObject({
    type: 'ConfigInvalid',
    message: expect.stringContaining('no Authorization header'),
  });
});

describe('workers that share the tokens of a user', () => {
  const workers: McpConnections[] = [];
  afterEach(() => Promise.all(workers.splice(0).map((worker) => worker.close())));

  /** Lists the tools in a new copy of the modules, which shares no state with the others. */
  function listInNewWorker(authProvider: OAuthClientProvider, caller: McpCaller = {}): Promise<string[]> {
    let worker: McpConnections | undefined;
    jest.isolateModules(() => {
      worker = jest.requireActual<{ CONNECTIONS: McpConnections }>(
        '../../../src/models/mcp/mcp-connections',
      ).CONNECTIONS;
    });
    if (worker === undefined) throw new Error('The module was not loaded');
    workers.push(worker);
    const address = { url: server.url, tools: 'all', authProvider } as const;
    return worker.use('search', address, caller, new AbortController().signal, async ({ client }) =>
      (await client.listTools()).tools.map(({ name }) => name),
    );
  }

  function gate(): { readonly opened: Promise<void>; open: () => void } {
    let open = (): void => undefined;
    return { opened: new Promise<void>((resolve) => (open = resolve)), open };
  }

  test.each([2, 3])(
    'stay logged in if %i refresh at once without a common lock, and the winner saves last',
    async (count) => {
      const store = loggedIn();
      const [allAsk, loserReads] = [gate(), gate()];
      let asking = 0;
      server.beforeToken = () => {
        if ((asking += 1) === count) allAsk.open();
        return allAsk.opened;
      };
      const slow: OAuthClientProvider = {
        ...store,
        tokens: () => {
          if (server.grants.length === count) loserReads.open();
          return store.tokens();
        },
        saveTokens: async (tokens) => {
          if (tokens.access_token !== 'canary-expired') await loserReads.opened;
          await store.saveTokens(tokens);
        },
      };
      const lists = await Promise.all(Array.from({ length: count }, () => listInNewWorker(slow)));
      expect(lists).toEqual(Array.from({ length: count }, () => ['find']));
      expect(server.grants).toHaveLength(count);
      expect(await store.tokens()).toMatchObject({ refresh_token: server.refreshToken });
    },
  );

  test('send a refresh token once, since a server may revoke the login after its reuse', async () => {
    const store = loggedIn();
    const artifacts = new FileArtifactStore(folder.path);
    const allAsked = gate();
    const holders = new Set<string>();
    const record = artifacts.record.bind(artifacts);
    jest.spyOn(artifacts, 'record').mockImplementation(async (name, holder) => {
      const stored = await record(name, holder);
      if (holders.add(String(holder)).size === 3) allAsked.open();
      return stored;
    });
    server.beforeToken = () => allAsked.opened;
    await Promise.all([1, 2, 3].map(() => listInNewWorker(store, { artifacts })));
    expect(server.grants).toEqual(['refresh_token']);
    expect(await store.tokens()).toMatchObject({ refresh_token: server.refreshToken });
    expect(
      readdirSync(folder.path, { recursive: true, withFileTypes: true }).filter((one) => one.isFile()),
    ).toEqual([]);
  });

  test('keep the tokens and retry if the lock cannot be stored', async () => {
    const store = loggedIn();
    const artifacts = new FileArtifactStore(folder.path);
    jest.spyOn(artifacts, 'record').mockRejectedValue(new Error('down'));
    await expect(listInNewWorker(store, { artifacts })).rejects.toMatchObject({ type: 'ToolsUnavailable' });
    expect(await listInNewWorker(store)).toEqual(['find']);
  });

  test('do not refresh or overwrite tokens that another worker has just renewed', async () => {
    const store = loggedIn();
    const [hasRead, isRenewed] = [gate(), gate()];
    const late: OAuthClientProvider = {
      ...store,
      // The client passes an argument when it reads the tokens for a refresh.
      tokens: async (context) => {
        const tokens = await store.tokens();
        if (context !== undefined) hasRead.open();
        if (context !== undefined) await isRenewed.opened;
        return tokens;
      },
    };
    const lateList = listInNewWorker(late);
    await hasRead.opened;
    await listInNewWorker(store);
    isRenewed.open();
    expect(await lateList).toEqual(['find']);
    expect(server.grants).toEqual(['refresh_token']);
    expect(await store.tokens()).toMatchObject({ refresh_token: server.refreshToken });
  });
});
