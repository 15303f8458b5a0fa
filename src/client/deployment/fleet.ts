/**
 * Reads a snapshot of a whole cadre at one time from histories. This runs no workflow code and needs no
 * worker.
 */
import type { Client, WorkflowExecutionInfo } from '@temporalio/client';
import { readRetention } from '../listing/retention';
import { breakersQueue, taskQueue } from '../../core/naming/names';
import type { AgentReport } from '../../core/crdt/replicas/replica-report';
import type { AgentState } from '../../core/crdt/replicas/replica-state';
import type { BreakerState } from '../../core/breaker/breaker';
import { entriesAt } from '../../core/crdt/knowledge';
import { CRDT_TYPES, type CrdtName } from '../../core/crdt/types';
import type { ElectionState } from '../../core/election/election';
import { inputInvalid } from '../../core/errors/failures';
import type { Json } from '../../core/values/json';
import { type CutSignals, type CutState, WorkflowCut, cutSignals } from '../../core/event-log/fleet';
import { knownPlaces } from '../../core/crdt/replicas/members';
import type { TaskState } from '../../core/event-log/state';
import { readFacts } from '../event-log/history-reader';
import { compareBy } from '../compare-by';
import { listExecutions } from '../listing/list-executions';
import { mapConcurrently } from '../../util/map-concurrently';
import { omitUndefined } from '../../core/values/omit-undefined';
import { readClock } from '../clock';

/** Snapshot of a cadre. Times are in ms since 1970, by the server's clock. */
export interface FleetCut extends CutSignals {
  readonly cadre: string;
  readonly time: number;
  readonly reach: FleetReach;
  /** Leader and term. Absent if there was no election. */
  readonly election?: ElectionState;
  /** All replicas of agents, sorted by name. */
  readonly agents: readonly AgentAt[];
  /** All breakers sorted by key, including closed ones. */
  readonly breakers: readonly BreakerAt[];
  /** All open tasks, sagas and your own workflows with sagas, oldest first. */
  readonly tasks: readonly TaskAt[];
  /** Open workflows that could not be read, or not completely. */
  readonly unread: readonly UnreadAt[];
}

/** Period for which the server has complete data. */
export interface FleetReach {
  /**
   * Start of the server's retention. Snapshots of an earlier time lack workflows that ended before it.
   * Undefined if the server does not report it.
   */
  readonly from?: number;
  /** True if the snapshot is not older than {@link from}, so that no open workflow is missing. */
  readonly complete: boolean;
  /**
   * Time when the snapshot was made. A snapshot of the present may lack workflows that started in the last
   * second.
   */
  readonly asOf: number;
  /**
   * Ids of workflows whose earlier runs are gone. Their states are complete, but their signals cannot be
   * counted.
   */
  readonly shortened: readonly string[];
}

export interface AgentAt {
  readonly workflow: string;
  readonly runId: string;
  /** True if the agent had messages that it had not processed yet. */
  readonly busy: boolean;
  /** Decisions, version vector and members of the agent. */
  readonly report: AgentReport;
  /** Knowledge of the agent. */
  readonly crdts: readonly {
    readonly type: CrdtName;
    readonly name: string;
    readonly value: Json | undefined;
  }[];
}

export interface BreakerAt {
  readonly key: string;
  readonly workflow: string;
  readonly runId: string;
  readonly state: BreakerState;
}

export interface TaskAt {
  readonly id: string;
  readonly runId: string;
  /** The workflow's type. */
  readonly type: string;
  /** Number of the last event before the snapshot. */
  readonly number: number;
  readonly time: number;
  readonly state: TaskState;
}

export interface UnreadAt {
  readonly workflow: string;
  readonly type: string;
  readonly why: string;
}

/**
 * Maximum time between two runs of a workflow, in ms. If the last run ended this shortly before the snapshot,
 * the workflow may have been open.
 */
const BETWEEN_RUNS = 10_000;
/** Maximum number of histories that are read at the same time. */
const CONCURRENT = 8;

/**
 * Returns the state of the cadre at `time`, in ms since 1970 (default: now). Throws InputInvalid for an
 * invalid or future time, and the SDK's error if the server cannot list workflows.
 */
export async function readFleetAt(client: Client, cadre: string, time?: number): Promise<FleetCut> {
  const asOf = await readClock(client);
  const at = checkedTime(time, asOf);
  const [executions, retention] = await Promise.all([openAt(client, cadre, at), readRetention(client)]);
  const from = retention === undefined ? undefined : asOf - retention;
  const read = await mapConcurrently(executions, CONCURRENT, (execution) => readCut(client, execution, at));
  const open = read.filter((one) => one !== undefined);
  const traffics = open.map(({ cut }) => cut.traffic);
  return {
    cadre,
    time: at,
    reach: {
      ...omitUndefined({ from }),
      complete: from === undefined || at >= from,
      asOf,
      shortened: traffics.filter(({ whole }) => !whole).map(({ workflow }) => workflow),
    },
    ...groupByKind(open),
    ...cutSignals(traffics),
  };
}

function checkedTime(time: number | undefined, now: number): number {
  if (time === undefined) return now;
  if (Number.isFinite(time) && time >= 0 && time <= now + CLOCK_TOLERANCE) return time;
  throw inputInvalid('`time`', 'a time in ms since 1970 that is not in the future', time);
}

/** Maximum difference between this clock and the server's, in ms. */
const CLOCK_TOLERANCE = 10_000;

/** The part of an execution that was read. */
interface ReadCut {
  readonly execution: WorkflowExecutionInfo;
  readonly cut: WorkflowCut;
  /** Error that stopped the reading. */
  readonly failure?: string;
}

/** Returns the executions that may have been open at `at`, one per workflow id. */
async function openAt(client: Client, cadre: string, at: number): Promise<WorkflowExecutionInfo[]> {
  const iso = (time: number): string => JSON.stringify(new Date(time).toISOString());
  const ended = iso(Math.max(0, at - BETWEEN_RUNS));
  const queues = [taskQueue(cadre), breakersQueue(cadre)].map((queue) => JSON.stringify(queue));
  const query = `TaskQueue IN (${queues.join(', ')}) AND StartTime <= ${iso(at)} AND (ExecutionStatus = "Running" OR CloseTime > ${ended})`;
  const byId = new Map<string, WorkflowExecutionInfo>();
  for await (const execution of listExecutions(client, { query })) {
    const before = byId.get(execution.workflowId);
    if (before === undefined || before.startTime < execution.startTime)
      byId.set(execution.workflowId, execution);
  }
  return [...byId.values()].sort((a, b) => a.startTime.getTime() - b.startTime.getTime());
}

/** Returns undefined if the execution was not open at `at`. */
async function readCut(
  client: Client,
  execution: WorkflowExecutionInfo,
  at: number,
): Promise<ReadCut | undefined> {
  const { workflowId, runId, type } = execution;
  const cut = new WorkflowCut(workflowId, type, at);
  try {
    // Read the runs up to this one, which may not belong to the current chain: the id may have been reused,
    // or the workflow reset.
    const facts = readFacts(client, workflowId, { lastRunId: runId });
    for await (const fact of facts) if (!cut.next(fact)) break;
  } catch (error) {
    return { execution, cut, failure: error instanceof Error ? error.message : String(error) };
  }
  return cut.isOpen ? { execution, cut } : undefined;
}

/** Groups the executions by kind. */
function groupByKind(
  read: readonly ReadCut[],
): Omit<FleetCut, keyof CutSignals | 'cadre' | 'time' | 'reach'> {
  const found = read
    .filter(({ failure }) => failure === undefined)
    .map(({ execution, cut }): Found => ({ execution, state: cut.state }));
  const election = found.map(electionAt).find((state) => state !== undefined);
  return {
    ...omitUndefined({ election }),
    agents: found.flatMap(agentAt).sort(compareBy(({ report }) => report.member)),
    breakers: found.flatMap(breakerAt).sort(compareBy(({ key }) => key)),
    tasks: found.flatMap(taskAt),
    unread: read.flatMap(unreadAt),
  };
}

interface Found {
  readonly execution: WorkflowExecutionInfo;
  readonly state: CutState;
}

function electionAt({ state }: Found): ElectionState | undefined {
  return state.kind === 'election' ? state.state : undefined;
}

function agentAt({ execution: { workflowId: workflow, runId }, state }: Found): AgentAt[] {
  if (state.kind !== 'agent') return [];
  const { report, busy } = state;
  return [{ workflow, runId, busy, report, crdts: crdtsOf(state.state) }];
}

function crdtsOf({ replica: { knowledge } }: AgentState): AgentAt['crdts'] {
  return knownPlaces(knowledge).map((place) => ({
    ...place,
    value: CRDT_TYPES[place.type].value(entriesAt(knowledge, place) ?? new Map()),
  }));
}

function breakerAt({ execution: { workflowId: workflow, runId }, state }: Found): BreakerAt[] {
  return state.kind === 'breaker' ? [{ key: state.key, workflow, runId, state: state.state }] : [];
}

function taskAt({ execution: { workflowId: id, runId, type }, state }: Found): TaskAt[] {
  if (state.kind !== 'task') return [];
  const { number, time, state: task } = state;
  return [{ id, runId, type, number, time, state: task }];
}

function unreadAt({ execution: { workflowId: workflow, type }, cut, failure }: ReadCut): UnreadAt[] {
  if (failure !== undefined) return [{ workflow, type, why: failure }];
  if (cut.unread === 0) return [];
  const why = `${cut.unread} of its events could not be read completely`;
  return [{ workflow, type, why }];
}
