/** The entry point of a mounted inbox. It stays small, because a route that serves only a chat loads it too. */
import type { CadreClient } from '../../../assembly/cadre-client';
import { fieldError } from '../../../core/errors/failures';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import type { InboxAuthorize } from './inbox-access';
import { InboxRoute } from './inbox-route';

/** Options of `inboxHandler`. */
export interface InboxHandlerOptions {
  /**
   * Returns the signed-in person and their tenants. It runs for each request. To refuse one, return undefined for status
   * 403, or return or throw a `Response`, such as a redirect to your login.
   */
  readonly authorize: InboxAuthorize;
  /** Returns the client. It is called on first use, and again if it fails. Default: connects to the team `cadre`. */
  readonly client?: () => CadreClient | Promise<CadreClient>;
  /** Receives the errors that the page shows only as a general message. Default `console.error`. */
  readonly onError?: (error: unknown) => void;
}

/**
 * Returns a handler that serves a page on which people answer questions, approvals and parked steps. Mount it for `GET`
 * and `POST` under any one path. It keeps no state, and no request stays open. Throws ConfigInvalid.
 *
 * @example
 * const inbox = inboxHandler({
 *   async authorize(request) {
 *     const user = await signedIn(request);
 *     return user?.isStaff ? { name: user.email, tenants: [user.company] } : undefined;
 *   },
 * });
 */
export function inboxHandler(options: InboxHandlerOptions): (request: Request) => Promise<Response> {
  // Programs in JavaScript may pass anything.
  const authorize: unknown = (options as Partial<InboxHandlerOptions> | undefined)?.authorize;
  if (typeof authorize !== 'function') {
    const expected = 'a function that returns the signed-in person, such as { name, tenants }';
    throw fieldError('ConfigInvalid', '`authorize` of inboxHandler', expected, authorize);
  }
  refuseUnknownOptions('inboxHandler', options, { authorize: true, client: true, onError: true });
  const route = new InboxRoute(options);
  return (request) => route.handle(request);
}
