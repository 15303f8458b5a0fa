/**
 * The names under which the team's knowledge has entries from before each tenant had its own knowledge. Those entries
 * may belong to any tenant, so a person decides who gets them. The decisions also apply to `team-only-names.ts`.
 */
import type { FoundNames, Replicas } from '../../core/crdt/replicas/replicas';
import type { ArtifactStore } from '../artifact-store';
import { RecordList } from '../records/record-list';
import { tenantsFolder } from './tenant-store';

/**
 * Readers add the team's names until an entry is complete. Tasks that keep the team's knowledge add theirs at any time.
 * An empty `to` means that all tenants without a copy start without the entries.
 */
type Entry = FoundNames | { readonly migrated: string; readonly to: readonly string[] };

export type TeamNames = Pick<Replicas, 'team' | 'sharedNames' | 'findEarlierNames' | 'listNames'>;

/** The decisions of a person that apply to one tenant. */
export interface Decisions {
  /** The names whose entries the tenant has got. */
  readonly copied: readonly string[];
  /** The names whose entries stay with the team. */
  readonly kept: readonly string[];
}

/** Its methods must not run in parallel. */
export class EarlierNames {
  private readonly entries: RecordList<Entry>;

  constructor(
    artifacts: ArtifactStore,
    private readonly source: TeamNames,
  ) {
    this.entries = new RecordList(artifacts, `${tenantsFolder(source.team)}/earlier-names`);
  }

  /**
   * Returns the names that are not shared, and about which no person has decided for `tenant`. Without a tenant, returns
   * those for which any tenant can still wait. `dryRun`: stores nothing.
   */
  async listUndecided({ tenant, dryRun = false }: { tenant?: string; dryRun?: boolean }): Promise<string[]> {
    return this.selectUndecided(await this.read(dryRun), tenant);
  }

  /** Returns the results of {@link listUndecided} and {@link readDecisions} at one moment. */
  async describeTenant(tenant: string): Promise<{ undecided: string[]; copied: readonly string[] }> {
    const entries = await this.read();
    return {
      undecided: this.selectUndecided(entries, tenant),
      copied: selectDecisions(entries, tenant).copied,
    };
  }

  private selectUndecided(entries: readonly Entry[], tenant: string | undefined): string[] {
    const applies = (to: readonly string[]): boolean => to.length === 0 || to.some((one) => one === tenant);
    const decided = entries.flatMap((entry) =>
      'migrated' in entry && applies(entry.to) ? [entry.migrated] : [],
    );
    const settled = new Set([...decided, ...(this.source.sharedNames ?? [])]);
    return listFound(entries).filter((name) => !settled.has(name));
  }

  async readDecisions(tenant: string): Promise<Decisions> {
    return selectDecisions(await this.entries.read(), tenant);
  }

  /** Returns the tenants that have a copy of the entries under `name`. */
  async listCopies(name: string): Promise<string[]> {
    const entries = await this.entries.read();
    return entries.flatMap((entry) => ('migrated' in entry && entry.migrated === name ? entry.to : []));
  }

  /** Adds the names to which an earlier task of a tenant writes. */
  async add(names: readonly string[]): Promise<void> {
    const known = new Set(listFound(await this.read()));
    const found = [...new Set(names)].filter((name) => !known.has(name));
    if (found.length > 0) await this.append({ found });
  }

  /** Records that the tenants `to` have a copy. If `to` is empty, all others start without the entries. */
  async decide(name: string, to: readonly string[]): Promise<void> {
    await this.read();
    await this.append({ migrated: name, to });
  }

  private async read(dryRun = false): Promise<readonly Entry[]> {
    const entries = await this.entries.read();
    if (entries.some((entry) => 'isComplete' in entry)) return entries;
    const names = (await this.source.findEarlierNames?.()) ?? { found: [], isComplete: true };
    if (dryRun) return [...entries, names];
    const known = listFound(entries);
    if (names.isComplete || names.found.some((name) => !known.includes(name))) await this.append(names);
    return this.entries.read();
  }

  private async append(entry: Entry): Promise<void> {
    await this.entries.add(entry, (other) => JSON.stringify(other) === JSON.stringify(entry));
  }
}

function selectDecisions(entries: readonly Entry[], tenant: string): Decisions {
  const decisions = entries.filter((entry) => 'migrated' in entry);
  return {
    copied: decisions.filter(({ to }) => to.includes(tenant)).map(({ migrated }) => migrated),
    kept: decisions.filter(({ to }) => to.length === 0).map(({ migrated }) => migrated),
  };
}

function listFound(entries: readonly Entry[]): string[] {
  return [...new Set(entries.flatMap((entry) => ('found' in entry ? entry.found : [])))];
}
