/** Places the steps of a plan: each step is to the right of its caller and of the steps that it needs. */
import { graphlib, layout } from '@dagrejs/dagre';
import { type Step, stepNeeds } from '../../../../core/task/plan';

export interface PlacedStep {
  readonly step: Step;
  readonly left: number;
  readonly top: number;
}

export interface PlanLayout {
  readonly width: number;
  readonly height: number;
  readonly nodeWidth: number;
  readonly nodeHeight: number;
  readonly steps: readonly PlacedStep[];
  /** Lines between steps as SVG paths. Empty for a large plan, in which they would hide everything. */
  readonly edges: readonly {
    readonly from: string;
    readonly to: string;
    readonly path: string;
    readonly isCall: boolean;
  }[];
}

/** Above these numbers, the exact layout takes seconds, and its lines are too many to follow. */
const STEPS_MAXIMUM = 120;
const NEEDS_MAXIMUM = 400;

const MARGIN = 12;

export function layoutPlan(steps: readonly Step[]): PlanLayout {
  const needs = steps.reduce((sum, step) => sum + stepNeeds(step).length, 0);
  if (steps.length > STEPS_MAXIMUM || needs > NEEDS_MAXIMUM) return inColumns(steps, 132, 28);
  if (needs > 0) return asGraph(steps);
  return steps.some(({ call }) => call !== undefined) ? asTree(steps) : inColumns(steps, 208, 58);
}

/** Returns the caller of a step, or the steps that it needs. */
export function predecessors(step: Step): string[] {
  return step.call === undefined ? stepNeeds(step) : [step.call.by];
}

/** Puts the calls of a step below each other in their order, the first one next to the caller. */
function asTree(steps: readonly Step[]): PlanLayout {
  const [nodeWidth, nodeHeight, columnGap, rowGap] = [240, 52, 40, 10];
  const placed: PlacedStep[] = [];
  const edges: PlanLayout['edges'][number][] = [];
  const callsBy = (caller?: string): Step[] => steps.filter(({ call }) => call?.by === caller);
  let top = MARGIN;
  const place = (step: Step, left: number): void => {
    placed.push({ step, left, top });
    const start = `M${left + nodeWidth},${top + nodeHeight / 2} h${columnGap / 2}`;
    const calls = callsBy(step.id);
    if (calls.length === 0) top += nodeHeight + rowGap;
    for (const call of calls) {
      const path = `${start} V${top + nodeHeight / 2} h${columnGap / 2}`;
      edges.push({ from: step.id, to: call.id, path, isCall: true });
      place(call, left + nodeWidth + columnGap);
    }
  };
  for (const step of callsBy()) place(step, MARGIN);
  const width = Math.max(...placed.map(({ left }) => left)) + nodeWidth + MARGIN;
  return { width, height: top - rowGap + MARGIN, nodeWidth, nodeHeight, steps: placed, edges };
}

function asGraph(steps: readonly Step[]): PlanLayout {
  const [nodeWidth, nodeHeight] = [208, 58];
  const graph = new graphlib.Graph();
  graph.setGraph({ rankdir: 'LR', nodesep: 16, ranksep: 48, marginx: MARGIN, marginy: MARGIN });
  for (const { id } of steps) graph.setNode(id, { width: nodeWidth, height: nodeHeight });
  for (const step of steps) for (const need of predecessors(step)) graph.setEdge(need, step.id, {});
  layout(graph);
  const { width = 0, height = 0 } = graph.graph() as { width?: number; height?: number };
  return {
    width,
    height,
    nodeWidth,
    nodeHeight,
    steps: steps.map((step) => {
      const { x, y } = graph.node(step.id) as { x: number; y: number };
      return { step, left: x - nodeWidth / 2, top: y - nodeHeight / 2 };
    }),
    edges: graph.edges().map(({ v: from, w: to }) => {
      const { points } = graph.edge(from, to) as { points: readonly Point[] };
      const [start, end] = [graph.node(from), graph.node(to)] as [Point, Point];
      // A line leaves a step on its right side and arrives on the left side of the next.
      const between = points.slice(1, -1);
      const path = curve([
        { x: start.x + nodeWidth / 2, y: start.y },
        ...(between.length > 1 ? between : []),
        { x: end.x - nodeWidth / 2, y: end.y },
      ]);
      return { from, to, path, isCall: steps.some(({ id, call }) => id === to && call !== undefined) };
    }),
  };
}

interface Point {
  readonly x: number;
  readonly y: number;
}

/** Returns a smooth line through the points. */
function curve([first, ...rest]: readonly Point[]): string {
  if (first === undefined) return '';
  let path = `M${first.x},${first.y}`;
  let before = first;
  for (const { x, y } of rest) {
    const middle = (before.x + x) / 2;
    path += ` C${middle},${before.y} ${middle},${y} ${x},${y}`;
    before = { x, y };
  }
  return path;
}

/** Longest column before the next one begins. */
const ROWS_MAXIMUM = 24;

/** Puts steps that can run at the same time below each other. */
function inColumns(steps: readonly Step[], nodeWidth: number, nodeHeight: number): PlanLayout {
  const depths = new Map<string, number>();
  const byId = new Map(steps.map((step) => [step.id, step]));
  const depthOf = (id: string): number => {
    const known = depths.get(id);
    if (known !== undefined) return known;
    const step = byId.get(id);
    const depth = step === undefined ? -1 : 1 + Math.max(-1, ...predecessors(step).map(depthOf));
    depths.set(id, depth);
    return depth;
  };
  const columns: Step[][] = [];
  for (const step of steps) (columns[depthOf(step.id)] ??= []).push(step);
  const gap = nodeHeight < 40 ? 6 : 16;
  const placed: PlacedStep[] = [];
  let left = MARGIN;
  for (const column of columns) {
    for (let from = 0; from < column.length; from += ROWS_MAXIMUM) {
      column.slice(from, from + ROWS_MAXIMUM).forEach((step, row) => {
        placed.push({ step, left, top: MARGIN + row * (nodeHeight + gap) });
      });
      left += nodeWidth + gap;
    }
    left += 2 * gap;
  }
  const bottom = Math.max(0, ...placed.map(({ top }) => top + nodeHeight));
  return { width: left, height: bottom + MARGIN, nodeWidth, nodeHeight, steps: placed, edges: [] };
}
