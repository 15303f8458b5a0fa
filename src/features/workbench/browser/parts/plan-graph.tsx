/** The plan of a task as a graph with the state of each step. */
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import type { PendingStep } from '../../../../client/task/task-description';
import { type TaskState, actorOf } from '../../../../core/event-log/state';
import { layoutPlan, predecessors } from '../data/plan-layout';
import { Graph, type NodeLook } from './graph';
import { stepLook } from './tone';
import { displayAgent, displayStep } from '../../../../core/naming/display-names';

interface PlanGraphProps {
  readonly state: TaskState;
  /** Steps that run now. Empty at an earlier moment. */
  readonly pending: readonly PendingStep[];
  readonly selected: string | undefined;
  readonly onSelect: (step: string | undefined) => void;
}

export function PlanGraph({ state, pending, selected, onSelect }: PlanGraphProps): JSX.Element | null {
  const steps = state.plan?.steps;
  const layout = useMemo(() => layoutPlan(steps ?? []), [steps]);
  if (steps === undefined || steps.length === 0) return null;
  const attempts = new Map(pending.map((one) => [one.step, one.attempt]));
  const near = new Set(steps.flatMap((step) => (step.id === selected ? predecessors(step) : [])));
  const looks = new Map<string, NodeLook>();
  for (const step of steps) {
    const { tone, text } = stepLook(state, step.id);
    const attempt = attempts.get(step.id) ?? 1;
    const status = attempt > 1 ? `${text}, attempt ${attempt}` : text;
    const actor = step.wait ? '' : displayAgent(actorOf(state, step), step);
    looks.set(step.id, {
      name: displayStep(step.id),
      about: actor === '' ? status : `${actor} · ${status}`,
      title: step.wait || step.run ? status : step.instruction,
      tone,
      isNear: near.has(step.id),
    });
  }
  return <Graph label="Plan" layout={layout} looks={looks} selected={selected} onSelect={onSelect} />;
}
