/** A graph whose nodes can be selected with the mouse or the arrow keys. It shows plans and teams. */
import { memo } from 'preact/compat';
import type { JSX } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { GraphLayout, PlacedNode } from '../data/graph-layout';
import { Sign, type Tone } from './tone';

export interface NodeLook {
  readonly name: string;
  /** The second line of the node. */
  readonly about: string;
  /** The tooltip. */
  readonly title: string | undefined;
  readonly tone: Tone;
  /** A symbol before the name, which a compact node also has room for. `about` must say the same in words. */
  readonly symbol?: string;
  /** True if the node is highlighted together with the selected one. */
  readonly isNear: boolean;
}

interface GraphProps {
  readonly label: string;
  readonly layout: GraphLayout;
  readonly looks: ReadonlyMap<string, NodeLook>;
  readonly selected: string | undefined;
  readonly onSelect: (id: string) => void;
}

const SCALES = [0.4, 0.55, 0.75, 0.9, 1, 1.25] as const;

export function Graph({ label, layout, looks, selected, onSelect }: GraphProps): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const [scale, setScale] = useState(1);
  // Each call changes the layout, but only a new width resets the zoom.
  useLayoutEffect(() => setScale(fitting(layout, frame.current)), [layout.width]);
  const move = (event: KeyboardEvent): void => {
    const next = neighbour(layout.nodes, selected, event.key);
    if (next === undefined) return;
    event.preventDefault();
    onSelect(next);
    focusNode(frame.current, next);
  };
  const tabStop = selected ?? layout.nodes[0]?.id;
  return (
    <section class="plan" aria-label={label}>
      <Zoom scale={scale} onChange={setScale} />
      <div class="canvas" ref={frame} onKeyDown={move}>
        <div style={{ width: `${layout.width * scale}px`, height: `${layout.height * scale}px` }}>
          <div
            class={layout.nodeHeight < 40 ? 'steps compact' : 'steps'}
            style={{ transform: `scale(${scale})`, width: `${layout.width}px`, height: `${layout.height}px` }}
          >
            <Edges layout={layout} selected={selected} />
            {layout.nodes.map((placed) => {
              const look = looks.get(placed.id);
              return (
                look && (
                  <GraphNode
                    key={placed.id}
                    {...placed}
                    {...look}
                    width={layout.nodeWidth}
                    height={layout.nodeHeight}
                    isSelected={placed.id === selected}
                    inTabOrder={placed.id === tabStop}
                    onSelect={onSelect}
                  />
                )
              );
            })}
          </div>
        </div>
      </div>
    </section>
  );
}

/** Focuses a node of the graph in `parent`, which also scrolls it into view. */
export function focusNode(parent: HTMLElement | null, id: string): void {
  parent?.querySelector<HTMLElement>(`[data-step="${CSS.escape(id)}"]`)?.focus();
}

interface GraphNodeProps extends PlacedNode, NodeLook {
  readonly width: number;
  readonly height: number;
  readonly isSelected: boolean;
  readonly inTabOrder: boolean;
  readonly onSelect: (id: string) => void;
}

/** One node. It is drawn again only if something about it has changed, since a plan may have 1,000 steps. */
const GraphNode = memo(function GraphNode(props: GraphNodeProps): JSX.Element {
  const { id, left, top, width, height, name, about, title, tone, symbol } = props;
  const { isNear, isSelected, inTabOrder, onSelect } = props;
  const mark = isSelected ? 'selected' : isNear ? 'near' : '';
  return (
    <button
      type="button"
      class={`step ${tone} ${mark}`}
      data-step={id}
      style={{ left: `${left}px`, top: `${top}px`, width: `${width}px`, height: `${height}px` }}
      title={title}
      aria-pressed={isSelected}
      tabIndex={inTabOrder ? 0 : -1}
      onClick={() => onSelect(id)}
    >
      <Sign tone={tone} />
      <span class="name">
        {symbol !== undefined && <span aria-hidden="true">{symbol} </span>}
        {name}
      </span>
      <span class="about">{about}</span>
    </button>
  );
});

const Edges = memo(function Edges({
  layout,
  selected,
}: {
  readonly layout: GraphLayout;
  readonly selected: string | undefined;
}): JSX.Element {
  const arrow = useId();
  return (
    <svg width={layout.width} height={layout.height} aria-hidden="true">
      <marker
        id={arrow}
        markerUnits="userSpaceOnUse"
        markerWidth="8"
        markerHeight="8"
        refX="8"
        refY="4"
        orient="auto-start-reverse"
      >
        <polygon points="0,0 8,4 0,8" />
      </marker>
      {layout.edges.map(({ from, to, path, kind, arrows }) => (
        <path
          key={`${kind} ${from} ${to}`}
          d={path}
          data-kind={kind}
          marker-start={arrows === 'both' ? `url(#${arrow})` : undefined}
          marker-end={arrows && `url(#${arrow})`}
          stroke-dasharray={kind === 'call' ? '5 3' : undefined}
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
    <div class="zoom" role="group" aria-label="Size of the graph">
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

/** Returns the largest scale at which the graph fits into the width and can still be read. */
function fitting({ width, nodeHeight }: GraphLayout, frame: HTMLElement | null): number {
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

/** Returns the nearest node in the direction of an arrow key. */
function neighbour(nodes: readonly PlacedNode[], from: string | undefined, key: string): string | undefined {
  const [x, y] = DIRECTIONS[key] ?? [0, 0];
  const start = nodes.find(({ id }) => id === from) ?? nodes[0];
  if (start === undefined || (x === 0 && y === 0)) return undefined;
  const distance = (one: PlacedNode): number => {
    const [right, down] = [one.left - start.left, one.top - start.top];
    const ahead = right * x + down * y;
    const aside = Math.abs(right * y) + Math.abs(down * x);
    return ahead <= 0 ? Infinity : ahead + 3 * aside;
  };
  const [nearest] = nodes
    .filter((one) => distance(one) < Infinity)
    .sort((one, other) => distance(one) - distance(other));
  return nearest?.id;
}
