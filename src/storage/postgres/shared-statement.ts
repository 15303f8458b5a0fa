/**
 * Lets concurrent calls share one statement.
 *
 * A statement takes all calls that arrive before it has a connection. So it starts after each of them, and a read sees
 * every write that had returned before the call. No call waits for the result of an earlier statement.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Database, Query } from './database';

interface Group<Item, Result> {
  readonly items: Item[];
  readonly result: Promise<Result>;
}

export class SharedStatement<Item, Result> {
  private open: Group<Item, Result> | undefined;

  /** `run` must be safe to repeat. */
  constructor(
    private readonly database: Database,
    private readonly itemsMaximum: number,
    private readonly run: (query: Query, items: readonly Item[]) => Promise<Result>,
  ) {}

  /** Returns the result of the statement that has taken `item`. */
  join(item: Item): Promise<Result> {
    const group = (this.open ??= this.openGroup());
    if (group.items.push(item) >= this.itemsMaximum) this.open = undefined;
    return group.result;
  }

  private openGroup(): Group<Item, Result> {
    const items: Item[] = [];
    const close = (): void => {
      if (this.open?.items === items) this.open = undefined;
    };
    const send = (query: Query): Promise<Result> => {
      close();
      return this.run(query, items);
    };
    const result = nextTurn().then(() => this.database.connect('ArtifactsUnavailable', send));
    return { items, result: result.finally(close) };
  }
}
