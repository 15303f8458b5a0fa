/**
 * Lets several workers use the OAuth tokens in one store. A server may accept each refresh token only once, and revoke
 * the login if it gets one twice. After a refused refresh, the MCP client erases the stored tokens.
 *
 * 1. A worker holds a lock from its refresh until it has saved the tokens. The lock is a record in the artifact store.
 * 2. If another worker or program has renewed the tokens, they are used instead of a refresh.
 * 3. Tokens that were read from the store are never written back, because it may have newer ones by then.
 */
import { Buffer } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import type { OAuthClientProvider, OAuthTokens } from '@modelcontextprotocol/client';
import { parseJson, valueAt } from '../../core/values/json';
import type { ArtifactStore } from '../../storage/artifact-store';
import { digest } from '../../util/digest';
import { pollFor, pollUntil } from '../../util/waiting';

/** Wait for the lock, in ms. After that, its holder counts as dead. */
const LOCK_WAIT = { interval: 200, timeLimit: 15_000 } as const;
/** Wait for a program without the lock to save its tokens, in ms. After that, the login counts as revoked. */
const SAVE_WAIT = { interval: 200, timeLimit: 5000 } as const;
/** Errors for a refresh token that was already used. Only the first one is standard. */
const USED_TOKEN: readonly unknown[] = ['invalid_grant', 'invalid_request', 'bad_refresh_token'];

type Unlock = () => Promise<void>;

export class SharedTokens {
  /** The provider for the MCP client. */
  readonly provider: OAuthClientProvider;
  /** Access tokens that the MCP server has refused. */
  private readonly refused = new Set<string>();
  /** Pairs of tokens that the store has returned. */
  private readonly seen = new Set<string>();
  /** The client's latest argument of `tokens`, which names the authorization server. */
  private context: Parameters<OAuthClientProvider['tokens']>[0];
  private unlockAfterSave: Unlock | undefined;

  constructor(private readonly store: OAuthClientProvider) {
    const own: Partial<OAuthClientProvider> = {
      tokens: (context) => {
        this.context = context ?? this.context;
        return this.read(context);
      },
      saveTokens: async (tokens, context) => {
        if (this.seen.has(pairOf(tokens))) return;
        await store.saveTokens(tokens, context);
        await this.unlockAfterSave?.();
      },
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

  /** Returns the response to `send`, or the tokens of a faster worker. */
  async refresh(
    refreshToken: string,
    locks: ArtifactStore | undefined,
    send: () => Promise<Response>,
  ): Promise<Response | OAuthTokens> {
    const unlock = await this.lock(locks);
    let outcome: Response | OAuthTokens | undefined;
    try {
      outcome = (await this.findRenewed()) ?? (await this.orSuccessor(await send(), refreshToken));
      return outcome;
    } finally {
      if (outcome instanceof Response && outcome.ok) this.unlockAfterSave = unlock;
      else await unlock();
    }
  }

  /** Waits for the lock of the stored tokens, or until they are renewed. */
  private async lock(locks: ArtifactStore | undefined): Promise<Unlock> {
    const tokens = await this.read(this.context);
    if (locks === undefined || tokens === undefined) return () => Promise.resolve();
    const name = `mcp-refreshes/${digest(pairOf(tokens))}`;
    const holder = Buffer.from(randomUUID());
    const claim = (): Promise<Uint8Array> => locks.record(name, holder);
    // A claim fails if the holder removes the lock between the store's write and its read, so it gets a second try.
    const mayContinue = async (): Promise<boolean> =>
      (await this.findRenewed()) !== undefined || holder.equals(await claim().catch(claim));
    await pollUntil(mayContinue, LOCK_WAIT);
    // A record that stays does no harm, because the next tokens have another lock.
    return async () => locks.removeRecord?.(name).catch(() => undefined);
  }

  /** Returns the stored tokens if they have replaced those that the MCP server has refused. */
  private async findRenewed(): Promise<OAuthTokens | undefined> {
    const tokens = await this.read(this.context);
    const isRenewed = tokens?.access_token && this.refused.size > 0 && !this.refused.has(tokens.access_token);
    return isRenewed ? tokens : undefined;
  }

  /** If `response` refuses the refresh token, waits for the tokens that replace it. */
  private async orSuccessor(response: Response, refreshToken: string): Promise<Response | OAuthTokens> {
    if (!USED_TOKEN.includes(valueAt(parseJson(await response.clone().text()), ['error']))) return response;
    const isReplaced = (tokens: OAuthTokens | undefined): boolean => tokens?.refresh_token !== refreshToken;
    const tokens = await pollFor(() => this.read(this.context), isReplaced, SAVE_WAIT);
    return tokens !== undefined && isReplaced(tokens) ? tokens : response;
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
