import { orLostServer } from '../../../client/connection/lost-server';
import { TaskFailedError } from '../../../client/task/task-failed-error';
import { fixFor, isCadreError } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { isRecord } from '../../../core/values/json';
import type { PageFailure } from '../api';

/** Returns an error as the page shows it, with advice if there is any. */
export function pageFailure(thrown: unknown): PageFailure {
  const error = orLostServer(thrown);
  const message = error instanceof Error ? error.message : String(error);
  const known = isCadreError(error) || error instanceof TaskFailedError;
  const type = known ? error.type : error instanceof Error ? error.name : 'Error';
  const fields = isCadreError(error) ? fieldsOf(error.details) : undefined;
  return { type, message, ...omitUndefined({ fix: fixFor(type), fields }) };
}

/** Reads the problems that a schema has reported. */
function fieldsOf(details: unknown): PageFailure['fields'] {
  if (!Array.isArray(details)) return undefined;
  const fields = (details as unknown[]).flatMap((one) => {
    const { field, message } = isRecord(one) ? one : {};
    return typeof field === 'string' && typeof message === 'string' ? [{ field, message }] : [];
  });
  return fields.length === 0 ? undefined : fields;
}
