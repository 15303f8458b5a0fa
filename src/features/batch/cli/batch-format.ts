/** Output of a batch, for `cadre show` and `cadre batch`. */
import type { BatchHandle, BatchStatus, FailedRow } from '../client';
import type { Budget } from '../../../core/budget/budget';
import { oneLine } from '../../../core/text/one-line';
import { MICRO, totalOf } from '../../../core/budget/usage';
import { hasStopped, writeStop } from './batch-stop';
import { formatScore } from '../format/score';
import { webUiLink } from '../../../cli-kit/links';
import { type Output, count, duration, table } from '../../../cli-kit/output';
import type { Session } from '../../../cli-kit/session';
import { formatContinue } from '../format/rows';
import { dollars, formatCost, formatUsage } from '../../../format/usage';
import { reportFailedHooks } from '../../../cli-kit/failed-hooks';
import { formatUndo } from '../../../format/undo';
import { displayMessage } from '../../../core/naming/display-names';

/** Failed rows that are grouped by message. */
const FAILURES_READ = 1000;
const GROUPS_SHOWN = 5;
const ROWS_SHOWN = 5;
const MESSAGE_MAXIMUM_LENGTH = 200;

export async function showBatch(
  { at, client }: Pick<Session, 'at' | 'client'>,
  batch: BatchHandle,
  output: Output,
): Promise<void> {
  const { id } = batch;
  const status = await batch.status();
  const halfDone = hasStopped(status) ? await batch.halfDone() : undefined;
  output.line(`${output.paint('bold', id)}  ${formatUndo(status.undo) ?? status.status}`);
  const usage = Object.values(status.usage).flat();
  const link = webUiLink(at, id);
  const evaluation = await client.readEvaluation(id);
  const facts = [
    [
      'rows',
      `${endedRows(status).toLocaleString('en-US')} of ${status.rows.toLocaleString('en-US')} have ended`,
    ],
    ...(batch.tenant === undefined ? [] : [['tenant', batch.tenant]]),
    ...(status.mappedBy === undefined ? [] : [['map of', status.mappedBy]]),
    ['failed', String(status.failed)],
    ...(status.warnings === undefined ? [] : [['warnings', `in ${count(status.warnings, 'completed row')}`]]),
    ...(evaluation === undefined ? [] : [['score', formatScore(evaluation)]]),
    ...(status.lastFailure === undefined
      ? []
      : [['problem', oneLine(displayMessage(status.lastFailure), MESSAGE_MAXIMUM_LENGTH)]]),
    ...(status.tasks === 0
      ? []
      : [['tasks', `${count(status.tasks, 'row')} ${formatContinue(status.tasks)} (cadre inbox)`]]),
    ...(usage.length === 0 ? [] : [['models', formatUsage(usage)]]),
    ...(link === undefined ? [] : [['Web UI', link]]),
  ];
  for (const line of table(facts)) output.line(`  ${line}`);
  const causes = await writeCauses(batch, status.failed, output);
  if (halfDone !== undefined) {
    output.line();
    writeStop(id, status, halfDone, output);
  }
  output.line(`  → npx --no-install cadre show ${id}.row-NUMBER shows a row`);
  output.value({
    batch: id,
    ...status,
    causes,
    halfDone,
    evaluation,
    ...(await reportFailedHooks(client, id, output)),
  });
}

/** Rows that failed with the same error. */
interface Cause {
  readonly type: string;
  readonly message: string;
  readonly rows: number[];
}

/** Writes the most frequent causes of the `failed` rows, and returns all that were read. Undefined if none failed. */
export async function writeCauses(
  batch: BatchHandle,
  failed: number,
  output: Output,
): Promise<Cause[] | undefined> {
  if (failed === 0) return undefined;
  const causes = causesOf(await batch.failed({ limit: FAILURES_READ }));
  const shown = causes.slice(0, GROUPS_SHOWN);
  const others = shown.reduce((left, { rows }) => left - rows.length, failed);
  output.table([
    ['FAILED', 'ROWS', 'MESSAGE'],
    ...shown.map(({ message, rows }) => [String(rows.length), rowNumbers(rows), message]),
    ...(others > 0 ? [[String(others), '', 'further rows: see the results']] : []),
  ]);
  return causes;
}

/** Groups failed rows by their error, the most frequent first. */
function causesOf(failed: readonly FailedRow[]): Cause[] {
  const causes = new Map<string, Cause>();
  for (const { row, failure } of failed) {
    const message = oneLine(displayMessage(failure.message), MESSAGE_MAXIMUM_LENGTH);
    const key = `${failure.type} ${message}`;
    const cause = causes.get(key) ?? { type: failure.type, message, rows: [] };
    cause.rows.push(row);
    causes.set(key, cause);
  }
  return [...causes.values()].toSorted((a, b) => b.rows.length - a.rows.length);
}

/** Returns text such as `1, 3, 4, 8, 9, …`. */
export function rowNumbers(rows: readonly number[]): string {
  return `${rows.slice(0, ROWS_SHOWN).join(', ')}${rows.length > ROWS_SHOWN ? ', …' : ''}`;
}

function endedRows({ completed, failed }: BatchStatus): number {
  return completed + failed;
}

/** Describes the progress of a batch in one line. */
class BatchProgressLine {
  private readonly began = Date.now();
  private first: number | undefined;

  constructor(private readonly budget: Budget | undefined) {}

  /** Returns text such as `41,200 of 100,000 · 312/s · 14 failed · $4.12 of $20 · 3 min left`. */
  text(status: BatchStatus): string {
    const done = endedRows(status);
    this.first ??= done;
    const perSecond = ((done - this.first) * 1000) / Math.max(1, Date.now() - this.began);
    const usage = Object.values(status.usage).flat();
    const { microUsd } = totalOf(usage);
    const money = this.budget?.money;
    const allowed = money === undefined ? '' : ` of ${dollars(money * MICRO)}`;
    return [
      `${done.toLocaleString('en-US')} of ${status.rows.toLocaleString('en-US')}`,
      ...(perSecond >= 0.1 ? [`${perSecond.toFixed(perSecond < 10 ? 1 : 0)}/s`] : []),
      ...(status.failed === 0 ? [] : [`${status.failed} failed`]),
      ...(status.warnings === undefined ? [] : [`${status.warnings} with warnings`]),
      ...(status.tasks === 0 ? [] : [`${status.tasks} ${formatContinue(status.tasks)} (cadre inbox)`]),
      ...(microUsd === 0 && allowed === '' ? [] : [`${formatCost(usage)}${allowed}`]),
      ...(perSecond >= 0.1 && done < status.rows
        ? [`${duration(((status.rows - done) * 1000) / perSecond)} left`]
        : []),
    ].join(' · ');
  }
}

/** Writes a line whenever the progress has changed, until `signal` aborts. */
export async function writeProgress(
  batch: BatchHandle,
  output: Output,
  wait: () => Promise<unknown>,
  signal: AbortSignal,
): Promise<void> {
  const line = new BatchProgressLine(batch.budget);
  let before = '';
  while (!signal.aborted) {
    // Without a worker there is no answer. The results tell how the batch ends.
    const status = await batch.status().catch(() => undefined);
    const text = status === undefined ? before : line.text(status);
    if (text !== before && status !== undefined && endedRows(status) + status.tasks > 0)
      output.line(`  ${text}`);
    before = text;
    await wait();
  }
}
