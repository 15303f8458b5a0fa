/** Turns stored files into parts of a prompt. */
import type { LanguageModelV3CallOptions, LanguageModelV3Message } from '@ai-sdk/provider';
import type { FilePart, ModelMessage } from 'ai';
import { type StoredFile, isStoredFile } from '../../core/values/stored-file';
import { isRecord } from '../../core/values/json';
import { withoutMediaParts } from '../providers/convert-files';
import type { ArtifactStore } from '../../storage/artifact-store';
import { readOfficeText } from '../../util/files/office/office-text';
import { digest } from '../../util/digest';
import { warnOnce } from '../../util/warn-of-options';

/** A user message that may contain stored files. */
export interface MessageWithFiles {
  readonly role: 'user';
  readonly content: readonly (Exclude<UserPart, string> | StoredFile)[];
}
type UserPart = Extract<ModelMessage, { role: 'user' }>['content'][number];
type RequestPart = Extract<LanguageModelV3Message, { role: 'user' }>['content'][number];

/** Key of the provider option with the stored file of a converted document. */
const CONVERTED_FROM = 'cadreDocument';

/** The stored file from which a part was made. */
const ORIGINS = new WeakMap<object, StoredFile>();

/** Returns the stored file from which `part` was made. In a request, only office documents have one. */
export function findStoredFile(part: object): StoredFile | undefined {
  return ORIGINS.get(part);
}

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
  return new FileContents(artifacts).withContents(messages as readonly ModelMessage[]);
}

/** The contents of the stored files in one conversation. Each one is read once. */
export class FileContents {
  private readonly parts = new Map<string, Promise<unknown>>();

  constructor(private readonly artifacts: ArtifactStore) {}

  /** Replaces the contents that {@link withFileContents} has read by their stored files. */
  toReferences(messages: readonly ModelMessage[]): ModelMessage[] {
    const toReference = (part: object): object => {
      const file = ORIGINS.get(part);
      if (file !== undefined) this.parts.set(JSON.stringify(file), Promise.resolve(part));
      return file ?? part;
    };
    return messages.map((message) =>
      typeof message.content === 'string'
        ? message
        : ({ ...message, content: message.content.map(toReference) } as ModelMessage),
    );
  }

  /** Returns the messages for the AI SDK. Throws ArtifactMissing. */
  async withContents(messages: readonly ModelMessage[]): Promise<ModelMessage[]> {
    const all = messages.map(withoutMediaParts);
    const read = async (message: ModelMessage, index: number): Promise<void> => {
      const content = await Promise.all((message.content as object[]).map((part) => this.read(part)));
      all[index] = { ...message, content } as ModelMessage;
    };
    await Promise.all(
      messages.flatMap((message, index) => (hasStoredFiles(message) ? [read(message, index)] : [])),
    );
    return all;
  }

  private read(part: object): Promise<unknown> {
    if (!isStoredFile(part)) return Promise.resolve(part);
    const key = JSON.stringify(part);
    const reading =
      this.parts.get(key) ?? this.artifacts.get(part).then((bytes) => convertFile(part, Buffer.from(bytes)));
    this.parts.set(key, reading);
    return reading;
  }
}

function hasStoredFiles({ role, content }: ModelMessage): boolean {
  return role === 'user' && typeof content !== 'string' && content.some(isStoredFile);
}

/** Replaces the stored files of a user message by empty parts, so that the AI SDK can validate the rest. */
export function withEmptyFiles(message: unknown): unknown {
  if (!isRecord(message) || !Array.isArray(message['content'])) return message;
  const content = message['content'].map((part: unknown) => (isStoredFile(part) ? filePart(part, '') : part));
  return { ...message, content };
}

/** Converts office documents before the call is priced, so that a budget counts their text. */
async function convertFile(file: StoredFile, content: Buffer): Promise<FilePart> {
  // Some providers read these formats themselves. The others refuse the call.
  const text = await readOfficeText(content).catch(({ message }: Error) => {
    warnOnce(
      `A document is sent to the model as a file instead of text. ${message}`,
      'CADRE_UNREADABLE_DOCUMENT',
    );
    return undefined;
  });
  if (text === undefined) return filePart(file, content.toString('base64'));
  const data = Buffer.from(text).toString('base64');
  const part = filePart(file, data, 'text/plain');
  // The AI SDK copies parts, so ORIGINS does not have those of a request.
  return Object.assign(part, { providerOptions: { [CONVERTED_FROM]: { ...file, textHash: digest(data) } } });
}

/** Replaces the text of office documents by their files, if `provider` reads those itself. Throws ArtifactMissing. */
export async function withNativeDocuments(
  request: LanguageModelV3CallOptions,
  provider: string,
  artifacts: ArtifactStore,
): Promise<LanguageModelV3CallOptions> {
  const adaptPart = async (part: RequestPart): Promise<RequestPart> => {
    const { providerOptions: { [CONVERTED_FROM]: file, ...others } = {}, ...rest } = part;
    if (rest.type !== 'file' || !isStoredFile(file)) return part;
    const text = { ...rest, ...(Object.keys(others).length > 0 && { providerOptions: others }) };
    // If a hook has changed the text, neither the provider nor a file's name may reach the original.
    if (typeof rest.data !== 'string' || digest(rest.data) !== file['textHash']) return text;
    const isNative = provider === 'amazon-bedrock' && file.mediaType.includes('officedocument');
    const adapted = isNative
      ? {
          ...text,
          mediaType: file.mediaType,
          data: Buffer.from(await artifacts.get(file)).toString('base64'),
        }
      : text;
    ORIGINS.set(adapted, file);
    return adapted;
  };
  const prompt = [...request.prompt];
  for (const [index, message] of prompt.entries())
    if (message.role === 'user' && message.content.some((part) => part.providerOptions?.[CONVERTED_FROM]))
      prompt[index] = { ...message, content: await Promise.all(message.content.map(adaptPart)) };
  return { ...request, prompt };
}

function filePart(file: StoredFile, data: string, mediaType = file.mediaType): FilePart {
  const part: FilePart = { type: 'file', filename: file.name, mediaType, data };
  ORIGINS.set(part, file);
  return part;
}
