/** Starts and follows an undo by selection. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { unlessNotFound } from '../../../../client/connection/grpc-status';
import { describeWorkflow } from '../../../../client/task/shared-reads';
import { backoff } from '../../../../core/time/backoff';
import { CadreError, inputInvalid } from '../../../../core/errors/failures';
import { UNDO_SELECTION_WORKFLOW, taskQueue } from '../../../../core/naming/names';
import type { TaskSelection } from '../../../../core/task/selection';
import { refuseUnknownOptions } from '../../../../core/errors/ignored-options';
import {
  type SelectionUndoPreview,
  type SelectionUndoReport,
  UNDOS_AT_ONCE,
  type UndoSelectionInput,
} from '../../core/selection-undo';
import { listWaitingTasks } from './find-waits';
import { validToken } from './preview-records';
import { readReport } from './read-report';
import { type UndoClient, UndoRecords } from './undo-records';

export interface SelectionUndoOptions {
  /** The token of the preview. */
  readonly token: string;
  /** Maximum number of runs that are undone at the same time, up to 100. Default: that of the last start, or 10. */
  readonly atOnce?: number | undefined;
}

/** An undo by selection that has started. */
export interface SelectionUndo {
  readonly id: string;
  /** Returns the current state. Needs no worker. */
  report(): Promise<SelectionUndoReport>;
  /** Waits for the end. Throws UndoIncomplete unless every run is undone. */
  result(): Promise<SelectionUndoReport>;
  /** Stops further starts. Undos that have started continue. */
  cancel(): Promise<void>;
}

/** First and longest time in ms between two reads of the progress. */
const READ_INTERVALS = [200, 2000] as const;

/** Throws InputInvalid. */
export async function undoSelection(
  client: UndoClient,
  selection: TaskSelection,
  options: Partial<SelectionUndoOptions> = {},
): Promise<SelectionUndo> {
  // A warning would not keep it from undoing the whole list.
  if ('only' in options && options.only !== undefined)
    throw new CadreError(
      'InputInvalid',
      '`only` is not an option of `undo`. Pass it to `previewUndo`, and confirm the token of that preview',
    );
  refuseUnknownOptions('client.undo', options, { token: true, atOnce: true });
  const { atOnce } = options;
  if (atOnce !== undefined && !(Number.isInteger(atOnce) && atOnce >= 1 && atOnce <= UNDOS_AT_ONCE.maximum))
    throw inputInvalid('`atOnce`', `a whole number from 1 to ${UNDOS_AT_ONCE.maximum}`, atOnce);
  const preview = await new UndoRecords(client, validToken(options.token)).readShown(selection, 'undo');
  const { id } = preview;
  const before = await readReport(client, preview);
  if (before.status !== 'undone') await start(client, before, atOnce);
  return {
    id,
    report: () => readReport(client, preview),
    async result() {
      const report = await followUndo(client, preview);
      if (report.status === 'undone') return report;
      const failed = report.runs.find(({ status }) => status === 'failed');
      const cause = report.message ?? (failed ? `${failed.id}: ${failed.message}` : 'It was cancelled');
      throw new CadreError(
        'UndoIncomplete',
        `${id} has undone ${report.counts.undone} of ${report.runs.length} runs. ${cause}`,
        { details: { task: id } },
      );
    },
    cancel: async () => void (await client.temporal.workflow.getHandle(id).cancel().catch(unlessNotFound)),
  };
}

/** Returns the report when the workflow has ended and no undo is at work, or after `signal` has aborted. */
export async function followUndo(
  client: UndoClient,
  preview: SelectionUndoPreview,
  { signal, onReport }: { signal?: AbortSignal; onReport?: (report: SelectionUndoReport) => void } = {},
): Promise<SelectionUndoReport> {
  for (let reads = 1; ; reads += 1) {
    const report = await readReport(client, preview, { isPolled: true });
    if (signal?.aborted || (report.status !== 'running' && report.counts.running === 0)) return report;
    onReport?.(report);
    await delay(backoff(reads, ...READ_INTERVALS), undefined, { signal }).catch(() => undefined);
  }
}

async function start(
  { temporal, cadre }: UndoClient,
  report: SelectionUndoReport,
  given: number | undefined,
): Promise<void> {
  const { id, token } = report.preview;
  const last = await describeWorkflow(temporal, id);
  const before = last?.memo?.['atOnce'] as number | undefined;
  const atOnce = given ?? before ?? UNDOS_AT_ONCE.default;
  // The workflow has no state, so a new one can replace it. Only a new one retries the waiting and failed runs.
  const isStopping = last?.raw.workflowExtendedInfo?.cancelRequested === true;
  const replaces =
    last !== undefined && (isStopping || before !== atOnce || (await needsRetry(temporal, report)));
  await temporal.workflow.start(UNDO_SELECTION_WORKFLOW, {
    workflowId: id,
    taskQueue: taskQueue(cadre),
    args: [{ token, atOnce } satisfies UndoSelectionInput],
    memo: { atOnce },
    workflowIdConflictPolicy: replaces ? 'TERMINATE_EXISTING' : 'USE_EXISTING',
  });
}

/** A batch or a map may count as running although some of its rows wait. */
async function needsRetry(
  temporal: Client,
  { counts, runs, preview }: SelectionUndoReport,
): Promise<boolean> {
  if (counts.waiting + counts.failed > 0) return true;
  for (const run of preview.runs.filter((_run, index) => runs[index]?.status === 'running'))
    for await (const _id of listWaitingTasks(temporal, run)) return true;
  return false;
}
