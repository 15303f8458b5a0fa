/**
 * Lets several workers use the OAuth tokens in one store. A server may accept each refresh token only once, and the
 * MCP client erases the stored tokens after a refused refresh.
 *
 * 1. If another worker has renewed the tokens, they are used instead of a refresh.
 * 2. Tokens that were read from the store are never written back, because it may have newer ones by then.
 */
import type { OAuthClientProvider, OAuthTokens } from '@modelcontextprotocol/client';
import { pollFor } from '../../util/waiting';

/** Time in ms for the worker that has won a refresh to save its tokens. */
const SAVING = { interval: 200, timeLimit: 5000 } as const;

export class SharedTokens {
  /** The provider for the MCP client. */
  readonly provider: OAuthClientProvider;
  /** Access tokens that the MCP server has refused. */
  private readonly refused = new Set<string>();
  /** Pairs of tokens that the store has returned. */
  private readonly seen = new Set<string>();
  /** The client's latest argument of `tokens`, which names the authorization server. */
  private context: Parameters<OAuthClientProvider['tokens']>[0];

  constructor(private readonly store: OAuthClientProvider) {
    const own: Partial<OAuthClientProvider> = {
      tokens: (context) => {
        this.context = context ?? this.context;
        return this.read(context);
      },
      saveTokens: (tokens, context) =>
        this.seen.has(pairOf(tokens)) ? undefined : store.saveTokens(tokens, context),
    };
    // The store is not the proxy's target, because it may be frozen or have private fields.
    this.provider = new Proxy(own as OAuthClientProvider, {
      get: (target, name): unknown => {
        const value: unknown = Reflect.get(Object.hasOwn(target, name) ? target : store, name);
        return typeof value === 'function' ? value.bind(store) : value;
      },
    });
  }

  noteRefused(accessToken: string): void {
    this.refused.add(accessToken);
  }

  /** Returns the stored tokens if they have replaced those that the MCP server has refused. */
  async findRenewed(): Promise<OAuthTokens | undefined> {
    const tokens = await this.read(this.context);
    return tokens?.access_token && this.refused.size > 0 && !this.refused.has(tokens.access_token)
      ? tokens
      : undefined;
  }

  /** Waits for the tokens that replace a refused refresh token. Returns undefined if the login was revoked. */
  async waitForSuccessor(refreshToken: string): Promise<OAuthTokens | undefined> {
    const isReplaced = (tokens: OAuthTokens | undefined): boolean => tokens?.refresh_token !== refreshToken;
    const tokens = await pollFor(() => this.read(this.context), isReplaced, SAVING);
    return isReplaced(tokens) ? tokens : undefined;
  }

  private async read(context: SharedTokens['context']): Promise<OAuthTokens | undefined> {
    const tokens = await this.store.tokens(context);
    if (tokens) this.seen.add(pairOf(tokens));
    return tokens ?? undefined;
  }
}

function pairOf({ access_token: access, refresh_token: refresh }: OAuthTokens): string {
  return `${access} ${refresh}`;
}
