/** Places the members of a team. Linked members form a graph, and the others form a grid below it. */
import type { MemberLink, TeamMember } from '../../member-api';
import { type GraphEdge, type GraphLayout, MARGIN, formatCurve, layoutRanks } from './graph-layout';

export interface TeamLayout extends GraphLayout {
  /** True if the team has too many links to draw them all. */
  readonly hidesLinks: boolean;
}

interface Line extends MemberLink {
  readonly from: string;
  isMutual: boolean;
}

/** A larger team has nodes with one line of text. */
const SMALL_TEAM = 12;
const LINES_MAXIMUM = 120;
const GRID_COLUMNS = 3;

const REGULAR = { nodeWidth: 184, nodeHeight: 56, gap: 24 };
const COMPACT = { nodeWidth: 164, nodeHeight: 26, gap: 5 };

/** Each kind of line meets a node at another height, as a share of the node's height. */
const OFFSETS = { delegate: 0, handoff: -0.28, fallback: 0.28, recent: 0 } as const;

export function layoutTeam(members: readonly TeamMember[]): TeamLayout {
  const size = members.length > SMALL_TEAM ? COMPACT : REGULAR;
  const { nodeWidth, nodeHeight, gap } = size;
  const allLines = listLines(members);
  const hidesLinks = allLines.length > LINES_MAXIMUM;
  const lines = hidesLinks ? reduceLines(allLines) : allLines;
  const linked = new Set(lines.flatMap(({ from, to }) => [from, to]));
  const ranks = layoutRanks([...linked], lines, size);

  const gridTop = linked.size === 0 ? MARGIN : ranks.height + gap;
  const columns = Math.max(GRID_COLUMNS, Math.floor(ranks.width / (nodeWidth + gap)));
  const grid = members
    .filter(({ id }) => !linked.has(id))
    .map(({ id }, index) => ({
      id,
      left: MARGIN + (index % columns) * (nodeWidth + gap),
      top: gridTop + Math.floor(index / columns) * (nodeHeight + gap),
    }));

  const edges = lines.map(({ from, to, kind, isMutual }): GraphEdge => {
    const points = ranks.route(from, to).map(({ x, y }) => ({ x, y: y + OFFSETS[kind] * nodeHeight }));
    return { from, to, kind, path: formatCurve(points), arrows: isMutual ? 'both' : 'end' };
  });
  return {
    width: Math.max(ranks.width, ...grid.map(({ left }) => left + nodeWidth + MARGIN)),
    height: Math.max(ranks.height, ...grid.map(({ top }) => top + nodeHeight + MARGIN)),
    nodeWidth,
    nodeHeight,
    nodes: [...[...linked].map(ranks.place), ...grid],
    edges,
    hidesLinks,
  };
}

/** Leaves out the recent calls, or all lines if the configuration alone has too many. */
function reduceLines(lines: readonly Line[]): Line[] {
  const declared = lines.filter(({ kind }) => kind !== 'recent');
  return declared.length > LINES_MAXIMUM ? [] : declared;
}

/** Two links of one kind in opposite directions share a line. */
function listLines(members: readonly TeamMember[]): Line[] {
  const lines = new Map<string, Line>();
  for (const { id: from, links } of members) {
    for (const { kind, to } of links) {
      const opposite = lines.get(`${kind} ${to} ${from}`);
      if (opposite !== undefined) opposite.isMutual = true;
      else if (from !== to) lines.set(`${kind} ${from} ${to}`, { kind, from, to, isMutual: false });
    }
  }
  return [...lines.values()];
}
