/** Fields of a task that take files, which the command line names by path. */
import type { Task } from '../activities/tasks/define-task';
import { inputSchemaOf } from '../activities/tasks/input-schema';
import { fileFieldOf } from '../core/files/file-field';
import { isRecord } from '../core/json';
import { type FileStore, storePath } from '../storage/files/store-file';

/** Stores the files whose paths are in the task's file fields. Throws InputInvalid and InputTooLarge. */
export async function withStoredFiles(
  task: Task,
  input: unknown,
  artifacts: () => FileStore,
): Promise<unknown> {
  const { properties } = inputSchemaOf(task);
  if (!isRecord(input) || !isRecord(properties)) return input;
  const stored = async (value: unknown): Promise<unknown> => {
    if (Array.isArray(value)) return Promise.all(value.map(stored));
    return typeof value === 'string' ? storePath(artifacts(), value) : value;
  };
  const fields = Object.entries(input).map(async ([name, value]) => [
    name,
    fileFieldOf(properties[name]) === undefined ? value : await stored(value),
  ]);
  return Object.fromEntries(await Promise.all(fields));
}
