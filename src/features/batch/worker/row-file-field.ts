import { fileFieldOf } from '../../../core/values/file-field';
import { isRecord } from '../../../core/values/json';
import type { Task } from '../../../activities/tasks/define-task';
import { inputSchemaOf } from '../../../activities/tasks/input-schema';

/** Returns the field that gets the file in a batch over a folder: the first field for one file, required fields first. */
export function rowFileField(task: Task): string | undefined {
  const { properties, required } = inputSchemaOf(task);
  if (!isRecord(properties)) return undefined;
  const names = Object.keys(properties).filter((name) => fileFieldOf(properties[name])?.isList === false);
  return names.find((name) => Array.isArray(required) && required.includes(name)) ?? names[0];
}
