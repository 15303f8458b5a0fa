/** Shows a model the names of the files in one request, and resolves the names in its answer. */
import type {
  LanguageModelV3CallOptions,
  LanguageModelV3Content,
  LanguageModelV3Message,
  LanguageModelV3ToolCall,
  LanguageModelV3ToolCallPart,
} from '@ai-sdk/provider';
import { parseJson } from '../../core/values/json';
import { type StoredFile, isStoredFile } from '../../core/values/stored-file';
import { referenceOf } from '../../storage/artifact-path';
import { type OwningStore, putOwned } from '../../storage/copies/owned-store';
import { parseStub } from '../../storage/transcript/picture-stub';
import type { StepPictures } from '../pictures/step-pictures';
import { findStoredFile } from '../prompts/file-parts';
import { convertPart } from '../providers/convert-files';
import { allowNames, hasFileField, mapFileValues } from './file-fields';
import { findReferences, matchName, nameFile } from './find-files';
import { wording } from '../../util/wording';

type Request = LanguageModelV3CallOptions;
type Message = LanguageModelV3Message;

/** The fields of a part that has the content of a file, in a user message or in the result of a tool. */
interface ContentPart {
  readonly data?: unknown;
  readonly mediaType?: string;
  readonly filename?: string | undefined;
}

/** Matches the text that precedes the content of a file. */
export const FILE_LABEL = /^\[File name: \S*#[0-9a-f]{8}\]$/;
/** Marks a recorded call in which references have replaced names. */
const HAD_NAMES = 'hadFileNames';

export class NamedRequest {
  /** The files that the request shows, as contents or as references. */
  readonly files: StoredFile[] = [];
  /** Contents or their stubs, by hash. The store may lack them, as with a screenshot from a tool. */
  private readonly contents = new Map<string, string | Uint8Array>();

  /** `schemas`: those of the tools with a `file()` field, by name. */
  private constructor(
    readonly request: Request,
    private readonly schemas: ReadonlyMap<string, object>,
    private readonly pictures: StepPictures | undefined,
  ) {}

  /** Returns undefined unless a tool of the request has a `file()` field. */
  static async of(given: Request, pictures?: StepPictures): Promise<NamedRequest | undefined> {
    const schemas = new Map<string, object>();
    const tools = (given.tools ?? []).map((tool) => {
      if (tool.type !== 'function' || !hasFileField(tool.inputSchema)) return tool;
      schemas.set(tool.name, tool.inputSchema);
      return { ...tool, inputSchema: allowNames(tool.inputSchema, tool.strict === true) };
    });
    if (schemas.size === 0) return undefined;
    const prompt: Message[] = [];
    const named = new NamedRequest({ ...given, tools, prompt }, schemas, pictures);
    for (const message of given.prompt) {
      prompt.push(await named.addNames(message));
      named.files.push(...findReferences([message]));
    }
    return named;
  }

  /** Replaces the names in a call by references. A name stays unless it means exactly one file. */
  resolve(call: LanguageModelV3ToolCall): LanguageModelV3ToolCall {
    const schema = this.schemas.get(call.toolName);
    if (schema === undefined) return call;
    let hadNames = false;
    const input = mapFileValues(schema, parseJson(call.input), ({ value, name, takesText }) => {
      const matches = name === undefined ? [] : matchName(this.files, name, takesText);
      if (matches.length !== 1) return value;
      hadNames = true;
      return matches[0];
    });
    if (!hadNames) return call;
    const cadre = { ...call.providerMetadata?.['cadre'], [HAD_NAMES]: true };
    return { ...call, input: JSON.stringify(input), providerMetadata: { ...call.providerMetadata, cadre } };
  }

  /** Gives the running task a copy of each content that a recorded answer passes by name. */
  async storePassed(answer: readonly LanguageModelV3Content[], artifacts: OwningStore): Promise<void> {
    const inputs = answer.flatMap((part) =>
      part.type === 'tool-call' && part.providerMetadata?.['cadre']?.[HAD_NAMES] ? [part.input] : [],
    );
    for (const [hash, content] of this.contents) {
      if (!inputs.some((input) => input.includes(hash))) continue;
      const data = typeof content === 'string' && this.pictures ? await this.pictures.read(content) : content;
      await putOwned(artifacts, toBytes(data));
    }
  }

  private async addNames(message: Message): Promise<Message> {
    if (message.role === 'system') return message;
    if (message.role === 'user') return { ...message, content: await this.addLabels(message.content) };
    const content: object[] = [];
    for (const part of message.content) {
      if (part.type === 'tool-call') content.push(restoreNames(part));
      else if (message.role === 'tool' && part.type === 'tool-result' && part.output.type === 'content')
        content.push({ ...part, output: { ...part.output, value: await this.addLabels(part.output.value) } });
      else content.push(part);
    }
    return { ...message, content } as Message;
  }

  /** A file needs no label if a text next to it quotes its reference, as the default prompt of a step does. */
  private async addLabels<Part extends { readonly type: string }>(
    parts: readonly Part[],
  ): Promise<(Part | { type: 'text'; text: string })[]> {
    const quoted = findReferences([{ content: parts.filter(({ type }) => type === 'text') }]).map(nameFile);
    const labelled = [];
    for (const part of parts) {
      const file = findStoredFile(part) ?? (await this.addContent(convertPart(part) as ContentPart));
      if (file !== undefined && !quoted.includes(nameFile(file)))
        labelled.push({
          type: 'text' as const,
          text: wording(`[File name: ${nameFile(file)}]`, { file: nameFile(file) }),
        });
      labelled.push(part);
    }
    return labelled;
  }

  /** Returns undefined for a text or a link. The hash is that of the bytes in the request, which a hook may have changed. */
  private async addContent({ data, mediaType, filename }: ContentPart): Promise<StoredFile | undefined> {
    if (mediaType === undefined || !(typeof data === 'string' || ArrayBuffer.isView(data))) return undefined;
    const content = data as string | Uint8Array;
    const stub = typeof content === 'string' ? this.pictures?.findStub(content) : undefined;
    const reference = parseStub(stub ?? '')?.reference ?? (await referenceOf(toBytes(content)));
    const file: StoredFile = { type: 'file', name: filename ?? 'file', mediaType, ...reference };
    this.files.push(file);
    this.contents.set(file.artifact, content);
    return file;
  }
}

/** Shows an earlier call with names. A model that reads references in its own calls would invent the next one. */
function restoreNames(call: LanguageModelV3ToolCallPart): LanguageModelV3ToolCallPart {
  if (!call.providerOptions?.['cadre']?.[HAD_NAMES]) return call;
  if (isStoredFile(call.input)) return { ...call, input: { name: nameFile(call.input) } };
  const json = JSON.stringify(call.input ?? {}, (_key, one: unknown) =>
    isStoredFile(one) ? nameFile(one) : one,
  );
  return { ...call, input: JSON.parse(json) };
}

function toBytes(data: string | Uint8Array): Uint8Array {
  return typeof data === 'string' ? Buffer.from(data, 'base64') : data;
}
