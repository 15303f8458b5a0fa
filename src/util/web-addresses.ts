/** Finds web addresses in texts and JSON, in a form in which equal addresses compare equal. */
import { isRecord, parseJson } from '../core/values/json';
import { digest } from './digest';

/** People often leave out the scheme, so an address may also start with a domain. */
const START = String.raw`(?:https?://|(?<![\w@/.-])(?=(?:[a-z\d-]{1,63}\.){1,8}[a-z]{2}))`;
/** A bracket or an apostrophe may be a part of an address, or of the text around it. Both readings count. */
const ADDRESSES = [String.raw`[^\s"<>\x60\\]`, String.raw`[^\s"<>\x60\\'()[\]]`].map(
  (character) => new RegExp(`${START}${character}{1,8192}`, 'gi'),
);
const LINK =
  /\b(?:href|src)\s*=\s*(?:"([^"]{1,8192})"|'([^']{1,8192})'|([^\s"'>]{1,8192}))|\]\(([^\s()]{1,8192})/gi;

const DEPTH_MAXIMUM = 600;

/** Returns the address without its scheme and its fragment. Undefined unless it is an http or https address. */
export function normalizeAddress(address: string, base?: string): string | undefined {
  if (!URL.canParse(address, base)) return undefined;
  const url = new URL(address, base);
  url.hash = '';
  return /^https?:\/\/(.*)/.exec(url.href)?.[1];
}

export function hashAddress(normalized: string): string {
  return digest(normalized, 16);
}

/** Returns the normalized addresses in `value`. The links of a page, `{ url, text }`, are resolved against its `url`. */
export function findAddresses(value: unknown): string[] {
  return findAtDepth(value, 0);
}

function findAtDepth(value: unknown, depth: number): string[] {
  // A page chooses its nesting. An address that is not found only leads to a question.
  if (depth > DEPTH_MAXIMUM) return [];
  const findBelow = (inner: unknown): string[] => findAtDepth(inner, depth + 1);
  if (typeof value === 'string') {
    const json = /^[[{"]/.test(value) ? parseJson(value, undefined) : undefined;
    return json === undefined ? findInText(value) : findBelow(json);
  }
  if (Array.isArray(value)) return value.flatMap(findBelow);
  if (!isRecord(value) || ArrayBuffer.isView(value)) return [];
  const { url, text } = value;
  const links = typeof url === 'string' && typeof text === 'string' ? findLinks(text, url) : [];
  return [...Object.entries(value).flat().flatMap(findBelow), ...links];
}

function findInText(text: string): string[] {
  const found = new Set(ADDRESSES.flatMap((pattern) => text.match(pattern) ?? []));
  const readings = [...found].flatMap((one) => [one, one.replace(/[.,;:!?*_]{1,4}$/, '')]);
  return [...new Set([...readings, ...readings.map(decodeEntities)])].flatMap(
    (one) => normalizeAddress(/^https?:\/\//i.test(one) ? one : `https://${one}`) ?? [],
  );
}

function findLinks(text: string, base: string): string[] {
  return [...text.matchAll(LINK)].flatMap(
    ([, ...groups]) => normalizeAddress(decodeEntities(groups.join('')), base) ?? [],
  );
}

function decodeEntities(text: string): string {
  return text.replace(/&(?:amp|#0*38|#x0*26);/gi, '&');
}
