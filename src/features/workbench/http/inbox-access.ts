/** Decides who may use a mounted inbox. `client/team-inbox.ts` decides which tasks they see. */
import { fieldError } from '../../../core/errors/failures';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import { NAME_MAXIMUM_LENGTH } from '../../../core/task/approval';
import { isResponse } from '../../thread/http/authorize';
import type { InboxAccess } from '../client/team-inbox';

export type InboxAuthorize = (
  request: Request,
) => InboxAccess | Response | undefined | Promise<InboxAccess | Response | undefined>;

/** Returns the person, or the response that refuses them. Throws ConfigInvalid if `authorize` returns something else. */
export async function authorizePerson(
  authorize: InboxAuthorize,
  request: Request,
): Promise<InboxAccess | Response> {
  let access: Awaited<ReturnType<InboxAuthorize>>;
  try {
    access = await authorize(request);
  } catch (error) {
    if (!isResponse(error)) throw error;
    access = error;
  }
  if (!access) return new Response('You have no access to this inbox.', { status: 403 });
  // An app may return one object many times.
  if (isResponse(access)) return access.clone();
  checkAccess(access);
  return access;
}

/** A text as `tenants` would match each of its parts. */
function checkAccess(access: InboxAccess): void {
  const { name, tenants }: { readonly name?: unknown; readonly tenants?: unknown } = access;
  if (typeof name !== 'string' || name.trim() === '' || name.length > NAME_MAXIMUM_LENGTH)
    throw fieldError(
      'ConfigInvalid',
      '`name` from `authorize`',
      `1 to ${NAME_MAXIMUM_LENGTH} characters`,
      name,
    );
  if (tenants !== 'all' && !Array.isArray(tenants))
    throw fieldError('ConfigInvalid', '`tenants` from `authorize`', "a list of tenants, or 'all'", tenants);
  refuseUnknownOptions('the result of `authorize`', access, {
    name: true,
    tenants: true,
    withoutTenant: true,
  });
}

/**
 * Returns true if a browser has sent the request for a page of another origin. It sends the person's cookies with it.
 * Browsers leave out `Sec-Fetch-Site` on addresses without TLS.
 */
export function isFromOtherSite({ headers, url }: Request): boolean {
  const site = headers.get('sec-fetch-site');
  if (site !== null) return site !== 'same-origin';
  const origin = headers.get('origin');
  if (origin === null) return false;
  const hosts = [headers.get('x-forwarded-host'), headers.get('host'), new URL(url).host];
  return !hosts.includes(URL.parse(origin)?.host ?? '');
}
