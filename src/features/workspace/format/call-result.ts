import { isRecord } from '../../../core/values/json';
import { isStoredFolder } from '../../../core/values/stored-folder';

/** Returns the record of a call as JSON. A note replaces the versions in the record of a workspace tool. */
export function formatCallResult(result: unknown): string {
  if (!isRecord(result) || !isStoredFolder(result['workspace'])) return JSON.stringify(result);
  const { workspace: _after, workspaceBefore, ...rest } = result;
  return `${workspaceBefore === undefined ? '' : '(changed files) '}${JSON.stringify(rest)}`;
}
