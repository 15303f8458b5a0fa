/**
 * Derives the events of an agent's state from its workflow history. The result equals the workflow's own
 * state, whether reading starts at the first run or at a later one.
 */
import { type HistoryFact, isEnd } from '../../event-log/history-facts';
import {
  ENSURE_AGENT_ACTIVITY,
  GOSSIP_SIGNAL,
  LEAVE_SIGNAL,
  REMEMBER_SIGNAL,
  agentId,
} from '../../naming/names';
import { isRecord } from '../../values/json';
import { agentBeginning } from './replica-start';
import {
  type AgentEvent,
  type AgentState,
  type Applied,
  evolveAgent,
  gossipEvent,
  membersIn,
  rememberedEvent,
  rereadAgent,
} from './replica-state';
import { type Member, readMember } from './members';
import { type MissedEvents, decodeEntry, makeFingerprint } from './journal';

/**
 * Creates an event when the next workflow task processes it. `at`: start of that task, which is the
 * workflow's time.
 */
type Pending = (at: number) => AgentEvent | 'reread';

/** Number of outcomes that a projection keeps from earlier runs. Older ones are read from their run. */
const OUTCOMES_KEPT = 100;

export class AgentProjection {
  /**
   * The messages from tasks in the facts so far, by id.
   * @internal
   */
  readonly fromTasks = new Map<string, Applied | 'waits'>();
  /**
   * The run before the one of the last fact.
   * @internal
   */
  earlierRun: string | undefined;
  /**
   * The replicas that have sent gossip. A new one appears here before it is a member.
   * @internal
   */
  readonly senders = new Set<Member>();
  private current: AgentState | undefined;
  /** Signals are kept apart from activity results, because a workflow task processes the signals first. */
  private messages: Pending[] = [];
  private outcomes: Pending[] = [];
  private taskBegan = 0;
  private lastTaken = 0;
  private readonly ensured = new Map<number, Member>();
  /**
   * Workflow ids of the replicas that a new replica has asked for the other members, without an answer so
   * far.
   */
  private asked = new Set<string>();
  private answered = false;
  private underWay = false;
  private over = false;
  private length = 0;

  /** The state after the last workflow task. Undefined before the first fact. */
  get state(): AgentState | undefined {
    return this.current;
  }

  /** True while a new replica has not received a message from another replica. */
  get isSearching(): boolean {
    if (this.current === undefined) return true;
    return (this.asked.size > 0 || this.answered) && membersIn(this.current).length < 2;
  }

  /**
   * True if no workflow task has processed the latest messages yet. Also true while a workflow task runs,
   * because its messages are not visible until it ends.
   */
  get isBusy(): boolean {
    return this.underWay || this.messages.length > 0 || this.outcomes.length > 0;
  }

  get hasEnded(): boolean {
    return this.over;
  }

  /** The start of the last completed workflow task, in ms since 1970. 0 before the first one. */
  get takenAt(): number {
    return this.lastTaken;
  }

  /**
   * The start of the last workflow task, completed or not. Any later task sees all messages sent so far.
   * @internal
   */
  get lastTaskStart(): number {
    return this.taskBegan;
  }

  /** Number of events in the current run, up to the last fact. */
  get historyLength(): number {
    return this.length;
  }

  /** Returns the events that `fact` adds. Throws InputInvalid if the history does not belong to an agent. */
  next(fact: HistoryFact): AgentEvent[] {
    this.length = fact.eventId;
    this.over = isEnd(fact);
    switch (fact.kind) {
      case 'workflowStarted':
        this.begin(fact);
        this.earlierRun = fact.continuedFrom;
        return [];
      case 'signalled': {
        const event = eventOf(fact.name, fact.input[0]);
        if (event !== undefined) this.messages.push(event);
        const { id, from } = isRecord(fact.input[0]) ? fact.input[0] : {};
        if (fact.name === REMEMBER_SIGNAL && typeof id === 'string' && !this.fromTasks.has(id))
          this.fromTasks.set(id, 'waits');
        if (fact.name === GOSSIP_SIGNAL && typeof from === 'string' && readMember(from))
          this.senders.add(from);
        return [];
      }
      case 'signalDelivered':
      case 'signalFailed':
        this.hears(fact);
        return [];
      case 'cancelRequested':
        this.outcomes.push((at) => ({ type: 'left', at }));
        return [];
      case 'activityScheduled':
        if (fact.activityType === ENSURE_AGENT_ACTIVITY)
          this.ensured.set(fact.eventId, String(fact.input[0]));
        return [];
      case 'activityCompleted': {
        const member = this.ensured.get(fact.scheduledEventId);
        if (member !== undefined && fact.result === 'unknown') {
          this.outcomes.push((at) => ({ type: 'memberGone', at, member }));
        }
        return [];
      }
      case 'workflowTaskStarted':
        this.taskBegan = fact.time;
        this.underWay = true;
        return [];
      case 'workflowTaskFailed':
        this.underWay = false;
        return [];
      case 'workflowTaskCompleted':
        this.underWay = false;
        this.lastTaken = this.taskBegan;
        return this.take(this.taskBegan);
      default:
        return [];
    }
  }

  /**
   * Returns a new projection after the first event of a later run. Returns undefined if the missed events do not lead
   * to that run's state.
   * @internal
   */
  continueWith({ entries, fingerprint, earlierRun }: MissedEvents): AgentProjection | undefined {
    if (this.current === undefined) return undefined;
    const next = new AgentProjection();
    const { replica } = this.current;
    next.current = { ...this.current, replica: replica.copy(replica.id) };
    for (const [id, outcome] of [...this.fromTasks].slice(-OUTCOMES_KEPT))
      if (outcome !== 'waits') next.fromTasks.set(id, outcome);
    next.messages = entries.map((entry) => () => decodeEntry(entry));
    next.lastTaken = next.taskBegan = entries.at(-1)?.at ?? this.lastTaken;
    next.take(next.lastTaken);
    next.messages.push(() => 'reread');
    next.earlierRun = earlierRun;
    next.length = 1;
    return makeFingerprint(next.current) === fingerprint ? next : undefined;
  }

  private begin({ workflowId, firstRunId, input }: HistoryFact & { kind: 'workflowStarted' }): void {
    this.ensured.clear();
    if (this.current !== undefined) {
      this.messages.push(() => 'reread');
      return;
    }
    const beginning = agentBeginning(input, cadreOf(workflowId), firstRunId);
    this.current = beginning.state;
    const { cadre } = beginning.state;
    if (beginning.kind === 'new') this.asked = new Set(beginning.seeds.map((seed) => agentId(cadre, seed)));
    this.messages.push(beginning.kind === 'new' ? (at) => ({ type: 'joined', at }) : () => 'reread');
  }

  /**
   * A new replica asks the others one by one. It stops at the first existing replica whose name sorts before
   * its own.
   */
  private hears({ kind, to }: HistoryFact & { kind: 'signalDelivered' | 'signalFailed' }): void {
    if (this.current === undefined || !this.asked.delete(to)) return;
    this.answered ||= kind === 'signalDelivered' && to < agentId(this.current.cadre, this.current.member);
  }

  private take(at: number): AgentEvent[] {
    const events: AgentEvent[] = [];
    const pending = [...this.messages.splice(0), ...this.outcomes.splice(0)];
    for (const make of pending) {
      const event = make(at);
      if (this.current === undefined) continue;
      if (event === 'reread') {
        this.current = rereadAgent(this.current, at).state;
      } else if (event.type !== 'left' || !this.current.left) {
        const before = this.current;
        const { state, applied } = evolveAgent(before, event);
        this.current = state;
        if (applied !== undefined) this.fromTasks.set(applied.id, applied);
        if (this.current !== before) events.push(event);
      }
    }
    return events;
  }
}

function eventOf(name: string, message: unknown): Pending | undefined {
  switch (name) {
    case REMEMBER_SIGNAL:
      return (at) => rememberedEvent(message, at);
    case GOSSIP_SIGNAL:
      return (at) => gossipEvent(message, at);
    case LEAVE_SIGNAL:
      return (at) => ({ type: 'left', at });
    default:
      return undefined;
  }
}

/** Returns the cadre's name in an agent's workflow id. */
function cadreOf(workflowId: string): string {
  const [cadre = '', member = ''] = workflowId.split('.agent.', 2);
  return readMember(member) === undefined ? '' : cadre;
}
