/** Compares the tool calls of two answers. The order of calls and of keys does not count. */
import { canonicalJson, isRecord } from '../../../core/json';
import { oneLine } from '../../../core/one-line';
import type { CallAnswer, ProposedCall } from '../call/types';

export interface Difference {
  readonly kind: 'writes' | 'reads' | 'texts';
  /** The tools and fields that differ, without their values. */
  readonly shape: string;
  readonly summary: string;
}

interface ChangedField {
  readonly path: string;
  readonly before: unknown;
  readonly after: unknown;
}

const VALUE_LENGTH = 40;
const SUMMARY_LENGTH = 200;
/** Number of equal characters that are shown before the first difference in a long value. */
const LEAD_LENGTH = 10;

export function compareToolCalls(recorded: CallAnswer, answer: CallAnswer): Difference[] {
  const removed = new Set(recorded.toolCalls);
  const added = new Set(answer.toolCalls);
  const pairs = sortCalls(removed).flatMap((before) =>
    sortCalls(added)
      .filter(({ name }) => name === before.name)
      .map((after) => ({ before, after, fields: listChangedFields(before.input, after.input, '') })),
  );
  const differences: Difference[] = [];
  // The most similar calls of a tool are paired first.
  for (const { before, after, fields } of pairs.sort((a, b) => a.fields.length - b.fields.length)) {
    if (!removed.has(before) || !added.delete(after)) continue;
    removed.delete(before);
    if (fields.length === 0) continue;
    const shape = `${before.name}: ${fields.map(({ path }) => path.replace(/\.\d+\b/g, '')).join()}`;
    differences.push(
      makeDifference([before, after], shape, `${before.name}: ${fields.map(formatField).join(', ')}`),
    );
  }
  for (const writes of [true, false]) {
    const sides = [removed, added].map((side) => sortCalls(side).filter((call) => call.writes === writes));
    const summary = sides.map((side) => side.map(({ name }) => name).join(', ') || 'no call').join(' → ');
    if (sides.flat().length > 0) differences.push(makeDifference(sides.flat(), summary, summary));
  }
  return differences;
}

/** Returns true if only a scorer can tell whether the answer has changed. */
export function differsOnlyInText(recorded: CallAnswer, answer: CallAnswer): boolean {
  return (
    normalizeText(recorded.text) !== normalizeText(answer.text) &&
    compareToolCalls(recorded, answer).length === 0
  );
}

function normalizeText(text: string): string {
  try {
    const value: unknown = JSON.parse(text);
    return isRecord(value) ? canonicalJson(value) : text.trim();
  } catch {
    return text.trim();
  }
}

function sortCalls(calls: Iterable<ProposedCall>): ProposedCall[] {
  const format = ({ name, input }: ProposedCall): string => canonicalJson([name, input]);
  return [...calls].sort((a, b) => (format(a) < format(b) ? -1 : 1));
}

function makeDifference(calls: readonly ProposedCall[], shape: string, summary: string): Difference {
  const kind = calls.some(({ writes }) => writes) ? 'writes' : 'reads';
  return { kind, shape, summary: oneLine(summary, SUMMARY_LENGTH) };
}

function listChangedFields(before: unknown, after: unknown, path: string): ChangedField[] {
  if (formatValue(before) === formatValue(after)) return [];
  const areLists = Array.isArray(before) && Array.isArray(after) && before.length === after.length;
  if (!areLists && !(isRecord(before) && isRecord(after))) return [{ path, before, after }];
  const old = new Map(Object.entries(before as object));
  const now = new Map(Object.entries(after as object));
  return [...new Set([...old.keys(), ...now.keys()])]
    .sort()
    .flatMap((key) => listChangedFields(old.get(key), now.get(key), path === '' ? key : `${path}.${key}`));
}

function formatValue(value: unknown): string {
  return value === undefined ? 'absent' : canonicalJson(value);
}

function formatField({ path, before, after }: ChangedField): string {
  const [old, now] = [formatValue(before), formatValue(after)];
  let equal = 0;
  while (old[equal] === now[equal]) equal += 1;
  const shorten = (text: string): string =>
    oneLine(equal > VALUE_LENGTH - LEAD_LENGTH ? `…${text.slice(equal - LEAD_LENGTH)}` : text, VALUE_LENGTH);
  return `${path} ${shorten(old)} → ${shorten(now)}`;
}
