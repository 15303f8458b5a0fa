import { encodeContext } from '../knowledge-json';
import type { Knowledge } from '../knowledge';
import type { Sibling } from '../sibling';
import { jsonBytes } from '../../values/json';

/** Sizes of immutable values. With this cache, measuring a large replica takes well under a millisecond. */
const siblingBytes = new WeakMap<Sibling, number>();

/** Returns the size of a replica's knowledge as JSON. The error is a few bytes per entry. */
export function knowledgeBytes({ context, crdts, replaced }: Knowledge): number {
  let bytes = ENVELOPE_BYTES + jsonBytes(encodeContext(context)) + jsonBytes(encodeContext(replaced));
  for (const [type, named] of crdts) {
    bytes += type.length + ENTRY_BYTES;
    for (const [name, entries] of named) {
      bytes += jsonBytes(name) + ENTRY_BYTES;
      for (const [key, siblings] of entries) {
        bytes += jsonBytes(key) + ENTRY_BYTES;
        for (const sibling of siblings) bytes += bytesOf(sibling);
      }
    }
  }
  return bytes;
}

/** Size of the field names of knowledge, and of the braces and commas around each entry. */
const ENVELOPE_BYTES = 60;
const ENTRY_BYTES = 5;

function bytesOf(sibling: Sibling): number {
  let bytes = siblingBytes.get(sibling);
  if (bytes === undefined) siblingBytes.set(sibling, (bytes = jsonBytes(sibling) + 1));
  return bytes;
}
