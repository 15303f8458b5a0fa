/** Narrows a preview to the runs whose rows were kept. It never adds a run. */
import type { SelectionSource } from '../../../../client/listing/select-tasks';
import { countOf } from '../../../../core/text/count-of';
import { CadreError, inputInvalid } from '../../../../core/errors/failures';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import { oneLine } from '../../../../core/text/one-line';
import type { TaskSelection } from '../../../../core/task/selection';
import { firstFew } from '../../../../util/first-few';
import {
  type EffectRow,
  type RunRows,
  effectId,
  isUndone,
  outcomeOf,
  parseEffectId,
} from '../../core/effect-rows';
import type {
  LeftRun,
  PreviewWithEffects,
  RunToUndo,
  SelectedRun,
  SelectionUndoPreview,
  UndoWarning,
} from '../../core/selection-undo';
import { readStoredRows } from '../effects/list-rows';
import { type StoredPreview, requireSelection } from './preview-records';
import { type PreviewRequest, buildPreview, previewSelection } from './preview-selection';
import { RANGE_WARNINGS } from './range-warnings';
import { type UndoClient, UndoRecords } from './undo-records';
import { readClock } from '../../../../client/clock';

export interface PreviewUndoOptions {
  /** The ids of the `effects` to keep, from an earlier preview of this selection. A run that lacks one of its ids is left out. */
  readonly only?: readonly string[] | undefined;
  /** With `only`: takes each run that has at least one of its ids there, with all its effects. Default: false. */
  readonly wholeRuns?: boolean | undefined;
}

export const NO_ROWS: UndoWarning = { kind: 'noRows', message: 'No row was kept, so nothing is undone' };

/** Throws InputInvalid, InputTooLarge. */
export async function previewUndo(
  client: UndoClient & SelectionSource,
  given: TaskSelection,
  options: PreviewUndoOptions = {},
): Promise<PreviewWithEffects> {
  const isUnknown = (name: string): boolean => name !== 'only' && name !== 'wholeRuns';
  // An ignored option would undo more than the caller wants.
  if (typeof options !== 'object' || options === null || Object.keys(options).some(isUnknown))
    throw inputInvalid('the options of `previewUndo`', 'an object such as `{ only: ids }`', options);
  const { only, wholeRuns = false } = options;
  if (typeof wholeRuns !== 'boolean') throw inputInvalid('`wholeRuns`', 'true or false', wholeRuns);
  if (only !== undefined) return narrowPreview(client, given, only, { wholeRuns });
  if (wholeRuns)
    throw new CadreError('InputInvalid', '`wholeRuns` needs `only`. Pass the ids of the wrong rows there');
  return previewSelection(client, given);
}

/** `given` may be empty, because the ids identify their preview. `token` must be that preview's, or of one that narrows it. */
export async function narrowPreview(
  client: UndoClient,
  given: TaskSelection,
  ids: readonly string[],
  { token, wholeRuns }: { readonly token?: string | undefined; readonly wholeRuns: boolean },
): Promise<PreviewWithEffects> {
  const { origin, keys } = parseIds(ids);
  const narrows = token === undefined ? origin : await findFirstToken(client, token, origin);
  if (narrows === undefined) {
    const selection = requireSelection('undo', given, await readClock(client.temporal));
    return buildPreview(client, { selection, given, selected: [], warnings: [NO_ROWS] });
  }
  const stored = await readFirst(client, narrows, given);
  const first = stored.preview;
  refuseUnknown(first, keys);
  // A deleted run has no rows.
  const runs = first.runs.filter(({ rows = [] }) => rows.length > 0);
  const isKept = (run: RunToUndo): boolean =>
    wholeRuns ? hasKeptRow(run, keys) : listRemoved(run, keys).length === 0;
  const kept = runs.filter(isKept);
  const leftOut = runs.filter((run) => !isKept(run));
  const left = first.left.map(({ rows = [], ...run }) => ({
    ...run,
    rows: rows.filter(([key]) => keys.has(key)),
  }));
  const rows = await readStoredRows(client, { ...first, runs: [], left }, 0, Infinity);
  const preview = await buildUnchanged(client, kept, {
    selection: first.selection,
    given: stored.given,
    narrows,
    left: [...listLeftOut(leftOut, keys), ...left],
    stays: rows.flatMap((row) => countStaying(row, first)),
    warnings: [
      ...(first.warnings ?? []).filter(({ kind }) => RANGE_WARNINGS.includes(kind)),
      ...(keys.size === 0 ? [NO_ROWS] : warnOfRemovals(first, leftOut, keys)),
      ...offerWholeRuns(leftOut, keys),
      ...warnOfIncluded(kept, keys),
    ],
  });
  return { ...preview, effects: [...preview.effects, ...rows] };
}

/** `origin`: the token of the first preview. It is undefined if there are no ids. */
function parseIds(ids: unknown): { origin: string | undefined; keys: ReadonlySet<string> } {
  if (!Array.isArray(ids)) throw inputInvalid('`only`', 'an array with ids from `effects`', ids);
  const parsed = ids.map((id: unknown) => {
    const parts = typeof id === 'string' ? parseEffectId(id) : undefined;
    if (parts === undefined) throw unknownIds([oneLine(JSON.stringify(id) ?? 'undefined', 60)]);
    return parts;
  });
  const tokens = [...new Set(parsed.map(({ token }) => token))];
  if (tokens.length > 1)
    throw new CadreError(
      'InputInvalid',
      `Expected the rows of one preview, got ids of ${tokens.length} previews: ${firstFew(tokens)}. An id is unknown to all other previews, so keep the rows of one`,
    );
  return { origin: tokens[0], keys: new Set(parsed.map(({ key }) => key)) };
}

async function findFirstToken(
  client: UndoClient,
  token: string,
  origin: string | undefined,
): Promise<string> {
  const first = (await new UndoRecords(client, token).readPreview())?.preview.narrows ?? token;
  if (origin === undefined || origin === first) return first;
  throw new CadreError(
    'InputInvalid',
    `The rows belong to the preview ${origin}, but --token is ${token}. Leave out --token, or pass the rows of that preview`,
  );
}

async function readFirst(
  client: UndoClient,
  token: string,
  given: TaskSelection,
): Promise<StoredPreview<SelectionUndoPreview>> {
  const records = new UndoRecords(client, token);
  const stored = await records.readPreview();
  if (stored === undefined)
    throw new CadreError(
      'InputInvalid',
      `The ids of the rows are unknown: the team "${client.cadre}" in namespace "${client.temporal.options.namespace}" has no preview ${token} in this artifact store. Make a new preview with \`cadre undo --out\`, and delete rows from its file`,
    );
  if (Object.values(given ?? {}).some((value) => value !== undefined)) await records.readShown(given, 'undo');
  return stored;
}

function refuseUnknown({ token, runs, left }: SelectionUndoPreview, keys: ReadonlySet<string>): void {
  const known = new Set([...runs, ...left].flatMap(({ rows = [] }) => rows.map(([key]) => key)));
  const unknown = [...keys].filter((key) => !known.has(key));
  if (unknown.length > 0) throw unknownIds(unknown.map((key) => effectId(token, key)));
}

function unknownIds(ids: readonly string[]): CadreError {
  return new CadreError(
    'InputInvalid',
    `The first preview has no row with ${ids.length === 1 ? 'this unknown id' : 'these unknown ids'}: ${firstFew(ids)}. An id was changed, or its task has been deleted. Restore the id, or delete its row`,
  );
}

/** Returns the item under which the first preview has counted a row without `compensate`. */
function countStaying(
  { tool, reason }: EffectRow,
  first: SelectionUndoPreview,
): SelectionUndoPreview['stays'] {
  if (reason !== outcomeOf('noCompensate').reason) return [];
  const item = first.stays.find(({ name, subject }) => name === tool && subject === undefined);
  return item === undefined ? [] : [{ ...item, count: 1 }];
}

function listRemoved({ rows = [] }: SelectedRun, keys: ReadonlySet<string>): RunRows {
  return rows.filter(([key]) => !keys.has(key));
}

function hasKeptRow({ rows = [] }: SelectedRun, keys: ReadonlySet<string>): boolean {
  return rows.some(([key]) => keys.has(key));
}

/** Runs with kept rows come first, because a terminal shows only the start of the list. */
function listLeftOut(runs: readonly RunToUndo[], keys: ReadonlySet<string>): LeftRun[] {
  const isWhole = (run: RunToUndo): boolean => listRemoved(run, keys).length === run.rows?.length;
  return runs
    .toSorted((a, b) => Number(isWhole(a)) - Number(isWhole(b)))
    .map((run): LeftRun => {
      const all = run.rows?.length ?? 0;
      const share = all === 1 ? 'its row' : `${listRemoved(run, keys).length} of ${all} rows`;
      return { ...leave(run, `it is left out, because you have removed ${share}`), hasRemovedRows: true };
    });
}

function warnOfRemovals(
  first: SelectionUndoPreview,
  leftOut: readonly RunToUndo[],
  keys: ReadonlySet<string>,
): UndoWarning[] {
  if (first.runs.every((run) => listRemoved(run, keys).length === 0)) {
    const message = first.left.some((run) => listRemoved(run, keys).length > 0)
      ? 'Nothing was removed from the undo: the removed rows belong to runs that are left alone anyway'
      : 'Nothing was removed, so this undoes as much as the first preview. A filter only hides rows: delete them, and save the file';
    return [{ kind: 'nothingRemoved', message }];
  }
  const split = leftOut.filter(({ rows = [] }) =>
    rows.some(([key, fate]) => keys.has(key) && isUndone(fate)),
  );
  const losesUndoneRow = (run: RunToUndo): boolean =>
    listRemoved(run, keys).some(([, fate]) => isUndone(fate));
  const warn = (kind: string, runs: readonly RunToUndo[], cause: string, advice: string): UndoWarning[] => {
    const ids = firstFew(runs.map(({ id }) => id));
    const subject = `${countOf(runs.length, 'run')} ${runs.length === 1 ? 'is' : 'are'} left out`;
    return runs.length === 0 ? [] : [{ kind, message: `${subject} ${cause}: ${ids}. ${advice}` }];
  };
  return [
    ...warn(
      'partlyRemoved',
      split.filter(losesUndoneRow),
      'although you have kept some of the rows',
      'A run is undone as a whole, so the effects of those rows stay too',
    ),
    ...warn(
      'stayingRowRemoved',
      split.filter((run) => !losesUndoneRow(run)),
      'only because you have removed rows of effects that stay anyway',
      'Keep all rows of a run to undo it',
    ),
  ];
}

function offerWholeRuns(leftOut: readonly RunToUndo[], keys: ReadonlySet<string>): UndoWarning[] {
  const { length } = leftOut.filter((run) => hasKeptRow(run, keys));
  if (length === 0) return [];
  const message = `To undo every run that has a kept row, add \`--whole-runs\`, or \`wholeRuns: true\` in code. That adds ${countOf(length, 'run')} to the preview`;
  return [{ kind: 'wholeRunsAvailable', message }];
}

/** Warns of removed rows that are undone with their run. */
function warnOfIncluded(kept: readonly RunToUndo[], keys: ReadonlySet<string>): UndoWarning[] {
  const countIncluded = (run: RunToUndo): number =>
    listRemoved(run, keys).filter(([, fate]) => isUndone(fate)).length;
  const runs = kept.filter((run) => countIncluded(run) > 0);
  if (runs.length === 0) return [];
  const total = runs.reduce((sum, run) => sum + countIncluded(run), 0);
  const effects = `${countOf(total, 'effect')} whose ${total === 1 ? 'row' : 'rows'} you have removed`;
  const message = `The undo includes ${effects}, because it takes whole runs: ${firstFew(runs.map(({ id }) => id))}`;
  return [{ kind: 'removedRowsUndone', message }];
}

/** Leaves out each run that has done more work since the first preview. That can affect older turns, so it then starts again. */
async function buildUnchanged(
  client: UndoClient,
  selected: readonly RunToUndo[],
  request: Omit<PreviewRequest, 'selected'>,
): Promise<PreviewWithEffects> {
  const preview = await buildPreview(client, { ...request, selected });
  const before = new Map(selected.map((run) => [run.id, run]));
  const changed = preview.runs.filter((run) => hasNewWork(run, before.get(run.id)));
  if (changed.length === 0) return preview;
  const ids = new Set(changed.map(({ id }) => id));
  const message = 'it has changed since the first preview. Make a new preview to undo it';
  return buildUnchanged(
    client,
    selected.filter(({ id }) => !ids.has(id)),
    { ...request, left: [...changed.map((run) => leave(run, message)), ...(request.left ?? [])] },
  );
}

function hasNewWork(run: RunToUndo, before: RunToUndo | undefined): boolean {
  const listWork = ({ runId, jobs = [], rows = [] }: RunToUndo): string[] => [
    runId,
    ...jobs.map((job) => job.runId),
    ...rows.map(([key]) => key),
  ];
  const known = new Set(before && listWork(before));
  return listWork(run).some((one) => !known.has(one));
}

function leave({ id, called, onlyAsCaller }: SelectedRun, message: string): LeftRun {
  return { id, ...omitUndefined({ called, onlyAsCaller }), reason: 'refused', message };
}
