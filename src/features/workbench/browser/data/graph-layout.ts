/** Places the nodes of a graph from left to right. */
import { graphlib, layout } from '@dagrejs/dagre';
import type { MemberLink } from '../../member-api';

export interface PlacedNode {
  readonly id: string;
  readonly left: number;
  readonly top: number;
}

export interface GraphEdge {
  readonly from: string;
  readonly to: string;
  /** The line as an SVG path. */
  readonly path: string;
  readonly kind: 'need' | 'call' | MemberLink['kind'];
  readonly arrows?: 'end' | 'both';
}

export interface GraphLayout {
  readonly width: number;
  readonly height: number;
  readonly nodeWidth: number;
  readonly nodeHeight: number;
  readonly nodes: readonly PlacedNode[];
  /** Empty for a large graph, in which the lines would hide everything. */
  readonly edges: readonly GraphEdge[];
}

interface Point {
  readonly x: number;
  readonly y: number;
}

interface Ranks extends Pick<GraphLayout, 'width' | 'height'> {
  readonly place: (id: string) => PlacedNode;
  /** Returns the points of a link's line, between the facing sides of its nodes. */
  readonly route: (from: string, to: string) => Point[];
}

export const MARGIN = 12;

/** Puts the target of each link to the right of its source, unless the link closes a cycle. */
export function layoutRanks(
  ids: readonly string[],
  links: readonly Pick<GraphEdge, 'from' | 'to'>[],
  { nodeWidth, nodeHeight, gap }: Pick<GraphLayout, 'nodeWidth' | 'nodeHeight'> & { readonly gap: number },
): Ranks {
  const graph = new graphlib.Graph();
  graph.setGraph({ rankdir: 'LR', nodesep: gap, ranksep: 48, marginx: MARGIN, marginy: MARGIN });
  for (const id of ids) graph.setNode(toKey(id), { width: nodeWidth, height: nodeHeight });
  for (const { from, to } of links) {
    if (!graph.hasEdge(toKey(to), toKey(from))) graph.setEdge(toKey(from), toKey(to), {});
  }
  if (ids.length > 0) layout(graph);
  const { width = 0, height = 0 } = graph.graph() as { width?: number; height?: number };
  const place = (id: string): PlacedNode => {
    const { x, y } = graph.node(toKey(id)) as Point;
    return { id, left: x - nodeWidth / 2, top: y - nodeHeight / 2 };
  };
  const route = (from: string, to: string): Point[] => {
    if (!graph.hasEdge(toKey(from), toKey(to))) return route(to, from).toReversed();
    const { points } = graph.edge(toKey(from), toKey(to)) as { points: readonly Point[] };
    const [start, end] = [graph.node(toKey(from)), graph.node(toKey(to))] as [Point, Point];
    const side = (Math.sign(end.x - start.x) * nodeWidth) / 2;
    // Every second point is in a column of nodes. The line crosses it horizontally, so it touches none of them.
    const crossings = points.slice(1, -1).filter((_point, index) => index % 2 === 1);
    return [
      { x: start.x + side, y: start.y },
      ...crossings.flatMap(({ x, y }) => [
        { x: x - side, y },
        { x: x + side, y },
      ]),
      { x: end.x - side, y: end.y },
    ];
  };
  return { width, height, place, route };
}

/** Dagre keeps nodes in plain objects, so an id such as `constructor` needs a prefix. */
function toKey(id: string): string {
  return `node:${id}`;
}

/** Returns a smooth line through the points. */
export function formatCurve([first, ...rest]: readonly Point[]): string {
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
