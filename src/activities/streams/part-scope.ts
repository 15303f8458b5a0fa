/**
 * The data parts of one tool call, or of an agent's own code. A part is named by its type and its position among the
 * parts of that type. So a retry replaces the parts of the earlier attempt, even if their ids are random.
 */
import { isRecord, shownJson } from '../../core/values/json';
import type { DataItem } from '../../core/streams/entry';
import type { StreamedPart } from '../../core/streams/ui-part';

const PARTS_MAXIMUM = 1000;
/** Maximum length of the JSON of all parts that a scope keeps, and of each transient one. */
const LENGTH_MAXIMUM = 2 * 1024 * 1024;
/** The type of each field, by the type of part. The page ends the answer with an error if one differs. */
const FIELDS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  data: { id: 'string or undefined', transient: 'boolean or undefined' },
  'source-url': { sourceId: 'string', url: 'string', title: 'string or undefined' },
  'source-document': {
    sourceId: 'string',
    mediaType: 'string',
    title: 'string',
    filename: 'string or undefined',
  },
  file: { mediaType: 'string', url: 'string' },
};

export class PartScope {
  private readonly counts = new Map<string, number>();
  private readonly latest = new Map<string, { readonly item: DataItem; readonly length: number }>();
  private length = 0;

  constructor(private readonly name: string) {}

  /** The last version of each part that is not transient. */
  get kept(): DataItem[] {
    return [...this.latest.values()].map(({ item }) => item);
  }

  /** Throws a TypeError for an invalid part, and a RangeError beyond a limit. */
  add(given: Record<string, unknown>): DataItem {
    const json = JSON.stringify(readPart(given));
    const part = JSON.parse(json) as StreamedPart;
    const isTransient = 'transient' in part && part.transient === true;
    const key = 'id' in part && !isTransient ? JSON.stringify([part.type, part.id]) : undefined;
    const before = key === undefined ? undefined : this.latest.get(key);
    const length = json.length + (isTransient ? 0 : this.length - (before?.length ?? 0));
    if (length > LENGTH_MAXIMUM || (!isTransient && !before && this.latest.size >= PARTS_MAXIMUM))
      throw new RangeError(
        `Expected up to ${PARTS_MAXIMUM} parts with ${LENGTH_MAXIMUM} characters of JSON from one call or step, got ${this.latest.size + 1} with ${length}. Update a part by its \`id\`, or make it \`transient\``,
      );
    const id = before?.item.id ?? this.nextBlock(isTransient ? `${part.type}/transient` : part.type);
    const item: DataItem = { type: 'data', id, part };
    if (isTransient) return item;
    this.length = length;
    this.latest.set(key ?? id, { item, length: json.length });
    return item;
  }

  private nextBlock(kind: string): string {
    const count = (this.counts.get(kind) ?? 0) + 1;
    this.counts.set(kind, count);
    return `${this.name}/${kind}/${count}`;
  }
}

/** Returns false for a value that `stream` shows as text. */
export function isPart(value: unknown): value is Record<string, unknown> {
  return isRecord(value) && typeof value['type'] === 'string' && !(value instanceof Error);
}

/** Returns the known fields of a part. Throws a TypeError for an invalid part. */
export function readPart(given: Record<string, unknown>): object {
  const type = String(given['type']);
  const isData = type.startsWith('data-');
  const fields = isData ? FIELDS['data'] : type !== 'data' && Object.hasOwn(FIELDS, type) && FIELDS[type];
  const invalid = (field: string, expected: string): TypeError =>
    new TypeError(
      `Expected \`${field}\` of a streamed part to be ${expected}, got ${shownJson(given[field])}`,
    );
  if (!fields) throw invalid('type', 'data-NAME, source-url, source-document or file');
  const part: Record<string, unknown> = isData ? { type, data: given['data'] ?? null } : { type };
  for (const [field, expected] of Object.entries(fields)) {
    if (!expected.includes(typeof given[field])) throw invalid(field, `a ${expected}`);
    part[field] = given[field];
  }
  return part;
}
