/** Fields of a task that take files or folders, which the command line names by path. */
import type { Task } from '../../activities/tasks/define-task';
import { inputSchemaOf } from '../../activities/tasks/input-schema';
import { type CommonFlags, connectionFlags } from '../../cli-kit/options/connection-options';
import { openSession, openStoreClient } from '../../cli-kit/session';
import { resolveConnection } from '../../client/connection/connection';
import { withoutOwnerYet } from '../../storage/copies/upload';
import { fileFieldOf } from '../../core/values/file-field';
import { isRecord } from '../../core/values/json';
import { type FileStore, storePath } from '../../storage/store-file';
import { isFolderSchema } from '../../core/values/stored-folder';
import { storeFolder } from '../../storage/folder/store-folder';

/** Like {@link withStoredFiles}, with the team's store. It connects only if the input has a path. */
export async function storeInputFiles(task: Task, input: unknown, flags: CommonFlags): Promise<unknown> {
  // A client checks the team's store and key before it writes. A local server may not have started yet.
  const open = resolveConnection(connectionFlags(flags)).configured ? openSession : openStoreClient;
  let opening: ReturnType<typeof openStoreClient> | undefined;
  try {
    return await withStoredFiles(task, input, async () => {
      const { client } = await (opening ??= open(flags));
      return withoutOwnerYet(client.artifacts);
    });
  } finally {
    const opened = await opening?.catch(() => undefined);
    await opened?.close();
  }
}

/** Stores the files and folders whose paths are in the task's file fields, at any depth. Throws InputInvalid and InputTooLarge. */
export function withStoredFiles(
  task: Task,
  input: unknown,
  artifacts: () => FileStore | Promise<FileStore>,
): Promise<unknown> {
  const stored = async (schema: unknown, value: unknown): Promise<unknown> => {
    if (!isRecord(schema)) return value;
    if (typeof value === 'string' && isFolderSchema(schema)) return storeFolder(await artifacts(), value);
    if (typeof value === 'string')
      return fileFieldOf(schema)?.isList === false ? storePath(await artifacts(), value) : value;
    const { items, properties } = withoutNull(schema);
    if (Array.isArray(value)) return Promise.all(value.map((item) => stored(items, item)));
    if (!isRecord(value) || !isRecord(properties)) return value;
    const fields = Object.entries(value).map(async ([name, field]) => [
      name,
      await stored(properties[name], field),
    ]);
    return Object.fromEntries(await Promise.all(fields));
  };
  return stored(inputSchemaOf(task), input);
}

/** Returns the inner schema of a nullable one. */
function withoutNull(schema: Record<string, unknown>): Record<string, unknown> {
  const { anyOf } = schema;
  const members = Array.isArray(anyOf) ? anyOf.filter(isRecord).filter(({ type }) => type !== 'null') : [];
  return members.length === 1 ? (members[0] ?? schema) : schema;
}
