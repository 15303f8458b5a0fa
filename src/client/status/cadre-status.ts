import type { Client } from '@temporalio/client';
import type { BreakerState } from '../../core/breaker/breaker';
import { breakerId } from '../../core/naming/names';
import { SharedKnowledge } from '../crdt/shared-knowledge';
import { agentOf } from '../crdt/temporal-replicas';
import type { KnowledgeCheck } from '../crdt/knowledge-check';
import { TemporalBreakers } from '../breaker/breakers';
import { type LeaderReport, readLeader } from '../election/leader';
import { type WatchOptions, watchChanges } from '../watch';
import { omitUndefined } from '../../core/values/omit-undefined';
import {
  type Attention,
  type OpenStatus,
  type OpenTask,
  TaskStates,
  readAttention,
  readOpen,
} from './open-tasks';
import { type Part, resultBy, readPart } from './part';
import { compareBy } from '../compare-by';
import { type WorkersStatus, readWorkers } from './worker-status';
import { progressOf } from '../../core/task/progress';
import { formatIdle } from '../../core/delegation/call-format';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';

/** Status of a cadre. Times are in ms since 1970. */
export interface CadreStatus {
  readonly cadre: string;
  /** Time of this status. */
  readonly asOf: number;
  readonly leader: Part<LeaderReport>;
  readonly workers: Part<WorkersStatus>;
  /** Breakers that are not closed, sorted by key. About a second behind. */
  readonly breakers: Part<readonly OpenBreakerStatus[]>;
  readonly agents: Part<AgentsStatus>;
  readonly open: Part<OpenStatus>;
  /** Tasks that wait for a person, longest wait first. About a second behind. */
  readonly attention: Part<readonly Attention[]>;
}

export interface OpenBreakerStatus {
  readonly key: string;
  readonly kind: BreakerState['phase']['kind'];
  /** Id of the breaker's workflow. */
  readonly workflow: string;
  /** State of the breaker. Absent if its history could not be read. */
  readonly state?: BreakerState;
}

export interface AgentsStatus {
  /** Names of the agents that remember tasks. */
  readonly agents: readonly string[];
  readonly check: KnowledgeCheck;
}

export interface StatusOptions {
  /**
   * Pools whose workers are included. Default: none, because the server does not list the pools of a cadre.
   */
  readonly pools?: readonly string[];
  /** Time limit for each part in ms, at least 1. Default 1000. */
  readonly timeLimit?: number;
}

const TIME_LIMIT = 1000;
/** Time in ms before the time limit. From then on, a part no longer waits for histories. */
const STATES_MARGIN = 100;

/** Reads all parts of a status. Never rejects. */
export async function readStatus(
  client: Client,
  cadre: string,
  options: StatusOptions = {},
): Promise<CadreStatus> {
  refuseUnknownOptions('client.status', options, { pools: true, timeLimit: true });
  const { pools = [], timeLimit = TIME_LIMIT } = options;
  const asOf = Date.now();
  const look = <Value>(read: () => Promise<Value>): Promise<Part<Value>> => readPart(client, timeLimit, read);
  const states = new TaskStates(client, asOf + timeLimit - STATES_MARGIN);
  const [leader, workers, breakers, agents, open, attention] = await Promise.all([
    look(() => readLeader(client, cadre)),
    look(() => readWorkers(client, cadre, pools)),
    look(() => readBreakers(client, cadre, states.deadline)),
    look(() => readAgents(client, cadre)),
    look(() => readOpen(client, cadre, states)),
    look(() => readAttention(client, cadre, states)),
  ]);
  return { cadre, asOf, leader, workers, breakers, agents, open, attention };
}

/**
 * Yields {@link readStatus} now and after each change that matters to a person. Polls every `interval` ms
 * (default 500).
 */
export function watchStatus(
  client: Client,
  cadre: string,
  given: StatusOptions & WatchOptions = {},
): AsyncGenerator<CadreStatus> {
  refuseUnknownOptions('client.watchStatus', given, {
    pools: true,
    timeLimit: true,
    signal: true,
    interval: true,
  });
  const { signal, interval, ...options } = given;
  return watchChanges(() => readStatus(client, cadre, options), seen, {
    ...omitUndefined({ signal, interval }),
  });
}

/**
 * Returns the values whose changes are reported. Ages are not included, and of each task only its progress.
 */
function seen({ leader, workers, breakers, agents, open, attention }: CadreStatus): unknown {
  return [
    picked(leader, ({ status, term, leader: holder, candidates, deciders }) => [
      status,
      term,
      holder?.identity,
      deciders,
      candidates.map(({ identity }) => identity),
    ]),
    picked(workers, (value) => value.workers.map(({ identity, serves }) => [identity, serves])),
    picked(breakers, (value) => value.map(({ key, kind, state }) => [key, kind, state?.phase.since])),
    picked(agents, ({ agents: names, check }) => [
      names,
      check.agree,
      check.replicas.map(({ member }) => member),
    ]),
    picked(open, ({ tasks, sagas, latest }) => [tasks, sagas, latest.map(progress)]),
    picked(attention, (value) => value.map((one) => [one.step, ...progress(one)])),
  ];
}

function progress({ id, state }: OpenTask): unknown[] {
  return [id, state && [state.phase.kind, progressOf(state), formatIdle(state)]];
}

function picked<Value>(part: Part<Value>, pick: (value: Value) => unknown): unknown {
  return part.kind === 'read' ? pick(part.value) : part.why;
}

/** Returns the breakers that are not closed. Reads their state from the history, so no worker is needed. */
async function readBreakers(client: Client, cadre: string, stateBy: number): Promise<OpenBreakerStatus[]> {
  const all = new TemporalBreakers(client, cadre);
  const running = await all.running();
  const known = running.filter(({ kind }) => kind !== 'closed');
  const read = known.map(async ({ key, kind }): Promise<OpenBreakerStatus> => {
    const workflow = breakerId(cadre, key);
    const state = await resultBy(stateBy, async () => (await all.recorded(key)).state);
    return { key, kind: state?.phase.kind ?? kind, workflow, ...omitUndefined({ state }) };
  });
  const breakers = await Promise.all(read);
  // The list is about a second behind, so a breaker may have closed in the meantime.
  return breakers.filter(({ kind }) => kind !== 'closed').sort(compareBy(({ key }) => key));
}

async function readAgents(client: Client, cadre: string): Promise<AgentsStatus> {
  const check = await new SharedKnowledge(client, cadre).check();
  const names = check.replicas.map(({ member }) => agentOf(member));
  return { agents: [...new Set(names)], check };
}
