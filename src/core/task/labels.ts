/** The facts about a task that selections and lists need. Memos store these types, so only add fields. */
import type { FailureInfo } from '../errors/failures';
import { isRecord, valueAt } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';
import { oneLine } from '../text/one-line';
import { type Step, hasAgent } from './plan';
import { type TaskState, agentOf, assignmentOf, stepState } from '../event-log/state';
import { usageRows } from './usage';
import { splitSettings } from './workflow-settings';
import { type UndoExtent, findUndoExtent } from '../saga/take-back';
import { listResultWarnings } from './result-warnings';

/** Memos with the {@link TaskLabels} that are known at the start, and with those of the final state. */
export const START_LABELS_MEMO = 'cadreStart';
export const END_LABELS_MEMO = 'cadreEnd';

export interface TaskLabels {
  readonly task?: string;
  readonly tenant?: string;
  /** The thread of a turn, and the owner that its message has named. */
  readonly thread?: string;
  readonly owner?: string;
  /** Absent in a memo if the names do not fit. */
  readonly agents?: readonly string[];
  /** Names of the tasks that it has called or mapped. */
  readonly called?: readonly string[];
  /** Id of the task that has mapped it. */
  readonly caller?: string;
  readonly error?: Pick<FailureInfo, 'type' | 'message'>;
  /** Number of the warnings of a completed task. Absent if there are none. */
  readonly warnings?: number;
  /** Present if the task has ended by undoing its steps. Absent in memos up to 0.8.0. */
  readonly undone?: UndoExtent;
  /** Start of the first run, in ms since 1970. Present after a continue-as-new, because that run may have expired. */
  readonly startedAt?: number;
}

/** Temporal logs a warning for a memo over 2 KiB. */
const NAMES_MAXIMUM_LENGTH = 600;
const MESSAGE_MAXIMUM_LENGTH = 200;
const TYPE_MAXIMUM_LENGTH = 64;

/** Reads the arguments of a first run. `isOwn`: the input of a user's workflow has no special fields. */
export function labelsOfStart(args: readonly unknown[], isOwn: boolean): TaskLabels {
  const start = isOwn ? splitSettings(args).settings : args[0];
  const text = (...path: string[]): string | undefined => {
    const value = valueAt(start, path);
    return typeof value === 'string' ? value : undefined;
  };
  const snapshot = valueAt(start, ['snapshot']);
  const agent = text('turn', 'agent');
  return omitUndefined({
    task: isRecord(snapshot) ? taskNameOf(snapshot) : text('task'),
    tenant: text('tenant') ?? text('parent', 'tenant') ?? text('snapshot', 'tenant'),
    caller: text('mapped', 'by'),
    agents: agent === undefined ? undefined : [agent],
  });
}

export function labelsOfState(state: TaskState): TaskLabels {
  const { phase, tenant, mapped, plan } = state;
  const steps = plan?.steps ?? [];
  const agents = [
    ...steps.flatMap((step) => agentsThatRan(state, step)),
    ...usageRows(state).flatMap(({ agent, kind }) => (kind === 'undo' || agent === '' ? [] : [agent])),
  ];
  const called = steps
    .filter((step) => step.call && (step.run ?? step.map) && hasStarted(state, step))
    .flatMap(({ agent, map }) => map?.task ?? agent ?? []);
  return omitUndefined({
    task: taskNameOf(state),
    tenant,
    agents: [...new Set(agents)],
    called: called.length === 0 ? undefined : [...new Set(called)],
    caller: mapped?.by,
    error: phase.kind === 'failed' || phase.kind === 'compensated' ? shortError(phase.failure) : undefined,
    warnings: listResultWarnings(state)?.length,
    undone: findUndoExtent(state),
  });
}

/** Returns the memo fields for the start of a workflow. */
export function startLabelsMemo(labels: TaskLabels): Record<string, TaskLabels> {
  return Object.keys(labels).length === 0 ? {} : { [START_LABELS_MEMO]: labels };
}

/** Returns the memo fields of an ended task. */
export function endLabelsMemo(state: TaskState, startedAt: number | undefined): Record<string, TaskLabels> {
  const labels: TaskLabels = { ...labelsOfState(state), ...omitUndefined({ startedAt }) };
  const { agents = [], called = [], ...rest } = labels;
  return {
    [END_LABELS_MEMO]: JSON.stringify([agents, called]).length > NAMES_MAXIMUM_LENGTH ? rest : labels,
  };
}

export function shortError({ type, message }: FailureInfo): NonNullable<TaskLabels['error']> {
  return { type: oneLine(type, TYPE_MAXIMUM_LENGTH), message: oneLine(message, MESSAGE_MAXIMUM_LENGTH) };
}

/** States of the first releases lack `defined`, and a turn has it without a name. */
function taskNameOf({ plannedBy, defined }: Pick<TaskState, 'plannedBy' | 'defined'>): string | undefined {
  return plannedBy === 'caller' || (plannedBy === 'planner' && !defined) ? undefined : plannedBy;
}

export function agentsThatRan(state: TaskState, step: Step): readonly string[] {
  if (!hasAgent(step)) return [];
  if (step.vote) return stepState(state, step.id).kind === 'waiting' ? [] : step.vote.agents;
  const { before = [], fellBack } = assignmentOf(state, step.id) ?? {};
  // A breaker may have refused an agent before its first attempt.
  const earlier = fellBack ? before.filter((agent) => mayHaveEffect(state, step, agent)) : before;
  return hasStarted(state, step) ? [...earlier, agentOf(state, step) ?? step.agent] : earlier;
}

function mayHaveEffect({ stack = [], compensations = [] }: TaskState, { id }: Step, agent?: string): boolean {
  return [...stack, ...compensations].some((entry) => entry.step === id && entry.agent === agent);
}

function hasStarted(state: TaskState, step: Step): boolean {
  const now = stepState(state, step.id);
  if (state.attempted?.[step.id] === true) return true;
  if (now.kind === 'completed') return now.skipped === undefined;
  if (['scheduled', 'asking', 'suspended', 'cancelled'].includes(now.kind)) return true;
  return 'handedBack' in now || (now.kind !== 'waiting' && mayHaveEffect(state, step, agentOf(state, step)));
}
