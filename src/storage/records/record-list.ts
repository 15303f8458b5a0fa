import type { ArtifactStore } from '../artifact-store';

/** A list of JSON values in the records `NAME/1`, `NAME/2` and so on. Any process may append to it. */
export class RecordList<Item> {
  private readonly items: Item[] = [];

  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly name: string,
  ) {}

  /** Returns all items. Costs one read, plus one per new item. */
  async read(): Promise<readonly Item[]> {
    for (;;) {
      const content = await this.artifacts.recall(this.next());
      if (content === undefined) return this.items;
      this.items.push(fromRecord<Item>(content));
    }
  }

  /** Appends `item` unless the list has one for which `isSame` is true. Returns its index. */
  async add(item: Item, isSame: (other: Item) => boolean): Promise<number> {
    await this.read();
    while (!this.items.some(isSame))
      this.items.push(fromRecord<Item>(await this.artifacts.record(this.next(), toRecord(item))));
    return this.items.findIndex(isSame);
  }

  /** Appends `item` unless the list has grown since the last read. Returns false if another item has taken its place. */
  async tryAppend(item: Item): Promise<boolean> {
    const content = toRecord(item);
    const stored = await this.artifacts.record(this.next(), content);
    this.items.push(fromRecord<Item>(stored));
    return Buffer.compare(stored, content) === 0;
  }

  private next(): string {
    return `${this.name}/${this.items.length + 1}`;
  }
}

export function toRecord(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the caller knows what it has stored.
export function fromRecord<Value>(content: Uint8Array): Value {
  return JSON.parse(Buffer.from(content).toString('utf8')) as Value;
}
