/**
 * Decides which replicas take part in the gossip, and introduces them to each other.
 *
 * 1. A replica that starts for decisions is on *standby*: it greets no other replica, and none greets it.
 * 2. A replica that is used is introduced to the first gossiping one by name. The first one is introduced to all
 *    others. If two replicas join at the same time, at least one sees the other, so all become connected.
 * 3. If only one replica gossips, one on standby joins it, so that each save has a second copy.
 */
import type { Client } from '@temporalio/client';
import type { Dot } from '../../core/crdt/causal-context';
import { type ContextJson, encodeContext } from '../../core/crdt/knowledge-json';
import { type Member, hasJoined } from '../../core/crdt/replicas/members';
import { type Gossip, MESSAGE_VERSION } from '../../core/crdt/replicas/replica-messages';
import { type AgentState, cohortOf } from '../../core/crdt/replicas/replica-state';
import { GOSSIP_SIGNAL, LAST_WRITE_MEMO, STANDBY_MEMO, agentId } from '../../core/naming/names';
import { mapConcurrently } from '../../util/map-concurrently';
import { unlessNotFound } from '../connection/grpc-status';
import { FreshReads } from './fresh-reads';

const READS_AT_ONCE = 16;
const COPIES_MINIMUM = 2;
/** Time in ms after which an unchanged replica is checked again. This repeats an introduction that was lost. */
const CHECK_AGE_MAXIMUM = 60_000;

/** The memo of a running replica. */
export interface RunningReplica {
  readonly member: Member;
  readonly isStandby: boolean;
  /** Undefined if the replica has not saved anything since it began to show its last write. */
  readonly lastWrite: Dot | undefined;
}

interface Check {
  readonly version: string;
  readonly at: number;
  readonly done: Promise<unknown>;
}

export class Membership {
  private readonly memos = new FreshReads((member) => this.readMemo(member));
  private readonly checks = new Map<string, Check>();

  constructor(
    private readonly client: Client,
    private readonly cadre: string,
    private readonly readState: (member: Member) => Promise<AgentState | undefined>,
  ) {}

  /** Returns those of `members` that run, sorted by name. */
  async findRunning(members: Iterable<Member>): Promise<RunningReplica[]> {
    const names = [...new Set(members)].sort();
    const found = await mapConcurrently(names, READS_AT_ONCE, (member) => this.memos.read(member));
    return found.filter((one) => one !== undefined);
  }

  /**
   * Connects `own` with the gossiping replicas of `team`. Returns true if one of them will send it its
   * knowledge. Call it again after a write, because only then do the others see that a standby has joined.
   */
  connect(own: AgentState, team: readonly Member[]): Promise<boolean> {
    if (own.left) return Promise.resolve(false);
    const { member, replica } = own;
    const known = new Set(cohortOf(own));
    const version = JSON.stringify([replica.id, hasJoined(replica), replica.context.size, [...known], team]);
    return this.checkOnce(`connect ${member}`, version, async () => {
      const others = await this.findRunning(team.filter((other) => other !== member));
      const gossiping = others.filter(({ isStandby }) => !isStandby).map((one) => one.member);
      if (gossiping.length === 0) {
        if (known.size < COPIES_MINIMUM && others[0]) await this.introduce(others[0].member, member);
        return false;
      }
      let isIntroduced = false;
      for (const other of gossiping) {
        if (!known.has(other)) {
          const state = await this.readState(other);
          if (state === undefined || state.left) continue;
          await this.introduce(member, other, encodeContext(replica.context));
          for (const reached of cohortOf(state)) known.add(reached);
          isIntroduced = true;
        }
        if (other < member) break;
      }
      return isIntroduced;
    });
  }

  /** Checks for a second copy after `member` has received decisions in the run `runId`, which may have started it. */
  offerStandby(member: Member, runId: string, team: readonly Member[]): Promise<void> {
    return this.checkOnce(`offer ${member}`, runId, () => this.keepCopies(team));
  }

  /** Lets replicas on standby join until two of `team` gossip, not counting those that are `leaving`. */
  async keepCopies(team: readonly Member[], leaving: readonly Member[] = []): Promise<void> {
    const running = await this.findRunning([...team, ...leaving]);
    const holder = running.find(({ isStandby }) => !isStandby);
    const staying = running.filter(({ member }) => !leaving.includes(member));
    const standbys = staying.filter(({ isStandby }) => isStandby);
    const missing = COPIES_MINIMUM - (staying.length - standbys.length);
    if (holder === undefined || missing <= 0) return;
    for (const { member } of standbys.slice(0, missing)) await this.introduce(member, holder.member);
  }

  /** Asks `holder` for its knowledge in the name of `newcomer`. The answer has the members, so gossip does the rest. */
  private async introduce(newcomer: Member, holder: Member, seen: ContextJson = {}): Promise<void> {
    const gossip: Gossip = { version: MESSAGE_VERSION, cadre: this.cadre, from: newcomer, seen, asks: true };
    const handle = this.client.workflow.getHandle(agentId(this.cadre, holder));
    await handle.signal(GOSSIP_SIGNAL, gossip).catch(unlessNotFound);
  }

  private checkOnce<Result>(name: string, version: string, check: () => Promise<Result>): Promise<Result> {
    const last = this.checks.get(name);
    if (last?.version === version && performance.now() - last.at < CHECK_AGE_MAXIMUM)
      return last.done as Promise<Result>;
    const done = check();
    this.checks.set(name, { version, at: performance.now(), done });
    done.catch(() => this.checks.delete(name));
    return done;
  }

  private async readMemo(member: Member): Promise<RunningReplica | undefined> {
    const found = await this.client.workflow
      .getHandle(agentId(this.cadre, member))
      .describe()
      .catch(unlessNotFound);
    if (found?.status.name !== 'RUNNING' && found?.status.name !== 'CONTINUED_AS_NEW') return undefined;
    const lastWrite = found.memo?.[LAST_WRITE_MEMO] as Dot | undefined;
    // A replica that shows a write clears the mark only when it continues as new.
    return { member, lastWrite, isStandby: found.memo?.[STANDBY_MEMO] === true && lastWrite === undefined };
  }
}
