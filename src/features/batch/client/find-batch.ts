/** Stores the given rows, and finds the batch that they belong to. Starts nothing. */
import { realpath } from 'node:fs/promises';
import { type BatchInput, type RepeatedRow, batchId, workKey } from '../core/batch';
import { failureInfo } from '../../../core/errors/failure-info';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { type BatchClient, type KnownBatch, BatchIndex, hashOwner, ownerOfBatch } from './batch-index';
import { type BatchOptions, acceptsChanges } from './batch-options';
import { type GivenRows, sourceOf, storeGiven, givenRanges } from './given-rows';
import { findCompletedRows, findEqualRows } from './find-equal-rows';
import { refuseRepeatedRows } from './refuse-repeated-rows';
import { unlessMissing } from '../../../storage/copies/find-copy';
import { Upload } from '../../../storage/copies/upload';
import { findLegacyBatch } from './earlier-ids/find-legacy-batch';
import { findByContentId } from './earlier-ids/find-by-content-id';

export interface FoundBatch extends GivenRows {
  readonly id: string;
  /** Absent if the batch is new. */
  readonly known?: KnownBatch;
  /** Present if these rows replace those of the known batch. */
  readonly update?: GivenRows;
  /** Id of another batch of the same file. */
  readonly earlier?: string;
  /** Names under which later starts find the batch. */
  readonly names: readonly string[];
  /** Present if later batches of the task are compared with this one. */
  readonly isCompared?: boolean;
  /** Replaces {@link BatchInput.repeats}. Absent if the rows were not compared. */
  readonly repeats?: readonly RepeatedRow[];
}

/** Checks by a caller that has the definitions of the team. Otherwise a worker checks before the first row. */
export interface LocalChecks {
  /** Checks the fields of the rows. Returns warnings, or throws. */
  checkFields(): Promise<readonly string[]>;
  /** False if no agent of the team may write. */
  readonly mayWrite: boolean;
  refuseRepeatedWrite(row: RepeatedRow): void;
}

/** Returns the hash of the rows that a batch was given first. */
function firstRanges({ ranges, firstGiven, updated }: BatchInput): string {
  return (firstGiven ?? updated?.origin ?? ranges).artifact;
}

export async function findBatch(
  client: BatchClient,
  options: BatchOptions,
  checks?: LocalChecks,
): Promise<FoundBatch> {
  const upload = new Upload(client.artifacts);
  const found = await findWithUpload(client, upload, options, checks);
  const isChecked = mayRepeatRows(found, options);
  const repeats = isChecked ? await listRepeats(client, options, found, checks) : undefined;
  await upload.commit(ownerOfBatch(client, found.id));
  return { ...found, isCompared: true, ...omitUndefined({ repeats }) };
}

/** Returns true if this start may run rows that another batch has run. A new batch with an id is meant to. */
function mayRepeatRows({ known, update }: FoundBatch, { id, retryFailed }: BatchOptions): boolean {
  if (known === undefined) return id === undefined;
  return mayBeRefused(known) || update !== undefined || retryFailed === true;
}

/** A batch that a worker has refused is compared again, because its rows may have been corrected. */
function mayBeRefused({ input, state }: KnownBatch): boolean {
  return input.repeats !== undefined && state !== 'completed';
}

/** Returns the equal rows that a worker must check. */
async function listRepeats(
  client: BatchClient,
  options: BatchOptions,
  found: FoundBatch,
  checks: LocalChecks | undefined,
): Promise<RepeatedRow[]> {
  const repeats: RepeatedRow[] = [];
  if (checks?.mayWrite === false) return repeats;
  const { id, known } = found;
  // The start reports a batch whose rows the store has lost.
  const completed = known && (await findCompletedRows(client, found, known).catch(unlessMissing));
  const done = completed ?? new Set<number>();
  // Nothing shows yet whether the rows recur, so the id counts as it does for a new batch.
  if (known !== undefined && done.size === 0 && options.id !== undefined && !mayBeRefused(known))
    return repeats;
  for await (const row of findEqualRows(client, options, found, { id, done })) {
    if (checks === undefined) repeats.push(row);
    else checks.refuseRepeatedWrite(row);
  }
  return repeats;
}

async function findWithUpload(
  client: BatchClient,
  upload: Upload,
  options: BatchOptions,
  checks: LocalChecks | undefined,
): Promise<FoundBatch> {
  const { task } = options;
  const index = new BatchIndex(client);
  const asksForUpdate = options.update === true || options.rerunChanged === true;
  let given: GivenRows;
  try {
    const warnings = (await checks?.checkFields()) ?? [];
    given = await storeGiven(upload, await sourceOf(options, upload));
    given = { ...given, warnings: [...given.warnings, ...warnings] };
  } catch (error) {
    const { type, message } = failureInfo(error);
    const legacy =
      type === 'InputInvalid' && !asksForUpdate ? await findLegacyBatch(client, options) : undefined;
    if (legacy === undefined || legacy.known.state === 'completed') throw error;
    return { ...legacy, names: await nameOfFile(options), warnings: [...legacy.warnings, message] };
  }
  const work = { ...options, ranges: given.rows.ranges };
  // This was the default id up to 0.4.0.
  const contentId = batchId(work);
  const wantedId = options.id ?? batchId(work, hashOwner(client));
  let own = await index.requireOwn(wantedId);
  if (options.id === undefined) own ??= await findByContentId(client, contentId);
  const id = own?.id ?? wantedId;
  const file = await nameOfFile(options);
  const found = { ...given, id, names: file };
  const hasSameWork = (one?: KnownBatch): boolean =>
    one !== undefined && workKey(one.input) === workKey(options);
  const hasSameRows = (one?: KnownBatch): boolean =>
    one !== undefined && hasSameWork(one) && givenRanges(one.input) === givenRanges(given.rows);
  const ofFile = file[0] === undefined ? undefined : await index.byName(file[0]);
  const continued =
    options.id === undefined && acceptsChanges(options) && hasSameWork(ofFile) ? ofFile : undefined;
  // An updated batch is also listed under the content id of its new rows.
  const same = [own, options.id === undefined ? await index.byName(contentId) : undefined, continued].find(
    hasSameRows,
  );
  if (same !== undefined) {
    const reruns = options.rerunChanged && same.input.updated?.changes.outdated;
    return { ...found, id: same.id, known: same, ...(reruns ? { update: given } : {}) };
  }
  const legacy = await findLegacyBatch(client, options);
  if (legacy !== undefined && !asksForUpdate) return { ...legacy, names: file };
  const known = continued ?? own ?? legacy?.known;
  if (known !== undefined && hasSameWork(known) && acceptsChanges(options)) {
    checkUpdate(known, given);
    return {
      ...found,
      id: known.id,
      known,
      update: given,
      names: options.id === undefined ? [...file, contentId] : file,
    };
  }
  const hasSameOrigin =
    own !== undefined && hasSameWork(own) && firstRanges(own.input) === work.ranges.artifact;
  if (own !== undefined && (own.state !== 'expired' || hasSameOrigin)) {
    const problem = hasSameWork(own)
      ? 'other rows: continue it with --update (`update` in code), or'
      : `another ${own.input.task === task ? 'context or tenant: pass the same ones, or' : 'task:'}`;
    throw new CadreError('TaskExists', `The batch "${id}" exists with ${problem} choose another id`);
  }
  if (acceptsChanges(options)) throw nothingToContinue(options);
  if (options.id === undefined && file[0] !== undefined) await refuseRepeatedRows(client, file[0], given);
  return ofFile === undefined ? found : { ...found, earlier: ofFile.id };
}

/** After a renamed file or a misspelt id, a new batch would repeat all finished rows. */
function nothingToContinue({ id, task, update, rerunChanged }: BatchOptions): CadreError {
  const batch = id === undefined ? 'earlier batch of these rows' : `batch "${id}"`;
  const changed = rerunChanged ? '--rerun-changed' : '--retry-failed';
  return new CadreError(
    'InputInvalid',
    `Found no ${batch} with the task "${task}" to continue: name the earlier batch with --id, or leave out ${update ? '--update' : changed} to run all rows`,
  );
}

function checkUpdate({ id, input, state }: KnownBatch, { rows }: GivenRows): void {
  const formatOf = (fromTable?: true): string => (fromTable ? 'a table' : 'JSON or documents');
  if (input.fromTable !== rows.fromTable) {
    throw inputInvalid(
      `the rows that update ${id}`,
      `${formatOf(input.fromTable)}, as before`,
      formatOf(rows.fromTable),
    );
  }
  if (input.version === 1 && input.updated === undefined && state !== 'completed') {
    throw new CadreError(
      'InputInvalid',
      `An older release started the batch ${id}: run it to its end with the unchanged file, then update it`,
    );
  }
}

async function nameOfFile({ rows, sheet, ...work }: BatchOptions): Promise<[string] | []> {
  // A pipe has no real path.
  const path =
    typeof rows === 'string' && rows !== '-' ? await realpath(rows).catch(() => undefined) : undefined;
  if (path === undefined) return [];
  return [`${workKey(work)} ${path}${sheet === undefined ? '' : `\n${sheet}`}`];
}
