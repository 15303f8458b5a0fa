/** Turns stored files into parts of a prompt. */
import type { FilePart, ModelMessage } from 'ai';
import { type StoredFile, isStoredFile } from '../core/stored-file';
import { isRecord } from '../core/json';
import type { ArtifactStore } from '../storage/artifact-store';

/** A user message that may contain stored files. */
export interface MessageWithFiles {
  readonly role: 'user';
  readonly content: readonly (Exclude<UserPart, string> | StoredFile)[];
}
type UserPart = Extract<ModelMessage, { role: 'user' }>['content'][number];

/** The stored file from which a part was made. */
const ORIGINS = new WeakMap<object, StoredFile>();

/** Returns the stored files whose contents are in `messages`. */
export function storedFilesOf(messages: readonly ModelMessage[]): StoredFile[] {
  const parts = messages.flatMap(({ content }): object[] => (typeof content === 'string' ? [] : content));
  return parts.flatMap((part) => ORIGINS.get(part) ?? []);
}

/** Replaces each stored file in `messages` by its content. Throws ArtifactMissing. */
export function withFileContents(
  messages: readonly (ModelMessage | MessageWithFiles)[],
  artifacts: ArtifactStore,
): Promise<ModelMessage[]> {
  const read = async (part: unknown): Promise<unknown> =>
    isStoredFile(part) ? filePart(part, Buffer.from(await artifacts.get(part)).toString('base64')) : part;
  return Promise.all(
    messages.map(async (message) =>
      typeof message.content === 'string'
        ? (message as ModelMessage)
        : ({ ...message, content: await Promise.all(message.content.map(read)) } as ModelMessage),
    ),
  );
}

/** Replaces the stored files of a user message by empty parts, so that the AI SDK can validate the rest. */
export function withEmptyFiles(message: unknown): unknown {
  if (!isRecord(message) || !Array.isArray(message['content'])) return message;
  const content = message['content'].map((part: unknown) => (isStoredFile(part) ? filePart(part, '') : part));
  return { ...message, content };
}

function filePart(file: StoredFile, data: string): FilePart {
  const part: FilePart = { type: 'file', filename: file.name, mediaType: file.mediaType, data };
  ORIGINS.set(part, file);
  return part;
}
