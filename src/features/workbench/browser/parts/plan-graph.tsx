/** The plan of a task as a graph with the state of each step. */
import { memo } from 'preact/compat';
import type { JSX } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { PendingStep } from '../../../../client/task/task-description';
import { type TaskState, actorOf } from '../../../../core/event-log/state';
import { type PlacedStep, type PlanLayout, layoutPlan, predecessors } from '../data/plan-layout';
import { Sign, type Tone, stepLook } from './tone';
import { displayAgent, displayStep } from '../../../../core/naming/display-names';

interface PlanGraphProps {
  readonly state: TaskState;
  /** Steps that run now. Empty at an earlier moment. */
  readonly pending: readonly PendingStep[];
  readonly selected: string | undefined;
  readonly onSelect: (step: string | undefined) => void;
}

const SCALES = [0.4, 0.55, 0.75, 0.9, 1, 1.25] as const;

export function PlanGraph({ state, pending, selected, onSelect }: PlanGraphProps): JSX.Element | null {
  const steps = state.plan?.steps;
  const layout = useMemo(() => layoutPlan(steps ?? []), [steps]);
  const frame = useRef<HTMLDivElement>(null);
  const [scale, setScale] = useState(1);
  // Each call changes the layout, but only a new width resets the zoom.
  useEffect(() => setScale(fitting(layout, frame.current)), [layout.width]);
  if (steps === undefined || steps.length === 0) return null;
  const attempts = new Map(pending.map((one) => [one.step, one.attempt]));
  const near = new Set(steps.flatMap((step) => (step.id === selected ? predecessors(step) : [])));
  const move = (event: KeyboardEvent): void => {
    const next = neighbour(layout.steps, selected, event.key);
    if (next === undefined) return;
    event.preventDefault();
    onSelect(next);
    frame.current?.querySelector<HTMLElement>(`[data-step="${CSS.escape(next)}"]`)?.focus();
  };
  const tabStop = selected ?? steps[0]?.id;
  return (
    <section class="plan" aria-label="Plan">
      <Zoom scale={scale} onChange={setScale} />
      <div class="canvas" ref={frame} onKeyDown={move}>
        <div style={{ width: `${layout.width * scale}px`, height: `${layout.height * scale}px` }}>
          <div
            class={layout.nodeHeight < 40 ? 'steps compact' : 'steps'}
            style={{ transform: `scale(${scale})`, width: `${layout.width}px`, height: `${layout.height}px` }}
          >
            <Edges layout={layout} selected={selected} />
            {layout.steps.map((placed) => {
              const { id } = placed.step;
              const { tone, text } = stepLook(state, id);
              const attempt = attempts.get(id) ?? 1;
              return (
                <StepNode
                  key={id}
                  placed={placed}
                  width={layout.nodeWidth}
                  height={layout.nodeHeight}
                  actor={placed.step.wait ? '' : displayAgent(actorOf(state, placed.step), placed.step)}
                  tone={tone}
                  text={attempt > 1 ? `${text}, attempt ${attempt}` : text}
                  mark={id === selected ? 'selected' : near.has(id) ? 'near' : ''}
                  inTabOrder={id === tabStop}
                  onSelect={onSelect}
                />
              );
            })}
          </div>
        </div>
      </div>
    </section>
  );
}

interface StepNodeProps {
  readonly placed: PlacedStep;
  readonly width: number;
  readonly height: number;
  readonly actor: string;
  readonly tone: Tone;
  readonly text: string;
  readonly mark: 'selected' | 'near' | '';
  readonly inTabOrder: boolean;
  readonly onSelect: (step: string) => void;
}

/** One step. It is drawn again only if something about it has changed, since a plan may have 1,000 steps. */
const StepNode = memo(function StepNode(props: StepNodeProps): JSX.Element {
  const { placed, width, height, actor, tone, text, mark, inTabOrder, onSelect } = props;
  const { step, left, top } = placed;
  return (
    <button
      type="button"
      class={`step ${tone} ${mark}`}
      data-step={step.id}
      style={{ left: `${left}px`, top: `${top}px`, width: `${width}px`, height: `${height}px` }}
      title={step.wait || step.run ? text : step.instruction}
      aria-pressed={mark === 'selected'}
      tabIndex={inTabOrder ? 0 : -1}
      onClick={() => onSelect(step.id)}
    >
      <Sign tone={tone} />
      <span class="name">{displayStep(step.id)}</span>
      <span class="about">{actor === '' ? text : `${actor} · ${text}`}</span>
    </button>
  );
});

const Edges = memo(function Edges({
  layout,
  selected,
}: {
  readonly layout: PlanLayout;
  readonly selected: string | undefined;
}): JSX.Element {
  return (
    <svg width={layout.width} height={layout.height} aria-hidden="true">
      {layout.edges.map(({ from, to, path, isCall }) => (
        <path
          key={`${from} ${to}`}
          d={path}
          stroke-dasharray={isCall ? '5 3' : undefined}
          class={from === selected || to === selected ? 'near' : ''}
        />
      ))}
    </svg>
  );
});

interface ZoomProps {
  readonly scale: number;
  readonly onChange: (scale: number) => void;
}

function Zoom({ scale, onChange }: ZoomProps): JSX.Element {
  const smaller = SCALES.findLast((one) => one < scale);
  const larger = SCALES.find((one) => one > scale);
  return (
    <div class="zoom" role="group" aria-label="Size of the plan">
      <button
        type="button"
        aria-label="Smaller"
        disabled={smaller === undefined}
        onClick={() => onChange(smaller ?? scale)}
      >
        −
      </button>
      <button
        type="button"
        aria-label="Larger"
        disabled={larger === undefined}
        onClick={() => onChange(larger ?? scale)}
      >
        +
      </button>
    </div>
  );
}

/** Returns the largest scale at which the plan fits into the width and can still be read. */
function fitting({ width, nodeHeight }: PlanLayout, frame: HTMLElement | null): number {
  const room = frame?.clientWidth ?? width;
  const least = nodeHeight < 40 ? 0.9 : 0.75;
  return SCALES.findLast((scale) => scale <= 1 && width * scale <= room && scale >= least) ?? least;
}

const DIRECTIONS: Readonly<Record<string, readonly [number, number]>> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

/** Returns the nearest step in the direction of an arrow key. */
function neighbour(steps: readonly PlacedStep[], from: string | undefined, key: string): string | undefined {
  const [x, y] = DIRECTIONS[key] ?? [0, 0];
  const start = steps.find(({ step }) => step.id === from) ?? steps[0];
  if (start === undefined || (x === 0 && y === 0)) return undefined;
  const distance = (one: PlacedStep): number => {
    const [right, down] = [one.left - start.left, one.top - start.top];
    const ahead = right * x + down * y;
    const aside = Math.abs(right * y) + Math.abs(down * x);
    return ahead <= 0 ? Infinity : ahead + 3 * aside;
  };
  const [nearest] = steps
    .filter((one) => distance(one) < Infinity)
    .sort((one, other) => distance(one) - distance(other));
  return nearest?.step.id;
}
