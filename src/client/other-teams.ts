/**
 * Explains empty results in a store whose threads and memories belong to another namespace or team. It never merges
 * them, because staging and production may share a store.
 */
import type { Client } from '@temporalio/client';
import { DEFAULT_CADRE } from '../core/naming/names';
import type { ArtifactStore } from '../storage/artifact-store';
import { layersOf } from '../storage/encryption/overlay';
import { type SampledThread, StoreSample, type TeamName, isThreadOf } from '../storage/sample-teams';
import { locationOf } from '../storage/store-id';
import { within } from '../util/waiting';
import { NOT_A_SERVICE } from './listing/listed';

export interface TeamClient {
  readonly temporal: Client;
  readonly cadre: string;
  readonly artifacts: ArtifactStore;
}

type Subject = 'threads' | 'memories';

/** The data of other teams in a sample of the store. */
export interface OtherTeams {
  readonly subject: Subject;
  /** The teams whose names are known. */
  readonly teams: readonly TeamName[];
  /** True if the client's team also has such data. */
  readonly hasOwn: boolean;
}

interface Limits {
  /** Maximum number of threads or tasks. */
  readonly size: number;
  /** Time in ms after which no request starts. */
  readonly time: number;
  /** True: the first data of the client's team ends the search. */
  readonly stopsAtOwn?: boolean;
}

/** The checks of one store, namespace and team in this process. */
interface Checks {
  /** Subjects that were checked, or that have had a result. */
  readonly settled: Set<Subject>;
  hasWarned?: boolean;
  description?: Promise<string | undefined>;
}

export const OTHER_TEAMS_ADVICE =
  'If the team has moved or was renamed, use its earlier namespace and name to read or erase that data. If the store is shared on purpose, no action is needed.';

const WARNING_LIMITS: Limits = { size: 8, time: 2000, stopsAtOwn: true };
const REPORT_LIMITS: Limits = { size: 64, time: 2000 };
/** Time in ms for which the first empty result waits, so that a program that exits at once still gets the warning. */
const CALLER_WAIT = 100;
/** Number of other teams' threads for which the name of the team is looked up. */
const NAME_LOOKUPS = 3;
/** Prefix of the temporary team of a rehearsal. */
const REHEARSAL_PREFIX = 'rehearsal-';

/** Built-in stores are identified by their location, because a program may open a client per request. */
const checksByLocation = new Map<string, Map<string, Checks>>();
const checksByStore = new WeakMap<object, Map<string, Checks>>();

/** Emits CADRE_OTHER_NAMESPACE if a result is empty and only other teams have such data. Checks once, and never rejects. */
export async function warnOfOtherTeams(
  client: TeamClient,
  subject: Subject,
  isEmpty: boolean,
): Promise<void> {
  const checks = checksOf(client);
  const { settled } = checks;
  if (settled.has(subject)) return;
  settled.add(subject);
  if (!isEmpty || client.cadre.startsWith(REHEARSAL_PREFIX)) return;
  const check = async (): Promise<void> => {
    const found = await findOtherTeams(client, subject, WARNING_LIMITS);
    if (found === undefined || found.hasOwn || checks.hasWarned) return;
    checks.hasWarned = true;
    settled.add('threads').add('memories');
    process.emitWarning(`${formatOtherTeams(client, found)}. ${OTHER_TEAMS_ADVICE}`, {
      code: 'CADRE_OTHER_NAMESPACE',
    });
  };
  await within(check(), CALLER_WAIT);
}

/**
 * Returns a text for the report of an erasure, if the store has threads or memories of other teams. It does so even if this
 * team has some too, because a user may have both. Checks once per process, takes up to 4 s, and never rejects.
 */
export function describeOtherTeams(client: TeamClient): Promise<string | undefined> {
  const describe = async (): Promise<string | undefined> => {
    const found =
      (await findOtherTeams(client, 'threads', REPORT_LIMITS)) ??
      (await findOtherTeams(client, 'memories', REPORT_LIMITS));
    return found && `${formatOtherTeams(client, found)}. ${OTHER_TEAMS_ADVICE}`;
  };
  return (checksOf(client).description ??= describe());
}

/** Returns undefined if the sample has no data of other teams. After an error or a timeout, returns the findings so far. */
export async function findOtherTeams(
  client: TeamClient,
  subject: Subject,
  limits: Limits,
): Promise<OtherTeams | undefined> {
  const search = new Search(client, limits);
  await within(search.run(subject), limits.time, { ref: limits.stopsAtOwn !== true }).catch(() => undefined);
  search.stop();
  return search.hasOther ? { subject, teams: [...search.teams.values()], hasOwn: search.hasOwn } : undefined;
}

export function formatOtherTeams(client: TeamClient, { subject, teams, hasOwn }: OtherTeams): string {
  const own = formatTeam(teamOf(client));
  const others = teams.map(formatTeam).join(' and ') || 'another Temporal namespace or team';
  const data = subject === 'threads' ? 'threads' : "users' memories, and tasks";
  const fact = hasOwn
    ? `The artifact store also has ${data} of ${others}`
    : `The artifact store has ${data} of ${others}, but none were found for ${own}`;
  return `${fact}. Lists, chats, memories and deletions cover only ${hasOwn ? own : 'the current namespace and team'}`;
}

class Search {
  hasOwn = false;
  hasOther = false;
  readonly teams = new Map<string, TeamName>();
  private readonly over = new AbortController();
  private readonly own: TeamName;
  private readonly sample: StoreSample;

  constructor(
    private readonly client: TeamClient,
    private readonly limits: Limits,
  ) {
    this.own = teamOf(client);
    this.sample = new StoreSample(client.artifacts, limits.size, this.over.signal);
  }

  async run(subject: Subject): Promise<void> {
    const others: SampledThread[] = [];
    if (subject === 'threads') await this.sampleThreads(others);
    else if (await this.sample.hasMemories()) await this.sampleTasks();
    // A small team next to a large one is rarely in the sample.
    if (this.hasOther && !this.hasOwn) this.hasOwn = await this.hasWorkflows(subject).catch(() => false);
    if (!this.isDone) await this.findNames(others);
  }

  stop(): void {
    this.over.abort();
  }

  private get isDone(): boolean {
    return this.over.signal.aborted || (this.hasOwn && this.limits.stopsAtOwn === true);
  }

  private async sampleThreads(others: SampledThread[]): Promise<void> {
    for await (const thread of this.sample.threads()) {
      if (isThreadOf(this.own, thread)) this.hasOwn = true;
      else others.push(thread);
      this.hasOther = others.length > 0;
      if (this.isDone) return;
    }
  }

  private async sampleTasks(): Promise<void> {
    for await (const team of this.sample.tasks()) {
      if (formatTeam(team) === formatTeam(this.own)) this.hasOwn = true;
      else if (!team.cadre.startsWith(REHEARSAL_PREFIX)) this.addTeam(team);
      if (this.isDone) return;
    }
  }

  /** Returns true if Temporal lists a turn of this team, or any task for `memories`. */
  private async hasWorkflows(subject: Subject): Promise<boolean> {
    if (this.isDone) return false;
    const { temporal, cadre } = this.client;
    const filter = subject === 'threads' ? 'WorkflowId STARTS_WITH "turn-"' : NOT_A_SERVICE;
    const { executions } = await temporal.withAbortSignal(this.over.signal, () =>
      temporal.workflowService.listWorkflowExecutions({
        namespace: this.own.namespace,
        query: `TaskQueue = "${cadre}" AND ${filter}`,
        pageSize: 1,
      }),
    );
    return executions.length > 0;
  }

  /** Tries the default names first, because a thread that was only imported names no team. */
  private async findNames(threads: readonly SampledThread[]): Promise<void> {
    const defaults = [this.own.namespace, 'default'].flatMap((namespace) =>
      [this.own.cadre, DEFAULT_CADRE].map((cadre) => ({ namespace, cadre })),
    );
    let lookups = 0;
    for (const thread of threads) {
      const known = [...this.teams.values(), ...defaults].find((team) => isThreadOf(team, thread));
      const team = known ?? ((lookups += 1) <= NAME_LOOKUPS ? await this.sample.findTeam(thread) : undefined);
      if (team !== undefined) this.addTeam(team);
    }
  }

  private addTeam(team: TeamName): void {
    this.hasOther = true;
    this.teams.set(formatTeam(team), team);
  }
}

function checksOf(client: TeamClient): Checks {
  const { plain } = layersOf(client.artifacts);
  const location = locationOf(plain);
  const byTeam =
    (location === undefined ? checksByStore.get(plain) : checksByLocation.get(location)) ??
    new Map<string, Checks>();
  if (location === undefined) checksByStore.set(plain, byTeam);
  else checksByLocation.set(location, byTeam);
  const team = formatTeam(teamOf(client));
  return byTeam.getOrInsertComputed(team, () => ({ settled: new Set() }));
}

function teamOf({ temporal, cadre }: TeamClient): TeamName {
  return { namespace: temporal.options.namespace, cadre };
}

function formatTeam({ namespace, cadre }: TeamName): string {
  return `the team "${cadre}" in the namespace "${namespace}"`;
}
