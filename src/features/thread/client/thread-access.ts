/** Checks the owner and the tenant that a caller names against those of a thread. A caller may omit both. */
import { CadreError, isCadreError } from '../../../core/errors/failures';
import { isRecord } from '../../../core/values/json';
import { Transcript } from '../../../storage/thread/thread-store';
import { ThreadTenants } from '../../../storage/thread/thread-tenants';
import type { ThreadClient } from './thread-client';

export interface ThreadCaller {
  /** Id of the thread. */
  readonly thread: string;
  readonly owner?: string | undefined;
  readonly tenant?: string | undefined;
}

export interface Sender {
  /** The stored owner. Undefined if the thread has none, or if the sender names none. */
  readonly owner: string | undefined;
  /** The tenant of the turn: the one that the sender names, or that of the thread. */
  readonly tenant?: string | undefined;
}

export function openTenants({ temporal, cadre, artifacts }: ThreadClient, key: string): ThreadTenants {
  return new ThreadTenants(artifacts, { namespace: temporal.options.namespace, cadre }, key);
}

/** Returns the stored owner, if the caller names one. Throws InputInvalid if the thread belongs to others. */
export async function checkAccess(
  client: ThreadClient,
  key: string,
  caller: ThreadCaller,
): Promise<string | undefined> {
  const { owner, tenant } = caller;
  const [stored, opens] = await Promise.all([
    owner === undefined ? undefined : new Transcript(client.artifacts, key).owner.read(),
    tenant === undefined || openTenants(client, key).opensFor(tenant),
  ]);
  if (stored !== undefined && stored !== owner) throw belongsToOther('owner', caller);
  if (!opens) throw belongsToOther('tenant', caller);
  return stored;
}

/** Like {@link checkAccess}. Also throws InputInvalid if the sender must choose among the tenants of an old thread. */
export async function checkSender(client: ThreadClient, key: string, caller: ThreadCaller): Promise<Sender> {
  const [owner, [tenant, ...others] = []] = await Promise.all([
    checkAccess(client, key, caller),
    caller.tenant === undefined ? openTenants(client, key).record.read() : [caller.tenant],
  ]);
  if (others.length === 0) return { owner, tenant };
  throw new CadreError('InputInvalid', 'The thread has turns of several tenants. Name one in `tenant`', {
    details: { field: 'tenant' },
  });
}

/** The message does not name the stored value, because the caller may show it to a user. */
export function belongsToOther(field: 'owner' | 'tenant', caller: ThreadCaller): CadreError {
  const message = `The thread "${caller.thread}" has another ${field} than "${caller[field]}"`;
  return new CadreError('InputInvalid', message, { details: { field } });
}

export function isAccessRefusal(error: unknown): boolean {
  if (!isCadreError(error) || error.type !== 'InputInvalid' || !isRecord(error.details)) return false;
  return error.details['field'] === 'owner' || error.details['field'] === 'tenant';
}
