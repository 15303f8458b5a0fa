/** The methods of `Map` that knowledge uses. */
export interface StringMap<Value> extends Iterable<[key: string, value: Value]> {
  readonly size: number;
  get(key: string): Value | undefined;
  has(key: string): boolean;
  set(key: string, value: Value): unknown;
  delete(key: string): unknown;
  keys(): Iterable<string>;
  values(): Iterable<Value>;
}

/** A map that holds only its changes to a base. Many maps can share one base, which must not change any more. */
export class LayeredMap<Value extends object> implements StringMap<Value> {
  size: number;
  /** The value of a deleted key is null. */
  private readonly changes = new Map<string, Value | null>();

  constructor(private readonly base: StringMap<Value>) {
    this.size = base.size;
  }

  /** Returns an independent map with the same base. `copyValue` copies the values that this map has set. */
  copy(copyValue: (value: Value) => Value): LayeredMap<Value> {
    const copy = new LayeredMap(this.base);
    for (const [key, value] of this.changes) copy.changes.set(key, value && copyValue(value));
    copy.size = this.size;
    return copy;
  }

  /** Returns true if the value under `key` is that of the base. */
  isShared(key: string): boolean {
    return !this.changes.has(key) && this.base.has(key);
  }

  get(key: string): Value | undefined {
    const changed = this.changes.get(key);
    return changed === undefined ? this.base.get(key) : (changed ?? undefined);
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  set(key: string, value: Value): void {
    if (!this.has(key)) this.size += 1;
    this.changes.set(key, value);
  }

  delete(key: string): void {
    if (!this.has(key)) return;
    this.size -= 1;
    this.changes.set(key, null);
  }

  *keys(): Iterable<string> {
    for (const [key] of this) yield key;
  }

  *values(): Iterable<Value> {
    for (const [, value] of this) yield value;
  }

  /** Joins the layers first, so that their number does not multiply the time. */
  *[Symbol.iterator](): Iterator<[string, Value]> {
    const changes = new Map(this.changes);
    let { base } = this;
    while (base instanceof LayeredMap) {
      const layer = base as LayeredMap<Value>;
      for (const [key, value] of layer.changes) if (!changes.has(key)) changes.set(key, value);
      base = layer.base;
    }
    for (const entry of base) if (!changes.has(entry[0])) yield entry;
    for (const [key, value] of changes) if (value !== null) yield [key, value];
  }
}
