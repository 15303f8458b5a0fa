/** Places the steps of a plan: each step is to the right of its caller and of the steps that it needs. */
import { type Step, stepNeeds } from '../../../../core/task/plan';
import {
  type GraphEdge,
  type GraphLayout,
  MARGIN,
  type PlacedNode,
  formatCurve,
  layoutRanks,
} from './graph-layout';

/** Above these numbers, the exact layout takes seconds, and its lines are too many to follow. */
const STEPS_MAXIMUM = 120;
const NEEDS_MAXIMUM = 400;

export function layoutPlan(steps: readonly Step[]): GraphLayout {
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
function asTree(steps: readonly Step[]): GraphLayout {
  const [nodeWidth, nodeHeight, columnGap, rowGap] = [240, 52, 40, 10];
  const placed: PlacedNode[] = [];
  const edges: GraphEdge[] = [];
  const callsBy = (caller?: string): Step[] => steps.filter(({ call }) => call?.by === caller);
  let top = MARGIN;
  const place = (step: Step, left: number): void => {
    placed.push({ id: step.id, left, top });
    const start = `M${left + nodeWidth},${top + nodeHeight / 2} h${columnGap / 2}`;
    const calls = callsBy(step.id);
    if (calls.length === 0) top += nodeHeight + rowGap;
    for (const call of calls) {
      const path = `${start} V${top + nodeHeight / 2} h${columnGap / 2}`;
      edges.push({ from: step.id, to: call.id, path, kind: 'call' });
      place(call, left + nodeWidth + columnGap);
    }
  };
  for (const step of callsBy()) place(step, MARGIN);
  const width = Math.max(...placed.map(({ left }) => left)) + nodeWidth + MARGIN;
  return { width, height: top - rowGap + MARGIN, nodeWidth, nodeHeight, nodes: placed, edges };
}

function asGraph(steps: readonly Step[]): GraphLayout {
  const size = { nodeWidth: 208, nodeHeight: 58 };
  const ids = steps.map(({ id }) => id);
  const links = steps.flatMap((step) => {
    const kind: GraphEdge['kind'] = step.call === undefined ? 'need' : 'call';
    return [...new Set(predecessors(step))].map((from) => ({ from, to: step.id, kind }));
  });
  const { width, height, place, route } = layoutRanks(ids, links, { ...size, gap: 16 });
  const edges = links.map((link) => ({ ...link, path: formatCurve(route(link.from, link.to)) }));
  return { width, height, ...size, nodes: ids.map(place), edges };
}

/** Longest column before the next one begins. */
const ROWS_MAXIMUM = 24;

/** Puts steps that can run at the same time below each other. */
function inColumns(steps: readonly Step[], nodeWidth: number, nodeHeight: number): GraphLayout {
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
  const placed: PlacedNode[] = [];
  let left = MARGIN;
  for (const column of columns) {
    for (let from = 0; from < column.length; from += ROWS_MAXIMUM) {
      column.slice(from, from + ROWS_MAXIMUM).forEach((step, row) => {
        placed.push({ id: step.id, left, top: MARGIN + row * (nodeHeight + gap) });
      });
      left += nodeWidth + gap;
    }
    left += 2 * gap;
  }
  const bottom = Math.max(0, ...placed.map(({ top }) => top + nodeHeight));
  return { width: left, height: bottom + MARGIN, nodeWidth, nodeHeight, nodes: placed, edges: [] };
}
