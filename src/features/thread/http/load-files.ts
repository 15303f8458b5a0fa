/** Gets the files of a user's message from the request, the thread or a blob store. Call it only after `authorize`. */
import { isIP } from 'node:net';
import { assertNever, shownJson } from '../../../core/values/json';
import { FILE_MAXIMUM_BYTES, type StoredFile } from '../../../core/values/stored-file';
import { type Admission, FetchFailure, checkedFetch, systemAddresses } from '../../../util/checked-fetch';
import { hostOf } from '../../../util/pinned-request';
import type { Thread } from '../client/thread';
import type { FileSource, LinkedFile } from './page-content';
import { Refusal } from './refusal';

interface LoadOptions {
  readonly origins: readonly string[];
  readonly maxMessageBytes: number;
  readonly signal: AbortSignal;
}

const FETCH_RULES = { maxRedirects: 5, timeout: 30_000, resolve: systemAddresses };

/** Returns one file per source. Throws Refusal. */
export async function loadFiles(
  { attachments }: Thread,
  { id, sources }: { readonly id: string; readonly sources: readonly FileSource[] },
  options: LoadOptions,
): Promise<(File | StoredFile)[]> {
  const kinds = new Set(sources.map(({ kind }) => kind));
  const named = kinds.has('named') ? await attachments.ofMessage(id) : [];
  const fetched = new Map<string, File | StoredFile>(
    kinds.has('linked') ? await attachments.fetchedFor(id) : [],
  );
  let bytesLeft = sources.reduce(
    (left, one) => left - (one.kind === 'inline' ? one.file.size : 0),
    options.maxMessageBytes,
  );

  async function load(source: FileSource): Promise<File | StoredFile | undefined> {
    switch (source.kind) {
      case 'inline':
        return source.file;
      case 'served':
        return (await attachments.ofTurn(source.turn))[source.index];
      case 'named': {
        const index = named.findIndex(({ name }) => name === source.name);
        return index < 0 ? undefined : named.splice(index, 1)[0];
      }
      case 'linked': {
        if (fetched.has(source.hash)) return fetched.get(source.hash);
        const file = await fetchFile(source, Math.min(bytesLeft, FILE_MAXIMUM_BYTES), options);
        bytesLeft -= file.size;
        fetched.set(source.hash, file);
        return file;
      }
      default:
        return assertNever(source);
    }
  }

  const files = [];
  for (const source of sources) {
    const file = await load(source);
    if (file === undefined) throw new Refusal(409, 'The chat has changed. Reload the page to see it.');
    files.push(file);
  }
  return files;
}

async function fetchFile(
  { url, name, mediaType }: LinkedFile,
  maxBytes: number,
  { origins, maxMessageBytes, signal }: LoadOptions,
): Promise<File> {
  const unreadable = (reason: string): Refusal =>
    new Refusal(400, `The file ${shownJson(name)} cannot be fetched. ${reason}.`);
  const rules = { ...FETCH_RULES, maxBytes, admit: (hop: URL) => admit(hop, origins) };
  const { status, headers, body, cut } = await checkedFetch(url, rules, signal).catch((error: unknown) => {
    throw unreadable(error instanceof FetchFailure ? error.message : 'The request was aborted');
  });
  if (status !== 200) throw unreadable(`Expected the status 200, got ${status}. Upload it again`);
  if (cut)
    throw new Refusal(
      413,
      `The file ${shownJson(name)} is too large. Expected up to ${maxMessageBytes} bytes per message, and ${FILE_MAXIMUM_BYTES} per file.`,
    );
  return new File([new Uint8Array(body)], name, { type: mediaType ?? headers['content-type'] ?? '' });
}

function admit(url: URL, origins: readonly string[]): Admission {
  if (!origins.includes(url.origin))
    throw new FetchFailure("It redirects to an origin that is not in the handler's `files.origins`");
  const host = hostOf(url);
  // The developer has listed this very address. Any other name could be pointed at a private one.
  return { allowPrivate: isIP(host) !== 0 || host === 'localhost', headers: { accept: '*/*' } };
}
