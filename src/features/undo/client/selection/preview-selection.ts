/** Makes and stores the list of an undo by selection. */
import type { SelectionSource } from '../../../../client/listing/select-tasks';
import { originalId } from '../../../../core/naming/names';
import { omitUndefined } from '../../../../core/values/omit-undefined';
import type { FixedSelection, TaskSelection } from '../../../../core/task/selection';
import { isTurn } from '../../../../core/thread/turn-of-task';
import { JobList } from '../../../../storage/thread/job-list';
import { Transcript, TurnRecords } from '../../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../../util/map-concurrently';
import { Tally, type UndoItem } from '../../core/preview';
import {
  type LeftRun,
  type PreviewWithEffects,
  type SelectedRun,
  type UndoWarning,
  selectionUndoId,
} from '../../core/selection-undo';
import { type RunEffects, listRunEffects, listStaying, toRow } from '../effects/list-rows';
import { checkWorkers } from './check-workers';
import { findCallers } from './find-callers';
import { orderRuns } from './order-runs';
import { type StoredPreview, makeToken, requireSelection } from './preview-records';
import { type RunPreview, previewRun } from './preview-run';
import { warnOfRange } from './range-warnings';
import { READS_AT_ONCE } from './run-undo';
import { type UndoClient, UndoRecords } from './undo-records';
import { warnOfLosses } from './warn-of-losses';
import { readClock } from '../../../../client/clock';
import { withSharedReads } from '../../../../client/task/shared-reads';

/** `before`: the number of earlier turns in its thread. */
type SelectedTurn = { readonly run: SelectedRun; readonly before: number };

/** The runs of a preview, and what is known about it before they are read. */
export interface PreviewRequest {
  readonly selection: FixedSelection;
  readonly given: StoredPreview<unknown>['given'];
  readonly selected: readonly SelectedRun[];
  /** Runs that are left alone without being read. */
  readonly left?: readonly LeftRun[];
  /** The staying effects of `left`, for the totals. */
  readonly stays?: RunPreview['stays'];
  readonly warnings?: readonly UndoWarning[];
  /** The token of the first preview, if this one narrows it. */
  readonly narrows?: string;
}

/** Throws InputInvalid, InputTooLarge. */
export async function previewSelection(
  source: UndoClient & SelectionSource,
  given: TaskSelection,
): Promise<PreviewWithEffects> {
  const selection = requireSelection('undo', given, await readClock(source.temporal));
  const { selected, unreadable } = await findCallers(source, selection);
  const warnings = await warnOfRange(source, selection, selected);
  return buildPreview(source, { selection, given, selected, left: unreadable, warnings });
}

/** Reads the runs, and stores their list without the contents of its rows. */
export async function buildPreview(source: UndoClient, request: PreviewRequest): Promise<PreviewWithEffects> {
  const client = { temporal: source.temporal, artifacts: source.artifacts, cadre: source.cadre };
  const { selection, given, narrows } = request;
  // The runs of a stored preview have more fields.
  const selected = request.selected.map(({ id, called, onlyAsCaller }) => ({
    id,
    ...omitUndefined({ called, onlyAsCaller }),
  }));
  const { runs, laterTurns } = await previewAll(client, selected);
  const previews = runs.map(({ preview }) => preview);
  const effects = new Map(runs.map((one) => [one.preview.run.id, one.effects]));
  const undoable = previews.filter((one) => one.kind === 'undoable').sort((a, b) => b.at - a.at);
  const ids = new Set(undoable.map(({ run }) => run.id));
  const withRows = <Run extends SelectedRun>(run: Run): Run => {
    const rows = effects.get(run.id)?.effects.map(({ key, fate }) => [key, fate] as const);
    return rows?.length ? { ...run, rows } : run;
  };
  const list = {
    selection,
    runs: orderRuns(undoable).map(withRows),
    undoes: sumByName(undoable.flatMap(({ undoes }) => undoes)),
    stays: sumByName([
      ...previews.flatMap((one) => listStaying(one, effects.get(one.run.id)?.effects)),
      ...(request.stays ?? []),
    ]),
    left: [
      ...previews.flatMap((one) => (one.kind === 'left' ? withRows(one.run) : [])),
      ...(request.left ?? []),
    ],
    laterTurns,
    forks: [...new Set(undoable.flatMap(({ forks }) => forks))].filter((fork) => !ids.has(fork)),
    ...omitUndefined({ narrows }),
  };
  const warnings: UndoWarning[] = [...(request.warnings ?? []), ...warnOfUnreadEffects(effects)];
  warnings.push(...(await warnOfLosses(client, selection, previews)));
  // A message may depend on the clock.
  const token = makeToken(client, [list, warnings.map(({ kind, run }) => [kind, run])]);
  warnings.push(...(await checkWorkers(client, list)));
  const preview = { id: selectionUndoId(token), token, ...list, warnings };
  await new UndoRecords(client, token).writePreview({
    preview,
    given: { since: given.since, until: given.until },
  });
  const rows = [...list.runs, ...list.left].flatMap(
    ({ id }) => effects.get(id)?.effects.map((effect) => toRow(narrows ?? token, id, effect)) ?? [],
  );
  return { ...preview, effects: rows };
}

function warnOfUnreadEffects(effects: ReadonlyMap<string, RunEffects>): UndoWarning[] {
  return [...effects].flatMap(([run, { failure }]) =>
    failure === undefined
      ? []
      : {
          kind: 'unreadEffects',
          run,
          message: `The effects of ${run} could not be read (${failure}), so its rows are incomplete`,
        },
  );
}

interface ReadRun {
  readonly preview: RunPreview;
  readonly effects: RunEffects;
}

interface Previews {
  readonly runs: ReadRun[];
  readonly laterTurns: string[];
}

/** Makes the preview and the rows of a run from the same reads. */
async function readRun(
  client: UndoClient,
  makePreview: (reader: UndoClient) => Promise<RunPreview>,
): Promise<ReadRun> {
  const reader = { ...client, temporal: withSharedReads(client.temporal) };
  const preview = await makePreview(reader);
  return { preview, effects: await listRunEffects(reader, preview) };
}

async function previewAll(client: UndoClient, selected: readonly SelectedRun[]): Promise<Previews> {
  const starts = await mapConcurrently(selected, READS_AT_ONCE, async (run) => {
    const start = isTurn(run.id) ? await new TurnRecords(client.artifacts, run.id).start.read() : undefined;
    return start?.kind === 'started' ? { run, key: start.key, before: start.state.ended } : { run };
  });
  const threads = new Map<string, SelectedTurn[]>();
  for (const turn of starts)
    if (turn.key !== undefined) threads.set(turn.key, [...(threads.get(turn.key) ?? []), turn]);
  const others = starts.filter(({ key }) => key === undefined);
  const ofOthers = await mapConcurrently(others, READS_AT_ONCE, ({ run }) =>
    readRun(client, (reader) => previewRun(reader, run)),
  );
  const ofThreads = await mapConcurrently([...threads], READS_AT_ONCE, ([key, turns]) =>
    previewThread(client, key, turns),
  );
  return {
    runs: [...ofOthers, ...ofThreads.flatMap(({ runs }) => runs)],
    laterTurns: ofThreads.flatMap(({ laterTurns }) => laterTurns),
  };
}

/** Goes from the newest turn to the oldest, because the files of a turn are restored only after those of later ones. */
async function previewThread(
  client: UndoClient,
  key: string,
  turns: readonly SelectedTurn[],
): Promise<Previews> {
  const jobs = await new JobList(client.artifacts, key).read();
  const transcript = new Transcript(client.artifacts, key);
  const owner = await transcript.owner.read();
  const undoneFirst = new Set<string>();
  let oldest: { before: number; at: number } | undefined;
  const previewTurn = async (reader: UndoClient, { run, before }: SelectedTurn): Promise<RunPreview> => {
    const own = jobs.filter(({ turn }) => originalId(turn) === run.id).map(({ id }) => id);
    const preview = await previewRun({ ...reader, undoneFirst }, run, own);
    if (preview.kind === 'left') return preview;
    // The order of the transcript counts, even if an older turn was resumed later.
    oldest = { before, at: Math.min(preview.at, oldest?.at ?? Infinity) };
    undoneFirst.add(run.id);
    const owners = preview.owners.concat(owner ?? []);
    return { ...preview, at: oldest.at, owners, keys: new Map(preview.keys).set(key, before) };
  };
  const runs: ReadRun[] = [];
  for (const turn of turns.toSorted((a, b) => b.before - a.before))
    runs.push(await readRun(client, (reader) => previewTurn(reader, turn)));
  if (oldest === undefined) return { runs, laterTurns: [] };
  const entries = await transcript.readEntries(oldest.before, (await transcript.state(oldest.before)).ended);
  const gone = new Set([...undoneFirst, ...(await transcript.readUndone(0))]);
  return { runs, laterTurns: entries.map(({ turn }) => turn).filter((turn) => !gone.has(turn)) };
}

function sumByName<Item extends UndoItem>(items: readonly Item[]): Item[] {
  return new Tally<Item>().add(items.map(({ step: _step, ...item }) => item as Item)).list();
}
