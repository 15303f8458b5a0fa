/** Reads the leader of a cadre, and asks it to resign. */
import {
  type Client,
  type WorkflowExecutionDescription,
  WorkflowNotFoundError,
  WorkflowUpdateFailedError,
  isGrpcServiceError,
  WorkflowUpdateRPCTimeoutOrCancelledError,
} from '@temporalio/client';
import { ApplicationFailure } from '@temporalio/common';
import { temporal } from '@temporalio/proto';
import {
  type Announcement,
  type PastTerm,
  type Resignation,
  IDLE,
  hasEndedIdle,
  isAsleep,
} from '../../core/election/election';
import { CadreError, isCadreError } from '../../core/errors/failures';
import {
  LEAD_ACTIVITY,
  RESIGN_UPDATE,
  candidatesQueue,
  electionId,
  leaderQueue,
} from '../../core/naming/names';
import { tsToMs } from '../../core/time/sdk-time';
import { isServerless } from '../deployment/awake';
import { GRPC_STATUS, answers } from '../connection/grpc-status';
import { DECIDER, type Poller, describeQueue, isGone, workerOf } from '../deployment/queue';
import { type WatchOptions, watchChanges } from '../watch';
import { wakeElection } from './ensure-election';
import { describeElection, readElection } from './read-election';
import { pause } from '../../util/waiting';

/** The leader of a cadre, the candidates, and the past terms. */
export interface LeaderReport {
  readonly cadre: string;
  /** Workflow id of the election. */
  readonly election: string;
  /**
   * `none`: there is no election, or it has ended. If its last term has the `reason` `idle`, it sleeps until the
   * next decision. Otherwise the next worker that is a candidate starts it again.
   */
  readonly status: 'running' | 'none';
  /** Number of the current term, or of the last one. 0 before the first term. */
  readonly term: number;
  /** Absent if there is no leader. */
  readonly leader?: {
    readonly identity: string;
    /** Start of its leadership in ms since 1970. */
    readonly since: number;
  };
  /** The leader first, then all workers that have asked for a term in the last 70 s. */
  readonly candidates: readonly Candidacy[];
  /** Past terms, latest first. */
  readonly past: readonly PastTerm[];
  /**
   * Identities of workers that make decisions without an election (`leadership: 'server'`). Absent if there
   * are none. Functions are not in the list, because Temporal invokes one for each decision.
   */
  readonly deciders?: readonly string[];
}

export interface Candidacy {
  readonly identity: string;
  readonly leads: boolean;
  /**
   * Milliseconds since the worker last asked for a term. For the leader: milliseconds since it last renewed
   * its lease.
   */
  readonly age: number;
}

/** Time limit in ms for a request to resign if no worker runs workflows. */
const RESIGN_TIME_LIMIT = 5000;
/** Time in ms for which a read waits for the leader of an election that wakes, and the interval of its checks. */
const WAKE_TIME_LIMIT = 3000;
const WAKE_INTERVAL = 50;
/** Maximum difference between this clock and the server's, in ms. */
const CLOCK_TOLERANCE = 10_000;

/** A leader without an election, which only its own process knows. */
export interface LeaderSource {
  read(): LeaderReport;
  resign(): Promise<Announcement>;
}

/** The leaders of test teams, by their clients. */
export const fixedLeaders: WeakMap<Client, LeaderSource> = new WeakMap();

/** Returns the leader of `cadre`. Needs no worker, and never wakes the election. */
export async function readLeader(client: Client, cadre: string): Promise<LeaderReport> {
  const fixed = fixedLeaders.get(client);
  if (fixed !== undefined) return fixed.read();
  const election = electionId(cadre);
  const description = await describeElection(client, election);
  const [polled, deciders, functions] = await Promise.all([
    readCandidates(client, cadre),
    readDeciders(client, cadre),
    isServerless(client, cadre),
  ]);
  const decide = deciders.length === 0 && !functions ? {} : { deciders };
  if (description === undefined)
    return { cadre, election, status: 'none', term: 0, candidates: polled, past: [], ...decide };
  const { term, past } = await readElection(client, description);
  // No term shows that the candidates of a sleeping election have ended.
  const present = isAsleep({ term, past }) ? polled.filter(({ identity }) => !isGone(identity)) : polled;
  const candidates = present.filter((candidate) => !hasLeft(candidate, past));
  const running = description.status.name === 'RUNNING';
  const holder = running ? holderOf(description) : undefined;
  return {
    cadre,
    election,
    status: running ? 'running' : 'none',
    term,
    ...(holder === undefined ? {} : { leader: { identity: holder.identity, since: holder.since } }),
    candidates: [
      ...(holder === undefined ? [] : [{ identity: holder.identity, leads: true, age: holder.age }]),
      ...candidates.filter(({ identity }) => identity !== holder?.identity),
    ],
    past,
    ...decide,
  };
}

/** Returns true if the election sleeps, and a worker can take its next term. */
export function sleepsWell(report: LeaderReport): boolean {
  return isAsleep(report) && report.candidates.length > 0;
}

/** Wakes an idle election, and waits briefly for its leader. If that fails, returns what it finds. */
async function readAwake(client: Client, cadre: string, signal?: AbortSignal): Promise<LeaderReport> {
  const report = await readLeader(client, cadre);
  const sleepsOrWakes = report.leader === undefined && hasEndedIdle(report);
  const hasLiveCandidate = report.candidates.some(({ identity }) => !isGone(identity));
  if (!sleepsOrWakes || !hasLiveCandidate) return report;
  const until = performance.now() + WAKE_TIME_LIMIT;
  while (performance.now() < until) {
    if (signal?.aborted) return report;
    try {
      await wakeElection(client, cadre);
    } catch {
      // The key may only read.
      return report;
    }
    await pause(WAKE_INTERVAL, signal);
    // Temporal Cloud limits the rate of the other requests in a report.
    const description = await describeElection(client, report.election);
    if (description && holderOf(description)) break;
  }
  return readLeader(client, cadre);
}

/** The leader of one cadre. */
export class Leader {
  constructor(
    private readonly client: Client,
    private readonly cadre: string,
  ) {}

  /**
   * Reads the current leader, the candidates and past terms. Needs no worker. Wakes an election that sleeps, and
   * waits up to 3 s for its leader.
   */
  read(): Promise<LeaderReport> {
    return readAwake(this.client, this.cadre);
  }

  /**
   * Yields {@link read} now and whenever the leader or the term changes, until `signal` aborts. Polls every
   * `interval` ms (default 500), and so wakes the election after each sleep.
   */
  watch(options: WatchOptions = {}): AsyncGenerator<LeaderReport> {
    return watchChanges(
      () => readAwake(this.client, this.cadre, options.signal),
      ({ term, leader, status, deciders }) => [term, leader?.identity, status, deciders],
      options,
    );
  }

  /**
   * Asks the leader to resign. Resolves with its term and identity when the election has received the
   * request. The request expires soon after. Throws NoLeader if there is no leader, or if no worker that runs
   * workflows forwards the request within 5 s. Throws ServerUnreachable.
   */
  async resign(): Promise<Announcement> {
    const fixed = fixedLeaders.get(this.client);
    if (fixed !== undefined) return fixed.resign();
    try {
      return await this.askToResign();
    } catch (error) {
      throw await refusal(error, this.client, this.cadre);
    }
  }

  private async askToResign(): Promise<Announcement> {
    const { client } = this;
    const read = (): Promise<LeaderReport> =>
      client.withDeadline(Date.now() + RESIGN_TIME_LIMIT, () => this.read());
    const report = await read();
    try {
      return await sendResignation(client, report);
    } catch (error) {
      const isRefused = error instanceof WorkflowNotFoundError || error instanceof WorkflowUpdateFailedError;
      if (!isRefused) throw error;
      const later = await read();
      const hasSteppedDownMeanwhile = later.past.some(
        (past) => past.term === report.term && past.reason === IDLE,
      );
      if (!hasSteppedDownMeanwhile) throw error;
      return sendResignation(client, later);
    }
  }
}

async function sendResignation(client: Client, report: LeaderReport): Promise<Announcement> {
  const { cadre, term, leader, status, election } = report;
  if (leader === undefined) {
    const why = status === 'none' ? 'there is no election' : `term ${term} is vacant`;
    throw new CadreError('NoLeader', `"${cadre}" has no leader: ${why}`);
  }
  const by = Date.now() + RESIGN_TIME_LIMIT;
  const args: [Resignation] = [{ term, until: by + CLOCK_TOLERANCE }];
  return client.withDeadline(by, () =>
    client.workflow.getHandle(election).executeUpdate<Announcement, [Resignation]>(RESIGN_UPDATE, { args }),
  );
}

async function refusal(error: unknown, client: Client, cadre: string): Promise<unknown> {
  if (error instanceof WorkflowUpdateFailedError && error.cause instanceof ApplicationFailure) {
    return new CadreError('NoLeader', error.cause.message, { cause: error });
  }
  if (error instanceof WorkflowNotFoundError) {
    return new CadreError('NoLeader', `"${cadre}" has no leader: there is no election`, { cause: error });
  }
  if (isCadreError(error)) return error;
  if (!(await answers(client))) {
    return new CadreError('ServerUnreachable', 'Lost the Temporal server', { cause: error });
  }
  // At the deadline, the server's status CANCELLED may arrive before the client's own DEADLINE_EXCEEDED.
  if (!(error instanceof WorkflowUpdateRPCTimeoutOrCancelledError)) return error;
  return new CadreError(
    'NoLeader',
    `No worker that runs workflows of "${cadre}" forwarded the request: start one with \`cadre worker\``,
    { cause: error },
  );
}

/**
 * Returns the worker that runs the activity `lead`. The server knows this worker before it has announced
 * itself as the leader.
 */
function holderOf(
  description: WorkflowExecutionDescription,
): { identity: string; since: number; age: number } | undefined {
  const pending = (description.raw.pendingActivities ?? []).find(isHeld);
  if (pending === undefined) return undefined;
  const since = pending.lastStartedTime ? tsToMs(pending.lastStartedTime) : 0;
  const heardAt = pending.lastHeartbeatTime ? tsToMs(pending.lastHeartbeatTime) : since;
  return {
    identity: pending.lastWorkerIdentity ?? '',
    since,
    age: Math.max(0, Date.now() - Math.max(heardAt, since)),
  };
}

function isHeld({ activityType, state }: temporal.api.workflow.v1.IPendingActivityInfo): boolean {
  const { PendingActivityState } = temporal.api.enums.v1;
  switch (state) {
    case PendingActivityState.PENDING_ACTIVITY_STATE_STARTED:
    // The worker still holds the activity until it has handed it over or returned it.
    case PendingActivityState.PENDING_ACTIVITY_STATE_CANCEL_REQUESTED:
    case PendingActivityState.PENDING_ACTIVITY_STATE_PAUSE_REQUESTED:
      return activityType?.name === LEAD_ACTIVITY;
    default:
      return false;
  }
}

/**
 * Returns true for a worker that has led since it last asked for a term. It has resigned, and is no longer a
 * candidate. An idle leader stays one.
 */
function hasLeft({ identity, age }: Candidacy, past: readonly PastTerm[]): boolean {
  return past.some(
    ({ leader, to, reason }) => leader === identity && reason !== IDLE && to > Date.now() - age,
  );
}

async function readCandidates(client: Client, cadre: string): Promise<Candidacy[]> {
  const pollers = await pollersOf(client, candidatesQueue(cadre));
  return pollers.map(({ identity, age }) => ({ identity, leads: false, age }));
}

async function readDeciders(client: Client, cadre: string): Promise<string[]> {
  const pollers = await pollersOf(client, leaderQueue(cadre));
  const deciders = pollers.filter(({ identity }) => identity.endsWith(DECIDER)).map(workerOf);
  return deciders.filter((identity) => !isGone(identity));
}

/** Returns the pollers of `queue`, sorted by identity. */
async function pollersOf(client: Client, queue: string): Promise<readonly Poller[]> {
  const { pollers } = await describeQueue(client, queue, 'activity').catch((error: unknown) => {
    // The time-skipping test server does not list pollers.
    if (isGrpcServiceError(error) && error.code === GRPC_STATUS.unimplemented) return { pollers: [] };
    throw error;
  });
  return [...pollers].sort((a, b) => (a.identity < b.identity ? -1 : 1));
}
