/** Names the knowledge of one user. Stored names depend on this file. */
import { inputInvalid } from '../../core/errors/failures';
import { digest } from '../../util/digest';
import { boundaryOf } from '../../core/task/tenant-boundary';

/** Everything that tells two users apart. `field`: the field of a task's context that has the user's `id`. */
export interface UserName {
  readonly namespace: string;
  readonly cadre: string;
  readonly tenant: string | undefined;
  readonly field: string;
  readonly id: unknown;
}

export const FIELD_EXPECTED = "the name of a field of the context, such as 'user' or 'user.id'";

export function isContextField(field: unknown): field is string {
  return typeof field === 'string' && /^[^.\s=]+(\.[^.\s=]+)*$/.test(field);
}

/** `what` names the id in an error. Throws InputInvalid. */
export function userKey({ namespace, cadre, tenant, field, id }: UserName, what: string): string {
  if (!isContextField(field)) throw inputInvalid('the field', FIELD_EXPECTED, field);
  const isId = typeof id === 'string' ? id.trim() !== '' : Number.isSafeInteger(id);
  if (!isId) throw inputInvalid(what, 'a non-empty text or a whole number that identifies the user', id);
  return digest(JSON.stringify([namespace, cadre, boundaryOf({ tenant }) || null, field, String(id)]), 32);
}
