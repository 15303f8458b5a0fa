import type { Client } from '@temporalio/client';
import { MERGED_MAXIMUM_BYTES } from '../../core/crdt/replicas/replica-state';
import { type Member, memberOf } from '../../core/crdt/replicas/members';
import type { WriterReport } from '../../core/crdt/replicas/pauses';
import { type ContextJson, decodeContext } from '../../core/crdt/knowledge-json';
import { CadreError, inputInvalid } from '../../core/errors/failures';
import { jsonBytes } from '../../core/values/json';
import { validName } from '../../core/naming/names';
import type { Replica } from '../../knowledge/replica';
import { type KnowledgeCheck, checkKnowledge, countBeyond } from './knowledge-check';
import { type KnowledgeStatus, knowledgeStatus } from './knowledge-status';
import { TemporalReplicas, agentNotFound, agentOf } from './temporal-replicas';
import { type WatchOptions, watchChanges } from '../watch';
import type { CollectionSize } from '../../core/crdt/knowledge-size';
import { type ClearOptions, clearCollection } from './clear-collection';
import { pollFor } from '../../util/waiting';
import type { AgentReport } from '../../core/crdt/replicas/replica-report';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';

/** Result of an exchange with a replica outside the cadre. */
export interface Exchange {
  /** Name of the cadre's replica that took part. */
  readonly member: Member;
  /**
   * Number of operations that the cadre's replica lacked. `received` is the number that the outside replica
   * lacked.
   */
  readonly sent: number;
  readonly received: number;
}

/** Time limit in ms for a replica to process the operations of an exchange. */
const EXCHANGE_TIME_LIMIT = 5000;
const EXCHANGE_INTERVAL = 200;
/** Time limit in ms for a worker to confirm a large merge. It may have to replay the replica first. */
const CONFIRMING_TIME_LIMIT = 20_000;
/** Time in ms in which the server lists a new replica, and the interval between two checks. */
const LISTING_WAIT = { timeLimit: 2000, interval: 100 };

/** The knowledge that the agents of one cadre share. */
export class SharedKnowledge {
  private readonly replicas: TemporalReplicas;

  constructor(client: Client, cadre: string) {
    this.replicas = new TemporalReplicas(client, cadre);
  }

  /**
   * Returns the knowledge of the agent `name`, or of the first agent if there is no `name`. Like a step's read,
   * it includes the saves that gossip has not brought to that agent yet. Throws AgentNotFound, ServerUnreachable.
   */
  async read(name?: string): Promise<KnowledgeStatus> {
    if (name !== undefined) validName('agent', name);
    // The task that has just completed may have started the team's first replica.
    else
      await pollFor(
        () => this.replicas.members(),
        (listed) => listed.length > 0,
        LISTING_WAIT,
      );
    return this.readMember(await this.anyMember(name), name);
  }

  /**
   * Yields {@link read} now and whenever the knowledge changes, until `signal` aborts. Polls every `interval`
   * ms (default 500). Reads the same replica as long as it runs, because another one may know less.
   */
  watch(name?: string, options: WatchOptions = {}): AsyncGenerator<KnowledgeStatus> {
    let watched: Member | undefined;
    const read = async (): Promise<KnowledgeStatus> => {
      watched = await this.anyMember(name, watched);
      return this.readMember(watched, name);
    };
    return watchChanges(read, ({ crdts }) => crdts, options);
  }

  /**
   * Checks whether all replicas have the same knowledge, and what each one lacks. The server's list of
   * replicas is about a second behind. `members` adds replicas that may not be listed yet, such as
   * `research`. A replica that only records decisions needs no knowledge, so it lacks nothing. Throws ServerUnreachable.
   */
  async check({ members: also = [] }: { members?: readonly string[] } = {}): Promise<KnowledgeCheck> {
    const members = [...new Set([...(await this.replicas.members()), ...also])].sort();
    const found = await Promise.all(
      members.map(async (member) => {
        const part = await this.replicas.part(member);
        return part === undefined ? [] : [{ member, part, isStandby: await this.replicas.isStandby(member) }];
      }),
    );
    const gossiping = found.flat().filter(({ isStandby }) => !isStandby);
    const standbys = found.flat().filter(({ isStandby }) => isStandby);
    const checks = [checkKnowledge(gossiping), ...standbys.map((one) => checkKnowledge([one]))];
    return {
      agree: checks.every(({ agree }) => agree),
      replicas: checks.flatMap(({ replicas }) => replicas).sort((a, b) => (a.member < b.member ? -1 : 1)),
    };
  }

  /**
   * Empties the set, map, log, counter or register `name`, and resolves when the replicas have done so. It cannot be
   * undone. Concurrent writes stay. Returns the size of the removed entries, or undefined if there are none. Throws
   * InputInvalid, ServerUnreachable. Throws NoWorker after 20 s, and the removal then takes effect when a worker runs.
   */
  clear(name: string, options: ClearOptions = {}): Promise<CollectionSize | undefined> {
    return clearCollection(this.replicas, name, options);
  }

  /**
   * Exchanges knowledge between `replica` from `cadre/knowledge` and a replica of the agent `agent` (default:
   * the first agent). Resolves when both have the knowledge. The other replicas of the cadre get it by
   * gossip. Safe to repeat. Throws ClockAhead, KnowledgeFull or ExchangeRefused if the cadre rejects the
   * knowledge. Also throws AgentNotFound, NoWorker, ServerUnreachable.
   */
  async exchange(replica: Replica, options: { agent?: string } = {}): Promise<Exchange> {
    refuseUnknownOptions('knowledge.exchange', options, { agent: true });
    const { agent } = options;
    if (agent !== undefined) validName('agent', agent);
    const member = await this.anyMember(agent);
    if (typeof replica?.delta !== 'function') {
      throw inputInvalid('the replica', 'a Replica of cadre/knowledge', replica);
    }
    if ((await this.replicas.report(member)) === undefined) throw agentNotFound(agent ?? member);
    const team = await this.replicas.members();
    await this.replicas.catchUp(member, team);
    await this.replicas.awaitMessages(member, EXCHANGE_TIME_LIMIT);
    const writers = await this.writers(member);
    replica.separateLost(writers);
    const part = await this.replicas.part(member, replica.seen);
    if (part === undefined) throw agentNotFound(agent ?? member);
    const before = decodeContext(replica.seen, '`seen`');
    replica.merge(part.delta);
    const there = decodeContext(part.seen, '`seen`');
    if (part.at > 0) replica.observe(writers, part.seen, part.at);
    const received = countBeyond(there, before);
    const sent = countBeyond(before, there);
    if (sent > 0) await this.send(replica, member, part.seen);
    // Another replica may have joined at the same time.
    await this.replicas.join(member, team);
    return { member, sent, received };
  }

  /**
   * Returns the reports of the cadre's replicas on their own writes. `also` is a replica that may not be
   * listed yet.
   */
  private async writers(also: Member): Promise<WriterReport[]> {
    const members = new Set([...(await this.replicas.members()), also]);
    const writers = await Promise.all([...members].map((member) => this.replicas.writer(member)));
    return writers.filter((writer) => writer !== undefined);
  }

  private async send(replica: Replica, member: Member, seen: ContextJson): Promise<void> {
    const delta = replica.delta(seen);
    const bytes = jsonBytes(delta);
    if (bytes > MERGED_MAXIMUM_BYTES) {
      throw new CadreError(
        'KnowledgeFull',
        `The changes for the replica "${member}" have ${bytes} bytes; the limit is ${MERGED_MAXIMUM_BYTES}`,
      );
    }
    const before = await this.replicas.report(member);
    const throwIfRefused = (report: AgentReport | undefined): void => {
      if (report === undefined || report.refused <= (before?.refused ?? 0)) return;
      const refusal = report.refusals.findLast(({ from }) => from === replica.id);
      if (refusal === undefined) return;
      throw new CadreError('ExchangeRefused', `The replica "${member}" rejected the changes: ${refusal.why}`);
    };
    await this.replicas.tell(member, replica.id, replica.seen, delta);
    const deadline = Date.now() + EXCHANGE_TIME_LIMIT;
    while (Date.now() < deadline) {
      const report = await this.replicas.report(member);
      const now = await this.replicas.part(member, replica.seen);
      if (now !== undefined && isCovered(replica.seen, now.seen)) {
        const fitsForAnyWorker = (before?.bytes ?? 0) + bytes <= MERGED_MAXIMUM_BYTES;
        if (!fitsForAnyWorker)
          throwIfRefused(await this.replicas.queryReport(member, Date.now() + CONFIRMING_TIME_LIMIT));
        return;
      }
      throwIfRefused(report);
      await new Promise((resolve) => setTimeout(resolve, EXCHANGE_INTERVAL));
    }
    throw new CadreError(
      'NoWorker',
      `The replica "${member}" has not processed the changes within ${EXCHANGE_TIME_LIMIT / 1000} s`,
    );
  }

  private async readMember(member: Member, name?: string): Promise<KnowledgeStatus> {
    const part = await this.replicas.readMerged(member);
    if (!part.isRunning) throw agentNotFound(name);
    return knowledgeStatus(member, part);
  }

  /** Returns `before` if it runs, otherwise the first replica. Throws AgentNotFound. */
  private async anyMember(name: string | undefined, before?: Member): Promise<Member> {
    const listed = await this.replicas.members();
    const running = name === undefined ? listed : listed.filter((member) => agentOf(member) === name);
    if (before !== undefined && running.includes(before)) return before;
    const [first = name === undefined ? undefined : memberOf(name, 0)] = running;
    // A replica that is not in the list may have just started, or may have left. It answers in both cases.
    const isThere =
      first !== undefined && (listed.includes(first) || (await this.replicas.report(first))?.left === false);
    if (first === undefined || !isThere) throw agentNotFound(name);
    return first;
  }
}

function isCovered(seen: ContextJson, by: ContextJson): boolean {
  return countBeyond(decodeContext(seen, '`seen`'), decodeContext(by, '`seen`')) === 0;
}
