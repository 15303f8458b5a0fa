/** Parses the parts and the metadata of a user's message. It runs before `authorize`, so it fetches nothing. */
import { jsonBytes, valueAt } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { SentText } from '../../../core/thread/records';
import { hashOf } from '../../../core/thread/turn';
import { type PagePart, isDataPart, withoutReserved } from '../../../core/thread/user-message';
import { type ChatFiles, type FileAddress, parseFileLink } from './file-route';
import { Refusal } from './refusal';

export type FileSource =
  | { readonly kind: 'inline'; readonly file: File }
  /** A `data-file` part from the history: a file of the replaced message. */
  | { readonly kind: 'named'; readonly name: string }
  | ({ readonly kind: 'served' } & FileAddress)
  | LinkedFile;

export interface LinkedFile {
  readonly kind: 'linked';
  readonly url: string;
  /** Stored instead of the link, which may contain a signature. */
  readonly hash: string;
  readonly name: string;
  readonly mediaType: string | undefined;
}

export interface PageContent {
  readonly text: string;
  readonly sources: readonly FileSource[];
  readonly ui: SentText['ui'];
}

type Fields = Readonly<Record<string, unknown>>;

/** Limit of `thread.send`. */
const FILES_MAXIMUM = 20;
const METADATA_MAXIMUM_BYTES = 64 * 1024;
/** Much deeper values overflow the stack of their readers. */
const UI_MAXIMUM_DEPTH = 64;

/** Throws Refusal. */
export function readPageContent(
  given: readonly Fields[],
  metadata: unknown,
  { isNew, files }: { readonly isNew: boolean; readonly files: ChatFiles | undefined },
): PageContent {
  if (isDeeperThan(UI_MAXIMUM_DEPTH, [metadata, ...given]))
    throw new Refusal(400, `Expected a message with up to ${UI_MAXIMUM_DEPTH} levels of nesting.`);
  const texts: string[] = [];
  const sources: FileSource[] = [];
  const parts = given.map((part): PagePart => {
    const { type, text, id, data, mediaType, filename } = part;
    if (type === 'text' && typeof text === 'string') {
      texts.push(text);
      return { type, text };
    }
    if (type === 'file') {
      const source = parseSource(part, files);
      sources.push(source);
      const linkHash = source.kind === 'linked' ? source.hash : undefined;
      return {
        type,
        ...omitUndefined({ mediaType: asText(mediaType), filename: asText(filename), linkHash }),
      };
    }
    if (type === 'data-file') {
      const name = asText(valueAt(data, ['name']));
      if (isNew || name === undefined)
        throw new Refusal(
          400,
          'The type `data-file` is reserved for files from the history. Rename the part.',
        );
      sources.push({ kind: 'named', name });
      return { type: 'file', filename: name };
    }
    if (typeof type === 'string' && type.startsWith('data-'))
      return { type, ...omitUndefined({ id: asText(id), data }) };
    throw new Refusal(400, 'Expected a message with only text, file and data parts.');
  });
  if (sources.length > FILES_MAXIMUM)
    throw new Refusal(413, `Expected a message with up to ${FILES_MAXIMUM} files.`);
  const text = texts.join('\n');
  if (text.trim() === '' && sources.length === 0 && !parts.some(isDataPart))
    throw new Refusal(400, 'The message is empty. Send a text, a file or a data part.');
  return { text, sources, ui: makeUi(parts, withoutReserved(metadata)) };
}

function makeUi(parts: readonly PagePart[], metadata: unknown): SentText['ui'] {
  const isPlain = parts.length === 1 && parts[0]?.type === 'text';
  if (isPlain && metadata === undefined) return undefined;
  // The text has its own limit, and `maxMessageBytes` limits the data parts.
  const described = parts.filter((part) => !isDataPart(part)).map(({ text: _text, ...rest }) => rest);
  const bytes = jsonBytes([metadata, ...described]);
  if (bytes > METADATA_MAXIMUM_BYTES)
    throw new Refusal(
      413,
      `Expected metadata and file names of up to ${METADATA_MAXIMUM_BYTES} bytes, got ${bytes}. Send large data as a data part or a file.`,
    );
  return omitUndefined({ parts: isPlain ? undefined : parts, metadata });
}

function parseSource(part: Fields, files: ChatFiles | undefined): FileSource {
  const url = asText(part['url']) ?? '';
  const name = asText(part['filename']) ?? 'file';
  const [prefix, type = ''] = /^data:([^,;]*)[^,]{0,200};base64,/.exec(url.slice(0, 500)) ?? [];
  if (prefix !== undefined)
    return {
      kind: 'inline',
      file: new File([Buffer.from(url.slice(prefix.length), 'base64')], name, { type }),
    };
  const address = files && parseFileLink(files, url);
  if (address) return { kind: 'served', ...address };
  if (URL.canParse(url) && files?.origins?.includes(new URL(url).origin))
    return { kind: 'linked', url, hash: hashOf([url]), name, mediaType: asText(part['mediaType']) };
  throw new Refusal(
    400,
    "Expected a file's `url` to be a base64 data URL, or a link from the handler's `files.origins`.",
  );
}

function asText(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

function isDeeperThan(levels: number, value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return levels === 0 || Object.values(value).some((inner) => isDeeperThan(levels - 1, inner));
}
