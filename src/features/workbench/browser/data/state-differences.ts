/** Differences between two states of a task, or of a task and its fork, in words that a person can compare. */
import { canonicalJson } from '../../../../core/values/json';
import { type Divergence, withoutToolCallId } from '../../../../core/event-log/diff';
import type { Stored } from '../../../../core/values/stored';
import { type TaskState, actorOf, planStep } from '../../../../core/event-log/state';
import { stepLook, taskLook } from '../parts/tone';
import { inputOfCall } from '../../../../core/delegation/call-results';
import { displayAgent, displayStep } from '../../../../core/naming/display-names';

export interface StateDifference {
  /** The step and its field, or a fact about the whole task. */
  readonly what: string;
  readonly before: Shown;
  readonly after: Shown;
}

/** A text, a value, or an output that may be in the artifact store. */
export interface Shown {
  readonly text?: string;
  readonly output?: Stored;
}

export function stateDifferences(before: TaskState, after: TaskState): StateDifference[] {
  const steps = new Set([before, after].flatMap(({ plan }) => plan?.steps.map(({ id }) => id) ?? []));
  const pairs = [
    ['Task', { text: taskLook(before).text }, { text: taskLook(after).text }],
    ['Goal', { text: before.goal }, { text: after.goal }],
    ...[...steps].flatMap((id) => {
      const [first, second] = [factsOf(before, id), factsOf(after, id)];
      return Object.keys({ ...first, ...second }).map(
        (field) => [`${displayStep(id)}${field}`, first[field] ?? {}, second[field] ?? {}] as const,
      );
    }),
  ] as const;
  return pairs
    .filter(([, first, second]) => canonicalJson(first) !== canonicalJson(second))
    .map(([what, first, second]) => ({ what, before: first, after: second }));
}

/** Returns the values in which two events of the same type differ. */
export function eventDifferences({ part, differences }: Divergence): StateDifference[] {
  const show = (value: unknown): Shown => (value === undefined ? {} : { output: { value } });
  return differences.map(({ path, before, after }) => ({
    // An output is wrapped in `value`, and that of a tool's step also in `output`.
    what: [displayStep(part), ...path]
      .join(' · ')
      .replace(/ · output · value( · output)?(?= · |$)/, ' · output'),
    before: show(before),
    after: show(after),
  }));
}

/** Returns what is shown of a step, by field. Empty if the plan does not have it. */
function factsOf(state: TaskState, id: string): Readonly<Record<string, Shown>> {
  const step = planStep(state, id);
  if (step === undefined) return {};
  const now = state.steps[id];
  const input = inputOfCall(withoutToolCallId(step));
  return {
    '': { text: stepLook(state, id).text },
    ' · agent': { text: displayAgent(actorOf(state, step), step) },
    ' · instruction': { text: step.instruction },
    ...(input === undefined ? {} : { ' · input': { output: input } }),
    ...(now?.kind === 'completed' ? { ' · output': { output: now.output } } : {}),
  };
}
