import { ENTRY_BYTES, measureEntries } from '../entry-index';
import { encodeContext } from '../knowledge-json';
import type { Knowledge } from '../knowledge';
import type { Entries } from '../sibling';
import { jsonBytes } from '../../values/json';

/** Size of the field names of knowledge. */
const ENVELOPE_BYTES = 60;

/** Returns the size of a replica's knowledge as JSON. The error is a few bytes per entry. */
export function knowledgeBytes({ context, crdts, replaced }: Knowledge): number {
  let bytes = ENVELOPE_BYTES + jsonBytes(encodeContext(context)) + jsonBytes(encodeContext(replaced));
  for (const [type, named] of crdts) {
    bytes += type.length + ENTRY_BYTES;
    for (const [name, entries] of named) bytes += collectionBytes(name, entries);
  }
  return bytes;
}

/** Returns the share of one collection in {@link knowledgeBytes}. */
export function collectionBytes(name: string, entries: Entries): number {
  return jsonBytes(name) + ENTRY_BYTES + measureEntries(entries);
}
