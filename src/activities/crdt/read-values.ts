/** The saved values of maps and multi-value registers that an attempt has read. Its writes replace them. */
import { contextOf } from '../../core/crdt/causal-context';
import type { Place } from '../../core/crdt/knowledge';
import { type ContextJson, encodeContext } from '../../core/crdt/knowledge-json';
import { type Operation, keepsConcurrent } from '../../core/crdt/replica';
import { keyOf } from '../../core/crdt/reversal';
import { type Sibling, dotOf } from '../../core/crdt/sibling';
import { UNSAVED, type View } from './knowledge-draft';

/** The values under one key. See `SavedRead`. */
interface KeyRead {
  readonly found: readonly Sibling[];
  readonly shown: readonly Sibling[];
}

interface CollectionRead {
  readonly keys: Map<string, KeyRead>;
  /** True if the agent has read all keys, so the others were empty. */
  isWhole: boolean;
}

const EMPTY: KeyRead = { found: [], shown: [] };

export class ReadValues {
  private readonly collections = new Map<string, CollectionRead>();

  /** `key`: absent if the agent has read the whole collection. */
  add(user: string | undefined, place: Place, { saved, current }: View, key: string | undefined): void {
    if (!keepsConcurrent(place)) return;
    const name = formatName(user, place);
    const read = this.collections.get(name) ?? { keys: new Map<string, KeyRead>(), isWhole: false };
    const [found, shown] = [saved.entries(place), current.entries(place)];
    for (const one of key === undefined ? found.keys() : [key])
      read.keys.set(one, { found: found.get(one) ?? [], shown: shown.get(one) ?? [] });
    read.isWhole ||= key === undefined;
    this.collections.set(name, read);
  }

  /** Returns `operation` with the saved values under its key, if the attempt has read that key. */
  mark(user: string | undefined, operation: Operation): Operation {
    const collection = this.collections.get(formatName(user, operation));
    if (collection === undefined) return operation;
    const read = collection.keys.get(keyOf(operation) ?? '') ?? (collection.isWhole ? EMPTY : undefined);
    if (read === undefined) return operation;
    return { ...operation, read: { found: nameSaved(read.found), shown: nameSaved(read.shown) } };
  }
}

function nameSaved(siblings: readonly Sibling[]): ContextJson {
  return encodeContext(contextOf(siblings.map(dotOf).filter(([replica]) => replica !== UNSAVED)));
}

function formatName(user: string | undefined, { type, name }: Place): string {
  return JSON.stringify([user, type, name]);
}
