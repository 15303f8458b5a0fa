/** Three-way merge of texts by lines. The library `diff` finds the changes of each side. */
import type * as diff from 'diff';

/** Replaces the lines of the base from `start` to before `end`. */
interface Hunk {
  readonly start: number;
  end: number;
  readonly lines: string[];
  readonly isOurs: boolean;
}

/**
 * Bounds the time of a merge, which runs in the worker's main thread. If a side has added and removed more lines, all
 * from its first change to its last one count as changed.
 */
const EDITS_MAXIMUM = 1000;

/** `name` labels their side of a conflict. */
export function mergeLines(
  texts: readonly [ours: string, base: string, theirs: string],
  name: string,
): { readonly text: string; readonly isMarked: boolean } {
  const [ours = [], base = [], theirs = []] = texts.map(
    (text): string[] => text.match(/[^\n]*\n|[^\n]+/g) ?? [],
  );
  const hunks = [...findHunks(base, ours, true), ...findHunks(base, theirs, false)];
  let [text, done, isMarked] = ['', 0, false];
  for (const group of groupOverlapping(hunks.sort((one, other) => one.start - other.start))) {
    const [start, end] = [(group[0] as Hunk).start, Math.max(...group.map((hunk) => hunk.end))];
    const [our = '', their = ''] = [true, false].map((side) =>
      applyHunks(
        base,
        group.filter(({ isOurs }) => isOurs === side),
        start,
        end,
      ),
    );
    const isConflict = group.length > 1 && our !== their;
    text += base.slice(done, start).join('');
    if (isConflict) text += `<<<<<<< workspace\n${endLine(our)}=======\n${endLine(their)}>>>>>>> ${name}\n`;
    else text += group[0]?.isOurs ? our : their;
    [done, isMarked] = [end, isMarked || isConflict];
  }
  return { text: text + base.slice(done).join(''), isMarked };
}

function findHunks(base: string[], side: string[], isOurs: boolean): Hunk[] {
  const { diffArrays } = require('diff') as typeof diff;
  const shorter = Math.min(base.length, side.length);
  let [head, tail] = [0, 0];
  while (head < shorter && base[head] === side[head]) head += 1;
  while (head + tail < shorter && base.at(-1 - tail) === side.at(-1 - tail)) tail += 1;
  const [before, after] = [base.slice(head, base.length - tail), side.slice(head, side.length - tail)];
  const parts = diffArrays(before, after, { maxEditLength: EDITS_MAXIMUM });
  if (parts === undefined) return [{ start: head, end: head + before.length, lines: after, isOurs }];
  const hunks: Hunk[] = [];
  let at = head;
  for (const { added, removed, value } of parts) {
    if ((added || removed) && hunks.at(-1)?.end !== at) hunks.push({ start: at, end: at, lines: [], isOurs });
    if (!added) at += value.length;
    if (added) hunks.at(-1)?.lines.push(...value);
    if (removed) (hunks.at(-1) as Hunk).end = at;
  }
  return hunks;
}

/** Hunks that touch also overlap if one of them adds lines, since both sides may have added the same ones. */
function groupOverlapping(hunks: readonly Hunk[]): Hunk[][] {
  const grows = ({ start, end, lines }: Hunk): boolean => lines.length > end - start;
  const groups: Hunk[][] = [];
  for (const hunk of hunks) {
    const overlaps = (one: Hunk): boolean =>
      hunk.start < one.end || (hunk.start === one.end && (grows(one) || grows(hunk)));
    if (groups.at(-1)?.some(overlaps)) groups.at(-1)?.push(hunk);
    else groups.push([hunk]);
  }
  return groups;
}

/** Returns the text of one side for the lines of the base from `start` to before `end`. */
function applyHunks(base: readonly string[], hunks: readonly Hunk[], start: number, end: number): string {
  let [text, at] = ['', start];
  for (const hunk of hunks)
    [text, at] = [text + base.slice(at, hunk.start).join('') + hunk.lines.join(''), hunk.end];
  return text + base.slice(at, end).join('');
}

function endLine(text: string): string {
  return text === '' || text.endsWith('\n') ? text : `${text}\n`;
}
