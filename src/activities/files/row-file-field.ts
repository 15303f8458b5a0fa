import { fileFieldOf } from '../../core/files/file-field';
import { isRecord } from '../../core/json';
import type { Task } from '../tasks/define-task';
import { inputSchemaOf } from '../tasks/input-schema';

/** Returns the field that gets the file in a batch over a folder: the task's first field for one file. */
export function rowFileField(task: Task): string | undefined {
  const { properties } = inputSchemaOf(task);
  if (!isRecord(properties)) return undefined;
  return Object.keys(properties).find((name) => fileFieldOf(properties[name])?.isList === false);
}
