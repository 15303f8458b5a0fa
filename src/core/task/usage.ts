/** Model usage of a task's steps: assigns each report to its work and adds them up. */
import { type EnvelopeKind, idempotencyKey } from '../attempt/envelope';
import { assertNever } from '../values/json';
import { AGGREGATE_STEP, LEADER_WORK, PLAN_STEP } from '../naming/names';
import { type Step, type VoteStep, hasAgent } from './plan';
import type { StackEntry } from '../saga/compensation-stack';
import type { TaskEvent } from '../event-log/event';
import {
  type StepState,
  type TaskState,
  agentOf,
  assignmentOf,
  isOpen,
  planStep,
  type KeyState,
  rootOfWork,
  stepState,
} from '../event-log/state';
import { type ModelUsage, addUsage } from '../budget/usage';
import { ballotStep } from './vote';

/** Model usage of one agent for one piece of work, over all attempts. */
export interface UsageRow {
  /**
   * The step in the envelope: the step's id, `<id>/<number>` for a ballot, or `plan` or `aggregate` for the
   * leader's work.
   */
  readonly step: string;
  readonly kind: EnvelopeKind;
  readonly agent: string;
  readonly usage: readonly ModelUsage[];
}

/**
 * Usage reported by an event. A later report with the same key replaces the earlier one, because it includes
 * that usage.
 */
export interface UsageReport {
  readonly key: string;
  readonly usage: readonly ModelUsage[];
}

/** Returns the usage of all calls, with one row per model. */
export function usageOf({ usage = {} }: Pick<TaskState, 'usage'>): ModelUsage[] {
  return addUsage(...Object.values(usage));
}

/** Returns the usage by agent and piece of work, in the order of the first reports. */
export function usageRows({ usage = {} }: Pick<TaskState, 'usage'>): UsageRow[] {
  return Object.entries(usage).map(([key, rows]) => {
    const { kind, actor, step } = readKey(key);
    const [agent = ''] = actor.split('/');
    return { step, kind, agent, usage: rows };
  });
}

/** Leaves out the usage of mapped rows. Their batch has the records of these calls, and counts them for the team. */
export function withoutMappedUsage(state: TaskState): Pick<TaskState, 'usage'> {
  const { usage, plan } = state;
  const maps = new Set(plan?.steps.flatMap(({ id, map }) => (map ? [id] : [])));
  if (usage === undefined || maps.size === 0) return state;
  return { usage: Object.fromEntries(Object.entries(usage).filter(([key]) => !maps.has(readKey(key).step))) };
}

/** Returns the usage that `event` reports, given the state before the event. */
export function usageReport(state: TaskState, event: TaskEvent): UsageReport | undefined {
  const usage = usageIn(event);
  if (usage === undefined) return undefined;
  const key = keyOf(state, event as ReportingEvent);
  return key === undefined ? undefined : { key, usage };
}

/** Returns the usage of all attempts that `event` reports. */
export function usageIn(event: TaskEvent): readonly ModelUsage[] | undefined {
  if ('usage' in event) return event.usage;
  // Their failures repeat usage that other events report.
  if (event.type === 'stepRetried' || event.type === 'taskFailed') return undefined;
  return 'failure' in event ? event.failure?.usage : undefined;
}

/** Events with `usage`, or with a `failure` that may contain it. */
type ReportingEvent<Event = TaskEvent> = Event extends unknown
  ? Extract<keyof Event, 'usage' | 'failure'> extends never
    ? never
    : Event
  : never;

function keyOf(state: TaskState, event: ReportingEvent): string | undefined {
  switch (event.type) {
    case 'questionAsked':
    case 'stepSuspended':
    case 'stepCompleted':
    case 'stepFailed':
    case 'stepCancelled':
    case 'stepParked': {
      const { step } = event;
      const planned = planStep(state, step);
      return usageKey('act', (planned && agentOf(state, planned)) ?? '', step);
    }
    case 'ballotCast':
    case 'ballotSpoiled':
    case 'ballotWithdrawn':
      return usageKey('act', event.agent, ballotStep(event.step, event.voter));
    case 'compensated':
    case 'compensationFailed':
      return undoKey(state, event);
    case 'planned':
    case 'planFailed':
      return usageKey('plan', 'planner', PLAN_STEP);
    case 'assigned':
    case 'notAssigned':
    case 'assignFailed':
      return usageKey('assign', 'assigner', event.step);
    case 'voteDecided':
    case 'arbitrationFailed':
      return usageKey('arbitrate', 'arbiter', event.step);
    case 'aggregated':
    case 'aggregateFailed':
      return usageKey('aggregate', 'aggregator', AGGREGATE_STEP);
    case 'lockRefused':
    case 'rememberFailed':
    case 'stepRetried':
    case 'taskFailed':
      return undefined;
    default:
      return assertNever(event);
  }
}

/** Returns the parts of a {@link usageKey}. */
export function readKey(key: string): { kind: EnvelopeKind; actor: string; step: string } {
  const [kind = '', actor = '', ...step] = key.split(' ');
  return { kind: kind as EnvelopeKind, actor, step: step.join(' ') };
}

/** Returns the key of a piece of work in {@link TaskState.usage}. */
export function usageKey(kind: EnvelopeKind, actor: string, step: string): string {
  return `${kind} ${actor} ${step}`;
}

/**
 * Returns the keys of {@link TaskState.usage} for work that ended before it could report all its calls.
 * Running work is not included.
 */
export function unreportedUsage(state: TaskState): string[] {
  const open = isOpen(state.phase);
  const steps = state.plan?.steps ?? [];
  const said = (key: string): boolean => state.usage !== undefined && Object.hasOwn(state.usage, key);
  const ofLeader = [
    ...(state.plannedBy === 'caller' || (open && state.phase.kind === 'planning') ? [] : [PLAN_KEY]),
    ...steps.flatMap((step) => (step.vote === undefined ? [] : ballotKeys(state, step, open))),
    ...(open ? [] : [usageKey('aggregate', 'aggregator', AGGREGATE_STEP)]),
  ];
  return [
    ...steps.flatMap((step) => (step.vote === undefined ? stepKeys(state, step, open) : [])),
    ...undoKeys(state, open),
    ...ofLeader.filter((key) => key === PLAN_KEY || !said(key)),
  ];
}

/** The location of recorded calls in the artifact store: their action and agent. */
export interface UsageRecords {
  readonly action: string;
  readonly agent: string;
  /** Whether the step or the leader made the calls. */
  readonly of: 'step' | 'leader';
  readonly step: string;
}

/** Returns where the calls of a key in {@link TaskState.usage} are recorded. */
export function recordsOf(state: KeyState, key: string): UsageRecords {
  const { kind, actor, step } = readKey(key);
  const of = LEADER_WORK.some((work) => work === kind) ? 'leader' : 'step';
  // The actor of an undo by another agent is `UNDOER/AGENT`.
  const root = rootOfWork(state, { step, kind }, actor.split('/').at(-1));
  return {
    action: idempotencyKey({ root, step, kind }),
    agent: of === 'leader' ? 'leader' : actor,
    of,
    step,
  };
}

const PLAN_KEY = usageKey('plan', 'planner', PLAN_STEP);

function stepKeys(state: TaskState, step: Step, open: boolean): string[] {
  if (!hasAgent(step)) return [];
  const { before = [] } = assignmentOf(state, step.id) ?? {};
  const agent = agentOf(state, step) ?? '';
  const now = stepState(state, step.id);
  const tried = isUnreported(now, open, state.attempted?.[step.id] === true) ? [agent] : [];
  const assigned = before.length === 0 ? [] : [usageKey('assign', 'assigner', step.id)];
  return [...[...before, ...tried].map((one) => usageKey('act', one, step.id)), ...assigned];
}

/**
 * Returns true if the step may have made calls that it did not report. `attempted`: true if an attempt
 * started and ended without an output.
 */
function isUnreported(now: StepState, open: boolean, attempted: boolean): boolean {
  switch (now.kind) {
    case 'failed':
    case 'parked':
    case 'cancelled':
    case 'refused':
      return true;
    case 'completed':
      return now.skipped !== undefined;
    case 'scheduled':
      return !open;
    case 'waiting':
    case 'awaitingApproval':
      return attempted;
    case 'asking':
    case 'suspended':
    case 'voting':
    case 'arbitrating':
      return false;
    default:
      return assertNever(now);
  }
}

/** Returns the keys of a finished vote, because a withdrawn ballot may not have reported its usage. */
function ballotKeys(state: TaskState, { id, vote }: VoteStep, open: boolean): string[] {
  const { kind } = stepState(state, id);
  if (kind === 'waiting' || (open && kind !== 'completed' && kind !== 'cancelled')) return [];
  return [
    ...vote.agents.map((agent, index) => usageKey('act', agent, ballotStep(id, index + 1))),
    usageKey('arbitrate', 'arbiter', id),
  ];
}

function undoKeys(state: TaskState, open: boolean): string[] {
  return (state.compensations ?? []).flatMap((one) =>
    one.kind === 'undone' || (open && one.kind === 'running') ? [] : [undoKey(state, one)],
  );
}

/**
 * Returns the usage key of a compensation. It includes the undone agent, because one agent may undo the work
 * of several.
 */
export function undoKey(state: TaskState, { step, agent }: StackEntry): string {
  const other = planStep(state, step)?.compensate;
  return usageKey('undo', other ? `${other.agent}/${agent}` : agent, step);
}
