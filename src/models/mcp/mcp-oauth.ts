/** Watches the OAuth traffic of one MCP connection. The MCP client runs the protocol itself. */
import { Buffer } from 'node:buffer';
import type { AuthProvider, OAuthClientProvider } from '@modelcontextprotocol/client';
import { CadreError } from '../../core/errors/failures';
import { failureInfo } from '../../core/errors/failure-info';
import { isRecord } from '../../core/values/json';
import { oneLine } from '../../core/text/one-line';
import type { Secrets } from '../../core/text/secrets';
import type { ArtifactStore } from '../../storage/artifact-store';
import { SharedTokens } from './shared-tokens';

/** Replacement text for secrets. */
export const HIDDEN = '[hidden]';

/** Secret fields in requests to a token endpoint and in its responses. */
const SECRET_FIELDS = [
  'access_token',
  'refresh_token',
  'id_token',
  'client_secret',
  'client_assertion',
  'assertion',
] as const;
/** Errors of the MCP client for missing or refused credentials, by name or code. */
const REFUSALS: readonly unknown[] = [
  'UnauthorizedError',
  'InsufficientScopeError',
  'CLIENT_HTTP_AUTHENTICATION',
  'invalid_client',
  'invalid_grant',
  'invalid_scope',
  'unauthorized_client',
  'access_denied',
];
const REASON_MAXIMUM_LENGTH = 200;

interface TokenResponse {
  readonly response: Response;
  readonly text: string;
}

/** Refreshes in progress on all connections, since one user can have several. The refresh token is in the key. */
const REFRESHES = new Map<string, Promise<TokenResponse>>();

export class OAuthWatch {
  /** True if the last token request failed for a temporary reason. */
  private outage = false;
  /** Other token requests in progress, by their URL and form. Their forms can be equal for different users. */
  private readonly pending = new Map<string, Promise<TokenResponse>>();
  private shared: SharedTokens | undefined;
  /** The artifact store of the latest step. It applies that step's time limits. */
  locks: ArtifactStore | undefined;

  constructor(private readonly secrets: Secrets) {}

  /** Returns the provider for the MCP client. Other workers may use the same tokens. */
  watchProvider(provider: AuthProvider): AuthProvider {
    if (!('tokens' in provider && 'clientInformation' in provider)) return provider;
    this.shared = new SharedTokens(provider as unknown as OAuthClientProvider);
    // The client accepts both kinds, but its types for `import` and `require` differ in OAuthClientProvider.
    return this.shared.provider as unknown as AuthProvider;
  }

  /** Must get the status of each response of the MCP server, with the headers of its request. */
  readStatus(status: number, headers: Headers): void {
    if (status === 401 || status === 403) this.shared?.noteRefused(credentialsIn(headers).value);
  }

  /** Adds the credentials in `headers` to the secrets. */
  readHeaders(headers: Headers): void {
    const { scheme, value } = credentialsIn(headers);
    this.secrets.add(value, HIDDEN);
    if (scheme === 'Basic')
      this.secrets.add(
        Buffer.from(value, 'base64')
          .toString()
          .replace(/^[^:]*:/, ''),
        HIDDEN,
      );
  }

  /** Sends a request to the token endpoint. Answers a refresh with the tokens of another worker, if it was faster. */
  async requestToken(url: string, form: URLSearchParams, send: () => Promise<Response>): Promise<Response> {
    this.readFields(Object.fromEntries(form));
    const refreshToken = form.get('refresh_token');
    if (!refreshToken || this.shared === undefined) return this.sendOnce(url, form, send);
    const outcome = await this.shared
      .refresh(refreshToken, this.locks, () => this.sendOnce(url, form, send))
      .catch((error: unknown) => this.noteOutage(error));
    if (outcome instanceof Response) return outcome;
    // The client checks the response, but stores may keep fewer fields or other types.
    const { access_token, refresh_token } = outcome;
    const response = Response.json({ token_type: 'Bearer', access_token, refresh_token });
    return this.readResponse(response.text().then((text) => ({ response, text })));
  }

  private noteOutage(error: unknown): never {
    this.outage = true;
    throw error;
  }

  /** Concurrent equal requests are sent once, since a server may accept each refresh token only once. */
  private sendOnce(url: string, form: URLSearchParams, send: () => Promise<Response>): Promise<Response> {
    const key = `${url} ${form.toString()}`;
    const pending = form.get('refresh_token') ? REFRESHES : this.pending;
    const request =
      pending.get(key) ??
      send()
        .then(async (response) => ({ response, text: await response.text() }))
        .finally(() => pending.delete(key));
    pending.set(key, request);
    return this.readResponse(request);
  }

  /** Returns the failure of the step if `error` means that the server refuses the credentials. */
  failure(error: unknown, server: string): CadreError | undefined {
    if (!isRefusal(error)) return undefined;
    // The MCP client also starts a login if it only failed to reach the token endpoint.
    if (this.outage) {
      return new CadreError(
        'ToolsUnavailable',
        `The token for the MCP server "${server}" cannot be renewed, because its authorization server or a store is unavailable`,
      );
    }
    const reason = oneLine(this.secrets.hide(failureInfo(error).message), REASON_MAXIMUM_LENGTH);
    return new CadreError(
      'ConfigInvalid',
      `The MCP server "${server}" needs a new login (${reason}). A worker cannot log in interactively. Give \`mcp.${server}.authProvider\` valid tokens or client credentials, and resume the task`,
    );
  }

  private async readResponse(request: Promise<TokenResponse>): Promise<Response> {
    const { response, text } = await request.catch((error: unknown) => this.noteOutage(error));
    this.outage = response.status >= 500 || response.status === 429;
    try {
      this.readFields(JSON.parse(text));
    } catch {
      // The MCP client reports a response that is not JSON.
    }
    // The MCP client prints errors of the token endpoint, which may quote the request.
    return new Response((response.ok ? text : this.secrets.hide(text)) || null, response);
  }

  private readFields(fields: unknown): void {
    for (const name of SECRET_FIELDS) {
      const value = isRecord(fields) ? fields[name] : undefined;
      if (typeof value === 'string') this.secrets.add(value, HIDDEN);
    }
  }
}

function credentialsIn(headers: Headers): { readonly scheme: string; readonly value: string } {
  const [, scheme = '', value = ''] = /^(\S+) (.+)$/.exec(headers.get('authorization') ?? '') ?? [];
  return { scheme, value };
}

function isRefusal(error: unknown): boolean {
  return isRecord(error) && (REFUSALS.includes(error['name']) || REFUSALS.includes(error['code']));
}
