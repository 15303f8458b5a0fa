import { basename, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import { taskNamed, tasksByName } from '../../activities/tasks/tasks-by-name';
import type { BatchHandle, BatchOptions } from '../../client/batch';
import { type StartListener, startBatch } from '../../client/batch/start-batch';
import { failureInfo } from '../../core/failure-info';
import { inputInvalid } from '../../core/failures';
import { omitUndefined } from '../../core/omit-undefined';
import { continueAdvice } from '../../words/rows-words';
import { checkFields } from '../batch-fields';
import { hasStopped, writeStop } from '../batch-stop';
import { writeCauses, writeProgress } from '../batch-words';
import { BUDGET_FLAG, BUDGET_HELP, budgetOf } from '../budget-flag';
import { type CommonFlags, withCommonOptions } from '../connection-options';
import type { Execute } from '../execute';
import { EXIT } from '../exit';
import { type TeamSession, withTeam } from '../follow';
import { warnOfFlag } from '../ignored-flags';
import { webUiLink } from '../links';
import { type Output, count } from '../output';
import { ResultsFile } from '../results-file';
import { configOf } from '../session';
import { wholeNumber } from '../whole-number';
import { hasWorker } from '../with-worker';

interface BatchFlags extends CommonFlags {
  readonly task: string;
  readonly out?: string;
  readonly atOnce?: number;
  readonly budget?: string;
  readonly id?: string;
  readonly retryFailed?: boolean;
  readonly worker: boolean;
}

const PROGRESS_INTERVAL = 5000;
const IDLE_CHECK_INTERVAL = 50;
const FLAGS = { atOnce: '--at-once', budget: '--budget', retryFailed: '--retry-failed' } as const;

export function batchCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('batch')
      .description('run a task for each row of a file, or continue an interrupted batch')
      .argument('<file>', 'the rows: JSON Lines, JSON, CSV, TSV, or a folder of text files')
      .requiredOption('--task <name>', 'a task of the configuration: see cadre tasks')
      .option('--out <file>', 'file for the results, one line per row (default: FILE.results.jsonl)')
      .option('--at-once <rows>', 'rows that run at the same time (default: 50)', wholeNumber(1, 1000))
      .option(BUDGET_FLAG, `limits for all rows together, ${BUDGET_HELP}`)
      .option('--id <id>', "the batch's id (default: made of the task and the rows)")
      .option('--retry-failed', 'run the rows again that have failed')
      .option('--no-worker', 'leave the work to workers that run elsewhere'),
  ).action((file: string, flags: BatchFlags) => execute(flags, (output) => runBatch(file, flags, output)));
}

async function runBatch(file: string, flags: BatchFlags, output: Output): Promise<number> {
  const path = resolve(flags.out ?? `${basename(file)}.results.jsonl`);
  if (path === resolve(file)) throw inputInvalid('--out', 'another file than that of the rows', path);
  const budget = flags.budget === undefined ? undefined : budgetOf(flags.budget);
  const { tasks = [] } = await configOf(flags);
  const task = tasks.find(({ name }) => name === flags.task);
  if (task !== undefined) await checkFields(file, task);
  return withTeam(
    flags,
    output,
    async (session, signal) => {
      const { at } = session;
      // Other workers may have tasks that the configuration here does not have.
      if (session.worker() !== undefined) taskNamed(tasksByName(tasks), flags.task);
      const options = {
        task: flags.task,
        rows: file,
        ...omitUndefined({ id: flags.id, atOnce: flags.atOnce, budget, retryFailed: flags.retryFailed }),
      };
      const started = await start(session, options, output, signal);
      if (typeof started === 'string') return left(started, session, output);
      output.line(`  batch   ${started.id}: ${count(started.rows, 'row')}`);
      const link = webUiLink(at, started.id);
      if (link !== undefined) output.line(`  watch   ${link}`);
      const results = await ResultsFile.open(path);
      try {
        await follow(started, results, output, signal);
        return await summarize(started, results, output);
      } catch (error) {
        if (!signal.aborted) return await stopped(started, results, error, output);
        // A second Ctrl-C ends the process at once. Otherwise more rows can end while the worker stops.
        await results.addAll(started.finished());
        while (session.worker()?.isBusy) await delay(IDLE_CHECK_INTERVAL);
        await results.addAll(started.finished());
        return await left(started.id, session, output, writeFinished(results, output));
      } finally {
        await results.close();
      }
    },
    { leader: false },
  );
}

/** Starts or continues the batch. Returns only its id if Ctrl-C ends the wait for its current run. */
async function start(
  { client }: TeamSession,
  options: BatchOptions,
  output: Output,
  signal: AbortSignal,
): Promise<BatchHandle | string> {
  const wait = new AbortController();
  let awaited: string | undefined;
  const listener: StartListener = {
    ignored: (option, reason) => warnOfFlag(FLAGS[option], `because ${reason}`),
    waits(id) {
      awaited = id;
      signal.throwIfAborted();
      signal.addEventListener('abort', () => wait.abort());
      output.line(
        options.retryFailed
          ? `The batch ${id} still runs. --retry-failed waits until each row has ended or waits for a person.`
          : `The batch ${id} is stopping. It continues when it has stopped.`,
      );
    },
  };
  try {
    return await client.temporal.withAbortSignal(wait.signal, () => startBatch(client, options, listener));
  } catch (error) {
    if (signal.aborted && awaited !== undefined) return awaited;
    throw error;
  }
}

/** Writes the results and the progress until the batch ends. */
async function follow(
  batch: BatchHandle,
  results: ResultsFile,
  output: Output,
  signal: AbortSignal,
): Promise<void> {
  const progress = new AbortController();
  const over = AbortSignal.any([signal, progress.signal]);
  const wait = () => delay(PROGRESS_INTERVAL, undefined, { signal: over }).catch(() => undefined);
  const shown = writeProgress(batch, output, wait, over);
  await results.addAll(batch.results({ signal })).finally(() => progress.abort());
  await shown;
}

async function summarize(batch: BatchHandle, results: ResultsFile, output: Output): Promise<number> {
  const { failed } = results;
  const mark = failed === 0 ? output.paint('green', '✓') : output.paint('yellow', '!');
  output.line(`${mark} ${count(results.rows, 'row')}, ${failed} failed: ${results.path}`);
  const causes = await writeCauses(batch, failed, output);
  if (failed > 0) output.line('  → To run them again, add --retry-failed to the command.');
  output.value({ batch: batch.id, rows: results.rows, failed, out: results.path, causes });
  return failed === 0 ? EXIT.done : EXIT.failed;
}

/** Reports the stop of the batch. Throws `error` if it has another cause. */
async function stopped(
  batch: BatchHandle,
  results: ResultsFile,
  error: unknown,
  output: Output,
): Promise<number> {
  const info = failureInfo(error);
  const current = await batch.status();
  // `cadre cancel --undo` may have started its run already.
  const status = info.type === 'Cancelled' ? { ...current, status: 'cancelled' as const } : current;
  if (!hasStopped(status)) throw error;
  await results.addAll(batch.finished());
  const halfDone = await batch.halfDone();
  const file = writeFinished(results, output);
  const causes = await writeCauses(batch, status.failed, output);
  writeStop(batch.id, status, halfDone, output);
  const fix = continueAdvice(status.failure);
  output.value({ batch: batch.id, ...status, ...file, causes, halfDone, error: { ...info, fix } });
  return EXIT.failed;
}

/** Names the file of an unfinished batch, and returns the same for `--json`. */
function writeFinished({ rows, path }: ResultsFile, output: Output): { finished: number; out: string } {
  output.line(`  ${count(rows, 'finished row')}: ${path}`);
  return { finished: rows, out: path };
}

/** Says whether the batch continues after Ctrl-C, because it costs money as long as it runs. */
async function left(id: string, session: TeamSession, output: Output, file: object = {}): Promise<number> {
  const continues = await hasWorker(session, session.worker()).catch(() => false);
  output.line(
    continues
      ? 'This command has stopped, but the batch continues on other workers. To see its results, run the same command again.'
      : 'Stopped. To continue, run the same command again. The batch also continues when another worker starts.',
  );
  output.line(`  → npx --no-install cadre cancel ${id}  ends the batch and keeps its finished rows`);
  output.value({ batch: id, status: 'running', continues, ...file });
  return EXIT.interrupted;
}
