/** Shares reads among concurrent callers. Each caller gets the result of a read that began after its call. */
export class FreshReads<Value> {
  private readonly running = new Map<string, Promise<Value>>();
  private readonly queued = new Map<string, Promise<Value>>();

  constructor(private readonly load: (key: string) => Promise<Value>) {}

  read(key: string): Promise<Value> {
    const running = this.running.get(key);
    if (running === undefined) return this.start(key);
    const startNext = (): Promise<Value> => {
      this.queued.delete(key);
      return this.running.get(key) ?? this.start(key);
    };
    const queued = this.queued.get(key) ?? running.then(startNext, startNext);
    this.queued.set(key, queued);
    return queued;
  }

  private start(key: string): Promise<Value> {
    const reading = this.load(key).finally(() => this.running.delete(key));
    this.running.set(key, reading);
    return reading;
  }
}
