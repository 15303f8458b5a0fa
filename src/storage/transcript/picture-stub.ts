/** A *stub* replaces the base64 of a tool's picture in the memory of an attempt. It is never stored or sent. */
import { randomUUID } from 'node:crypto';
import type { ArtifactReference } from '../../core/values/stored';

/** The facts that a request needs about a picture that it leaves out. */
export interface PictureFacts {
  /** The hash and the size of the picture's bytes. The store may lack that artifact. */
  readonly reference: ArtifactReference;
  /** Characters of base64. */
  readonly length: number;
  readonly header: { readonly mediaType: string; readonly width: number; readonly height: number };
}

/** Random, so that no result of a tool can pass for a stub. */
const PREFIX = `stub-${randomUUID()}`;

export function formatStub(facts: PictureFacts): string {
  return PREFIX + JSON.stringify(facts);
}

/** Returns undefined if `data` is no stub. */
export function parseStub(data: string): PictureFacts | undefined {
  return data.startsWith(PREFIX) ? (JSON.parse(data.slice(PREFIX.length)) as PictureFacts) : undefined;
}

/** Returns the length of base64, or of the base64 that a stub replaces. */
export function measureBase64(data: string): number {
  return parseStub(data)?.length ?? data.length;
}
