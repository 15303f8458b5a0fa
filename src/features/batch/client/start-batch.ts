/** Stores the rows of a batch, and starts or continues it. */
import { isDeepStrictEqual } from 'node:util';
import type { Client } from '@temporalio/client';
import { type BatchInput, type BatchWork, addByAgent, batchRoot, workKey, undoneRecord } from '../core/batch';
import { type Budget, taskBudget } from '../../../core/budget/budget';
import { failureInfo } from '../../../core/errors/failure-info';
import { CadreError } from '../../../core/errors/failures';
import { RETRY_FOLLOWS_SIGNAL, ROW_CHANGED_SIGNAL, taskQueue } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { ArtifactReference } from '../../../core/values/stored';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { readRanges } from '../storage/stored-range';
import { warnOfIgnored } from '../../../util/warn-of-options';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { livePollers, parseIdentity } from '../../../client/deployment/queue';
import { BatchHandle } from './batch-handle';
import { type BatchClient, type KnownBatch, BatchIndex, hashOwner, ownerOfBatch } from './batch-index';
import { type BatchOptions, checkedOptions } from './batch-options';
import { isPause, pauseAfter } from './batch-pause';
import { BatchReader } from './batch-reader';
import type { BatchStart } from './batch-start';
import { errorOfRun, inputOfRun, startRun } from './batch-workflow';
import { type FoundBatch, findBatch } from './find-batch';
import { RecentBatches } from './recent-batches';
import type { TaskView } from './row-meanings';
import { RowOrder } from './row-order';
import { refuseLostRows } from './refuse-lost-rows';
import { storeJson } from './stored-rows';
import { updateRows } from './update-rows';
import { scopeOf } from '../../../core/task/task-scope';
import { Upload } from '../../../storage/copies/upload';
import { AT_ONCE, resolveAtOnce } from '../../../core/task/rows';
import { findCommonTeam, hasOtherTeam } from '../../../core/team/same-team';
import { type RowOptions, givenRanges } from './given-rows';

/** The caller's part in the start of a batch. */
export interface StartContext {
  ignored(
    option: Exclude<keyof BatchOptions, keyof BatchWork | keyof RowOptions | 'id'>,
    reason: string,
  ): void;
  /** Called before any row starts. */
  starts(start: BatchStart): void;
  /** Called if the start must wait for the end of the current run. */
  waits?(id: string, reason: 'retry' | 'update' | 'stop'): void;
  /** Hash of the agents and tasks. Default: that of the running workers. */
  readonly team?: string | undefined;
  readonly task?: TaskView | undefined;
  /** Present if workers must refuse the rows that can write. */
  readonly readOnly?: BatchInput['readOnly'];
}

/** The part of a found batch that a start needs. */
type BatchToStart = Omit<FoundBatch, 'inputs' | 'columns' | 'place'>;

/** The next run of a batch, or its last run if it needs no other. */
interface NextRun extends Pick<BatchStart, 'kind' | 'changes'> {
  readonly input: BatchInput;
  readonly isNeeded: boolean;
}

/** Stores the rows and starts the batch, unless it runs already. Throws InputInvalid and InputTooLarge before it starts. */
export async function startBatch(client: BatchClient, given: BatchOptions): Promise<BatchHandle> {
  const options = checkedOptions(given);
  return startFound(client, await findBatch(client, options), options, {
    ignored: (option, reason) => warnOfIgnored('client.batch', options, [option], reason),
    starts({ warnings }) {
      for (const warning of warnings) process.emitWarning(warning, { code: 'CADRE_BATCH' });
    },
  });
}

export async function startFound(
  client: BatchClient,
  found: BatchToStart,
  options: BatchOptions,
  context: StartContext,
): Promise<BatchHandle> {
  const { temporal, cadre, artifacts } = client;
  const { id, known } = found;
  const undone = known && (await artifacts.recall(undoneRecord(batchRoot(id, known.input))));
  if (undone !== undefined)
    throw new CadreError(
      'TaskExists',
      `The batch "${id}" was undone. To run its rows again, choose another id`,
    );
  if (known?.input.mapped !== undefined)
    throw new CadreError(
      'TaskExists',
      `The batch "${id}" is a step of the task ${known.input.mapped.by}: choose another id`,
    );
  // A store that was restored from a backup may have lost the ranges.
  if (known?.input.firstGiven?.artifact === found.rows.ranges.artifact) await storeOwnedRanges(client, found);
  const team = context.team ?? (await teamOfWorkers(client));
  const next: NextRun =
    known === undefined
      ? await firstRun(client, found, options)
      : await nextRun(client, found, known, options, context);
  const limited = known === undefined ? options : keepLimits(options, known.input);
  const wanted = next.isNeeded
    ? withReadOnly(await withOptions(client, id, withRepeats(next.input, found), limited, team), context)
    : next.input;
  const outdated = wanted.updated?.changes.outdated
    ? (await RowOrder.read(artifacts, wanted, await readRanges(artifacts, wanted))).outdatedRows()
    : [];
  const start = { ...describeStart(found, { ...next, input: wanted }, options, team), outdated };
  context.starts(start);
  const recent = found.isCompared ? await RecentBatches.open(client) : undefined;
  const run = {
    workflowId: id,
    taskQueue: taskQueue(cadre),
    workflowIdReusePolicy: known === undefined ? 'REJECT_DUPLICATE' : 'ALLOW_DUPLICATE',
  } as const;
  // Another client may have been first, also with a whole generation.
  const isCurrent =
    known === undefined || ((await inputOfRun(temporal, id)) ?? known.input).retries === known.input.retries;
  const isStarted = next.isNeeded && isCurrent && (await startRun(temporal, run, wanted));
  // Another team may have taken the id since the search.
  const hasLostRace = next.isNeeded && !isStarted;
  if (hasLostRace) await new BatchIndex(client).requireOwn(id);
  const input = isStarted ? wanted : await inputOfRun(temporal, id);
  const isSameBatch =
    input !== undefined && workKey(input) === workKey(wanted) && givenRanges(input) === givenRanges(wanted);
  if (!isSameBatch) {
    throw new CadreError(
      'TaskExists',
      `"${id}" exists, with another task, context or tenant, or other rows: choose another id`,
    );
  }
  await new BatchIndex(client).add(id, input, found.names);
  await recent?.add({ id, input });
  warnOfOptions(id, { ...next, input, isNeeded: isStarted }, limited, context);
  return new BatchHandle(temporal, artifacts, id, input, start);
}

/** Asks a running batch to stop if its rows are about to change, so that it starts no further row with an old input. */
export async function stopForUpdate(
  { temporal }: BatchClient,
  { id, known, update }: BatchToStart,
): Promise<void> {
  if (update === undefined || known?.state !== 'running') return;
  await temporal.workflow.getHandle(id).cancel().catch(unlessNotFound);
}

async function firstRun(client: BatchClient, found: BatchToStart, options: BatchOptions): Promise<NextRun> {
  const { rows } = found;
  const owned = { ...rows, ranges: await storeOwnedRanges(client, found), firstGiven: rows.ranges };
  return {
    kind: 'new',
    isNeeded: true,
    input: { version: 2, task: options.task, atOnce: AT_ONCE, ...scopeOf(options), ...owned },
  };
}

/** Adds the owner to the ranges. The root derives from their hash, so workers of all versions compute the same root. */
async function storeOwnedRanges(client: BatchClient, { id, rows }: BatchToStart): Promise<ArtifactReference> {
  const owner = hashOwner(client);
  const owned = (await readRanges(client.artifacts, rows)).map((range) => ({ ...range, owner }));
  const upload = new Upload(client.artifacts);
  const ranges = await storeJson(upload, owned);
  await upload.commit(ownerOfBatch(client, id));
  return ranges;
}

async function nextRun(
  client: BatchClient,
  found: BatchToStart,
  { id, input, state }: KnownBatch,
  options: BatchOptions,
  context: StartContext,
): Promise<NextRun> {
  const { temporal } = client;
  const { update } = found;
  const { retryFailed = false, rerunChanged = false } = options;
  await stopForUpdate(client, found);
  if (state === 'running' && update === undefined) {
    await temporal.workflow
      .getHandle(id)
      .signal(retryFailed ? RETRY_FOLLOWS_SIGNAL : ROW_CHANGED_SIGNAL)
      .catch(unlessNotFound);
    if (!retryFailed) return { kind: 'continued', input, isNeeded: false };
  }
  if (state === 'running') context.waits?.(id, update ? 'update' : 'retry');
  if (state === 'stopping') context.waits?.(id, 'stop');
  const hasHistory = state !== 'expired';
  // Waits for the end of a run that is still open.
  const cause = hasHistory ? await errorOfRun(temporal, id) : undefined;
  const isComplete = hasHistory && cause === undefined;
  const hasStopped = cause !== undefined;
  const reader = readerOf(client, id, input);
  const startsAgain = !isComplete || retryFailed || update !== undefined;
  if (startsAgain && hasHistory) await refuseLostRows(client, { id, input }, reader, cause);
  if (update === undefined) {
    if (isComplete && !retryFailed) return { kind: 'done', input, isNeeded: false };
    const wasRetry = input.retries !== undefined && !input.keepsFailed;
    // A retry that has stopped halfway continues in the same generation.
    const isStoppedRetry = hasStopped && wasRetry;
    if (!retryFailed || isStoppedRetry) return { kind: 'continued', input, isNeeded: true };
    // A waiting retry must not override a cancellation or a budget.
    const hasJustStopped = state === 'running' && !isPause(input, failureInfo(cause));
    const mustFinishFirst = input.version === 1 || hasJustStopped;
    if (hasStopped && mustFinishFirst) {
      throw new CadreError(
        'InputInvalid',
        'The batch has not finished: run it to its end before its failed rows run again',
        { cause },
      );
    }
  }
  const { keepsFailed: _keepsFailed, ...rest } = input;
  const generation: BatchInput = {
    ...rest,
    retries: (input.retries ?? 0) + 1,
    usageBefore: addByAgent(input.usageBefore ?? {}, (await reader.totals()).usage),
    ...(retryFailed ? {} : { keepsFailed: true }),
  };
  if (update === undefined) return { kind: 'continued', input: generation, isNeeded: true };
  const upload = new Upload(client.artifacts);
  const updated = await updateRows(upload, reader, generation, update, {
    id,
    rerunChanged,
    task: context.task,
  });
  await upload.commit(ownerOfBatch(client, id));
  return { kind: 'continued', input: updated, isNeeded: true, changes: updated.updated.changes };
}

/** Adds the limits of the previous run that `options` does not change. */
function keepLimits(options: BatchOptions, before: BatchInput): BatchOptions {
  const atOnce = options.atOnce ?? (before.hasDefaultAtOnce ? undefined : before.atOnce);
  const budget = before.budget && { ...before.budget.given, ...options.budget };
  return { ...options, ...omitUndefined({ atOnce, budget }) };
}

/** Replaces the options of the previous run. */
async function withOptions(
  client: BatchClient,
  id: string,
  before: BatchInput,
  { atOnce, budget, limit }: BatchOptions,
  team: string | undefined,
): Promise<BatchInput> {
  const { budget: _budget, pause: _pause, undo: _undo, hasDefaultAtOnce: _isDefault, ...input } = before;
  const pause = limit === undefined ? undefined : await pauseAfter(readerOf(client, id, input), limit);
  const teams = team === undefined ? input.teams : [...new Set([...(input.teams ?? []), team])];
  return {
    ...input,
    ...resolveAtOnce(atOnce),
    ...budgetOf(batchRoot(id, input), budget, before),
    ...omitUndefined({ pause, teams }),
  };
}

function withRepeats(before: BatchInput, { repeats }: BatchToStart): BatchInput {
  if (repeats === undefined) return before;
  const { repeats: _earlier, ...input } = before;
  return repeats.length === 0 ? input : { ...input, repeats };
}

function withReadOnly({ readOnly: _before, ...input }: BatchInput, { readOnly }: StartContext): BatchInput {
  return { ...input, ...omitUndefined({ readOnly }) };
}

function describeStart(
  { id, known, earlier, warnings }: BatchToStart,
  { kind, input, changes }: NextRun,
  options: BatchOptions,
  team: string | undefined,
): Omit<BatchStart, 'outdated'> {
  const agentsChanged = hasOtherTeam(known?.input.teams, team);
  const limit = options.limit === undefined ? undefined : input.pause?.limit;
  return {
    id,
    kind,
    rows: input.rowCount,
    warnings,
    ...omitUndefined({ agentsChanged, earlier, changes, limit }),
  };
}

function warnOfOptions(
  id: string,
  { kind, input, isNeeded }: NextRun,
  options: BatchOptions,
  context: StartContext,
): void {
  if (isNeeded) return;
  const why = (setting: string): string =>
    kind === 'done'
      ? `the batch ${id} has completed. To run its rows again, choose another id`
      : `the batch ${id} already runs with ${setting}. Stop it with \`cadre cancel ${id}\`, then start it again`;
  const { atOnce, budget, limit } = options;
  if (atOnce !== undefined && (atOnce !== input.atOnce || input.hasDefaultAtOnce))
    context.ignored(
      'atOnce',
      why(`${input.hasDefaultAtOnce ? 'the default number of rows' : input.atOnce} at once`),
    );
  if (
    budget !== undefined &&
    !isDeepStrictEqual(omitUndefined(budget), omitUndefined(input.budget?.given ?? {}))
  )
    context.ignored('budget', why(input.budget ? 'another budget' : 'no budget'));
  if (limit !== undefined && limit !== input.pause?.limit)
    context.ignored('limit', why(input.pause ? 'another limit' : 'no limit'));
}

/** Returns undefined if no worker runs, or if the workers have different agents. */
async function teamOfWorkers({ temporal, cadre }: BatchClient): Promise<string | undefined> {
  // The time-skipping test server does not list pollers.
  const pollers = await livePollers(temporal, taskQueue(cadre)).catch(() => []);
  return findCommonTeam(pollers.map(({ identity }) => parseIdentity(identity)?.team));
}

function readerOf({ temporal, artifacts }: BatchClient, id: string, input: BatchInput): BatchReader {
  return new BatchReader(temporal, artifacts, batchRoot(id, input), input);
}

/** Returns a batch that was started before; undefined if there is none with that id. Needs no worker. */
export async function openBatch(
  { temporal, artifacts }: { temporal: Client; artifacts: ArtifactStore },
  id: string,
): Promise<BatchHandle | undefined> {
  const input = await inputOfRun(temporal, id);
  return input && new BatchHandle(temporal, artifacts, id, input);
}

/** Limits with the highest revision count, so a batch that continues with a larger budget gets it. */
function budgetOf(root: string, given: Budget | undefined, earlier?: BatchInput): Pick<BatchInput, 'budget'> {
  if (given === undefined) return {};
  const now = Date.now();
  const revision = Math.max(Math.floor(now / 1000), (earlier?.budget?.lines[0]?.revision ?? 0) + 1);
  const { lines = [], until, depth } = taskBudget(root, now, { budget: given, revision }) ?? {};
  return { budget: { given, lines, ...omitUndefined({ until, depth }) } };
}
