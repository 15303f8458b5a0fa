/** Stores messages without the long texts that a record already has, such as an answer or the result of a tool. */
import { Buffer } from 'node:buffer';
import { isUint8Array } from 'node:util/types';
import { isRecord, parseJson } from '../../core/values/json';

export type Path = readonly (string | number)[];

/** The key of a call, and an index in the {@link longTexts} of its result. */
export type TextSource = readonly [source: string, index: number];

/** References are kept beside the value, so that no text of a model or a tool can pass for one. */
export interface Packed {
  readonly value: unknown;
  /** Texts that are cut out of the string at `path`, at the offset `at`. */
  readonly texts?: readonly (readonly [path: Path, at: number, source: string, index: number])[];
  readonly urls?: readonly Path[];
}

/** The results of {@link longTexts}, by the name of their source. */
export type Sources = ReadonlyMap<string, readonly string[]>;

/** A reference to a shorter text would save little. */
const SHARED_MINIMUM = 256;

/** Returns the long texts of a recorded result. Stored references count on their order, so it must not change. */
export function longTexts(result: unknown): string[] {
  const texts: string[] = [];
  const visit = (value: unknown): void => {
    if (typeof value === 'string' && value.length >= SHARED_MINIMUM) texts.push(value);
    if (typeof value !== 'object' || value === null) return;
    // A model sends the input of a tool as JSON.
    if (isRecord(value) && value['type'] === 'tool-call' && typeof value['input'] === 'string')
      visit(parseJson(value['input']));
    else Object.values(value).forEach(visit);
  };
  // A model reads the output of a tool as JSON.
  if (isRecord(result) && typeof result['output'] === 'object') visit(JSON.stringify(result['output']));
  visit(result);
  return texts;
}

/** Bytes become base64, which the AI SDK accepts in their place. */
export function pack(given: unknown, sources: Sources): Packed {
  const candidates = [...sources]
    .flatMap(([source, all]) => all.map((text, index) => ({ source, index, text })))
    .sort((a, b) => b.text.length - a.text.length);
  const texts: [Path, number, string, number][] = [];
  const urls: Path[] = [];
  const visit = (value: unknown, path: Path): unknown => {
    if (isUint8Array(value)) return visit(Buffer.from(value).toString('base64'), path);
    if (value instanceof URL) return (urls.push(path), value.href);
    if (typeof value === 'string') {
      const shared =
        value.length < SHARED_MINIMUM ? undefined : candidates.find(({ text }) => value.includes(text));
      if (shared === undefined) return value;
      const at = value.indexOf(shared.text);
      texts.push([path, at, shared.source, shared.index]);
      return value.slice(0, at) + value.slice(at + shared.text.length);
    }
    if (Array.isArray(value)) return value.map((one, index) => visit(one, [...path, index]));
    if (!isRecord(value) || typeof value['toJSON'] === 'function') return value;
    return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, visit(one, [...path, key])]));
  };
  const value = visit(given, []);
  return { value, ...(texts.length === 0 ? {} : { texts }), ...(urls.length === 0 ? {} : { urls }) };
}

/** Returns undefined unless a record has the whole string at `path`. */
export function findSource({ value, texts = [] }: Packed, path: Path): TextSource | undefined {
  const [, , source, index] = texts.find(([other]) => other.join() === path.join()) ?? [];
  if (source === undefined || index === undefined) return undefined;
  const rest = path.reduce((parent, key) => (parent as Record<string, unknown>)[key], value);
  return rest === '' ? [source, index] : undefined;
}

/** `readText` returns one of the {@link longTexts} of a source. */
export async function unpack(
  { value, texts = [], urls = [] }: Packed,
  readText: (source: string, index: number) => Promise<string>,
): Promise<unknown> {
  let whole = value;
  for (const [path, at, source, index] of texts) {
    const text = await readText(source, index);
    whole = changed(whole, path, (rest) => rest.slice(0, at) + text + rest.slice(at));
  }
  for (const path of urls) whole = changed(whole, path, (href) => new URL(href));
  return whole;
}

/** Returns a copy of `value` in which the string at `path` is replaced. */
function changed(value: unknown, [key, ...rest]: Path, change: (text: string) => unknown): unknown {
  if (key === undefined) return change(value as string);
  if (Array.isArray(value)) return value.with(Number(key), changed(value[Number(key)], rest, change));
  const fields = value as Record<string, unknown>;
  return { ...fields, [key]: changed(fields[key], rest, change) };
}
