import type { ListedRecord } from '../artifact-store';

export interface ListedObject extends ListedRecord {
  readonly bytes: number;
}

export interface Listing {
  readonly objects: readonly ListedObject[];
  /** Token of the next page. */
  readonly next: string | undefined;
}

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** Parses the answer to ListObjectsV2. Returns undefined if it is not a complete listing. */
export function parseListing(xml: string): Listing | undefined {
  if (!xml.includes('</ListBucketResult>')) return undefined;
  const objects = Array.from(xml.matchAll(/<Contents>(.*?)<\/Contents>/gs), ([, object = '']) => ({
    name: textOf(object, 'Key') ?? '',
    bytes: Number(textOf(object, 'Size') ?? 0),
    writtenAt: Date.parse(textOf(object, 'LastModified') ?? ''),
  }));
  if (objects.some(({ writtenAt }) => Number.isNaN(writtenAt))) return undefined;
  if (textOf(xml, 'IsTruncated') !== 'true') return { objects, next: undefined };
  const next = textOf(xml, 'NextContinuationToken');
  return next ? { objects, next } : undefined;
}

function textOf(xml: string, element: string): string | undefined {
  const text = new RegExp(`<${element}>([^<]*)</${element}>`).exec(xml)?.[1];
  return text?.replace(/&(?:#(\d{1,5})|(\w+));/g, (whole, code?: string, name?: string) =>
    code === undefined ? (ENTITIES[name ?? ''] ?? whole) : String.fromCodePoint(Number(code)),
  );
}
