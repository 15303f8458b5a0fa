/** Keeps the values of the most recently used keys. Concurrent readers share one load, and a failed load is not kept. */
export class Recent<Key, Value> {
  private readonly values = new Map<Key, Promise<Value>>();

  constructor(private readonly maximum: number) {}

  read(key: Key, load: () => Promise<Value>): Promise<Value> {
    const { values } = this;
    const value =
      values.get(key) ??
      load().catch((error: unknown) => {
        values.delete(key);
        throw error;
      });
    values.delete(key);
    values.set(key, value);
    if (values.size > this.maximum) values.delete(values.keys().next().value as Key);
    return value;
  }
}
