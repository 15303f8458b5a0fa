/** Compares entries of the stack by name. Tools or agents of one name may change the same value. */
import { callsOf, subtreeOf } from '../delegation/call-tree';
import { type TaskState, assignmentOf } from '../event-log/state';
import { shortAgentName } from '../naming/tool-agent';
import type { Step } from '../task/plan';
import { type StackEntry, type StackedEntry, listUnsettled } from './compensation-stack';

/**
 * Returns the ids of the spare calls that a replacement must reuse before it may reuse `step`. Otherwise their undo
 * could erase the work of that step. Undefined if there are none.
 */
export function listPrerequisites(state: TaskState, step: Step): string[] | undefined {
  const { call } = step;
  if (!call?.spare || call.key === '' || assignmentOf(state, call.by) === undefined) return undefined;
  const unsettled = listUnsettled(state);
  const own = selectEntries(state, step, unsettled);
  // The calls of one reply run at the same time, so they have no order.
  const others = callsOf(state, call.by).filter(
    (one) => one.call?.spare && findReply(one) !== findReply(step),
  );
  const earlier = others.filter((one) => buildsOn(own, selectEntries(state, one, unsettled)));
  return earlier.length === 0 ? undefined : earlier.map(({ id }) => id);
}

/** The place of a model's call starts with its conversation and the number of its reply. */
function findReply({ call }: Step): string | undefined {
  return call?.place?.split('/', 2).join('/');
}

/** Returns true if `later` has used a tool or agent after `earlier`. The undo of `earlier` could then erase its work. */
export function buildsOn(later: readonly StackedEntry[], earlier: readonly StackedEntry[]): boolean {
  return later.some(({ agent, group }) =>
    hasSameName(
      agent,
      earlier.filter((one) => one.group < group),
    ),
  );
}

/** Returns true if one of the entries is from this agent, or from any agent's tool with the same name. */
export function hasSameName(agent: string, entries: readonly StackEntry[]): boolean {
  return entries.some((entry) => shortAgentName(entry.agent) === shortAgentName(agent));
}

/** Returns those of `entries` that belong to the step or its calls. */
export function selectEntries(
  state: TaskState,
  step: Step,
  entries: readonly StackedEntry[],
): StackedEntry[] {
  const ids = collectIds(state, [step]);
  return entries.filter((entry) => ids.has(entry.step));
}

/** Returns the ids of the steps and of all calls below them. */
export function collectIds(state: TaskState, steps: readonly Step[]): Set<string> {
  return new Set(steps.flatMap((step) => [step, ...subtreeOf(state, step.id)]).map(({ id }) => id));
}
