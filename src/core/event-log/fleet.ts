/**
 * Computes a snapshot of a whole cadre: the state of each of its workflows at the same time. In distributed
 * systems, such a snapshot is called a cut.
 *
 * 1. The cut includes all facts up to its server time. Reading a history stops at the first later fact. Some
 *    facts after that may have an earlier time, because the server buffers events while a workflow task runs.
 *    They are ignored.
 * 2. Signals between workflows are counted if the facts of the cut sent or received them.
 * 3. The cut is not causal if a workflow has received more signals from a sender than that sender ever sent.
 *    There is one false positive: an earlier workflow with the same id may have sent the signal just before
 *    it ended.
 */
import { type HistoryFact, isEnd } from './history-facts';
import { AgentProjection } from '../crdt/replicas/replica-projection';
import { type AgentReport, agentReport } from '../crdt/replicas/replica-report';
import type { AgentState } from '../crdt/replicas/replica-state';
import { BreakerProjection } from '../breaker/breaker-projection';
import type { KeyedBreaker } from '../breaker/start';
import type { ElectionState } from '../election/election';
import { ElectionProjection } from '../election/projection';
import {
  AGENT_WORKFLOW,
  BREAKER_WORKFLOW,
  BUDGET_WORKFLOW,
  ELECTION_WORKFLOW,
  LOCK_WORKFLOW,
  QUEUE_WORKFLOW,
  SWEEP_WORKFLOW,
  THROTTLE_WORKFLOW,
} from '../naming/names';
import { type LoggedTaskEvent, TaskProjection } from './projection';
import type { TaskState } from './state';

/** The state of a workflow at the time of the cut. */
export type CutState =
  | { readonly kind: 'election'; readonly state: ElectionState }
  /**
   * `busy`: true if the workflow has received something that it has not processed. Later facts may change
   * `state` in place.
   */
  | {
      readonly kind: 'agent';
      readonly report: AgentReport;
      readonly busy: boolean;
      readonly state: AgentState;
    }
  | ({ readonly kind: 'breaker' } & KeyedBreaker)
  /** Number and time of the last event in the task's log. */
  | { readonly kind: 'task'; readonly number: number; readonly time: number; readonly state: TaskState }
  /** A workflow without a Cadre state: a lock, or a user's workflow without sagas. */
  | { readonly kind: 'other' };

/** Times of signals, in ms since 1970, by the id of the other workflow. */
type TimesOf = Map<string, number[]>;

/** Signals between one workflow and others, up to the time of a cut. */
export interface SignalTraffic {
  readonly workflow: string;
  /** Time of the first available fact. */
  readonly since: number;
  /** False if earlier runs of the workflow are missing. */
  readonly whole: boolean;
  readonly sent: ReadonlyMap<string, readonly number[]>;
  readonly failed: ReadonlyMap<string, readonly number[]>;
  readonly received: ReadonlyMap<string, readonly number[]>;
}

/** Computes the state of one workflow at a given time from the facts of all its available runs. */
export class WorkflowCut {
  private readonly projection: StateReader;
  private readonly sent: TimesOf = new Map();
  private readonly failed: TimesOf = new Map();
  private readonly received: TimesOf = new Map();
  private since: number | undefined;
  private whole = false;
  private over = false;
  private passed = false;
  private missed = 0;

  /** `time`: the time of the cut, in ms since 1970. `type`: the workflow type. */
  constructor(
    readonly workflow: string,
    type: string,
    private readonly time: number,
  ) {
    this.projection = foldingOf(type);
  }

  /** Whether the workflow was running at the time of the cut. */
  get isOpen(): boolean {
    return this.since !== undefined && !this.over;
  }

  /** Number of facts that could not be read. */
  get unread(): number {
    return this.missed;
  }

  /** The state after the last fact of the cut. */
  get state(): CutState {
    return this.projection.state();
  }

  get traffic(): SignalTraffic {
    const { workflow, since = this.time, whole, sent, failed, received } = this;
    return { workflow, since, whole, sent, failed, received };
  }

  /**
   * Processes a fact. Returns false once no later fact can belong to the cut. Throws InputInvalid if the
   * history does not match the workflow type.
   */
  next(fact: HistoryFact): boolean {
    const isAfter = fact.time > this.time;
    // The server writes buffered events before the next workflow task, so reading can stop there.
    if (isAfter && (fact.kind === 'workflowTaskStarted' || fact.kind === 'workflowStarted')) return false;
    this.passed ||= isAfter;
    if (isAfter) return true;
    this.count(fact);
    if (this.passed) return true;
    if (this.since === undefined) {
      this.since = fact.time;
      this.whole = fact.kind === 'workflowStarted' && fact.continuedFrom === undefined;
    }
    this.over = isEnd(fact);
    this.projection.next(fact);
    return true;
  }

  private count(fact: HistoryFact): void {
    if (fact.kind === 'signalSent') add(this.sent, fact.to, fact.time);
    if (fact.kind === 'signalFailed') add(this.failed, fact.to, fact.time);
    if (fact.kind === 'signalled' && fact.from !== undefined) add(this.received, fact.from, fact.time);
    if (fact.kind === 'unread') this.missed += 1;
  }
}

function add(times: TimesOf, workflow: string, time: number): void {
  const known = times.get(workflow);
  if (known === undefined) times.set(workflow, [time]);
  else known.push(time);
}

interface StateReader {
  next(fact: HistoryFact): void;
  state(): CutState;
}

function foldingOf(type: string): StateReader {
  switch (type) {
    case ELECTION_WORKFLOW:
      return electionFolding();
    case AGENT_WORKFLOW:
      return agentFolding();
    case BREAKER_WORKFLOW:
      return breakerFolding();
    case LOCK_WORKFLOW:
    case QUEUE_WORKFLOW:
    case BUDGET_WORKFLOW:
    case SWEEP_WORKFLOW:
    case THROTTLE_WORKFLOW:
      return { next: () => undefined, state: () => ({ kind: 'other' }) };
    default:
      return taskFolding();
  }
}

function electionFolding(): StateReader {
  const projection = new ElectionProjection();
  return {
    next: (fact) => void projection.next(fact),
    state: () => ({ kind: 'election', state: projection.state }),
  };
}

function agentFolding(): StateReader {
  const projection = new AgentProjection();
  return {
    next: (fact) => void projection.next(fact),
    state() {
      const { state, isBusy: busy, isSearching: searching, historyLength } = projection;
      if (state === undefined) return { kind: 'other' };
      return { kind: 'agent', report: agentReport(state, { searching, historyLength }), busy, state };
    },
  };
}

function breakerFolding(): StateReader {
  const projection = new BreakerProjection();
  return {
    next: (fact) => projection.next(fact),
    state: () =>
      projection.keyed === undefined ? { kind: 'other' } : { kind: 'breaker', ...projection.keyed },
  };
}

function taskFolding(): StateReader {
  const projection = new TaskProjection();
  let last: LoggedTaskEvent | undefined;
  return {
    next(fact) {
      last = projection.next(fact).at(-1) ?? last;
    },
    state: () =>
      last === undefined
        ? { kind: 'other' }
        : { kind: 'task', number: last.number, time: last.time, state: projection.state },
  };
}

/** The number of signals from one workflow to another. */
export interface SignalCount {
  readonly from: string;
  readonly to: string;
  readonly signals: number;
}

/** Signals between the workflows of a cut that are inconsistent or in transit. */
export interface CutSignals {
  /**
   * Pairs for which `to` has received more signals from `from` than `from` has sent. The cut is not causal
   * there.
   */
  readonly notCausal: readonly SignalCount[];
  /** Signals that were sent but not received yet. */
  readonly inFlight: readonly SignalCount[];
  /** Pairs whose signals in transit are unknown, because part of the history is missing. */
  readonly unknown: readonly Pick<SignalCount, 'from' | 'to'>[];
}

/** Compares the signals that the workflows have sent and received up to the time of the cut. */
export function cutSignals(workflows: readonly SignalTraffic[]): CutSignals {
  const notCausal: SignalCount[] = [];
  const inFlight: SignalCount[] = [];
  const unknown: Pick<SignalCount, 'from' | 'to'>[] = [];
  for (const [from, to] of pairsOf(workflows)) {
    const pair = { from: from.workflow, to: to.workflow };
    const surplus = from.whole ? surplusOf(from, to) : 0;
    if (surplus > 0) notCausal.push({ ...pair, signals: surplus });
    else if (!from.whole || !to.whole) unknown.push(pair);
    else {
      const signals = outstandingOf(from, to);
      if (signals > 0) inFlight.push({ ...pair, signals });
    }
  }
  return { notCausal, inFlight, unknown };
}

/** Returns the pairs of sender and receiver that have exchanged signals. */
function pairsOf(workflows: readonly SignalTraffic[]): [SignalTraffic, SignalTraffic][] {
  const byId = new Map(workflows.map((one) => [one.workflow, one]));
  return workflows.flatMap((one) => {
    const heard = [...one.received.keys()].flatMap((id) => byId.get(id) ?? []);
    const told = [...one.sent.keys()].flatMap((id) => byId.get(id) ?? []);
    const unheard = told.filter((to) => !to.received.has(one.workflow));
    return [
      ...heard.map((from): [SignalTraffic, SignalTraffic] => [from, one]),
      ...unheard.map((to): [SignalTraffic, SignalTraffic] => [one, to]),
    ];
  });
}

/**
 * Returns how many more signals `to` has received than `from` has sent. Signals received before `from` began
 * are ignored, because an earlier workflow with the same id may have sent them. All sent signals count,
 * because delivery may take time.
 */
function surplusOf(from: SignalTraffic, to: SignalTraffic): number {
  return countSince(to.received.get(from.workflow), from.since) - countSince(from.sent.get(to.workflow), 0);
}

/**
 * Returns the number of signals in transit. Signals sent before `to` began went to an earlier workflow with
 * the same id.
 */
function outstandingOf(from: SignalTraffic, to: SignalTraffic): number {
  const sent = countSince(from.sent.get(to.workflow), to.since);
  const failed = countSince(from.failed.get(to.workflow), to.since);
  return sent - failed - countSince(to.received.get(from.workflow), from.since);
}

function countSince(times: readonly number[] | undefined, since: number): number {
  return (times ?? []).filter((time) => time >= since).length;
}
