/** Finds the work of a delegate's earlier calls by the same model, so that a reworded request does not repeat a write. */
import { idempotencyKey } from '../attempt/envelope';
import { type TaskState, actorOf, planStep, policyOf, rootOfStep, stepState } from '../event-log/state';
import type { Step } from '../task/plan';
import { jsonBytes } from '../values/json';
import { callersOf, callsOf, isHandoff, subtreeOf } from './call-tree';
import type { EarlierWork, WorkSource } from './types';
import { listSources, listWorkOfCall } from './work-sources';

/** Each attempt of the delegate gets the list, and reads the journals in it. */
const STEPS_MAXIMUM = 30;
const OUTPUT_MAXIMUM_BYTES = 512;

/** Returns the work that stands from the earlier calls of the step's agent, and from those of its callers. */
export function findEarlierWork(state: TaskState, step: Step): EarlierWork[] | undefined {
  const path = [step, ...callersOf(state, step.id)].toReversed();
  const calls = path.flatMap((one) => (one.call?.followsEarlierCall ? listEarlierCalls(state, one) : []));
  const work: EarlierWork[] = [];
  for (const call of calls.toReversed()) {
    if (work.length >= STEPS_MAXIMUM) break;
    work.unshift(...listWork(state, call));
  }
  return work.length === 0 ? undefined : work.slice(-STEPS_MAXIMUM);
}

/** Returns a text that sorts like the calls: the positions of a step and its callers in their conversations. */
export function describeOrder(state: TaskState, id: string): string {
  const steps = [planStep(state, id) as Step, ...callersOf(state, id)].toReversed();
  return steps.map(({ call }) => formatPlace(call?.place)).join(' ');
}

/** Returns the part of {@link describeOrder} for one call. A handoff comes after the other calls of its answer. */
export function formatPlace(place = ''): string {
  return place.replace(/^[^/]*\//, '').replace(/\d+\/handoff$/, 'z');
}

export function compareOrder(one: { readonly order: string }, other: { readonly order: string }): number {
  return one.order.localeCompare(other.order, 'en', { numeric: true });
}

/** Returns the calls of the same agent whose results the conversation had. A parallel call is none, so all attempts get the same. */
function listEarlierCalls(state: TaskState, step: Step): Step[] {
  const callers = callersOf(state, step.id);
  const speakers = callers.slice(0, callers.findIndex((caller) => !isHandoff(caller)) + 1).toReversed();
  const hasEnded = ({ call }: Step): boolean =>
    call?.by !== step.call?.by || (call?.after ?? 0) < (step.call?.after ?? 0);
  return speakers
    .flatMap(({ id }) => callsOf(state, id))
    .filter((one) => one.agent === step.agent && !isHandoff(one) && !one.call?.spare && hasEnded(one));
}

function listWork(state: TaskState, call: Step): EarlierWork[] {
  const tree = [call, ...subtreeOf(state, call.id)];
  const sources = listWorkOfCall(state, call) ?? tree.flatMap((one) => listSources(state, one, false));
  return sources
    .filter(({ fate }) => fate !== 'undone' && fate !== 'pending')
    .flatMap((source) => describeWork(state, source, call) ?? []);
}

function describeWork(
  state: TaskState,
  { step: id, agent }: WorkSource,
  call: Step,
): EarlierWork | undefined {
  const step = planStep(state, id) as Step;
  const now = stepState(state, id);
  const completed = now.kind === 'completed' && agent === actorOf(state, step) ? now : undefined;
  const order = describeOrder(state, id);
  if (policyOf(state, agent)?.perCall !== undefined) {
    if (completed?.noWrites !== undefined) return undefined;
    const action = idempotencyKey({ root: rootOfStep(state, id, agent), step: id, kind: 'act' });
    return { agent, order, action };
  }
  // The gate compares only the calls of models, and the caller's gate has judged `call` itself.
  if (id === call.id || step.call?.place === undefined || (state.attempted?.[id] === undefined && !completed))
    return undefined;
  const input = step.storedInput ?? { value: step.input ?? null };
  const hasOutput = completed !== undefined && jsonBytes(completed.output) <= OUTPUT_MAXIMUM_BYTES;
  return { agent: step.agent ?? agent, order, input, ...(hasOutput && { output: completed.output }) };
}
