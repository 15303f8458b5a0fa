/**
 * Decides what a replica sends to the other replicas in each round, and how it answers their messages.
 *
 * 1. A change is sent for {@link roundsToAll} rounds, along the tree in `gossip.ts`.
 * 2. Missing changes that a replica receives later are not forwarded. Instead, the replica sends comparisons
 *    to its peers for the same number of rounds.
 * 3. In a last round, each replica compares itself with its successor. All replicas are therefore equal in
 *    the end, even if messages were lost.
 * 4. A replica is never sent changes that it is known to have. If all replicas are equal, no messages are
 *    sent.
 * 5. If a message was not delivered, the next round sends a comparison to its recipient.
 */
import { type CausalContext, type ReplicaId, addAll, exceeds, unionOf, without } from '../causal-context';
import { type Knowledge, join, noKnowledge } from '../knowledge';
import { encodeContext, encodeKnowledge } from '../knowledge-json';
import { winner } from '../sibling';
import { jsonBytes } from '../../values/json';
import {
  type Gossip,
  type ReceivedGossip,
  MESSAGE_VERSION,
  type News,
  type NewsJson,
  newsOf,
} from './replica-messages';
import { type AgentState, type Evolved, cohortOf, membersIn } from './replica-state';
import { ROUND, peersIn, roundAt, roundsToAll, successor } from './gossip';
import { MEMBERS, type Member, readMember, writerOf } from './members';

/** A message and its recipient. */
export interface OutgoingMessage {
  readonly to: Member;
  readonly gossip: Gossip;
  /** The changes that the recipient has once the message is delivered. */
  readonly tells?: { readonly replica: ReplicaId; readonly seen: CausalContext };
}

/** State that a run passes to the next run. */
export interface OutboxJson {
  readonly news: readonly NewsJson[];
  readonly comparisons: number;
  readonly compares: boolean;
  readonly owed: readonly Member[];
  readonly seeds: readonly Member[];
  readonly round: number;
}

/** A change that is being sent to all replicas. */
interface ChangeInTransit {
  readonly since: number;
  /** The last round in which the change is sent. */
  readonly until: number;
  readonly delta: Knowledge;
  /**
   * The replica at the root of the tree that the change is sent along. Undefined if the change is sent to all
   * peers.
   */
  readonly origin: Member | undefined;
  /** The change as JSON and its size in bytes. Set when the change is first sent. */
  encoded?: { readonly json: NewsJson; readonly bytes: number };
}

/** Changes to send as soon as another replica is known. */
interface EarlyChanges {
  readonly delta: Knowledge;
  readonly since: number;
  readonly bytes: number;
}

/**
 * Maximum size of the changes in transit, in bytes of JSON. If they exceed it, they are not sent, and
 * replicas that lack them request them.
 */
const NEWS_MAXIMUM_BYTES = 1024 * 1024;
/**
 * Maximum size of the changes that are passed to the next run, in bytes of JSON. Together with a full
 * replica, they must fit Temporal's limit of 2 MB.
 */
const NEWS_HANDED_OVER_MAXIMUM_BYTES = 256 * 1024;
/**
 * A message sent this many ms before the end of a round may arrive too late to be forwarded in the next
 * round.
 */
const DELIVERY_TIME = 100;
/** Number of rounds in which a replica searches for other replicas. */
const SEARCH_ROUNDS = 30;

export class Outbox {
  private news: ChangeInTransit[] = [];
  /** All changes that were ever added. A repeated change is not sent again. */
  private readonly taken: CausalContext = new Map();
  /**
   * Changes that an answer listed as still being sent to all, and the last round in which they may arrive.
   */
  private unsettled: { readonly context: CausalContext; readonly until: number }[] = [];
  /** Changes made before another replica was known. Undefined once that phase is over. */
  private early: EarlyChanges | undefined = { delta: noKnowledge('keys'), since: Infinity, bytes: 0 };
  /** Number of rounds in which comparisons are still sent to the peers. */
  private comparisons = 0;
  /** Whether to send a comparison to the successor when there are no more changes to send. */
  private compares = false;
  private readonly owed = new Set<Member>();
  /** Answers that are not delivered yet. */
  private readonly unsent = new Set<OutgoingMessage>();
  /** Replicas to ask while no other replica is known, one per round. */
  private seeds: Member[] = [];
  private searched = 0;
  /** Changes that each replica is known to have. A member that lost its state has a new replica id. */
  private readonly seenBy = new Map<ReplicaId, CausalContext>();
  /** The last round in which this replica sent something, and the round of the last event. */
  private lastRound = 0;
  private currentRound = 0;

  /** Restores the outbox that an earlier run passed on. Throws InputInvalid. */
  static read(json: OutboxJson, now: number, size: number): Outbox {
    const outbox = new Outbox();
    const { news, comparisons, compares, owed, seeds, round } = json;
    outbox.lastRound = round;
    outbox.early = undefined;
    outbox.add(news.map(newsOf), outbox.nextRound(now), size);
    outbox.comparisons = comparisons;
    outbox.compares ||= compares;
    for (const member of owed) outbox.owed.add(member);
    outbox.seeds = [...seeds];
    return outbox;
  }

  /** True if there is something to send in a later round. */
  get isDirty(): boolean {
    return (
      this.news.length > 0 ||
      this.comparisons > 0 ||
      this.compares ||
      this.owed.size > 0 ||
      this.seeds.length > 0
    );
  }

  /**
   * Returns the time in ms until the next round. It is 0 if nothing was sent in the current round yet and the
   * round is not about to end.
   */
  dueIn(now: number): number {
    return Math.max(0, this.nextRound(now) * ROUND - now);
  }

  /** Adds the changes from an event at `now`. */
  take({ state, news = [], caughtUp }: Evolved, now: number): void {
    const { length: size } = cohortOf(state);
    const first = this.nextRound(now);
    this.currentRound = roundAt(now);
    this.unsettled = this.unsettled.filter(({ until }) => until >= this.currentRound);
    if (size < 2) {
      this.early = withNews(this.early, news, first);
      return;
    }
    const early = this.early;
    this.early = undefined;
    if (early !== undefined) this.add([{ delta: early.delta, widely: true }], first, size);
    this.add(news, first, size);
    // Another replica supplied missing changes. The peers may lack them, too, so compare with them.
    if (caughtUp) this.comparisons = Math.max(this.comparisons, roundsToAll(size));
  }

  /**
   * Asks `seeds` one by one until another replica is known. The first was already asked in the current round.
   */
  seek(seeds: readonly Member[], now: number): void {
    this.lastRound = Math.max(this.lastRound, roundAt(now));
    this.seeds.push(...seeds);
  }

  /** Returns the messages to send in the current round. */
  round(state: AgentState, now: number): OutgoingMessage[] {
    const round = (this.lastRound = roundAt(now));
    const members = cohortOf(state);
    this.keepSmall(NEWS_MAXIMUM_BYTES);
    const messages = new Map<Member, OutgoingMessage>();
    for (const to of this.owed) messages.set(to, this.compare(state, to));
    for (const to of this.nextSeed(state, members)) messages.set(to, this.hello(state, to, now));
    this.owed.clear();
    if (this.news.length === 0 && this.comparisons === 0 && this.compares) {
      this.compares = false;
      const next = successor(members, state.member);
      if (next !== undefined && this.mayLack(state, next, state.replica.context)) {
        messages.set(next, this.compare(state, next));
      }
      return [...messages.values()];
    }
    for (const peer of peersIn(round, members, state.member)) {
      const message = messages.has(peer) ? undefined : this.tell(state, peer, { round, members });
      if (message !== undefined) messages.set(peer, message);
    }
    this.compares ||= this.news.length > 0 || this.comparisons > 0;
    this.news = this.news.filter(({ until }) => until > round);
    this.comparisons = Math.max(0, this.comparisons - 1);
    return [...messages.values()];
  }

  /** Returns the first message to a replica, which may not exist. */
  hello(state: AgentState, to: Member, now: number): OutgoingMessage {
    const { to: member, gossip } = this.compare(state, to);
    if (this.early === undefined || this.early.bytes === 0) return { to: member, gossip };
    const delta = encodeKnowledge(this.early.delta);
    const news: NewsJson[] = [{ since: this.nextRound(now), delta, widely: true }];
    return { to: member, gossip: { ...gossip, news } };
  }

  /**
   * Returns a message that contains no knowledge and requests everything that this replica lacks. If this
   * replica has left the cadre, the message instead contains all its knowledge and requests nothing.
   */
  compare(state: AgentState, to: Member): OutgoingMessage {
    const { knowledge, context } = state.replica;
    const envelope = this.envelope(state, NOTHING);
    if (!state.left) return { to, gossip: { ...envelope, asks: true } };
    const replica = replicaOf(state, to);
    return {
      to,
      gossip: { ...envelope, delta: encodeKnowledge(knowledge), asks: false },
      ...(replica === undefined ? {} : { tells: { replica, seen: unionOf(context) } }),
    };
  }

  /**
   * Returns true if another replica has all the knowledge of this one, or if there is no other replica.
   * Otherwise, the next round sends a comparison.
   */
  mayLeave(state: AgentState): boolean {
    const others = membersIn(state).filter((member) => member !== state.member);
    const mayLeave =
      others.length === 0 || others.some((member) => !this.mayLack(state, member, state.replica.context));
    this.compares ||= !mayLeave;
    return mayLeave;
  }

  /**
   * Returns the immediate answer to a message, or undefined if none is needed. If the sender asks, the answer
   * contains what it lacks. If `asksBack` is true, the answer also requests what this replica lacks.
   */
  answer(state: AgentState, heard: ReceivedGossip, asksBack = true): OutgoingMessage | undefined {
    const { from, replica, seen, pending, asks } = heard;
    if (readMember(from) === undefined || from === state.member) return undefined;
    if (replica !== undefined) this.hasSeen(replica, seen);
    if (heard.delta !== undefined && pending !== undefined) {
      const until = this.currentRound + roundsToAll(cohortOf(state).length);
      this.unsettled.push({ context: pending, until });
    }
    const { context } = state.replica;
    const mayAsk = asksBack && !state.left;
    const lacksHere = mayAsk && exceeds(pending === undefined ? seen : without(seen, pending), context);
    // Changes in transit reach every member without a request, except a member that does not know the others
    // yet.
    const isOnTheWay =
      replica !== undefined && replicaOf(state, from) === replica && seen.has(state.replica.id);
    const lacksThere = exceeds(isOnTheWay ? this.settled(state) : context, seen);
    if (!lacksHere && !(lacksThere && asks)) return undefined;
    const delta = lacksThere ? { delta: encodeKnowledge(state.replica.since(seen)) } : {};
    const message: OutgoingMessage = {
      to: from,
      gossip: { ...this.envelope(state, this.inTransit()), ...delta, asks: lacksHere },
      ...(lacksThere && replica !== undefined ? { tells: { replica, seen: unionOf(context) } } : {}),
    };
    this.unsent.add(message);
    return message;
  }

  delivered(message: OutgoingMessage): void {
    this.unsent.delete(message);
    if (message.tells !== undefined) this.hasSeen(message.tells.replica, message.tells.seen);
  }

  /** Records that a message was not delivered. The next round sends a comparison instead. */
  failed(message: OutgoingMessage): void {
    this.unsent.delete(message);
    this.owed.add(message.to);
  }

  gone(member: Member): void {
    this.owed.delete(member);
    this.seeds = this.seeds.filter((seed) => seed !== member);
    for (const message of this.unsent) if (message.to === member) this.unsent.delete(message);
    for (const replica of this.seenBy.keys()) if (writerOf(replica) === member) this.seenBy.delete(replica);
  }

  /**
   * Returns the state for the next run. That run sends a comparison to each recipient of an undelivered
   * answer.
   */
  toJSON(): OutboxJson {
    this.keepSmall(NEWS_HANDED_OVER_MAXIMUM_BYTES);
    return {
      news: this.news.map((one) => encoded(one).json),
      comparisons: this.comparisons,
      compares: this.compares,
      owed: [...new Set([...this.owed, ...[...this.unsent].map(({ to }) => to)])],
      seeds: this.seeds,
      round: this.lastRound,
    };
  }

  /** `first`: the next round. `size`: the number of replicas. */
  private add(news: readonly News[], first: number, size: number): void {
    for (const { delta, since = first, widely } of news) {
      const from = Math.min(since, first + 1);
      const until = from + roundsToAll(size) - 1;
      const last = this.news.at(-1);
      const origin = widely ? undefined : originOf(delta);
      const isTaken = !exceeds(delta.context, this.taken);
      addAll(this.taken, delta.context);
      if (isTaken) continue;
      // The change is too old to be sent in rounds. A comparison shows which replicas lack it.
      if (until < first) this.compares = true;
      else if (last?.since === from && last.origin === origin && last.encoded === undefined) {
        join(last.delta, delta);
      } else {
        const own = noKnowledge('keys');
        join(own, delta);
        this.news.push({ since: from, until, delta: own, origin });
      }
    }
  }

  private nextRound(now: number): number {
    return Math.max(roundAt(now + DELIVERY_TIME), this.lastRound + 1);
  }

  private nextSeed({ left }: AgentState, members: readonly Member[]): Member[] {
    const [seed, ...others] = this.seeds;
    if (seed === undefined) return [];
    this.searched += 1;
    const isOver = members.length > 1 || this.searched > SEARCH_ROUNDS;
    this.seeds = isOver || left ? [] : [...others, seed];
    return isOver ? [] : [seed];
  }

  /** Returns the message to `peer` in a round, or undefined if there is nothing to send. */
  private tell(
    state: AgentState,
    peer: Member,
    { round, members }: { round: number; members: readonly Member[] },
  ): OutgoingMessage | undefined {
    const due = this.news.filter(
      ({ delta, origin, since }) =>
        since <= round &&
        peersIn(round, members, state.member, origin).includes(peer) &&
        this.mayLack(state, peer, delta.context),
    );
    const asks = this.comparisons > 0 && this.mayLack(state, peer, this.settled(state));
    if (due.length === 0 && !asks) return undefined;
    const pending = without(this.inTransit(), contextOf(due));
    const news = due.length === 0 ? {} : { news: due.map((one) => encoded(one).json) };
    const gossip = { ...this.envelope(state, pending), ...news, asks: asks && !state.left };
    const replica = replicaOf(state, peer);
    return {
      to: peer,
      gossip,
      ...(replica === undefined ? {} : { tells: { replica, seen: contextOf(due) } }),
    };
  }

  /** Drops the changes in transit if they are too large, and sends comparisons instead. */
  private keepSmall(maximum: number): void {
    if (bytesOf(this.news) <= maximum) return;
    this.comparisons = Math.max(this.comparisons, ...this.news.map(rounds));
    this.news = [];
  }

  /** Returns the changes that this replica has and that are no longer in transit. */
  private settled({ replica }: AgentState): CausalContext {
    return without(replica.context, this.inTransit());
  }

  private inTransit(): CausalContext {
    const context = contextOf(this.news);
    // If there is nothing left to send, these changes no longer count as in transit. Replicas that lack them
    // then request them.
    if (this.isDirty) for (const one of this.unsettled) addAll(context, one.context);
    return context;
  }

  private mayLack(state: AgentState, member: Member, context: CausalContext): boolean {
    const replica = replicaOf(state, member);
    return exceeds(context, (replica === undefined ? undefined : this.seenBy.get(replica)) ?? NOTHING);
  }

  private hasSeen(replica: ReplicaId, context: CausalContext): void {
    const seen = this.seenBy.get(replica) ?? new Map<string, number[]>();
    addAll(seen, context);
    this.seenBy.set(replica, seen);
  }

  /** Returns the common fields of a message. `pending`: changes that reach all replicas in another way. */
  private envelope({ cadre, member, replica }: AgentState, pending: CausalContext): Omit<Gossip, 'asks'> {
    return {
      version: MESSAGE_VERSION,
      cadre,
      from: member,
      replica: replica.id,
      seen: encodeContext(replica.context),
      measures: true,
      ...(pending.size === 0 ? {} : { pending: encodeContext(pending) }),
    };
  }
}

const NOTHING: CausalContext = new Map();

/**
 * Returns `early` with `news` added. Returns undefined if the changes are too large, or if no other replica
 * was found for a long time.
 */
function withNews(
  early: EarlyChanges | undefined,
  news: readonly News[],
  round: number,
): EarlyChanges | undefined {
  if (early === undefined) return undefined;
  let { bytes } = early;
  for (const { delta } of news) {
    bytes += jsonBytes(encodeKnowledge(delta));
    join(early.delta, delta);
  }
  const since = Math.min(early.since, round);
  const isOver = bytes > NEWS_HANDED_OVER_MAXIMUM_BYTES || round > since + SEARCH_ROUNDS;
  return isOver ? undefined : { ...early, since, bytes };
}

/** Returns the member that made all changes in `delta`, or undefined if there are several. */
function originOf({ context }: Knowledge): Member | undefined {
  const [replica, ...others] = context.keys();
  return replica === undefined || others.length > 0 ? undefined : writerOf(replica);
}

/** Returns the id that `member` writes under, or undefined if it is not known here. */
function replicaOf({ replica }: AgentState, member: Member): ReplicaId | undefined {
  const siblings = replica.entries(MEMBERS).get(member);
  return siblings === undefined ? undefined : winner(siblings)[0];
}

function encoded(news: ChangeInTransit): NonNullable<ChangeInTransit['encoded']> {
  if (news.encoded === undefined) {
    const { since, delta, origin } = news;
    const widely = origin === undefined ? { widely: true as const } : {};
    const json: NewsJson = { since, delta: encodeKnowledge(delta), ...widely };
    news.encoded = { json, bytes: jsonBytes(json) };
  }
  return news.encoded;
}

function contextOf(news: readonly ChangeInTransit[]): CausalContext {
  const context: CausalContext = new Map();
  for (const { delta } of news) addAll(context, delta.context);
  return context;
}

/** Returns the size in bytes of JSON. */
function bytesOf(news: readonly ChangeInTransit[]): number {
  return news.reduce((sum, one) => sum + encoded(one).bytes, 0);
}

/** Returns the number of rounds in which the change is sent. */
function rounds({ since, until }: ChangeInTransit): number {
  return until - since + 1;
}
