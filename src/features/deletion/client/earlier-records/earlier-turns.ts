import type { Lookup } from '../lookup';
import type { Family } from '../read-family';
import type { KeptData } from '../report';

const REASON =
  'an earlier release ran these turns and jobs, and their histories have expired. The tasks that they started, and the effects of steps that no recorded call names, cannot be found';

/** The turns and jobs of a thread that earlier releases ran. They have no index, so they are searched like tasks. */
export class EarlierTurns {
  readonly lookup: Lookup;
  private readonly ids: ReadonlySet<string>;

  /** `begun`: all turns and jobs that have begun. `search`: the lookup for tasks. */
  constructor(begun: ReadonlyMap<string, { readonly isIndexed: boolean }>, search: Lookup) {
    this.ids = new Set([...begun].filter(([, { isIndexed }]) => !isIndexed).map(([id]) => id));
    // `report` covers the turns and jobs themselves, but not their forks and children.
    this.lookup = { ...search, mayLackActions: (id) => !this.has(id) };
  }

  has(id: string): boolean {
    return this.ids.has(id);
  }

  /** Returns the report's entry for the turns and jobs whose histories have expired, if there are any. */
  report(families: ReadonlyMap<string, Family>): KeptData[] {
    const names = [...this.ids].filter((id) => families.get(id)?.generations.flat().length === 0).sort();
    return names.length === 0 ? [] : [{ what: 'effects', reason: REASON, names }];
  }
}
