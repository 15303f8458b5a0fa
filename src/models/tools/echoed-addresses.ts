/**
 * Recognises an address that a tool has built from a model's text. The tool may have changed that text, for example
 * with another parameter, so the whole address cannot be compared.
 */
import { unescape as percentDecode } from 'node:querystring';

/** The input of a tool call, as a model has written it. */
export interface Draft {
  /** The result of {@link toEchoKey}. */
  readonly key: string;
  /** Its words, except for those of the known addresses in it. */
  readonly words: readonly string[];
}

const WORD = /[\p{L}\p{N}]+/gu;
/** An address may wrap another one, as that of an archive or a proxy does. */
const HOST = /https?:\/\/(?:[^/?#@]*@)?(?:www\.)?([^/?#&:]+)/gi;

/** A tool may change the case or the encoding of an address that it echoes, and put punctuation after it. */
export function toEchoKey(text: string): string {
  return percentDecode(text)
    .toLowerCase()
    .replace(/[^\p{L}\p{N}/]/gu, '');
}

/** `known`: the addresses in `input` that the model has only read. */
export function makeDraft(input: unknown, known: readonly string[]): Draft {
  const text = JSON.stringify(input ?? null);
  const copied = new Set(known.flatMap((address) => listWords(`http https ${address}`)));
  return { key: toEchoKey(text), words: listWords(text).filter((word) => !copied.has(word)) };
}

/** Returns true if a draft names the host of `address`, and the address has one of that draft's words. */
export function isBuiltFrom(address: string, drafts: readonly Draft[]): boolean {
  const hosts = [...`https://${percentDecode(address)}`.matchAll(HOST)].map(([, host = '']) =>
    toEchoKey(host),
  );
  const built = toEchoKey(address);
  return drafts.some(
    ({ key, words }) =>
      hosts.some((host) => key.includes(host)) && words.some((word) => built.includes(word)),
  );
}

function listWords(text: string): string[] {
  return percentDecode(text).toLowerCase().match(WORD) ?? [];
}
